//! Holds: seats set aside until a deadline, made longer or smaller, and ended.

use crate::bugs::{Bug, planted};
use crate::change::SeatState;
use crate::hold::Hold;
use crate::ids::{HoldId, PartnerId, SeatRef};
use crate::outcome::{SeatRun, SeatRuns};
use crate::rejection::Rejection;
use crate::seating::Seating;
use crate::seating::deadlines::Place;
use crate::seating::ended::Ending;
use crate::seating::pick::Picked;
use crate::warm::Lines;

/// Holds that are looked at before the first of them ends: their reads overlap.
const AHEAD: usize = 16;

/// A hold as the floor keeps it.
#[derive(Clone, Debug)]
pub(crate) struct KeptHold {
    pub(super) hold: Hold,
    /// The place of its deadline.
    pub(super) place: Place,
}

/// A hold that a check has found, for the one change that may follow.
#[must_use]
pub(crate) struct Earmark {
    hold: Hold,
}

impl Earmark {
    pub(crate) fn hold(&self) -> &Hold {
        &self.hold
    }

    /// Lets another partner sell a hold that has no buyer, and so counts towards nobody's limit.
    pub(crate) fn sold_by(mut self, partner: PartnerId) -> Earmark {
        self.hold.partner = partner;
        self
    }
}

/// The two parts of a hold that loses some of its seats.
#[must_use]
pub(crate) struct Parted {
    freed: SeatRuns,
    kept: SeatRuns,
}

impl Parted {
    /// Returns whether nothing of the hold would be left.
    pub(crate) fn is_all(&self) -> bool {
        self.kept.as_slice().is_empty()
    }

    pub(crate) fn freed(&self) -> &SeatRuns {
        &self.freed
    }
}

impl Seating {
    pub(crate) fn hold(&self, id: HoldId) -> Option<&Hold> {
        self.holds.get(id.0).map(|kept| &kept.hold)
    }

    pub(crate) fn holds_len(&self) -> usize {
        self.holds.len()
    }

    /// In the sequence in which they expire: by (deadline, id).
    pub(crate) fn holds(&self) -> impl Iterator<Item = &Hold> {
        let sequence = self.deadlines.sequence().into_iter();
        sequence.filter_map(|(_, id)| self.hold(id))
    }

    /// Returns the selected holds, sorted by ID.
    pub(crate) fn holds_where(&self, selects: impl Fn(&Hold) -> bool) -> Vec<&Hold> {
        let all = self.holds.iter().map(|kept| &kept.hold);
        let mut selected = Vec::from_iter(all.filter(|hold| selects(hold)));
        selected.sort_unstable_by_key(|hold| hold.id);
        selected
    }

    /// Returns whether a hold lives longer than its channel can ask for.
    pub(crate) fn is_overlong(&self, hold: &Hold) -> bool {
        let (_, life_max_ms) = self.hold_times(hold.channel);
        // The rules may have been tightened since it was placed.
        let life_max_ms = life_max_ms.max(crate::rules::SaleRules::default().hold_life_max_ms);
        hold.deadline_ms.saturating_sub(hold.placed_at_ms) > u64::from(life_max_ms)
    }

    /// Returns when the next hold expires, log time in Unix milliseconds.
    #[inline]
    pub(crate) fn next_deadline_ms(&self) -> Option<u64> {
        self.deadlines.next_ms()
    }

    /// Returns why a hold that is not there is not.
    pub(crate) fn why_gone(&self, id: HoldId) -> Rejection {
        self.ended.explain(id)
    }

    /// Forgets how a hold ended whose seats are held again.
    pub(crate) fn forget_ending(&mut self, id: HoldId) {
        self.ended.forget(id);
    }

    /// Finds the partner's hold.
    pub(crate) fn check_hold(&self, id: HoldId, partner: PartnerId) -> Result<Earmark, Rejection> {
        match self.hold(id) {
            None => Err(self.why_gone(id)),
            Some(hold) if hold.partner != partner && !planted(Bug::HoldOfAnybody) => {
                Err(Rejection::HoldOfAnotherPartner)
            }
            Some(hold) => Ok(Earmark { hold: hold.clone() }),
        }
    }

