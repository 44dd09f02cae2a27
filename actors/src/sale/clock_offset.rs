//! Proposes `SetClockOffset`, so that a sale dates its records by the system clock after that has jumped ahead. Until
//! the jump is confirmed, log time is *provisional* and ignores it.

use onsale_core::features::Feature;
use onsale_domain::command::Service;
use onsale_domain::event::clock_offsets::PRECISION_MS;

use super::owner::{Owner, State};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Activity {
    Idle,
    HasCalls,
}

impl Owner {
    /// Proposes the current offset if it differs from the sale's. A jump of the clock writes nothing to an idle event,
    /// unless it ends a discount that quotes would otherwise still show.
    pub(super) fn sync_clock_offset(&mut self, activity: Activity) {
        let State::Live { sale, .. } = &self.state else {
            return;
        };
        let recorded_ms = match self.proposed_clock_offset {
            Some((proposal, offset_ms)) if self.is_pending(proposal) => offset_ms,
            _ => sale.extensions().clock_offsets.current_ms(),
        };
        let clock = &self.context.clock;
        let ends_discount =
            |at_ms| sale.price_list().is_some_and(|(_, it)| it.list.terms.ending_between(clock.now_ms(), at_ms) != 0);
        let is_needed =
            recorded_ms > 0 || activity == Activity::HasCalls || clock.unconfirmed_ms().is_some_and(ends_discount);
        if !is_needed || self.term.is_none() || self.stalled.is_some() || !clock.is_set() {
            return;
        }
        let offset_ms = clock.unconfirmed_ms().map_or(0, |at_ms| at_ms.saturating_sub(clock.now_ms()));
        let has_changed = if offset_ms == 0 { recorded_ms > 0 } else { offset_ms.abs_diff(recorded_ms) > PRECISION_MS };
        // Once the jump is confirmed, the clock has a gap, and `SkipGap` ends the offset instead.
        if has_changed && self.gap().is_none() && Feature::ProvisionalDates.is_active_at(self.level.get()) {
            self.proposed_clock_offset = Some((self.next_proposal, offset_ms));
            self.propose_internal(Service::SetClockOffset { last_ms: self.time.last_ms(), offset_ms }.into());
        }
    }
}
