//! The life cycle of holds, which reserve seats until a deadline: placing, extending, shrinking, releasing and
//! expiring.

use crate::bugs::{Bug, planted};
use crate::change::SeatState;
use crate::collections::prefetch::{CacheLines, PREFETCH_SEATS_MAX};
use crate::hold::Hold;
use crate::ids::{HoldId, PartnerId, SeatRef};
use crate::outcome::{SeatRun, SeatRuns};
use crate::rejection::Rejection;
use crate::rules::SaleRules;
use crate::seating::deadlines::DeadlineSlot;
use crate::seating::{Ending, Picked, Seating};

/// The number of expiring holds to prefetch at once, so that their cache misses overlap.
const PREFETCH_CHUNK: usize = 16;

#[derive(Clone, Debug)]
pub struct HoldEntry {
    pub hold: Hold,
    pub slot: DeadlineSlot,
}

/// A hold that `check_hold` has validated. The change that follows consumes it.
#[must_use]
pub struct CheckedHold {
    hold: Hold,
}

impl CheckedHold {
    #[inline]
    pub fn hold(&self) -> &Hold {
        &self.hold
    }

    /// Lets another partner sell a hold that has no buyer, and so counts towards nobody's limit.
    pub fn sold_by(mut self, partner: PartnerId) -> CheckedHold {
        self.hold.partner = partner;
        self
    }
}

/// The two parts of a hold that loses some of its seats.
#[must_use]
pub struct PartialRelease {
    freed: SeatRuns,
    remaining: SeatRuns,
}

impl PartialRelease {
    /// Returns whether nothing of the hold would be left.
    pub fn is_all(&self) -> bool {
        self.remaining.as_slice().is_empty()
    }

    pub fn freed(&self) -> &SeatRuns {
        &self.freed
    }
}

impl Seating {
    #[inline]
    pub fn hold(&self, id: HoldId) -> Option<&Hold> {
        self.holds.get(id.0).map(|entry| &entry.hold)
    }

    pub fn holds_len(&self) -> usize {
        self.holds.len()
    }

    /// Returns the holds in expiry order: by deadline, then by ID.
    pub fn holds(&self) -> impl Iterator<Item = &Hold> {
        self.deadlines.sorted().into_iter().filter_map(|(_, id)| self.hold(id))
    }

    /// Returns the selected holds, sorted by ID.
    pub fn holds_where(&self, filter: impl Fn(&Hold) -> bool) -> Vec<&Hold> {
        let all = self.holds.iter().map(|entry| &entry.hold);
        let mut selected = Vec::from_iter(all.filter(|hold| filter(hold)));
        selected.sort_unstable_by_key(|hold| hold.id);
        selected
    }

    /// Returns whether a hold's lifetime exceeds the maximum that its channel can request.
    pub fn is_overlong(&self, hold: &Hold) -> bool {
        let (_, lifetime_max_ms) = self.hold_times(hold.channel);
        // The rules may have been tightened since it was placed.
        let lifetime_max_ms = lifetime_max_ms.max(SaleRules::default().hold_lifetime_max_ms);
        hold.deadline_ms.saturating_sub(hold.placed_at_ms) > u64::from(lifetime_max_ms)
    }

    /// Returns the log time at which the next hold expires.
    #[inline]
    pub fn next_deadline_ms(&self) -> Option<u64> {
        self.deadlines.next_ms()
    }

    pub fn missing_hold_error(&self, id: HoldId) -> Rejection {
        self.ended.rejection_for(id)
    }

    /// Forgets that a hold ended, because its seats are held again.
    pub fn forget_ending(&mut self, id: HoldId) {
        self.ended.forget(id);
    }

    pub fn check_hold(&self, id: HoldId, partner: PartnerId) -> Result<CheckedHold, Rejection> {
        match self.hold(id) {
            None => Err(self.missing_hold_error(id)),
            // `planted` is true only when a mutation test switches on that deliberate bug.
            Some(hold) if hold.partner != partner && !planted(Bug::HoldOfAnybody) => {
                Err(Rejection::HoldOfAnotherPartner)
            }
            Some(hold) => Ok(CheckedHold { hold: hold.clone() }),
        }
    }

    /// Returns a hold's new deadline, if that is within its maximum lifetime. The deadline never moves earlier.
    pub fn check_extension(&self, held: &CheckedHold, ttl_ms: u32, now_ms: u64) -> Result<u64, Rejection> {
        let hold = &held.hold;
        let (default_ms, lifetime_max_ms) = self.hold_times(hold.channel);
        let ttl_ms = if ttl_ms == 0 { default_ms } else { ttl_ms };
        let deadline_ms = now_ms.saturating_add(u64::from(ttl_ms)).max(hold.deadline_ms);
        let latest_deadline_ms = hold.placed_at_ms.saturating_add(lifetime_max_ms.into());
        // A hold that is already beyond the maximum may keep its deadline, but not extend it.
        if deadline_ms > latest_deadline_ms.max(hold.deadline_ms) && !planted(Bug::ExtensionPastCap) {
            return Err(Rejection::ExtensionTooLong { latest_deadline_ms });
        }
        Ok(deadline_ms)
    }

