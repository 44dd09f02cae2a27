//! The one way by which tickets leave an order, whether they are returned, exchanged, resold or taken back.

mod counter;
mod occupied;
mod overview;
mod premium;
mod remainder;
mod reversal;
mod terms;

pub use counter::CounterQuote;
pub use overview::{BuyerTerms, DatedTier, TicketTerms};

use std::collections::BTreeMap;

use super::postings::draw;
use crate::after_sale::{Fund, LeaseStage, ReversalReason, Source, TicketRecord};
use crate::bugs::{Bug, planted};
use crate::change::{Change, Fact, SeatState};
use crate::features::Feature;
use crate::ids::OrderId;
use crate::ledger::Shares;
use crate::order::Order;
use crate::outcome::SeatRuns;
use crate::price::{Price, part_of, sum};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::ticket::Ticket;

/// Tickets that a check has found fit to leave their order, and the money for them.
#[must_use]
pub(crate) struct Leaving {
    pub(crate) order: Order,
    pub(crate) tickets: Vec<Ticket>,
    /// Their prices, by place.
    pub(crate) prices: BTreeMap<u16, i64>,
    pub(crate) staying: Vec<Ticket>,
    /// The price of those that stay.
    pub(crate) rest: Option<Price>,
    pub(crate) shares: Shares,
    /// The order's funds less the price of what stays.
    pub(crate) worth: i64,
    /// The parts of that which the buyer gets.
    pub(crate) for_tickets: i64,
    pub(crate) for_fees: i64,
    /// The part of a resale's premium that goes back too.
    pub(crate) premium: i64,
    /// The part of what is kept that pays for the discount of other orders: see `lineage`.
    pub(crate) withheld: i64,
    /// The new value of `Lineage::uncovered`.
    pub(super) uncovered: Option<i64>,
    /// What was withheld or retained earlier and is due back, and the part of that which the order still has.
    pub(crate) released: i64,
    pub(crate) of_kept: i64,
    pub(super) related_refund: i64,
    pub(crate) reason: ReversalReason,
    /// A manager has waived the terms of the exchange.
    pub(crate) is_overridden: bool,
}

/// The way in which the tickets that stay are priced.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rest {
    /// Discounts that needed the group are worked out again.
    Anew,
    AsItIs,
}

/// The money of a return, in minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReturnQuote {
    pub refund: i64,
    /// What was paid for the tickets and does not go back.
    pub kept: i64,
    /// What other orders of the same purchase get back in addition.
    pub related_refund: i64,
}

impl Leaving {
    pub(crate) fn refund(&self) -> i64 {
        sum([self.for_price(), self.premium, self.of_kept])
    }

    fn for_price(&self) -> i64 {
        self.for_tickets.saturating_add(self.for_fees)
    }

    pub(crate) fn kept(&self) -> i64 {
        self.worth.saturating_sub(self.for_price())
    }

    pub(crate) fn because(self, reason: ReversalReason) -> Leaving {
        Leaving { reason, ..self }
    }

    fn kept_shares(&self) -> Shares {
        let kept = self.kept().max(0);
        let fees = self
            .shares
            .fees
            .whole
            .saturating_sub(self.for_fees)
            .clamp(0, kept);
        self.shares.portion(kept.saturating_sub(fees), fees)
    }
}

