//! The two halves of a round in one event, the first or another: its part is pinned, and later settled.

use super::{PINNED_MS, PURCHASE, Season, Share, Stage, Standing};
use crate::after_sale::EventStatus;
use crate::after_sale::ReversalReason;
use crate::change::{Change, Fact};
use crate::features::Feature;
use crate::ids::{HoldId, OrderId, PartnerId};
use crate::outcome::SeatRuns;
use crate::rejection::Rejection;
use crate::sale::{Rest, Sale};
use crate::seating::Earmark;

impl Sale {
    /// Checks all that could keep a hold from becoming this event's part of a new season ticket.
    pub(crate) fn check_season_hold(
        &self,
        order: OrderId,
        hold: HoldId,
        partner: PartnerId,
    ) -> Result<Earmark, Rejection> {
        let held = self.check_pinnable(order, hold, partner)?;
        self.orders.check_unawaited(hold)?;
        let _free = self.orders.check_new(order)?;
        Ok(held)
    }

    /// Works like `check_season_hold` for a hold and an id that the season ticket's own payment has claimed.
    pub(super) fn check_pinnable(
        &self,
        order: OrderId,
        hold: HoldId,
        partner: PartnerId,
    ) -> Result<Earmark, Rejection> {
        if self.season(order).is_some() {
            return Err(Rejection::OrderIdInUse);
        }
        let held = self.seating.check_hold(hold, partner)?;
        self.check_unpinned_hold(hold, partner)?;
        if self.desk().fate == EventStatus::Cancelled {
            return Err(Rejection::EventCancelled);
        }
        self.check_checkout(held.hold())?;
        // A group that fails would take this event's part alone.
        let priced = self.price_of_hold(hold);
        if priced.is_some_and(|priced| self.is_for_groups(&priced.price)) {
            return Err(Rejection::GroupOpen);
        }
        self.check_room_for_season()?;
        Ok(held)
    }

    /// Takes the hold's deadline away and begins the purchase. Returns the hold's seats.
    pub(crate) fn pin_hold(
        &mut self,
        held: Earmark,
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

    /// Begins a cancellation, if `CancelOrder` would take this event's part back. A part that the organiser has taken back
    /// already is not in the way.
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
        // The first event would refund the whole share, including what staff have kept of it.
        if self.has(Feature::Reversals) && season.share.is_some() && self.kept(order) > 0 {
            let refund = self.quote_take_back(order, &[]).unwrap_or(0).unsigned_abs();
            return Err(Rejection::RefundTooSmall { refund });
        }
        if season.standing == Standing::Sold && self.is_paid(order) {
            let leaving = self.check_return(order, &[], season.terms.partner, now_ms)?;
            if leaving.kept() > 0 {
                return Err(Rejection::RefundTooSmall {
                    refund: leaving.refund().unsigned_abs(),
                });
            }
            return Ok(leaving.refund());
        }
        Ok(0)
    }

    /// Carries the decision out on a pinned part, and notes the result in `season`. Returns the seats sold or freed.
    pub(crate) fn settle_part(
        &mut self,
        (order, season): (OrderId, &mut Season),
        is_agreed: bool,
        changes: &mut Vec<Change>,
    ) -> Result<SeatRuns, Rejection> {
        let Stage::Pinned { deadline_ms, .. } = season.stage else {
            return Ok(SeatRuns::default());
        };
        if season.round != PURCHASE {
            let is_sold = season.standing == Standing::Sold;
            if !is_agreed || !is_sold {
                return Ok(SeatRuns::default());
            }
            season.standing = Standing::Cancelled;
            let leaving = self.check_leaving(order, &[], Rest::AsItIs).ok();
            // Only a payment that is gone cancels a part without a pin.
            let is_asked = self.season(order).is_some_and(Season::is_pinned);
            let reason = if season.is_refunded() {
                ReversalReason::Imposed
            } else if is_asked && !self.is_charged_back(order, season) {
                ReversalReason::Requested
            } else {
                ReversalReason::Dispute
            };
            if reason == ReversalReason::Dispute {
                self.drop_refunds_on_hold(order, season);
            }
            let freed = leaving.map(|leaving| self.refund(leaving.because(reason), changes));
            if self.has(Feature::Reversals) && season.share.is_some() {
                self.refund_kept(order, i64::MAX, reason);
            }
            // The first event refunds all shares together with its decision.
            season.share = season.share.map(|share| Share::whole(share.event, 0));
            return Ok(freed.unwrap_or_default());
        }
        // The pin has kept both the hold and the order's id.
        let terms = &season.terms;
        let held = self.seating.check_hold(terms.hold, terms.partner)?;
        if !is_agreed {
            let soonest_ms = self.now_ms.saturating_add(1);
            self.move_deadline(held, deadline_ms.max(soonest_ms), changes);
            return Ok(SeatRuns::default());
        }
        let new = self.orders.check_unbilled(order)?;
        season.standing = Standing::Sold;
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
        held: Earmark,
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
