//! One event's side of a season ticket's two-phase commit. Its part of the ticket is first *pinned* (prepared), and
//! later *settled* (committed or aborted).
//!
//! Each such commit is a *round*: first the purchase, and then attempts to cancel. The season's *first event*
//! coordinates it and holds the provider payment, of which each event has a `Share`.

use onsale_core::bounds::PINNED_MS;
use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::ids::{HoldId, OrderId, PartnerId};
use onsale_core::orders::Money;
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::rejection::Rejection;
use onsale_core::seating::CheckedHold;

use crate::command::service::{CommandResult, success};
use crate::orders::season_part::{PURCHASE_ROUND, Season, SeasonStatus, Share, Stage};
use crate::protocol::Refusal;
use crate::sale::Sale;
use crate::sale::after_sale::ReversalReason;
use crate::sale::parts::{OrderBook, Pricing};

impl Sale {
    /// Checks that a hold can become this event's part of a new season ticket.
    pub(crate) fn check_season_hold(
        &self,
        order: OrderId,
        hold: HoldId,
        partner: PartnerId,
    ) -> Result<CheckedHold, Rejection> {
        let held = self.check_pinnable(order, hold, partner)?;
        self.orders.check_no_open_payment(hold)?;
        let _free = self.orders.check_new(order)?;
        self.extensions.protocol.check_capacity()?;
        Ok(held)
    }

    /// Works like `check_season_hold` for a hold and an id that the season ticket's own payment has claimed.
    pub(super) fn check_pinnable(
        &self,
        order: OrderId,
        hold: HoldId,
        partner: PartnerId,
    ) -> Result<CheckedHold, Rejection> {
        if self.season(order).is_some() {
            return Err(Rejection::OrderIdInUse);
        }
        let held = self.seating.check_hold(hold, partner)?;
        self.commitments().check_unpinned_hold(hold, partner)?;
        self.check_no_exchange_into(order)?;
        self.commitments().check_no_basket_into(order)?;
        self.after_sale.header.check_not_cancelled()?;
        self.check_checkout(held.hold())?;
        // A failed group purchase would cancel only this event's part.
        self.order_terms().check_needs_no_group(hold)?;
        self.commitments().check_season_capacity()?;
        Ok(held)
    }

    /// Removes the hold's deadline and begins the purchase. Returns the hold's seats.
    pub(crate) fn pin_hold(
        &mut self,
        held: CheckedHold,
        order: OrderId,
        mut season: Season,
        changes: &mut Vec<Change>,
    ) -> SeatRuns {
        season.stage = Stage::Pinned { since_ms: self.now_ms, deadline_ms: held.hold().deadline_ms };
        self.put_season(order, season);
        self.move_deadline(held, PINNED_MS, changes)
    }

    /// Begins a cancellation if `CancelOrder` would accept this event's part, or staff have already cancelled it.
    pub(crate) fn pin_order(&mut self, order: OrderId, season: Season, round: u32) -> Result<(), Rejection> {
        self.check_part_refund(order, &season, self.now_ms)?;

        self.put_season(order, season.pinned_for(round, self.now_ms));
        Ok(())
    }

    /// Returns what cancelling a season ticket would refund for this event's part, unless the event would refuse.
    pub(crate) fn check_part_refund(&self, order: OrderId, season: &Season, now_ms: u64) -> Result<i64, Rejection> {
        // Refuse if staff have retained money from this part, because the first event would refund the whole share.
        if self.has(Feature::Reversals) && season.share.is_some() && self.retained_amount(order) > 0 {
            let refund = self.quote_take_back(order, &[]).map_or(0, |it| it.refund).unsigned_abs();
            return Err(Rejection::RefundTooSmall { refund });
        }
        if season.standing == SeasonStatus::Sold && self.is_paid(order) {
            let removal = self.check_return(order, &[], season.terms.partner, now_ms)?;
            // A season ticket is cancelled only if every part is refunded in full.
            if removal.retained() > 0 {
                return Err(Rejection::RefundTooSmall { refund: removal.refund().unsigned_abs() });
            }
            return Ok(removal.refund());
        }
        Ok(0)
    }

