//! Decides whether a buyer may return or exchange tickets, and for how much. Quotes and commands share these checks.

use std::collections::BTreeMap;

use onsale_core::bugs::{Bug, planted};
use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::price::{WHOLE_PPM, prorate, sum};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::Ticket;

use super::ReturnQuote;
use super::removal::{Removal, Repricing};
use crate::event::policy::{Policy, RefundTier, ReturnPolicy};
use crate::sale::Sale;
use crate::sale::after_sale::{EventStatus, ReversalReason};
use crate::sale::parts::{Calendar, OrderBook, Pricing};

impl Sale {
    /// Quotes a return at `now_ms`. `places` are the tickets' indexes in the order, and an empty list means all.
    pub fn quote_return(
        &self,
        order: OrderId,
        places: &[u16],
        partner: PartnerId,
        now_ms: u64,
    ) -> Result<ReturnQuote, Rejection> {
        let now_ms = now_ms.max(self.now_ms);
        self.check_returnable_alone(order, partner, now_ms)?;
        let removal = self.check_return(order, places, partner, now_ms)?;
        Ok(self.quote_of(&removal))
    }

    /// Returns a ticket's refund tiers with their end times (`u64::MAX` for never), and whether booking fees are
    /// refunded. A *tier* is the share that is refunded until a deadline.
    pub fn refund_terms(&self, ticket: &Ticket) -> (Vec<(u64, RefundTier)>, bool) {
        let policy = self.return_policy(ticket.order);
        if policy.is_final(self.ticket_class(ticket).kind) {
            return (Vec::new(), false);
        }
        let (tiers, with_fees) = policy.refund_tiers();
        let with_end = |tier: &RefundTier| (self.enforced_end_ms(policy, tier, ticket), *tier);
        (tiers.iter().map(with_end).collect(), with_fees)
    }

    /// `u64::MAX` means never.
    pub(crate) fn enforced_end_ms(&self, policy: &Policy, tier: &RefundTier, ticket: &Ticket) -> u64 {
        match policy.returns {
            None if !self.has(Feature::TicketRefundDeadlines) => u64::MAX,
            _ => self.tier_ends_ms(tier, ticket),
        }
    }

    pub(crate) fn quote_of(&self, removal: &Removal) -> ReturnQuote {
        self.order_book().quote_of(removal)
    }

    /// Checks a return against the refund tiers that applied when the order was bought.
    pub(crate) fn check_return(
        &self,
        order: OrderId,
        places: &[u16],
        partner: PartnerId,
        now_ms: u64,
    ) -> Result<Removal, Rejection> {
        let mut removal = self.check_terms(order, places, partner, now_ms, Repricing::Recalculate, |returns| {
            (&returns.refund_tiers, returns.with_fees)
        })?;
        // If the organiser caused the return, add-ons that were bought later are refunded with their tickets.
        if !self.has_full_refund(order, now_ms) {
            self.ticket_book().check_party_after(&removal, None)?;
        }
        removal = self.order_book().with_premium(removal);
        // A *premium* is what a resale buyer paid above face value. Without a right to a full refund, only the premium
        // up to the ticket's original price is refundable, and the tiers reduce it as they do the price. Taking the
        // difference of two refunds avoids charging a tier's fixed fee twice.
        if removal.premium > 0 && !self.has_full_refund(order, now_ms) {
            removal.premium = self.order_book().premium_within_price(order);
            if let Some(returns) = &self.return_policy(order).returns {
                let by_tiers = |amount| self.refund_by_tiers(&removal, amount, &returns.refund_tiers, now_ms);
                let extra =
                    by_tiers(removal.worth.saturating_add(removal.premium))?.saturating_sub(by_tiers(removal.worth)?);
                removal.premium = self.pricing().round_down_to_step(order, extra.min(removal.premium));
            }
        }
        Ok(self.with_released(removal))
    }

    /// Checks the return of the old tickets in an exchange. Booking fees are credited, because they move to the new
    /// order.
    pub(crate) fn check_exchange(
        &self,
        order: OrderId,
        places: &[u16],
        partner: PartnerId,
        now_ms: u64,
        repricing: Repricing,
    ) -> Result<Removal, Rejection> {
        self.check_terms(order, places, partner, now_ms, repricing, |returns| (returns.exchange.as_slice(), true))
    }

