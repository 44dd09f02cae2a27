//! One event's side of a season ticket's two-phase commit. Its part of the ticket is first *pinned* (prepared), and
//! later *settled* (committed or aborted).
//!
//! Each such commit is a *round*: `PURCHASE_ROUND` is the first, and later ones are attempts to cancel. `SeasonStatus` says
//! whether the season ticket is unsold, sold or cancelled. A `Share` is this event's portion of a single provider
//! payment. The season's *first event* coordinates the commit and holds that payment.

use super::{PINNED_MS, PURCHASE_ROUND, Season, SeasonStatus, Share, Stage};
use crate::after_sale::{EventStatus, ReversalReason};
use crate::change::{Change, Fact};
use crate::features::Feature;
use crate::ids::{HoldId, OrderId, PartnerId};
use crate::outcome::SeatRuns;
use crate::rejection::Rejection;
use crate::sale::{Repricing, Sale};
use crate::seating::CheckedHold;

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
        self.check_unpinned_hold(hold, partner)?;
        self.check_no_exchange_into(order)?;
        if self.after_sale_header().fate == EventStatus::Cancelled {
            return Err(Rejection::EventCancelled);
        }
        self.check_checkout(held.hold())?;
        // A failed group purchase would cancel only this event's part.
        let priced = self.price_of_hold(hold);
        if priced.is_some_and(|priced| self.needs_group(&priced.price)) {
            return Err(Rejection::GroupOpen);
        }
        self.check_season_capacity()?;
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
        season.stage = Stage::Pinned {
            since_ms: self.now_ms,
            deadline_ms: held.hold().deadline_ms,
        };
        self.put_season(order, season);
        self.move_deadline(held, PINNED_MS, changes)
    }

    /// Begins a cancellation if `CancelOrder` would accept this event's part, or the organiser has already cancelled
    /// it.
    pub(crate) fn pin_order(
        &mut self,
        order: OrderId,
        season: Season,
        round: u32,
    ) -> Result<(), Rejection> {
        self.check_part_refund(order, &season, self.now_ms)?;

        self.put_season(order, season.pinned_for(round, self.now_ms));
        Ok(())
    }

    /// Returns what cancelling a season ticket would refund for this event's part, unless the event would refuse.
    pub(crate) fn check_part_refund(
        &self,
        order: OrderId,
        season: &Season,
        now_ms: u64,
    ) -> Result<i64, Rejection> {
        // Refuse if staff have retained money from this part, because the first event would refund the whole share.
        if self.has(Feature::Reversals) && season.share.is_some() && self.retained_amount(order) > 0
        {
            let refund = self.quote_take_back(order, &[]).unwrap_or(0).unsigned_abs();
            return Err(Rejection::RefundTooSmall { refund });
        }
        if season.standing == SeasonStatus::Sold && self.is_paid(order) {
            let removal = self.check_return(order, &[], season.terms.partner, now_ms)?;
            // A season ticket is cancelled only if every part is refunded in full.
            if removal.retained() > 0 {
                return Err(Rejection::RefundTooSmall {
                    refund: removal.refund().unsigned_abs(),
                });
            }
            return Ok(removal.refund());
        }
        Ok(0)
    }

    /// Commits or aborts a pinned part, and records the result in `season`. Returns the seats sold or released.
    pub(crate) fn settle_part(
        &mut self,
        (order, season): (OrderId, &mut Season),
        commits: bool,
        changes: &mut Vec<Change>,
    ) -> Result<SeatRuns, Rejection> {
        let Stage::Pinned { deadline_ms, .. } = season.stage else {
            return Ok(SeatRuns::default());
        };
        // A cancellation: on commit, refund the part. An abort changes nothing.
        if season.round != PURCHASE_ROUND {
            let is_sold = season.standing == SeasonStatus::Sold;
            if !commits || !is_sold {
                return Ok(SeatRuns::default());
            }
            season.standing = SeasonStatus::Cancelled;
            let removal = self.check_removal(order, &[], Repricing::Keep).ok();
            // A part is cancelled without having been pinned only when the payment was lost.
            let was_pinned = self.season(order).is_some_and(Season::is_pinned);
            let reason = if season.is_refunded() {
                ReversalReason::Imposed
            } else if was_pinned && !self.is_charged_back(order, season) {
                ReversalReason::Requested
            } else {
                ReversalReason::Dispute
            };
            if reason == ReversalReason::Dispute {
                self.drop_refunds_on_hold(order, season);
            }
            let freed = removal.map(|removal| self.refund(removal.with_reason(reason), changes));
            if self.has(Feature::Reversals) && season.share.is_some() {
                self.refund_retained(order, i64::MAX, reason);
            }
            // The first event refunds all shares together with its decision.
            season.share = season.share.map(|share| Share::new(share.event, 0));
            return Ok(freed.unwrap_or_default());
        }
        // A purchase: sell the hold on commit, or restore its deadline on abort. The checks cannot fail, because the
        // pin protected both the hold and the order ID.
        let terms = &season.terms;
        let held = self.seating.check_hold(terms.hold, terms.partner)?;
        if !commits {
            // The original deadline may have passed during the pin, and a live hold's deadline must be in the future.
            let soonest_ms = self.now_ms.saturating_add(1);
            self.move_deadline(held, deadline_ms.max(soonest_ms), changes);
            return Ok(SeatRuns::default());
        }
        let new = self.orders.check_unplaced(order)?;
        season.standing = SeasonStatus::Sold;
        let Some(share) = season.share else {
            let done = self.sell(held, (order, new), &terms.payment, changes);
            self.apply_checkout(order);
            return Ok(done.seats);
        };
        let seats = self.place_order(held, (order, new), &terms.payment, changes);
        self.post_share(order, share);
        self.apply_checkout(order);
        Ok(seats)
    }

    pub(crate) fn move_deadline(
        &mut self,
        held: CheckedHold,
        deadline_ms: u64,
        changes: &mut Vec<Change>,
    ) -> SeatRuns {
        self.changing = true;
        let hold = held.hold().id;
        let seats = self.seating.extend(held, deadline_ms);
        let changed = Fact::HoldChanged {
            hold,
            seats: seats.seats(),
            deadline_ms,
        };
        self.emit(changes, changed);
        seats
    }
}