impl Sale {
    /// Finds tickets of a paid order, and all that they are worth. No places: all tickets.
    pub(crate) fn check_leaving(
        &self,
        id: OrderId,
        places: &[u16],
        rest: Rest,
    ) -> Result<Leaving, Rejection> {
        let all = self.tickets(id)?;
        let order = self.order(id).ok_or(Rejection::UnknownOrder)?;
        // Places count in 16 bits.
        if !places.is_empty() && all.len() != self.seating.tickets_in(&order.seats) as usize {
            return Err(Rejection::TooMuchToKeep {
                max: u16::MAX.into(),
            });
        }
        let mut places = places.to_vec();
        places.sort_unstable();
        let is_missing = |place: &&u16| {
            all.binary_search_by_key(*place, |ticket| ticket.number.place)
                .is_err()
        };
        if let Some(place) = places.iter().find(is_missing) {
            self.ticket_of(id, *place)?;
        }
        let leaves = |ticket: &Ticket| {
            places.is_empty() || places.binary_search(&ticket.number.place).is_ok()
        };
        let stays: Vec<Option<u16>> = all
            .iter()
            .map(|ticket| (!leaves(ticket)).then_some(ticket.place.section))
            .collect();
        let priced = self.listed_price_of_order(id);
        let paid = priced.iter().flat_map(|priced| &priced.price.tickets);
        let prices = all.iter().zip(paid).filter(|(ticket, _)| leaves(ticket));
        let prices = prices
            .map(|(ticket, paid)| (ticket.number.place, paid.price))
            .collect();
        let (tickets, staying): (Vec<Ticket>, Vec<Ticket>) = all.into_iter().partition(leaves);
        if !staying.is_empty() {
            // The rest would count in its group without a ticket for groups.
            self.check_gathered(id)?;
        }
        if self.seating.has_roles() && !staying.is_empty() {
            self.seating
                .check_whole(&self.places_of_tickets(&staying))?;
        }
        let priced = priced.filter(|_| !staying.is_empty());
        let rest = priced.and_then(|priced| self.remainder(&order, &priced, &stays, rest));
        let sections: Vec<u16> = stays.into_iter().flatten().collect();
        let (worth, shares) = self.worth_beyond(id, rest.as_ref(), &sections);
        let rest = rest.map(|rest| rest.price);
        let for_fees = shares.fees.whole.clamp(0, worth);
        let for_tickets = worth.saturating_sub(for_fees);
        Ok(Leaving {
            order,
            tickets,
            prices,
            staying,
            rest,
            shares,
            worth,
            for_tickets,
            for_fees,
            premium: 0,
            withheld: 0,
            uncovered: None,
            released: 0,
            of_kept: 0,
            related_refund: 0,
            reason: ReversalReason::Imposed,
            is_overridden: false,
        })
    }

    /// Refuses tickets that are not the buyer's to part with: used, disputed, or at a box office.
    pub(crate) fn check_unused(&self, order: OrderId, tickets: &[Ticket]) -> Result<(), Rejection> {
        self.check_unleased(order)?;
        self.check_credited(order)?;
        if self.is_disputed(order) {
            return Err(Rejection::OrderDisputed);
        }
        let mut stubs = tickets.iter().filter_map(|ticket| self.stub(ticket.number));
        if stubs.any(TicketRecord::has_entered) && !planted(Bug::UsedTicketReturned) {
            return Err(Rejection::TicketUsed);
        }
        Ok(())
    }

    pub(crate) fn check_unleased(&self, order: OrderId) -> Result<(), Rejection> {
        match self.case(order).and_then(|case| case.lease.as_ref()) {
            Some(lease) if lease.stage == LeaseStage::Open => Err(Rejection::LeaseRunning {
                until_ms: lease.until_ms,
            }),
            _ => Ok(()),
        }
    }

    /// Frees the seats, ends the codes and sends the money back, all but `credit`. Returns the seats and the funds of that
    /// credit. The caller posts.
    pub(crate) fn take_back(
        &mut self,
        leaving: Leaving,
        credit: i64,
        changes: &mut Vec<Change>,
    ) -> (SeatRuns, Vec<Fund>) {
        self.changing = true;
        let (id, partner) = (leaving.order.id, leaving.order.partner);
        let taken = if self.has(Feature::Reversals) {
            self.reverse_tickets(leaving, credit, changes)
        } else {
            self.take_back_at_level_2(leaving, credit, changes)
        };
        if !self.is_paid(id) {
            // A charge of which something is kept or credited has to know that it outlives its order.
            let source = Source::Payment { order: id };
            self.repay(partner, Fund { source, amount: 0 });
        }
        taken
    }