    /// Commits or aborts a pinned part, and records the result in `season`. Returns the seats sold or released.
    pub(crate) fn settle_part(
        &mut self,
        order: OrderId,
        season: &mut Season,
        commits: bool,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let Stage::Pinned { since_ms, deadline_ms } = season.stage else {
            return success();
        };
        // A cancellation: on commit, refund the part. An abort changes nothing.
        if season.round != PURCHASE_ROUND {
            if !commits || season.standing != SeasonStatus::Sold {
                return success();
            }
            if season.is_return {
                return Ok(self.return_part(order, season, since_ms, changes));
            }
            // A part is cancelled without having been pinned only when the payment was lost.
            let was_pinned = self.season(order).is_some_and(Season::is_pinned);
            let reason = if season.is_refunded() {
                ReversalReason::Imposed
            } else if was_pinned && !self.order_book().is_charged_back(order, season) {
                ReversalReason::Requested
            } else {
                ReversalReason::Dispute
            };
            return Ok(self.cancel_part(order, season, reason, changes));
        }
        // A purchase: sell the hold on commit, or restore its deadline on abort. The checks cannot fail, because the
        // pin protected both the hold and the order ID.
        let terms = &season.terms;
        let held = self.seating.check_hold(terms.hold, terms.partner)?;
        if !commits {
            // The original deadline may have passed during the pin, and a live hold's deadline must be in the future.
            let soonest_ms = self.now_ms.saturating_add(1);
            self.move_deadline(held, deadline_ms.max(soonest_ms), changes);
            return success();
        }
        let new = self.orders.check_unplaced(order)?;
        season.standing = SeasonStatus::Sold;
        self.record_renewal(terms.hold, order);
        let Some(share) = season.share else {
            let done = self.sell(held, order, new, &terms.payment, changes);
            self.apply_checkout(order);
            return Ok(done.seats);
        };
        let seats = self.place_order(held, order, new, &terms.payment, changes);
        self.post_sale_of_part(order, share);
        self.apply_checkout(order);
        Ok(seats)
    }

    /// Cancels and refunds a sold part, and records that in `season`. Returns the seats released.
    pub(super) fn cancel_part(
        &mut self,
        order: OrderId,
        season: &mut Season,
        reason: ReversalReason,
        changes: &mut Vec<Change>,
    ) -> SeatRuns {
        season.standing = SeasonStatus::Cancelled;
        let removal = self.check_full_removal(order).ok();
        if reason == ReversalReason::Dispute {
            self.edit_orders().drop_refunds_on_hold(order, season);
        }
        let freed = removal.map(|removal| self.refund(removal.with_reason(reason), changes));
        if self.has(Feature::Reversals) && season.share.is_some() {
            self.refund_retained(order, i64::MAX, reason);
        }
        // The first event refunds all shares together with its decision.
        season.share = season.share.map(|share| Share::new(share.event, 0));
        freed.unwrap_or_default()
    }

    /// Settles the first event's part. After an aborted purchase or a cancellation, the rest of a provider's payment is
    /// refunded at once. The first decision is final.
    pub(crate) fn decide_round(
        &mut self,
        order: OrderId,
        round: u32,
        refusal: Option<Refusal>,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let is_open = |it: &&Season| it.is_coordinator() && it.round == round && it.is_pinned();
        let Some(mut season) = self.season(order).filter(is_open).cloned() else {
            return success();
        };
        // A chargeback makes the other events refuse because their shares are too small. Report the root cause instead.
        let (event, unpaid) = (season.terms.first, self.order_book().check_round_paid(order, &season).err());
        let refusal = unpaid.map(|why| Refusal { event, why }).or(refusal);
        let seats = self.settle_part(order, &mut season, refusal.is_none(), changes)?;

        if season.standing != SeasonStatus::Sold {
            self.refund_all_shares(order, &mut season);
        }
        (season.stage, season.refusal) = (Stage::Decided, refusal);
        self.put_season(order, season);
        Ok(seats)
    }

    /// Ends a round in the first event, once all events have settled.
    pub(crate) fn finish_round(&mut self, order: OrderId, round: u32, changes: &mut Vec<Change>) -> CommandResult {
        let is_decided = |it: &&Season| it.round == round && it.stage == Stage::Decided;
        if let Some(mut season) = self.season(order).filter(is_decided).cloned() {
            season.stage = Stage::Settled;
            self.put_season(order, season);
        }
        // A chargeback that arrived during the round can only be acted on now.
        self.revoke_if_charged_back(order, changes)
    }
}

impl Pricing<'_> {
    /// Checks that a hold has the first event's seats, and costs what a provider has collected for it.
    pub(crate) fn check_same_hold(
        self,
        held: &CheckedHold,
        seats: &[SeatRun],
        paid: Option<Money>,
    ) -> Result<(), Rejection> {
        if held.hold().seats.as_slice() != seats {
            return Err(Rejection::SeasonSeatsDiffer);
        }
        let price = self.orders.owed_for(held.hold().id);
        if paid.is_some_and(|paid| paid != price.unwrap_or(Money { amount: 0, ..paid })) {
            return Err(Rejection::SeasonPriceDiffers);
        }
        Ok(())
    }
}

impl OrderBook<'_> {
    /// Refuses a purchase that has lost its payment since it began.
    pub(super) fn check_round_paid(self, order: OrderId, season: &Season) -> Result<(), Rejection> {
        if season.round == PURCHASE_ROUND && self.is_charged_back(order, season) {
            return Err(Rejection::OrderDisputed);
        }
        Ok(())
    }
}