    /// Checks that `seats` belong to the hold and make up whole tickets, and splits the hold accordingly.
    pub fn check_partial_release(&self, held: &CheckedHold, seats: &[SeatRun]) -> Result<PartialRelease, Rejection> {
        let freed = self.seats.normalize(seats)?;
        let remaining = self.seats.subtract(held.hold.seats.as_slice(), &freed)?;
        let freed = SeatRuns::from_slice(&freed);
        let remaining = SeatRuns::from_slice(&remaining);
        if self.has_inventory() && !remaining.as_slice().is_empty() {
            self.check_complete(&freed)?;
            // Add-ons whose tickets are in an order are checked again at checkout.
            if self.check_valid_combination(&held.hold.seats).is_ok() {
                self.check_valid_combination(&remaining)?;
            }
            self.check_whole(&remaining)?;
            // Both halves of a split trip would pass as whole tickets, so compare the counts too.
            let both = self.tickets_in(&freed).saturating_add(self.tickets_in(&remaining));
            if both != self.tickets_in(&held.hold.seats) {
                let section = freed.as_slice().first().map_or(0, |run| run.section);
                return Err(Rejection::NotWhole { section });
            }
        }
        Ok(PartialRelease { freed, remaining })
    }

    /// Adds a new hold with the picked seats, and returns those seats.
    #[inline]
    pub fn place(&mut self, picked: Picked, mut hold: Hold) -> SeatRuns {
        let seats = self.take_picked(picked);
        // Count the hold towards its buyer's limit and its channel's quota.
        self.usage.add(hold.partner, hold.buyer, hold.channel, self.limit_usage(&seats));
        hold.seats = seats.clone();
        self.insert_hold(hold);
        seats
    }

    #[inline]
    pub(super) fn insert_hold(&mut self, hold: Hold) {
        let lifetime_ms = hold.deadline_ms.saturating_sub(hold.placed_at_ms);
        let has_default_ttl = lifetime_ms == u64::from(self.rules.hold_ttl_ms);
        let slot = self.deadlines.insert(hold.deadline_ms, hold.id, has_default_ttl);
        self.holds.insert(hold.id.0, HoldEntry { hold, slot });
    }

    /// Moves the hold's deadline. Returns its seats.
    pub fn extend(&mut self, CheckedHold { hold }: CheckedHold, deadline_ms: u64) -> SeatRuns {
        if let Some(entry) = self.holds.get_mut(hold.id.0) {
            self.deadlines.remove(hold.deadline_ms, hold.id, entry.slot);
            // An extended hold lacks the default lifetime, so it stays out of the FIFO queue of usual deadlines.
            entry.slot = self.deadlines.insert(deadline_ms, hold.id, false);
            entry.hold.deadline_ms = deadline_ms;
        }
        self.compact_deadlines();
        hold.seats
    }

    /// Moves the time from which a hold's lifetime is counted.
    pub fn postpone_start(&mut self, id: HoldId, by_ms: u64) {
        if let Some(entry) = self.holds.get_mut(id.0) {
            entry.hold.placed_at_ms = entry.hold.placed_at_ms.saturating_add(by_ms);
        }
    }

    /// Frees a part of the hold's seats. Returns them, and how many the hold has left.
    pub fn release_part(&mut self, CheckedHold { hold }: CheckedHold, release: PartialRelease) -> (SeatRuns, u32) {
        let PartialRelease { freed, remaining } = release;
        let left = remaining.seats();
        if let Some(entry) = self.holds.get_mut(hold.id.0) {
            entry.hold.seats = remaining;
        }
        self.transition_all(freed.as_slice(), SeatState::Held, SeatState::Free);
        self.usage.subtract(hold.partner, hold.buyer, hold.channel, self.limit_usage(&freed));
        (freed, left)
    }

    /// Returns an entry for each ticket that a hold had `before`: its section, or `None` if it was `freed`. Standing
    /// places are interchangeable, so the last ones count as freed.
    pub fn remaining_sections(&self, before: &SeatRuns, freed: &SeatRuns) -> Vec<Option<u16>> {
        let (before, freed) = (self.primary_places(before), self.primary_places(freed));
        let mut sections = Vec::new();
        for run in before.as_slice() {
            let section = |remains: bool| remains.then_some(run.section);
            let freed_runs = freed.as_slice().iter().filter(|it| it.section == run.section);
            let end = run.end();
            if self.seats.general(run.section).is_some() {
                let count = freed_runs.fold(0_u32, |sum, it| sum.saturating_add(it.count.into()));
                let left = end.saturating_sub(count);
                sections.extend((run.first..end).map(|place| section(place < left)));
                continue;
            }
            let is_released = |seat: u32| freed_runs.clone().any(|it| (it.first..it.end()).contains(&seat));
            sections.extend((run.first..end).map(|seat| section(!is_released(seat))));
        }
        sections
    }

