//! Repeats a return that was lost with the end of the log, from the amount that its refund paid.
//!
//! It prices every choice of tickets as a return by the buyer and as a refund by staff, and ends the choice that costs
//! that amount. If none does, it ends the tickets that the amount covers, so that no buyer keeps a ticket together with
//! its price.
//!
//! Of a payment for several events, this one knows only the others' totals. Ending another event's tickets by mistake
//! would lock the buyer out, so an amount that may as well be another event's is left to staff.
//!
//! A charge's *advance* is money that the provider has refunded, but that no return accounts for yet.

use std::collections::{BTreeMap, BTreeSet};

use onsale_core::change::Change;
use onsale_core::ids::OrderId;
use onsale_core::orders::{Charge, Payment, TicketMatch};
use onsale_core::outcome::SeatRuns;
use onsale_core::price::sum;

use crate::orders::purchase::SourceStatus;
use crate::orders::season_part::{Season, SeasonStatus};
use crate::orders::ticket_records::TicketRecords;
use crate::returns::removal::Removal;
use crate::sale::Sale;
use crate::sale::after_sale::FundSource;
use crate::sale::parts::OrderBook;

/// The most choices of one order's tickets that are priced at once.
const CHOICES_MAX: usize = 256;
/// The most returns that one refund is split into, in an order that has more choices.
const ROUNDS_MAX: usize = 16;
/// The most refund tiers that are tried although they have ended.
const ENDED_TIERS_MAX: usize = 3;

/// Some tickets of an order.
#[derive(Clone, Default)]
struct Choice {
    places: Vec<u16>,
    /// How many of them are scanned or given away, and so unlikely to have been returned.
    in_use: usize,
    /// Other tickets of the order are just like these, or have not been tried.
    has_alternative: bool,
}

/// A return that may have been lost.
struct Candidate {
    choice: Choice,
    plan: Removal,
    /// What it refunds through the payment.
    amount: i64,
    /// It refunds the tickets in full, regardless of their terms.
    is_in_full: bool,
}

impl Sale {
    /// Ends the tickets that a lost partial refund of `amount` was for, which uses up the advance on the paying charge.
    pub(crate) fn repeat_lost_return(
        &mut self,
        payment: OrderId,
        amount: i64,
        changes: &mut Vec<Change>,
    ) -> (TicketMatch, SeatRuns) {
        let (mut result, mut seats) = (TicketMatch::None, SeatRuns::default());
        let source = FundSource::Payment { order: payment };
        // A parked payment has no orders yet.
        if self.extensions.purchases.parked(payment).is_some() {
            return (result, seats);
        }
        if let Some(season) = self.season(payment).cloned() {
            return self.repeat_season_return(payment, season, changes).unwrap_or((result, seats));
        }
        if self.lent(source) > 0 {
            return self.repeat_shared_return(payment, changes).unwrap_or((result, seats));
        }
        for _ in 0..ROUNDS_MAX {
            let advance = self.order_book().paying_advance(payment);
            if advance <= 0 {
                break;
            }
            let is_first = result == TicketMatch::None;
            let Some((plan, is_certain)) = choose(self.candidates(payment), advance, is_first.then_some(amount)) else {
                break;
            };
            result = if is_first && is_certain { TicketMatch::Certain } else { TicketMatch::Guessed };
            seats = self.refund(plan, changes);
        }
        (result, seats)
    }

    /// Repeats the return of a whole season ticket, if the advance equals this event's refund under a tier that retains
    /// money. Nothing else gives that amount: staff refund in full, and a buyer cannot return a single date.
    fn repeat_season_return(
        &mut self,
        order: OrderId,
        season: Season,
        changes: &mut Vec<Change>,
    ) -> Option<(TicketMatch, SeatRuns)> {
        if season.is_returned() {
            return Some((TicketMatch::Certain, SeatRuns::default()));
        }
        let advance = self.order_book().paying_advance(order);
        let is_settled = season.standing == SeasonStatus::Sold && season.is_revocable();
        if !is_settled || season.kept.iter().any(|(_, share)| may_be_tickets_of(*share, advance)) {
            return None;
        }
        let all = self.check_take_back(order, &[]).ok()?;
        let at_ms = self.return_times(&all).into_iter().find(|at_ms| {
            let plan = self.check_return(order, &[], season.terms.partner, *at_ms);
            plan.is_ok_and(|it| it.retained() > 0 && it.refund() == advance)
        })?;
        Some((TicketMatch::Guessed, self.force_return(order, season, at_ms, changes)?))
    }

    /// Repeats a return from a basket or an exchange, if its amount points to one event.
    fn repeat_shared_return(&mut self, payment: OrderId, changes: &mut Vec<Change>) -> Option<(TicketMatch, SeatRuns)> {
        let advance = self.order_book().paying_advance(payment);
        let mut loans = self.order_book().loans_from(FundSource::Payment { order: payment });
        loans.retain(|(_, loan)| loan.left >= advance);
        let mut own = self.candidates(payment);
        own.retain(|it| it.amount == advance);
        let fitting = Vec::from_iter(loans.iter().copied().filter(|(_, loan)| may_be_tickets_of(loan.left, advance)));
        let grade = |is_certain: bool| if is_certain { TicketMatch::Certain } else { TicketMatch::Guessed };
        match *fitting.as_slice() {
            [] => {
                // While another event has enough money too, only the price of a whole order is evidence.
                own.retain(|it| loans.is_empty() || (it.is_in_full && it.plan.remaining.is_empty()));
                let (plan, is_certain) = choose(own, advance, None)?;
                Some((grade(is_certain && loans.is_empty()), self.refund(plan, changes)))
            }
            // No return here costs the amount, and it is all that one other event has left.
            [(order, loan)]
                if own.is_empty()
                    && loan.left == advance
                    && loan.claim.limit >= advance
                    && loan.claim.status == SourceStatus::Undisputed =>
            {
                self.recall_from(order, loan.borrower);
                Some((grade(loans.len() == 1), SeatRuns::default()))
            }
            _ => None,
        }
    }