    fn reverse_tickets(
        &mut self,
        leaving: Leaving,
        credit: i64,
        changes: &mut Vec<Change>,
    ) -> (SeatRuns, Vec<Fund>) {
        let mut reversing = self.begin_reversal(leaving.order.id, leaving.reason);
        let funds = Fund::total(&reversing.funds);
        reversing.repay_funds(leaving.for_price().saturating_sub(credit));
        reversing.repay_premium(leaving.premium);
        if leaving.of_kept > 0 {
            reversing.repay_kept(leaving.of_kept, |source| !self.is_lost(source));
        }
        let credited = draw(&mut reversing.funds, credit);
        let (order, kept) = (leaving.order.id, leaving.kept_shares());
        let before = (kept.total() > 0).then(|| {
            (
                self.funded_amounts(order),
                reversing.money.retained_by_rate(),
            )
        });
        if !planted(Bug::KeptFeeRefundedLater) {
            reversing.keep(&kept);
        }
        reversing.record.tickets = leaving.tickets.len() as u32;
        let places = leaving.tickets.iter().map(|ticket| ticket.place);
        reversing.record.seats = places.map(|place| (place.section, place.seat)).collect();
        reversing.record.credit = credit;
        let money = &mut reversing.money;
        money.goodwill = match &leaving.rest {
            // Everything was refunded as goodwill, so there are no funds to divide it by.
            Some(rest) if funds == 0 => money.goodwill.min(rest.total),
            _ => part_of(money.goodwill, Fund::total(&reversing.funds), funds),
        };
        money.last_funds = leaving.staying.is_empty().then_some(funds);
        self.note_withheld(&leaving);
        let occupied = self.occupied_places(&leaving.tickets);
        let seats = self.vacate(leaving, changes);
        money.occupied.extend(self.occupy(&occupied, changes));
        if let Some((amounts, retained)) = before {
            let more = self.retained_of(order, (&amounts, Fund::total(&reversing.funds)), &kept);
            money.kept_by_rate = [retained, more].concat();
        }
        self.reverse(reversing);
        (seats, credited)
    }

    pub(crate) fn vacate(&mut self, leaving: Leaving, changes: &mut Vec<Change>) -> SeatRuns {
        let Leaving {
            order,
            tickets,
            staying,
            rest,
            ..
        } = leaving;
        self.change_case(order.id, |case| {
            if !staying.is_empty() {
                case.gone
                    .extend(tickets.iter().map(|ticket| ticket.number.place));
                case.gone.sort_unstable();
            }
        });
        for ticket in &tickets {
            if self.stub(ticket.number).is_some() {
                self.after_sale
                    .ticket_records
                    .change(ticket.number, |stub| {
                        *stub = TicketRecord {
                            scans: core::mem::take(&mut stub.scans),
                            undone: core::mem::take(&mut stub.undone),
                            recipient: stub.recipient,
                            barcode: stub.barcode,
                            ..TicketRecord::default()
                        };
                    });
            }
        }
        let Ok(found) = self.orders.check_cancel(order.id, order.partner) else {
            return SeatRuns::default();
        };
        if staying.is_empty() {
            return self.end_order(order.id, found, changes);
        }
        let (freed, kept) = (
            self.places_of_tickets(&tickets),
            self.places_of_tickets(&staying),
        );
        let seats = kept.seats();
        self.seating.give_part_back(found.sold(), &freed, kept);
        if let Some((prices, rest)) = self.orders.prices_mut().zip(rest) {
            prices.shrink(
                found.sold(),
                rest,
                self.seating.buyer(order.partner, order.buyer),
            );
        }
        self.note_change(order.id);
        self.tell_seats(freed.as_slice(), SeatState::Sold, SeatState::Free, changes);
        self.emit(
            changes,
            Fact::OrderShrunk {
                order: order.id,
                seats,
            },
        );
        freed
    }
}