    /// Frees the hold's seats. Returns the hold as it was.
    pub fn release(&mut self, held: CheckedHold) -> Hold {
        let hold = self.end(held, Ending::Released);
        self.transition_all(hold.seats.as_slice(), SeatState::Held, SeatState::Free);
        if !planted(Bug::ReleaseKeepsLimit) {
            self.usage.subtract(hold.partner, hold.buyer, hold.channel, self.limit_usage(&hold.seats));
        }
        hold
    }

    /// Removes a hold. The caller must change the state of its seats.
    #[inline]
    pub fn end(&mut self, CheckedHold { hold }: CheckedHold, ending: Ending) -> Hold {
        if let Some(HoldEntry { slot, .. }) = self.holds.remove(hold.id.0) {
            self.deadlines.remove(hold.deadline_ms, hold.id, slot);
            self.compact_deadlines();
        }
        self.ended.record(hold.id, ending);
        hold
    }

    fn compact_deadlines(&mut self) {
        if self.deadlines.is_sparse() {
            let holds = &mut self.holds;
            self.deadlines.compact(|id, slot| {
                if let Some(entry) = holds.get_mut(id.0) {
                    entry.slot = slot;
                }
            });
        }
    }

    /// Expires and returns all holds that are due at `now_ms`, ordered by deadline and ID.
    pub fn expire(&mut self, now_ms: u64) -> Vec<Hold> {
        let mut due = self.deadlines.take_due(now_ms);
        if planted(Bug::TableOrder) {
            let place = |id: u128| self.holds.entries().position(|(other, _)| other == id);
            due.sort_by_key(|(_, id)| place(id.0));
        }
        let mut expired = Vec::with_capacity(due.len());
        for chunk in due.chunks(PREFETCH_CHUNK) {
            self.prefetch_due(chunk);
            for (_, id) in chunk {
                let Some(HoldEntry { hold, .. }) = self.holds.remove(id.0) else {
                    continue;
                };
                self.transition_all(hold.seats.as_slice(), SeatState::Held, SeatState::Free);
                self.usage.subtract(hold.partner, hold.buyer, hold.channel, self.limit_usage(&hold.seats));
                self.ended.record(*id, Ending::Expired);
                expired.push(hold);
            }
        }
        expired
    }

    /// Prefetches holds that are about to be sold, then their deadlines and seats. See `Sale::prefetch_for`.
    pub fn prefetch_holds_to_sell(&self, ids: impl Iterator<Item = HoldId>) {
        let mut holds = [None; PREFETCH_SEATS_MAX];
        for (entry, id) in holds.iter_mut().zip(ids) {
            *entry = self.holds.likely_slot(id.0);
        }
        let holds = holds.iter().copied().flatten().flatten();
        for (id, entry) in holds.clone() {
            // A record spans several cache lines, so read several of its fields to load them all.
            core::hint::black_box((*id, entry.hold.deadline_ms, entry.slot));
        }
        let mut seats = [SeatRef { section: 0, seat: 0 }; PREFETCH_SEATS_MAX];
        let mut count = 0_usize;
        CacheLines::prefetch(|lines| {
            for (seat, (_, entry)) in seats.iter_mut().zip(holds) {
                self.deadlines.prefetch_slot(entry.slot, lines);
                if let Some(run) = entry.hold.seats.as_slice().first() {
                    (seat.section, seat.seat) = (run.section, run.first);
                }
                count = count.wrapping_add(1);
            }
        });
        self.prefetch_seats(seats.get(..count).unwrap_or_default());
    }

    /// Prefetches expiring holds, then their buyers. The second pass depends on the reads of the first.
    fn prefetch_due(&self, due: &[(u64, HoldId)]) {
        CacheLines::prefetch(|lines| {
            for (_, id) in due {
                self.holds.prefetch_id(id.0, lines);
            }
        });
        CacheLines::prefetch(|lines| {
            for hold in due.iter().filter_map(|(_, id)| self.hold(*id)) {
                self.usage.prefetch_buyer(hold.partner, hold.buyer, lines);
            }
        });
    }

    #[inline]
    pub(super) fn transition_all(&mut self, runs: &[SeatRun], from: SeatState, to: SeatState) {
        for run in runs {
            self.seats.transition(*run, from, to);
        }
    }
}
