//! Removes tickets from an order. Returns, exchanges, resales and cancellations all use this code.
//!
//! `check_removal` validates the tickets and calculates their value without changing anything. The caller may reduce
//! the refund according to the policy, and then passes the `Removal` to `apply_removal`.

use std::collections::BTreeMap;

use onsale_core::bugs::{Bug, planted};
use onsale_core::change::{Change, Fact, SeatState};
use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::order::Order;
use onsale_core::outcome::SeatRuns;
use onsale_core::price::{Price, prorate, sum};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::Ticket;

use crate::money::ledger::Shares;
use crate::money::postings::withdraw_funds;
use crate::orders::TicketRecord;
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource, LeaseStage, ReversalReason};
use crate::sale::parts::OrderBook;

/// A validated plan to remove tickets from an order, with the amounts to refund and retain.
#[must_use]
pub(crate) struct Removal {
    pub(crate) order: Order,
    pub(crate) tickets: Vec<Ticket>,
    /// The prices of the removed tickets, by position in the order.
    pub(crate) prices: BTreeMap<u16, i64>,
    pub(crate) remaining: Vec<Ticket>,
    pub(crate) remaining_price: Option<Price>,
    /// How the removed value is divided among the organiser, the platform and taxes.
    pub(crate) shares: Shares,
    /// The value of the removed tickets: the order's *funds* (the money that pays for its current tickets) minus the
    /// price of the remaining ones.
    pub(crate) worth: i64,
    /// This and `fee_refund` are the parts of `worth` that the buyer gets back.
    pub(crate) ticket_refund: i64,
    pub(crate) fee_refund: i64,
    /// The part of a resale premium that is also refunded.
    pub(crate) premium: i64,
    /// The part of the retained money that repays a discount for which other orders of the same purchase no longer
    /// qualify. `Lineage` tracks this across exchanges.
    pub(crate) withheld: i64,
    /// The new value of `Lineage::uncovered`.
    pub(crate) uncovered: Option<i64>,
    /// Money that was withheld or retained earlier and is now refundable.
    pub(crate) released: i64,
    /// The part of `released` that the order still holds.
    pub(crate) released_refund: i64,
    /// The additional refund to other orders of the same purchase.
    pub(crate) related_refund: i64,
    pub(crate) reason: ReversalReason,
    /// A manager has waived the terms of the exchange.
    pub(crate) is_overridden: bool,
}

/// How the remaining tickets are priced.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Repricing {
    /// Re-evaluates discounts that depended on the removed tickets.
    Recalculate,
    Keep,
}

/// The amounts of a return, in minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReturnQuote {
    pub refund: i64,
    /// The amount paid for the tickets that is not refunded.
    pub kept: i64,
    /// The additional refund to other orders of the same purchase.
    pub related_refund: i64,
}

impl Removal {
    pub(crate) fn refund(&self) -> i64 {
        sum([self.price_refund(), self.premium, self.released_refund])
    }

    pub(crate) fn price_refund(&self) -> i64 {
        self.ticket_refund.saturating_add(self.fee_refund)
    }

    pub(crate) fn retained(&self) -> i64 {
        self.worth.saturating_sub(self.price_refund())
    }

    pub(crate) fn places(&self) -> Vec<u16> {
        self.tickets.iter().map(|it| it.number.place).collect()
    }

    pub(crate) fn with_reason(self, reason: ReversalReason) -> Removal {
        Removal { reason, ..self }
    }

    /// Attributes the unrefunded money to fees first. If 15 are retained and a fee of 5 is not refunded, 10 come from
    /// the tickets.
    fn retained_shares(&self) -> Shares {
        let retained = self.retained().max(0);
        let fees = self.shares.fees.whole.saturating_sub(self.fee_refund);
        let fees = fees.clamp(0, retained);
        self.shares.portion(retained.saturating_sub(fees), fees)
    }
}

