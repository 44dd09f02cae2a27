//! Decides whether a buyer may return or exchange tickets, and for how much. Quotes and commands share these checks.

use std::collections::BTreeMap;

use super::{Leaving, Rest, ReturnQuote};
use crate::after_sale::{EventStatus, ReversalReason};
use crate::bugs::{Bug, planted};
use crate::features::Feature;
use crate::ids::{OrderId, PartnerId};
use crate::policy::{RefundTier, Returns};
use crate::price::{WHOLE_PPM, part_of, sum};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::ticket::Ticket;

impl Sale {
    /// Works out what a return would bring at a time. No places: all tickets.
    pub fn quote_return(
        &self,
        order: OrderId,
        places: &[u16],
        partner: PartnerId,
        now_ms: u64,
    ) -> Result<ReturnQuote, Rejection> {
        let now_ms = now_ms.max(self.now_ms);
        self.check_returnable_alone(order, partner, now_ms)?;
        let leaving = self.check_return(order, places, partner, now_ms)?;
        Ok(self.quote_of(&leaving))
    }

    /// Returns a ticket's refund tiers, each after its end, and whether they refund booking fees. An end of `u64::MAX`
    /// never comes.
    pub fn refund_terms(&self, ticket: &Ticket) -> (Vec<(u64, RefundTier)>, bool) {
        let policy = self.after_sale.policy_at(self.terms_number(ticket.order));
        let kind = self.bearer(ticket).kind;
        let is_final = |returns: &Returns| {
            returns
                .never
                .iter()
                .any(|never| never.eq_ignore_ascii_case(kind))
        };
        let with_end = |tier: &RefundTier| (self.tier_ends_ms(tier, ticket), *tier);
        match &policy.returns {
            None if !self.has(Feature::TicketRefundDeadlines) => {
                (vec![(u64::MAX, RefundTier::UNTIL_END)], true)
            }
            None => (vec![with_end(&RefundTier::UNTIL_END)], true),
            Some(returns) if is_final(returns) => (Vec::new(), false),
            Some(returns) => (
                returns.ladder.iter().map(with_end).collect(),
                returns.with_fees,
            ),
        }
    }

    pub(crate) fn quote_of(&self, leaving: &Leaving) -> ReturnQuote {
        let forfeited = self
            .leaving_premium(leaving)
            .saturating_sub(leaving.premium);
        ReturnQuote {
            refund: leaving.refund(),
            kept: leaving.kept().saturating_add(forfeited),
            related_refund: leaving.related_refund,
        }
    }

    /// Checks a return by the refund tiers that the order was bought under.
    pub(crate) fn check_return(
        &self,
        order: OrderId,
        places: &[u16],
        partner: PartnerId,
        now_ms: u64,
    ) -> Result<Leaving, Rejection> {
        let mut leaving =
            self.check_by((order, places), partner, now_ms, Rest::Anew, |returns| {
                (&returns.ladder, returns.with_fees)
            })?;
        leaving = self.with_premium(leaving);
        if leaving.premium > 0 && !self.is_excused(order, now_ms) {
            leaving.premium = self.premium_within_price(order);
            if let Some(returns) = &self.after_sale.policy_at(self.terms_number(order)).returns {
                let by_tiers =
                    |amount| self.refund_by_tiers(&leaving, amount, &returns.ladder, now_ms);
                let more = by_tiers(leaving.worth.saturating_add(leaving.premium))?
                    .saturating_sub(by_tiers(leaving.worth)?);
                leaving.premium = self.chargeable(order, more.min(leaving.premium));
            }
        }
        Ok(self.with_released(leaving))
    }

    /// Checks the old half of an exchange. Its booking fees count, because they move to the new order.
    pub(crate) fn check_exchange(
        &self,
        order: OrderId,
        places: &[u16],
        partner: PartnerId,
        now_ms: u64,
        rest: Rest,
    ) -> Result<Leaving, Rejection> {
        self.check_by((order, places), partner, now_ms, rest, |returns| {
            (returns.exchange.as_slice(), true)
        })
    }

    /// Returns when the buyer chose the event: the time of the hold, or that of the order that was exchanged for this one.
    pub(crate) fn chosen_at_ms(&self, order: OrderId) -> u64 {
        let inherited = self.case(order).and_then(|case| case.chosen_at_ms);
        let held = || Some(self.orders.price_of(order)?.at_ms);
        let placed = self.orders.bill(order).map_or(0, |bill| bill.placed_at_ms);
        inherited.or_else(held).unwrap_or(placed)
    }

    /// Returns whether a postponement or cancellation entitles an order to a full refund.
    pub fn is_excused(&self, order: OrderId, now_ms: u64) -> bool {
        match self.desk().fate {
            EventStatus::AsPlanned => false,
            EventStatus::Postponed {
                answer_until_ms,
                orders,
                at_ms,
                ..
            } => {
                let was_placed = self
                    .orders
                    .bill(order)
                    .is_some_and(|bill| bill.sold.count() < orders);
                (was_placed || self.chosen_at_ms(order) < at_ms) && now_ms < answer_until_ms
            }
            EventStatus::Cancelled => true,
        }
    }