    /// Returns the deadline that a hold would have, if it may live so long. It never moves back.
    pub(crate) fn check_extension(
        &self,
        held: &Earmark,
        ttl_ms: u32,
        now_ms: u64,
    ) -> Result<u64, Rejection> {
        let hold = &held.hold;
        let (usual_ms, life_max_ms) = self.hold_times(hold.channel);
        let ttl_ms = if ttl_ms == 0 { usual_ms } else { ttl_ms };
        let deadline_ms = now_ms
            .saturating_add(u64::from(ttl_ms))
            .max(hold.deadline_ms);
        let latest_deadline_ms = hold.placed_at_ms.saturating_add(life_max_ms.into());
        if deadline_ms > latest_deadline_ms.max(hold.deadline_ms) && !planted(Bug::ExtensionPastCap)
        {
            return Err(Rejection::ExtensionTooLong { latest_deadline_ms });
        }
        Ok(deadline_ms)
    }

    /// Returns how the hold would be parted if these seats went. All of them must be its own, and make whole
    /// tickets.
    pub(crate) fn check_parting(
        &self,
        held: &Earmark,
        seats: &[SeatRun],
    ) -> Result<Parted, Rejection> {
        let freed = self.seats.each_once(seats)?;
        let kept = self.seats.without(held.hold.seats.as_slice(), &freed)?;
        let (freed, kept) = (SeatRuns::from_slice(&freed), SeatRuns::from_slice(&kept));
        if self.has_roles() && !kept.as_slice().is_empty() {
            self.check_complete(&freed)?;
            self.check_whole(&kept)?;
            // A trip that is cut in two makes two whole ones.
            let both = self
                .tickets_in(&freed)
                .saturating_add(self.tickets_in(&kept));
            if both != self.tickets_in(&held.hold.seats) {
                let section = freed.as_slice().first().map_or(0, |run| run.section);
                return Err(Rejection::NotWhole { section });
            }
        }
        Ok(Parted { freed, kept })
    }

    /// Gives a new hold what was picked for it, and returns those seats.
    #[inline]
    pub(crate) fn place(&mut self, picked: Picked, mut hold: Hold) -> SeatRuns {
        let seats = self.take_picked(picked);
        let weight = self.weigh(&seats);
        self.usage
            .take(hold.partner, hold.buyer, hold.channel, weight);
        hold.seats = seats.clone();
        self.keep_hold(hold);
        seats
    }

    /// Adds a hold and its deadline.
    #[inline]
    pub(super) fn keep_hold(&mut self, hold: Hold) {
        let life_ms = hold.deadline_ms.saturating_sub(hold.placed_at_ms);
        let is_usual = life_ms == u64::from(self.rules.hold_ttl_ms);
        let place = self.deadlines.insert(hold.deadline_ms, hold.id, is_usual);
        self.holds.insert(hold.id.0, KeptHold { hold, place });
    }

    /// Moves the hold's deadline. Returns its seats.
    pub(crate) fn extend(&mut self, Earmark { hold }: Earmark, deadline_ms: u64) -> SeatRuns {
        if let Some(kept) = self.holds.get_mut(hold.id.0) {
            self.deadlines.remove(hold.deadline_ms, hold.id, kept.place);
            kept.place = self.deadlines.insert(deadline_ms, hold.id, false);
            kept.hold.deadline_ms = deadline_ms;
        }
        self.close_gaps();
        hold.seats
    }

    /// Moves the time from which a hold's lifetime is counted.
    pub(crate) fn postpone_start(&mut self, id: HoldId, by_ms: u64) {
        if let Some(kept) = self.holds.get_mut(id.0) {
            kept.hold.placed_at_ms = kept.hold.placed_at_ms.saturating_add(by_ms);
        }
    }

    /// Frees a part of the hold's seats. Returns them, and how many the hold has left.
    pub(crate) fn part(&mut self, Earmark { hold }: Earmark, parted: Parted) -> (SeatRuns, u32) {
        let Parted { freed, kept } = parted;
        let left = kept.seats();
        if let Some(known) = self.holds.get_mut(hold.id.0) {
            known.hold.seats = kept;
        }
        self.shift_all(freed.as_slice(), SeatState::Held, SeatState::Free);
        let weight = self.weigh(&freed);
        self.usage
            .give_back(hold.partner, hold.buyer, hold.channel, weight);
        (freed, left)
    }

    /// Returns of each ticket that a hold had, in their sequence, its section if it stayed when some were freed. Standing
    /// places are all alike: the last ones go.
    pub(crate) fn stay(&self, before: &SeatRuns, freed: &SeatRuns) -> Vec<Option<u16>> {
        let (before, freed) = (self.heads(before), self.heads(freed));
        let mut stays = Vec::new();
        for run in before.as_slice() {
            let section = |stays: bool| stays.then_some(run.section);
            let gone = freed
                .as_slice()
                .iter()
                .filter(|gone| gone.section == run.section);
            let end = run.first.saturating_add(run.count.into());
            if self.seats.general(run.section).is_some() {
                let gone = gone.fold(0_u32, |sum, gone| sum.saturating_add(gone.count.into()));
                let left = end.saturating_sub(gone);
                stays.extend((run.first..end).map(|place| section(place < left)));
                continue;
            }
            let is_gone = |seat: u32| {
                let mut gone = gone.clone();
                gone.any(|gone| {
                    (gone.first..gone.first.saturating_add(gone.count.into())).contains(&seat)
                })
            };
            stays.extend((run.first..end).map(|seat| section(!is_gone(seat))));
        }
        stays
    }

