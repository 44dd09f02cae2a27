//! `SellAtCounter`: confirms a hold, records the payment at the till and stores the contact, in one step.
//!
//! A reservation becomes an order of the seller who takes the money, and passes its contact on unless another is given.
//! With a voucher, the sale is a `MakeDeal` of the partner who placed the hold, and only the rest goes through the till.
//!
//! A *tender* names the clerk and the payment method.

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::hold::Hold;
use onsale_core::ids::{BuyerId, HoldId, OrderId};
use onsale_core::orders::Deal;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rejection::Rejection;

use crate::command::Request;
use crate::command::service::CommandResult;
use crate::exchanges::make_deal::{MakeDeal, Payer};
use crate::orders::GroupStage;
use crate::orders::till::{Purpose, Tender};
use crate::orders::vault::Envelope;
use crate::sale::Sale;

/// A hold that a clerk sells as `order`, and how it is paid.
pub(crate) struct CounterSale<'a> {
    pub hold: HoldId,
    pub order: OrderId,
    pub payment: &'a PaymentReference,
    pub tender: &'a Tender,
}

impl Sale {
    /// Returns the number of group-buying tickets in a counter's cart, and how many it needs, if it has any. Its buyer
    /// is anonymous and cannot join a group later, so the group must buy together. Free tickets need no group.
    pub fn group_in_cart(&self, hold: &Hold) -> Option<(usize, usize)> {
        let groups = self.policy().groups.as_ref().filter(|_| hold.buyer == BuyerId(0))?;
        let priced = self.price_of_hold(hold.id)?;
        let tickets = self.primary_places(&hold.seats);
        let group_tickets = self.places_of(&tickets).zip(&priced.price.tickets).filter(|(_, ticket)| {
            let kind = priced.price_list.list.types.get(usize::from(ticket.kind));
            kind.is_some_and(|kind| groups.types.iter().any(|id| id.eq_ignore_ascii_case(&kind.id)))
        });
        let people = group_tickets.filter(|(place, _)| !self.seating.is_add_on(place.section)).count();
        let needed = if priced.price.total == 0 { 0 } else { groups.buyers.into() };
        self.order_terms().needs_group(&priced.price).then_some((people, needed))
    }

    /// `voucher` is a voucher's key, and the most that the buyer has agreed to pay on top of it.
    pub(crate) fn sell_at_counter(
        &mut self,
        request: &Request<'_>,
        CounterSale { hold, order, payment, tender }: CounterSale<'_>,
        voucher: Option<(u128, i64)>,
        contact: Option<&Arc<Envelope>>,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        self.with_till_entries(tender, Purpose::Sale, &[order], |sale| {
            let held = sale.contacts().check_counter_hold(hold, request.partner)?;
            sale.check_checkout(held.hold())?;
            sale.orders.check_no_open_payment(hold)?;
            let new = sale.orders.check_new(order)?;
            sale.vault.check_all(contact.into_iter())?;
            let group = sale.group_in_cart(held.hold()).filter(|_| sale.has(Feature::CounterGroups));
            if group.is_some_and(|(people, needed)| people < needed) {
                return Err(Rejection::GroupOpen);
            }

            let partner = if voucher.is_some() { held.hold().partner } else { request.partner };
            let seats = if let Some((key, most)) = voucher {
                let payer = Payer::Partner { reference: payment.clone(), most };
                let deal = MakeDeal { order, hold, buyer: held.hold().buyer, deal: Deal::Voucher { key }, payer };
                let request = Request { partner, ..request.clone() };
                sale.make_deal(&request, &deal, changes)?
            } else {
                sale.sell(held.sold_by(partner), order, new, payment, changes).seats
            };
            if group.is_some() {
                sale.edit_orders().end_group_wait(order, GroupStage::Complete);
            }
            let reserved = sale.take_reservation_contact(hold);
            let contact = contact.or(reserved.as_ref());
            // Only a full vault can refuse a reservation's contact. The order is valid without it.
            let _refusal = sale.describe_order(partner, order, contact, &String::new());
            Ok::<_, Rejection>(seats)
        })
    }
}