    fn check_by(
        &self,
        (order, places): (OrderId, &[u16]),
        partner: PartnerId,
        now_ms: u64,
        rest: Rest,
        terms: fn(&Returns) -> (&[RefundTier], bool),
    ) -> Result<Leaving, Rejection> {
        self.orders.check_paid(order, partner)?;
        let number = self.terms_number(order);
        let is_excused = self.is_excused(order, now_ms);
        let rest = if is_excused && self.has(Feature::ExcusedReturns) {
            Rest::AsItIs
        } else {
            rest
        };
        let mut leaving = self.check_leaving(order, places, rest)?;
        leaving.reason = ReversalReason::Requested;
        self.check_unused(order, &leaving.tickets)?;
        let is_given = |ticket: &Ticket| self.stub(ticket.number).is_some_and(|stub| stub.is_given);
        if places.is_empty() && leaving.tickets.iter().any(is_given) {
            return Err(Rejection::TicketGivenAway);
        }
        let policy = self.after_sale.policy_at(if planted(Bug::PolicyNotLocked) {
            u32::MAX
        } else {
            number
        });
        let (tiers, with_fees) = match &policy.returns {
            _ if is_excused => return Ok(leaving),
            None if !self.has(Feature::TicketRefundDeadlines) => return Ok(leaving),
            None => (&[RefundTier::UNTIL_END][..], true),
            Some(returns) => terms(returns),
        };
        let is_final = |ticket: &Ticket| {
            let kind = self.bearer(ticket).kind;
            let mut never = policy.returns.iter().flat_map(|returns| &returns.never);
            never.any(|never| never.eq_ignore_ascii_case(kind))
        };
        if leaving.tickets.iter().any(is_final) {
            return Err(Rejection::NotReturnable { until_ms: 0 });
        }
        let left = self.refund_by_tiers(&leaving, leaving.for_tickets, tiers, now_ms)?;
        if left < leaving.for_tickets {
            leaving.for_tickets = self.chargeable(order, left);
        }
        if rest == Rest::Anew {
            self.withhold_unearned(&mut leaving);
        }
        if !with_fees {
            leaving.for_fees = 0;
        }
        if self.has(Feature::ChargeableAmounts) && leaving.kept() > 0 {
            let refund = self.chargeable(order, leaving.refund());
            leaving.for_fees = leaving.for_fees.min(refund);
            leaving.for_tickets = refund.saturating_sub(leaving.for_fees);
        }
        Ok(leaving)
    }

    /// Returns what the tiers refund of `amount`. Tickets in different tiers share the amount by their prices.
    pub(crate) fn refund_by_tiers(
        &self,
        leaving: &Leaving,
        amount: i64,
        tiers: &[RefundTier],
        now_ms: u64,
    ) -> Result<i64, Rejection> {
        let mut by_terms: BTreeMap<(u32, i64), Vec<i64>> = BTreeMap::new();
        for ticket in &leaving.tickets {
            let end_ms = |tier: &RefundTier| self.tier_ends_ms(tier, ticket);
            let tier = tiers.iter().find(|tier| now_ms < end_ms(tier));
            let tier = tier.ok_or_else(|| Rejection::NotReturnable {
                until_ms: tiers.last().map_or(0, end_ms),
            })?;
            let price = leaving.prices.get(&ticket.number.place).copied();
            by_terms
                .entry((tier.share_ppm, tier.fee))
                .or_default()
                .push(price.unwrap_or(0));
        }
        let (mut amount, mut whole) = (amount, sum(leaving.prices.values().copied()));
        Ok(sum(by_terms.into_iter().map(
            |((share_ppm, fee), prices)| {
                let (fees, weight) = (fee.saturating_mul(prices.len() as i64), sum(prices));
                let part = if weight == whole {
                    amount
                } else {
                    part_of(amount, weight, whole)
                };
                (amount, whole) = (amount.saturating_sub(part), whole.saturating_sub(weight));
                part_of(part, share_ppm.into(), WHOLE_PPM.into())
                    .saturating_sub(fees)
                    .max(0)
            },
        )))
    }

    pub(super) fn tier_ends_ms(&self, tier: &RefundTier, ticket: &Ticket) -> u64 {
        let notice_ms = self.notice_ms(ticket);
        if !self.has(Feature::TicketRefundDeadlines) {
            self.policy().starts_at_ms.saturating_sub(tier.before_ms)
        } else if *tier == RefundTier::UNTIL_END {
            self.ticket_ends_ms(ticket).unwrap_or(u64::MAX)
        } else if notice_ms.is_some_and(|notice_ms| notice_ms <= tier.before_ms) {
            0
        } else {
            self.ticket_starts_ms(ticket).saturating_sub(tier.before_ms)
        }
    }

    /// Rounds an amount down to the step of an order's price list, unless that list itself charges amounts off its step.
    pub(crate) fn chargeable(&self, order: OrderId, amount: i64) -> i64 {
        self.listed_price_of_order(order)
            .filter(|priced| {
                !(self.has(Feature::OffStepAmounts) && priced.by.list.has_off_step_amount())
            })
            .map_or(amount, |priced| priced.by.list.chargeable(amount))
    }
}