    /// Frees the hold's seats. Returns the hold as it was.
    pub(crate) fn release(&mut self, held: Earmark) -> Hold {
        let hold = self.end(held, Ending::Released);
        self.shift_all(hold.seats.as_slice(), SeatState::Held, SeatState::Free);
        if !planted(Bug::ReleaseKeepsLimit) {
            let weight = self.weigh(&hold.seats);
            self.usage
                .give_back(hold.partner, hold.buyer, hold.channel, weight);
        }
        hold
    }

    /// Ends a hold; its seats are the caller's to shift.
    #[inline]
    pub(super) fn end(&mut self, Earmark { hold }: Earmark, ending: Ending) -> Hold {
        if let Some(KeptHold { place, .. }) = self.holds.remove(hold.id.0) {
            self.deadlines.remove(hold.deadline_ms, hold.id, place);
            self.close_gaps();
        }
        self.ended.record(hold.id, ending);
        hold
    }

    fn close_gaps(&mut self) {
        if self.deadlines.is_sparse() {
            let holds = &mut self.holds;
            self.deadlines.close_gaps(|id, place| {
                if let Some(kept) = holds.get_mut(id.0) {
                    kept.place = place;
                }
            });
        }
    }

    /// Expires all holds that are due at `now_ms`, in sequence of (deadline, hold), and returns them.
    pub(crate) fn expire(&mut self, now_ms: u64) -> Vec<Hold> {
        let mut due = self.deadlines.take_due(now_ms);
        if planted(Bug::TableOrder) {
            let place = |id: u128| self.holds.entries().position(|(other, _)| other == id);
            due.sort_by_key(|(_, id)| place(id.0));
        }
        let mut expired = Vec::with_capacity(due.len());
        for together in due.chunks(AHEAD) {
            self.warm_due(together);
            for (_, id) in together {
                let Some(KeptHold { hold, .. }) = self.holds.remove(id.0) else {
                    continue;
                };
                self.shift_all(hold.seats.as_slice(), SeatState::Held, SeatState::Free);
                let weight = self.weigh(&hold.seats);
                self.usage
                    .give_back(hold.partner, hold.buyer, hold.channel, weight);
                self.ended.record(*id, Ending::Expired);
                expired.push(hold);
            }
        }
        expired
    }

    /// Touches holds that are about to be sold, and then their deadlines and seats. See `Sale::warm_for`.
    pub(crate) fn warm_sales(&self, ids: impl Iterator<Item = HoldId>) {
        let mut holds = [None; crate::warm::AHEAD];
        for (kept, id) in holds.iter_mut().zip(ids) {
            *kept = self.holds.likely(id.0);
        }
        let holds = holds.iter().copied().flatten().flatten();
        for (id, kept) in holds.clone() {
            // A record spans several cache lines.
            core::hint::black_box((*id, kept.hold.deadline_ms, kept.place));
        }
        let mut seats = [SeatRef {
            section: 0,
            seat: 0,
        }; crate::warm::AHEAD];
        let mut count = 0_usize;
        Lines::warm(|lines| {
            for (seat, (_, kept)) in seats.iter_mut().zip(holds) {
                self.deadlines.warm_place(kept.place, lines);
                if let Some(run) = kept.hold.seats.as_slice().first() {
                    (seat.section, seat.seat) = (run.section, run.first);
                }
                count = count.wrapping_add(1);
            }
        });
        self.warm_seats(seats.get(..count).unwrap_or_default());
    }

    /// See `Sale::warm`: one pass for each read that waits for the one before.
    fn warm_due(&self, due: &[(u64, HoldId)]) {
        Lines::warm(|lines| {
            for (_, id) in due {
                self.holds.warm_id(id.0, lines);
            }
        });
        Lines::warm(|lines| {
            for hold in due.iter().filter_map(|(_, id)| self.hold(*id)) {
                self.usage.warm_buyer(hold.partner, hold.buyer, lines);
            }
        });
    }

    #[inline]
    pub(super) fn shift_all(&mut self, runs: &[SeatRun], from: SeatState, to: SeatState) {
        for run in runs {
            self.seats.shift(*run, from, to);
        }
    }
}