    fn candidates(&self, payment: OrderId) -> Vec<Candidate> {
        let mut candidates = Vec::new();
        for id in self.order_book().orders_funded_by(payment) {
            let is_settled = self.after_sale.header.check_credited(id).is_ok()
                && self.commitments().check_unpinned_order(id).is_ok();
            let Some(all) = self.check_take_back(id, &[]).ok().filter(|_| is_settled) else { continue };
            let times = self.return_times(&all);
            for choice in self.after_sale.ticket_records.choices(&all) {
                let by_staff = (self.check_take_back(id, &choice.places), true);
                let by_buyer =
                    times.iter().map(|at_ms| (self.check_return(id, &choice.places, all.order.partner, *at_ms), false));
                for (plan, is_in_full) in [by_staff].into_iter().chain(by_buyer) {
                    let Ok(plan) = plan else { continue };
                    let amount = self.refunded_through(payment, &plan);
                    if amount > 0 {
                        candidates.push(Candidate { choice: choice.clone(), plan, amount, is_in_full });
                    }
                }
            }
        }
        candidates
    }

    /// Returns the present, and the last moment of each refund tier that has ended since the order was placed.
    fn return_times(&self, all: &Removal) -> Vec<u64> {
        let ends =
            all.tickets.iter().flat_map(|it| self.refund_terms(it).0).map(|(end_ms, _)| end_ms.saturating_sub(1));
        let ended = BTreeSet::from_iter(ends.filter(|at_ms| (all.order.placed_at_ms..self.now_ms).contains(at_ms)));
        [self.now_ms].into_iter().chain(ended.into_iter().rev().take(ENDED_TIERS_MAX)).collect()
    }

    /// Returns the part of a removal's refund that goes back to one payment.
    fn refunded_through(&self, payment: OrderId, plan: &Removal) -> i64 {
        let repaid = self.refunded_funds(plan, 0);
        sum(repaid.iter().filter(|it| it.source == FundSource::Payment { order: payment }).map(|it| it.amount))
    }
}

impl OrderBook<'_> {
    fn paying_advance(self, payment: OrderId) -> i64 {
        self.payment(payment).and_then(Payment::paying_charge).map_or(0, Charge::advance)
    }
}

impl TicketRecords {
    /// Lists how many tickets of each kind may have been returned. Of equal tickets, it takes the last ones.
    fn choices(&self, all: &Removal) -> Vec<Choice> {
        // The cheapest kind comes first, so that the limit never leaves it out.
        let mut kinds: BTreeMap<_, Vec<u16>> = BTreeMap::new();
        for ticket in all.tickets.iter().rev() {
            let is_in_use = self.get(ticket.number).is_some_and(|it| it.is_given || it.has_entered());
            let price = all.prices.get(&ticket.number.place).copied().unwrap_or(0);
            let key = (price == 0, price, ticket.place.section, ticket.kind, is_in_use);
            kinds.entry(key).or_default().push(ticket.number.place);
        }
        let (mut choices, mut is_truncated) = (vec![Choice::default()], false);
        for ((.., is_in_use), places) in &kinds {
            let earlier = choices.clone();
            let counts = (1..=places.len()).flat_map(|count| earlier.iter().map(move |choice| (count, choice)));
            for (count, choice) in counts {
                is_truncated = choices.len() > CHOICES_MAX;
                if is_truncated {
                    break;
                }
                choices.push(Choice {
                    places: choice.places.iter().chain(places.iter().take(count)).copied().collect(),
                    in_use: choice.in_use.saturating_add(if *is_in_use { count } else { 0 }),
                    has_alternative: choice.has_alternative || count < places.len(),
                });
            }
        }
        choices.retain(|it| !it.places.is_empty());
        if is_truncated {
            choices.iter_mut().for_each(|it| it.has_alternative = true);
            choices.push(Choice { places: kinds.into_values().flatten().collect(), ..Choice::default() });
        }
        choices
    }
}

/// Returns whether an amount is all of an event's `share`, or could be the price of one of several equal tickets.
fn may_be_tickets_of(share: i64, amount: i64) -> bool {
    share > 0 && share.checked_rem(amount) == Some(0)
}

/// Picks a return that costs the advance, else the `whole` refund, else the largest full refund that the advance
/// covers, and says whether it is certain. `whole` exceeds the advance if a new refund has reused its number.
fn choose(mut candidates: Vec<Candidate>, advance: i64, whole: Option<i64>) -> Option<(Removal, bool)> {
    let exact = [advance].into_iter().chain(whole).find(|amount| candidates.iter().any(|it| it.amount == *amount));
    let covered = || candidates.iter().filter(|it| it.is_in_full && it.amount < advance).map(|it| it.amount).max();
    let amount = exact.or_else(covered)?;
    candidates.retain(|it| it.amount == amount && (it.is_in_full || exact.is_some()));
    let distinct = BTreeSet::from_iter(candidates.iter().map(|it| (it.plan.order.id, &it.choice.places))).len();
    let best = candidates.into_iter().min_by_key(|it| (it.choice.in_use, it.choice.places.len()))?;
    Some((best.plan, exact == Some(advance) && distinct == 1 && !best.choice.has_alternative))
}
