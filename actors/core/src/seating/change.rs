//! Temporarily detaches a hold while a command changes it, so that its seats can be picked again.

use super::runs::{seats_of, to_runs};
use super::{HoldEntry, Picked, Seating};
use crate::change::SeatState;
use crate::hold::Hold;
use crate::ids::{BuyerId, ChannelId, HoldId, PartnerId, SeatRef};
use crate::outcome::{SeatRun, SeatRuns};
use crate::rejection::Rejection;

/// A hold that was removed from everything but the deadline queue. The same command must reattach it.
#[must_use]
pub struct DetachedHold(HoldEntry);

impl DetachedHold {
    /// Gives the hold to another owner, whose limits are not checked.
    pub fn assign(&mut self, partner: PartnerId, buyer: BuyerId, channel: ChannelId) {
        let hold = &mut self.0.hold;
        (hold.partner, hold.buyer, hold.channel) = (partner, buyer, channel);
    }
}

impl Seating {
    pub fn detach(&mut self, id: HoldId) -> Result<DetachedHold, Rejection> {
        let entry = self.holds.remove(id.0).ok_or(Rejection::UnknownHold)?;
        let hold = &entry.hold;
        self.transition_all(hold.seats.as_slice(), SeatState::Held, SeatState::Free);
        self.usage.subtract(hold.partner, hold.buyer, hold.channel, self.limit_usage(&hold.seats));
        Ok(DetachedHold(entry))
    }

    /// Restores the hold with the picked seats, or with its original ones. Returns its seats.
    pub fn reattach(&mut self, DetachedHold(mut entry): DetachedHold, picked: Option<Picked>) -> SeatRuns {
        let hold = &mut entry.hold;
        match picked {
            Some(picked) => hold.seats = self.take_picked(picked),
            None => self.transition_all(hold.seats.as_slice(), SeatState::Free, SeatState::Held),
        }
        let (id, seats) = (hold.id, hold.seats.clone());
        self.usage.add(hold.partner, hold.buyer, hold.channel, self.limit_usage(&seats));
        self.holds.insert(id.0, entry);
        seats
    }

    /// Returns the `places` that are not in `others`.
    pub fn difference(&self, places: &SeatRuns, others: &SeatRuns) -> Vec<SeatRun> {
        let others: Vec<SeatRef> = seats_of(others.as_slice()).collect();
        let own = seats_of(places.as_slice()).filter(|seat| others.binary_search(seat).is_err());
        let mut runs = to_runs(&Vec::from_iter(own));
        for run in runs.iter_mut().filter(|run| !self.is_seated(run.section)) {
            run.first = 0;
        }
        runs
    }

    /// Returns the time beyond which a hold cannot be extended.
    pub fn latest_deadline_ms(&self, hold: &Hold) -> u64 {
        let (_, lifetime_max_ms) = self.hold_times(hold.channel);
        hold.placed_at_ms.saturating_add(lifetime_max_ms.into()).max(hold.deadline_ms)
    }
}
