//! `LeaseSeats`: assigns a block of places to a box office as one order, so that it can sell the tickets offline.
//!
//! The places count as sold, so nothing is sold twice, and their codes are valid at once. They cost the list price of
//! the first ticket type, without fees. `ReportLease` and `EndLease` return the unsold ones.

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::ids::{BuyerId, ChannelId, HoldId, OrderId};
use onsale_core::outcome::SeatRun;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::PurchaseOptions;
use onsale_core::rejection::Rejection;

use crate::command::Request;
use crate::command::service::{CommandResult, check_len};
use crate::event::on_sale::SaleAction;
use crate::event::policy::SellerKind;
use crate::sale::Sale;
use crate::sale::after_sale::{Lease, LeaseStage};

const LEASES_MAX: usize = 10_000;

impl Sale {
    pub(crate) fn lease_seats(
        &mut self,
        request: &Request<'_>,
        order: OrderId,
        seats: &[SeatRun],
        until_ms: u64,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        self.check_on_sale(SaleAction::Counter, [], self.now_ms)?;
        self.stored_value().check_not_gift_cards()?;
        let seller = self.policy().seller(request.partner);
        if seller.is_none_or(|seller| seller.kind != SellerKind::PointOfSale) {
            return Err(Rejection::NoPointOfSale);
        }
        check_len(self.after_sale_header().leases.len(), LEASES_MAX)?;
        let new = self.orders.check_new(order)?;
        // The order is placed through a temporary hold with an anonymous buyer.
        let hold = self.transient_hold(HoldId(order.0), BuyerId(0), request.partner, request.channel);
        self.seats().check_new_hold_id(hold.id)?;
        let places = self.seats().check_exact_seats(&hold, seats)?;
        self.seating.check_single(&places)?;
        self.check_sellable(&places, &[], request.channel)?;
        let left = self.seating.quota_left(request.channel);
        if !self.rules().channels.is_empty() && places.seats() > left {
            return Err(Rejection::ChannelQuota { left });
        }
        let price = self.list_price(&places, core::iter::repeat(""), None)?;
        if price.as_ref().is_some_and(|it| self.order_terms().needs_group(it)) {
            return Err(Rejection::GroupOpen);
        }
        self.check_places_on_sale(SaleAction::Counter, &places, price.as_ref())?;
        self.check_leased_type(request.channel)?;
        let held = self.hold_exact_seats(hold, &places, price, changes)?;

        let reference = PaymentReference::new(b"lease").unwrap_or_default();
        let sold = self.sell(held, order, new, &reference, changes);
        // The lease lasts for as long as any of its tickets may be sold.
        let ends = self.sale_ends_ms(order, until_ms);
        let lease = Lease {
            until_ms: ends.into_iter().max().unwrap_or(until_ms),
            stage: LeaseStage::Open,
            sold: Vec::new(),
            lost: Vec::new(),
        };
        self.change_after_sale_record(order, |record| record.lease = Some(lease));
        self.after_sale.header.leases.push(order);
        Ok(sold.seats)
    }

    /// Returns when a box office must stop selling each ticket of a lease. That is the earliest of `until_ms` and the
    /// ends of the ticket's time slot sale, admission and ticket type sale.
    pub fn sale_ends_ms(&self, order: OrderId, until_ms: u64) -> Vec<u64> {
        let priced = self.listed_price_of_order(order);
        let type_end = priced.and_then(|priced| Some(priced.price_list.list.types.first()?.until_ms));
        let ends = self.tickets(order).into_iter().flatten().map(|ticket| {
            let slot = self.after_sale.timetable.slot(ticket.place.section);
            let ends = [
                slot.map(|slot| slot.sold_until_ms),
                self.entry_ends_ms(self.ticket_class(&ticket)),
                type_end.filter(|end_ms| *end_ms > 0),
            ];
            ends.into_iter().flatten().filter(|_| self.has(Feature::LeaseLimits)).fold(until_ms, u64::min)
        });
        ends.collect()
    }

    /// An offline box office cannot check memberships or codes, so the type must be open to its whole channel.
    fn check_leased_type(&self, channel: ChannelId) -> Result<(), Rejection> {
        let list = self.price_list().filter(|_| self.has(Feature::LeaseLimits));
        let public = PurchaseOptions::default();
        match list.as_ref().and_then(|(_, it)| Some((&it.list, it.list.types.first()?))) {
            Some((list, kind)) if !list.is_on_sale(kind, &public, self.now_ms) => {
                Err(Rejection::TicketTypeNotOnSale { ticket_type: 0 })
            }
            Some((_, kind)) if kind.audience.needs_code() || !kind.audience.admits(channel, &public) => {
                Err(Rejection::TicketTypeForOthers { ticket_type: 0 })
            }
            _ => Ok(()),
        }
    }
}
