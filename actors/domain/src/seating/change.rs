//! Takes a hold out of the seating within one command, so that its seats can be picked again.

use super::runs::{push_seats, seats_of};
use super::{KeptHold, Picked, Seating};
use crate::change::SeatState;
use crate::hold::Hold;
use crate::ids::{HoldId, SeatRef};
use crate::outcome::{SeatRun, SeatRuns};
use crate::rejection::Rejection;

/// A hold of which only the deadline is left in the seating. The same command has to put it back.
#[must_use]
pub(crate) struct Lifted(KeptHold);

impl Seating {
    pub(crate) fn lift(&mut self, id: HoldId) -> Result<Lifted, Rejection> {
        let kept = self.holds.remove(id.0).ok_or(Rejection::UnknownHold)?;
        let (hold, weight) = (&kept.hold, self.weigh(&kept.hold.seats));
        self.shift_all(hold.seats.as_slice(), SeatState::Held, SeatState::Free);
        self.usage
            .give_back(hold.partner, hold.buyer, hold.channel, weight);
        Ok(Lifted(kept))
    }

    /// Restores the hold with the picked seats, or else with its own. Returns those that it has now.
    pub(crate) fn put_back(
        &mut self,
        Lifted(mut kept): Lifted,
        picked: Option<Picked>,
    ) -> SeatRuns {
        let hold = &mut kept.hold;
        match picked {
            Some(picked) => hold.seats = self.take_picked(picked),
            None => self.shift_all(hold.seats.as_slice(), SeatState::Free, SeatState::Held),
        }
        let (id, seats, weight) = (hold.id, hold.seats.clone(), self.weigh(&hold.seats));
        self.usage
            .take(hold.partner, hold.buyer, hold.channel, weight);
        self.holds.insert(id.0, kept);
        seats
    }

    /// Returns the places of one hold that another lacks.
    pub(crate) fn difference(&self, places: &SeatRuns, others: &SeatRuns) -> Vec<SeatRun> {
        let others: Vec<SeatRef> = seats_of(others.as_slice()).collect();
        let own = seats_of(places.as_slice()).filter(|seat| others.binary_search(seat).is_err());
        let mut runs = Vec::new();
        push_seats(&own.collect::<Vec<_>>(), &mut runs);
        for run in runs.iter_mut().filter(|run| !self.is_seated(run.section)) {
            run.first = 0;
        }
        runs
    }

    /// Returns the time beyond which a hold cannot be extended.
    pub(crate) fn latest_deadline_ms(&self, hold: &Hold) -> u64 {
        let (_, life_max_ms) = self.hold_times(hold.channel);
        hold.placed_at_ms
            .saturating_add(life_max_ms.into())
            .max(hold.deadline_ms)
    }
}