impl Sale {
    /// Plans the removal, with a full refund, of the tickets at the positions `places` in a paid order. An empty list
    /// means all tickets.
    pub(crate) fn check_removal(
        &self,
        id: OrderId,
        places: &[u16],
        repricing: Repricing,
    ) -> Result<Removal, Rejection> {
        let all = self.tickets(id)?;
        let order = self.order(id).ok_or(Rejection::UnknownOrder)?;
        // Positions are 16 bits wide, so a larger order cannot be split.
        if !places.is_empty() && all.len() != self.seating.tickets_in(&order.seats) as usize {
            return Err(Rejection::TooMuchToKeep { max: u16::MAX.into() });
        }
        let mut places = places.to_vec();
        places.sort_unstable();
        let mut numbers = Vec::from_iter(all.iter().map(|ticket| ticket.number.place));
        numbers.sort_unstable();
        let is_missing = |place: &&u16| numbers.binary_search(place).is_err();
        if let Some(place) = places.iter().find(is_missing) {
            // This fails with the specific reason: the ticket was returned, or never existed.
            self.ticket_book().ticket_of(id, *place)?;
        }
        let is_removed = |ticket: &Ticket| places.is_empty() || places.binary_search(&ticket.number.place).is_ok();
        let remaining_sections: Vec<Option<u16>> = all
            .iter()
            .map(|ticket| (!is_removed(ticket)).then(|| self.order_book().bought_place(ticket).section))
            .collect();
        let priced = self.listed_price_of_order(id);
        let paid = priced.iter().flat_map(|priced| &priced.price.tickets);
        let prices = std::iter::zip(&all, paid)
            .filter(|(ticket, _)| is_removed(ticket))
            .map(|(ticket, paid)| (ticket.number.place, paid.price))
            .collect();
        let (tickets, remaining): (Vec<Ticket>, Vec<Ticket>) = all.into_iter().partition(is_removed);
        if !remaining.is_empty() {
            // Otherwise the order could count towards its group without having a group ticket.
            self.check_not_awaiting_group(id)?;
        }
        if self.seating.has_inventory() && !remaining.is_empty() {
            // The remainder must not be a partial table, or an add-on without its ticket.
            self.ticket_book().check_places_of_order(id, &self.seats().places_of_tickets(&remaining))?;
        }
        // Price the remaining tickets. Whatever they do not need of the order's funds is refundable.
        let priced = priced.filter(|_| !remaining.is_empty());
        let remainder =
            priced.and_then(|priced| self.order_terms().remainder(&order, &priced, &remaining_sections, repricing));
        let sections: Vec<u16> = remaining_sections.into_iter().flatten().collect();
        let (worth, shares) = self.removed_value(id, remainder.as_ref(), &sections);
        let fee_refund = shares.fees.whole.clamp(0, worth);
        let ticket_refund = worth.saturating_sub(fee_refund);
        Ok(Removal {
            order,
            tickets,
            prices,
            remaining,
            remaining_price: remainder.map(|remainder| remainder.price),
            shares,
            worth,
            ticket_refund,
            fee_refund,
            premium: 0,
            withheld: 0,
            uncovered: None,
            released: 0,
            released_refund: 0,
            related_refund: 0,
            reason: ReversalReason::Imposed,
            is_overridden: false,
        })
    }

    pub(crate) fn check_full_removal(&self, id: OrderId) -> Result<Removal, Rejection> {
        self.check_removal(id, &[], Repricing::Keep)
    }

    /// Rejects tickets that are used, disputed or leased to a box office.
    pub(crate) fn check_unused(&self, order: OrderId, tickets: &[Ticket]) -> Result<(), Rejection> {
        self.stored_value().check_not_gift_cards()?;
        self.check_unleased(order)?;
        self.after_sale.header.check_credited(order)?;
        // These are about to be refunded in full.
        if tickets.iter().any(|it| self.is_section_cancelled(it)) {
            return Err(Rejection::EventCancelled);
        }
        if self.is_disputed(order) {
            return Err(Rejection::OrderDisputed);
        }
        let mut records = tickets.iter().filter_map(|ticket| self.ticket_record(ticket.number));
        if records.any(TicketRecord::has_entered) && !planted(Bug::UsedTicketReturned) {
            return Err(Rejection::TicketUsed);
        }
        Ok(())
    }

    pub(crate) fn check_unleased(&self, order: OrderId) -> Result<(), Rejection> {
        self.order_book().check_unleased(order)
    }

    /// Releases the seats, invalidates the ticket codes and refunds everything except `credit`. Returns the seats and
    /// the funds that make up the credit. The caller must post the ledger draft.
    pub(crate) fn apply_removal(
        &mut self,
        removal: Removal,
        credit: i64,
        changes: &mut Vec<Change>,
    ) -> (SeatRuns, Vec<Fund>) {
        self.checks_passed = true;
        let (id, partner) = (removal.order.id, removal.order.partner);
        let result = if self.has(Feature::Reversals) {
            self.reverse_tickets(removal, credit, changes)
        } else {
            self.take_back_at_level_2(removal, credit, changes)
        };
        if !self.is_paid(id) {
            // A refund of 0 marks the order as ended on a charge that is partly retained or credited.
            self.repay(partner, Fund { source: FundSource::Payment { order: id }, amount: 0 });
        }
        result
    }

