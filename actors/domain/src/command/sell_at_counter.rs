//! `SellAtCounter`: confirms a hold, records the payment at the till and stores the contact, in one step.
//!
//! A reservation becomes an order of the seller who takes the money, and passes its contact on unless another is given.
//! With a voucher, the sale is a `MakeDeal` of the partner who placed the hold, and only the rest goes through the till.
//!
//! The *till* records the money that clerks take or pay out, and a *tender* names the clerk and the payment method.

use std::sync::Arc;

use super::service::SeatsResult;
use super::{MakeDeal, Payer, PaymentReference, Request};
use crate::change::Change;
use crate::ids::{HoldId, OrderId};
use crate::orders::Deal;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::till::{Purpose, Tender};
use crate::vault::Envelope;

impl Sale {
    /// Returns the most that a voucher can pay, or 0 if it is unknown.
    pub fn spendable(&self, voucher: u128) -> i64 {
        let found = self.voucher(voucher).zip(self.price_list());
        found.map_or(0, |(left, (_, prices))| {
            prices.list.round_down_to_step(left)
        })
    }

    /// `voucher` is a voucher's key, and the most that the buyer has agreed to pay on top of it.
    pub(super) fn sell_at_counter(
        &mut self,
        request: &Request<'_>,
        (hold, order): (HoldId, OrderId),
        (payment, tender): (&PaymentReference, &Tender),
        voucher: Option<(u128, i64)>,
        contact: Option<&Arc<Envelope>>,
        changes: &mut Vec<Change>,
    ) -> SeatsResult {
        self.with_till_entries(tender, Purpose::Sale, &[order], |sale| {
            let held = sale.check_counter_hold(hold, request.partner)?;
            sale.check_checkout(held.hold())?;
            sale.orders.check_no_open_payment(hold)?;
            let new = sale.orders.check_new(order)?;
            sale.vault.check_all(contact.into_iter())?;

            let partner = voucher.map_or(request.partner, |_| held.hold().partner);
            let seats = if let Some((key, most)) = voucher {
                let payer = Payer::Partner {
                    reference: payment.clone(),
                    most,
                };
                let deal = MakeDeal {
                    order,
                    hold,
                    buyer: held.hold().buyer,
                    deal: Deal::Voucher { key },
                    payer,
                };
                let request = Request {
                    partner,
                    ..request.clone()
                };
                sale.make_deal(&request, &deal, changes)?
            } else {
                sale.sell(held.sold_by(partner), (order, new), payment, changes)
                    .seats
            };
            let reserved = sale.take_reservation_contact(hold);
            let contact = contact.or(reserved.as_ref());
            // Only a full vault can refuse a reservation's contact. The order is valid without it.
            let _refusal = sale.describe_order(partner, order, contact, &String::new());
            Ok::<_, Rejection>(seats)
        })
    }
}