    /// A postponement or cancellation entitles an order to a full refund.
    pub fn has_full_refund(&self, order: OrderId, now_ms: u64) -> bool {
        match self.after_sale_header().status {
            EventStatus::AsPlanned => false,
            EventStatus::Postponed { answer_until_ms, orders: orders_before, at_ms, .. } => {
                // The buyer must have ordered or held the tickets before the postponement, and respond in time.
                let record = self.orders.get(order);
                let was_placed = record.is_some_and(|it| it.sold.index() < orders_before);
                (was_placed || self.order_book().chosen_at_ms(order) < at_ms) && now_ms < answer_until_ms
            }
            EventStatus::Cancelled => true,
        }
    }

    pub fn has_free_return(&self, ticket: &Ticket, now_ms: u64) -> bool {
        let policy = self.return_policy(ticket.order);
        let (tiers, _) = policy.refund_tiers();
        let tier = tiers.iter().find(|tier| now_ms < self.tier_ends_ms(tier, ticket));
        let is_free = tier.is_some_and(|it| it.share_ppm == WHOLE_PPM && it.fee == 0);
        self.has_full_refund(ticket.order, now_ms) || is_free && !policy.is_final(self.ticket_class(ticket).kind)
    }

    /// Plans a removal and applies the refund policy. `terms` selects the tiers, and whether fees are refunded.
    fn check_terms(
        &self,
        order: OrderId,
        places: &[u16],
        partner: PartnerId,
        now_ms: u64,
        repricing: Repricing,
        terms: fn(&ReturnPolicy) -> (&[RefundTier], bool),
    ) -> Result<Removal, Rejection> {
        self.orders.check_paid(order, partner)?;
        let has_full_refund = self.has_full_refund(order, now_ms);
        // The organiser caused this return, so the remaining tickets keep their discounts.
        let repricing = if has_full_refund && self.has(Feature::ExcusedReturns) { Repricing::Keep } else { repricing };
        let mut removal = self.check_removal(order, places, repricing)?;
        removal.reason = ReversalReason::Requested;
        self.check_unused(order, &removal.tickets)?;
        // A gift is returned only if the request names it explicitly.
        if places.is_empty() && removal.tickets.iter().any(|ticket| self.is_given_away(ticket.number)) {
            return Err(Rejection::TicketGivenAway);
        }
        let policy = if planted(Bug::PolicyNotLocked) { self.policy() } else { self.return_policy(order) };
        let (tiers, with_fees) = match &policy.returns {
            _ if has_full_refund => return Ok(removal),
            None if !self.has(Feature::TicketRefundDeadlines) => return Ok(removal),
            None => policy.refund_tiers(),
            Some(returns) => terms(returns),
        };
        let is_final = |ticket: &Ticket| policy.is_final(self.ticket_class(ticket).kind);
        if removal.tickets.iter().any(is_final) {
            return Err(Rejection::NotReturnable { until_ms: 0 });
        }
        // Reduce the refund by the tiers, by discounts that related orders lose, and by non-refundable fees.
        let refund = self.refund_by_tiers(&removal, removal.ticket_refund, tiers, now_ms)?;
        if refund < removal.ticket_refund {
            removal.ticket_refund = self.pricing().round_down_to_step(order, refund);
        }
        if repricing == Repricing::Recalculate {
            self.order_terms().withhold_unearned(&mut removal);
        }
        if !with_fees {
            removal.fee_refund = 0;
        }
        // A partial refund, including its fees, must be a multiple of the price step.
        if self.has(Feature::ChargeableAmounts) && removal.retained() > 0 {
            let refund = self.pricing().round_down_to_step(order, removal.refund());
            removal.fee_refund = removal.fee_refund.min(refund);
            removal.ticket_refund = refund.saturating_sub(removal.fee_refund);
        }
        Ok(removal)
    }