    /// Records a reversal, which divides the money into refunded, credited and retained.
    fn reverse_tickets(&mut self, removal: Removal, credit: i64, changes: &mut Vec<Change>) -> (SeatRuns, Vec<Fund>) {
        let mut reversal = self.begin_reversal(removal.order.id, removal.reason);
        let funds = Fund::total(&reversal.funds);
        reversal.repay_funds(removal.price_refund().saturating_sub(credit));
        reversal.repay_premium(removal.premium);
        if removal.released_refund > 0 {
            reversal.repay_retained(removal.released_refund, |source| !self.order_book().has_lost_dispute(source));
        }
        let credited = withdraw_funds(&mut reversal.funds, credit);
        let (order, retained_shares) = (removal.order.id, removal.retained_shares());
        // Remember the current amounts, so that the retained money can be split by tax rate afterwards.
        let before = (retained_shares.total() > 0).then(|| {
            let amounts = self.funded_amounts(order);
            (amounts, reversal.money.retained_by_rate())
        });
        if !planted(Bug::KeptFeeRefundedLater) {
            reversal.retain(&retained_shares);
        }
        reversal.record.tickets = removal.tickets.len() as u32;
        let places = removal.tickets.iter().map(|ticket| ticket.place);
        reversal.record.seats = places.map(|place| (place.section, place.seat)).collect();
        reversal.record.credit = credit;
        // Earlier goodwill refunds stay with the remaining tickets in proportion to their funds.
        let money = &mut reversal.money;
        money.goodwill = match &removal.remaining_price {
            // Everything was refunded as goodwill, so there are no funds to divide it by.
            Some(remainder) if funds == 0 => money.goodwill.min(remainder.total),
            _ => prorate(money.goodwill, Fund::total(&reversal.funds), funds),
        };
        money.last_funds = removal.remaining.is_empty().then_some(funds);
        self.edit_orders().record_withheld(&removal);
        // A place whose visitor is still inside the venue must stay off sale.
        let occupied = self.occupied_places(&removal.tickets);
        let seats = self.vacate(removal, changes);
        money.occupied.extend(self.occupy(&occupied, changes));
        if let Some((amounts, retained)) = before {
            let funds_left = Fund::total(&reversal.funds);
            let added = self.split_retained(order, &amounts, funds_left, &retained_shares);
            money.kept_by_rate = [retained, added].concat();
        }
        self.reverse(reversal);
        (seats, credited)
    }

    /// Removes the tickets from the order and releases their seats, without moving money.
    pub(crate) fn vacate(&mut self, removal: Removal, changes: &mut Vec<Change>) -> SeatRuns {
        let Removal { order, tickets, remaining, remaining_price: remainder, .. } = removal;
        self.change_after_sale_record(order.id, |record| {
            if !remaining.is_empty() {
                record.gone.extend(tickets.iter().map(|ticket| ticket.number.place));
                record.gone.sort_unstable();
            }
        });
        // Reset each removed ticket's record, except for its scan history, gift recipient and barcode.
        for ticket in &tickets {
            if self.ticket_record(ticket.number).is_some() {
                self.after_sale.ticket_records.update(ticket.number, |record| {
                    *record = TicketRecord {
                        scans: core::mem::take(&mut record.scans),
                        undone: core::mem::take(&mut record.undone),
                        recipient: record.recipient.filter(|_| record.is_given),
                        barcode: record.barcode,
                        ..TicketRecord::default()
                    };
                });
            }
        }
        let Ok(cancellation) = self.orders.check_cancel(order.id, order.partner) else {
            return SeatRuns::default();
        };
        if remaining.is_empty() {
            return self.end_order(order.id, cancellation, changes);
        }
        let freed = self.seats().places_of_tickets(&tickets);
        let remaining_places = self.seats().places_of_tickets(&remaining);
        let seats = remaining_places.seats();
        self.seating.release_sold_part(cancellation.sold(), &freed, remaining_places);
        if let Some((prices, remainder)) = self.orders.prices_mut().zip(remainder) {
            let buyer = self.seating.buyer(order.partner, order.buyer);
            prices.shrink(cancellation.sold(), remainder, buyer);
        }
        self.mark_order_changed(order.id);
        self.emit_seats(freed.as_slice(), SeatState::Sold, SeatState::Free, changes);
        self.emit(changes, Fact::OrderShrunk { order: order.id, seats });
        freed
    }
}

impl OrderBook<'_> {
    pub(crate) fn check_unleased(self, order: OrderId) -> Result<(), Rejection> {
        match self.after_sale_record(order).and_then(|record| record.lease.as_ref()) {
            Some(lease) if lease.stage == LeaseStage::Open => Err(Rejection::LeaseRunning { until_ms: lease.until_ms }),
            _ => Ok(()),
        }
    }
}
