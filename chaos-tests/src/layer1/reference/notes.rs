//! The reference model of the purposes for which seats are blocked, and of the note for the box office.

use std::collections::BTreeMap;

use onsale_core::ids::SeatRef;
use onsale_core::outcome::{Outcome, SeatRuns};
use onsale_core::rejection::Rejection;
use onsale_core::seating::Purpose;

use super::{Reference, State, merge_runs};

#[derive(Default)]
pub(super) struct Notes {
    purposes: BTreeMap<SeatRef, String>,
    note: String,
}

impl Reference {
    pub(super) fn block_for(&mut self, purpose: &str, seats: &[SeatRef]) -> Result<Outcome, Rejection> {
        if seats.is_empty() {
            return Err(Rejection::EmptyHold);
        }
        let mut free = Vec::new();
        let sorted = self.sorted_seats(seats)?;
        for seat in &sorted {
            match self.state(*seat)? {
                State::Free => free.push(*seat),
                State::Blocked => {}
                _ => return Err(Rejection::SeatNotFree { seat: *seat }),
            }
        }
        let blocked = sorted.into_iter().map(|seat| (seat, purpose.to_owned()));
        self.notes.purposes.extend(blocked);
        let runs = merge_runs(&free, Vec::new());
        self.move_seats(&runs, State::Free, State::Blocked);
        Ok(self.done(0, runs))
    }

    pub(super) fn unblock_purpose(&mut self, purpose: &str) -> Outcome {
        let purposes = self.notes.purposes.iter();
        let blocked = purposes.filter(|(_, name)| *name == purpose);
        let seats: Vec<_> = blocked.map(|(seat, _)| *seat).collect();
        self.clear_purposes(&seats);
        let runs = merge_runs(&seats, Vec::new());
        self.move_seats(&runs, State::Blocked, State::Free);
        self.done(0, runs)
    }

    pub(super) fn clear_purposes(&mut self, seats: &[SeatRef]) {
        for seat in seats {
            self.notes.purposes.remove(seat);
        }
    }

    pub(super) fn set_note(&mut self, note: &str) -> Outcome {
        note.clone_into(&mut self.notes.note);
        self.done(0, SeatRuns::default())
    }

    /// Returns whether the real sale's note and purposes match the model.
    pub(crate) fn has_notes(&self, note: &str, purposes: &[Purpose]) -> bool {
        let blocked = purposes.iter().flat_map(|purpose| {
            let seats = purpose.seats.iter().flat_map(|run| {
                (run.first..run.first + u32::from(run.count)).map(|seat| SeatRef { section: run.section, seat })
            });
            seats.map(|seat| (seat, purpose.name.clone()))
        });
        let blocked: BTreeMap<_, _> = blocked.collect();
        (blocked, note) == (self.notes.purposes.clone(), self.notes.note.as_str())
    }
}
