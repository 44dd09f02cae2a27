//! Returns a whole season ticket under the refund tiers of each date, which may keep some of its price.
//!
//! A cancellation ends the season ticket together with its payment. After a return, the money that is kept can still be
//! refunded or disputed. So the record stays sold, and each event reports its share as it does after a refund by staff.

use onsale_core::change::Change;
use onsale_core::ids::OrderId;
use onsale_core::outcome::SeatRuns;
use onsale_core::rejection::Rejection;

use crate::orders::season_part::{Season, SeasonStatus, Stage};
use crate::sale::Sale;
use crate::sale::after_sale::ReversalReason;

impl Sale {
    /// Begins a return if `ReturnTickets` would accept this event's part, or nothing is left of it.
    pub(crate) fn pin_return(&mut self, order: OrderId, season: Season, round: u32) -> Result<(), Rejection> {
        if season.standing == SeasonStatus::Sold && self.is_paid(order) {
            let _removal = self.check_return(order, &[], season.terms.partner, self.now_ms)?;
        }

        self.put_season(order, Season { is_return: true, ..season.pinned_for(round, self.now_ms) });
        Ok(())
    }

    /// Decides a return in the first event as of `at_ms`. Its refund has been paid, so no event may refuse.
    pub(crate) fn force_return(
        &mut self,
        order: OrderId,
        season: Season,
        at_ms: u64,
        changes: &mut Vec<Change>,
    ) -> Option<SeatRuns> {
        let round = season.round.checked_add(1)?;
        let mut season = Season { is_return: true, ..season.pinned_for(round, self.now_ms) };
        let seats = self.return_part(order, &mut season, at_ms, changes);
        season.stage = Stage::Decided;
        self.put_season(order, season);
        Some(seats)
    }

    /// Takes back a part under the tiers that applied at `at_ms`, and records its share in `season`.
    pub(super) fn return_part(
        &mut self,
        order: OrderId,
        season: &mut Season,
        at_ms: u64,
        changes: &mut Vec<Change>,
    ) -> SeatRuns {
        // The return is decided. If this event could refuse it by now, it refunds in full, as a cancellation would.
        let removal = self.check_return(order, &[], season.terms.partner, at_ms);
        let removal = removal.or_else(|_| self.check_full_removal(order)).ok();
        let freed = removal.map(|removal| self.refund(removal.with_reason(ReversalReason::Requested), changes));
        season.share = self.season(order).and_then(|it| it.share);
        freed.unwrap_or_default()
    }
}