    /// Returns the refundable part of `amount`. If tickets are in different tiers, the amount is split by their prices.
    pub(crate) fn refund_by_tiers(
        &self,
        removal: &Removal,
        amount: i64,
        tiers: &[RefundTier],
        now_ms: u64,
    ) -> Result<i64, Rejection> {
        // Group the tickets' prices by the share and fee of their current tier.
        let mut by_terms: BTreeMap<(u32, i64), Vec<i64>> = BTreeMap::new();
        for ticket in &removal.tickets {
            let end_ms = |tier: &RefundTier| self.tier_ends_ms(tier, ticket);
            let tier = tiers.iter().find(|tier| now_ms < end_ms(tier));
            let tier = tier.ok_or_else(|| Rejection::NotReturnable { until_ms: tiers.last().map_or(0, end_ms) })?;
            let price = removal.prices.get(&ticket.number.place).copied();
            by_terms.entry((tier.share_ppm, tier.fee)).or_default().push(price.unwrap_or(0));
        }
        // Each group takes its part of what is left, so that the last one absorbs the rounding.
        let (mut amount, mut total_weight) = (amount, sum(removal.prices.values().copied()));
        let refunds = by_terms.into_iter().map(|((share_ppm, fee), prices)| {
            let (fees, weight) = (fee.saturating_mul(prices.len() as i64), sum(prices));
            let part = if weight == total_weight { amount } else { prorate(amount, weight, total_weight) };
            amount = amount.saturating_sub(part);
            total_weight = total_weight.saturating_sub(weight);
            let refund = prorate(part, share_ppm.into(), WHOLE_PPM.into());
            refund.saturating_sub(fees).max(0)
        });
        Ok(sum(refunds))
    }

    pub(crate) fn tier_ends_ms(&self, tier: &RefundTier, ticket: &Ticket) -> u64 {
        let notice_ms = self.order_book().notice_ms(ticket);
        if !self.has(Feature::TicketRefundDeadlines) {
            self.policy().starts_at_ms.saturating_sub(tier.before_ms)
        } else if self.calendar().lasts_until_end(tier, ticket.place.section) {
            self.ticket_ends_ms(ticket).unwrap_or(u64::MAX)
        } else if notice_ms.is_some_and(|notice_ms| notice_ms <= tier.before_ms) {
            // The tier had already ended when the ticket moved to a later time slot, and the move must not revive it.
            0
        } else {
            self.ticket_starts_ms(ticket).saturating_sub(tier.before_ms)
        }
    }
}

impl OrderBook<'_> {
    pub(crate) fn quote_of(self, removal: &Removal) -> ReturnQuote {
        let forfeited = self.removed_premium(removal).saturating_sub(removal.premium);
        ReturnQuote {
            refund: removal.refund(),
            kept: removal.retained().saturating_add(forfeited),
            related_refund: removal.related_refund,
        }
    }

    /// Returns when the buyer chose the event: the time of the hold, or that of the order that was exchanged for this one.
    pub(crate) fn chosen_at_ms(self, order: OrderId) -> u64 {
        let inherited = self.after_sale_record(order).and_then(|record| record.chosen_at_ms);
        let held = || Some(self.orders.price_of(order)?.at_ms);
        let placed = self.orders.get(order).map_or(0, |it| it.placed_at_ms);
        inherited.or_else(held).unwrap_or(placed)
    }
}

impl Calendar<'_> {
    /// Returns whether a tier applies for as long as a section's tickets are valid. Without a date, there is no start
    /// to count back from.
    pub(crate) fn lasts_until_end(self, tier: &RefundTier, section: u16) -> bool {
        *tier == RefundTier::UNTIL_END
            || Feature::SafeDefaults.is_active_at(self.level) && self.section_starts_ms(section) == 0
    }
}

impl Pricing<'_> {
    /// Rounds an amount down to a multiple of the price list's step, unless the list itself has amounts that are not
    /// multiples.
    pub(crate) fn round_down_to_step(self, order: OrderId, amount: i64) -> i64 {
        self.listed_price_of_order(order)
            .filter(|priced| {
                !(Feature::OffStepAmounts.is_active_at(self.level) && priced.price_list.list.has_off_step_amount())
            })
            .map_or(amount, |priced| priced.price_list.list.round_down_to_step(amount))
    }
}
