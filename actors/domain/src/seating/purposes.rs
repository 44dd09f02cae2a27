//! What blocked seats are kept for: house seats, a camera platform, a sponsor. Only blocked or lent seats have a
//! purpose, and each has one at most. It knows no command; those that block and unblock seats call it.

use std::sync::Arc;

use crate::after_sale::OCCUPIED;
use crate::ids::SeatRef;
use crate::outcome::SeatRun;
use crate::seating::runs::{push_seats, seats_of};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Purpose {
    pub name: String,
    /// Sorted; never none.
    pub seats: Vec<SeatRun>,
}

impl Purpose {
    /// The start of the name under which seats are kept for an order that a restore has lost.
    pub const LOST_ORDER: &str = "lost order ";

    /// Returns whether staff may sell these seats. They may not if the seats are kept for a buyer.
    pub fn is_house(&self) -> bool {
        self.name != OCCUPIED && !self.name.starts_with(Purpose::LOST_ORDER)
    }

    pub(super) fn contains(&self, SeatRef { section, seat }: SeatRef) -> bool {
        let is_before = |run: &SeatRun| {
            (run.section, run.first.saturating_add(run.count.into())) <= (section, seat)
        };
        let run = self.seats.get(self.seats.partition_point(is_before));
        run.is_some_and(|run| run.section == section && run.first <= seat)
    }
}

/// Sorted by name. Images share it until it changes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Purposes(Arc<Vec<Purpose>>);

impl Purposes {
    /// `None` when names or seats are out of sequence, or a seat has two purposes.
    pub fn restore(purposes: Vec<Purpose>) -> Option<Purposes> {
        let sorted = purposes.is_sorted_by(|a, b| a.name < b.name);
        let mut seats = Vec::new();
        for purpose in &purposes {
            let of_this: Vec<SeatRef> = seats_of(&purpose.seats).collect();
            if of_this.is_empty() || !of_this.is_sorted_by(|a, b| a < b) {
                return None;
            }
            seats.extend(of_this);
        }
        seats.sort_unstable();
        (sorted && seats.is_sorted_by(|a, b| a < b)).then(|| Purposes(Arc::new(purposes)))
    }

    pub fn all(&self) -> &[Purpose] {
        &self.0
    }

    pub fn seats(&self, name: &str) -> &[SeatRun] {
        let purpose = self.0.iter().find(|purpose| purpose.name == name);
        purpose.map_or(&[], |purpose| &purpose.seats)
    }

    /// Gives sorted seats this purpose, instead of the one that they had.
    pub fn put(&mut self, name: &str, seats: &[SeatRef]) {
        self.forget(seats);
        let purposes = Arc::make_mut(&mut self.0);
        match purposes.binary_search_by(|purpose| purpose.name.as_str().cmp(name)) {
            Ok(at) => {
                if let Some(purpose) = purposes.get_mut(at) {
                    let mut all: Vec<SeatRef> = seats_of(&purpose.seats).collect();
                    all.extend_from_slice(seats);
                    all.sort_unstable();
                    purpose.seats = runs(&all);
                }
            }
            Err(at) => purposes.insert(
                at,
                Purpose {
                    name: name.to_owned(),
                    seats: runs(seats),
                },
            ),
        }
    }

    /// Sorted seats have no purpose any more: they are on sale again.
    pub fn forget(&mut self, seats: &[SeatRef]) {
        if self.0.is_empty() {
            return;
        }
        let purposes = Arc::make_mut(&mut self.0);
        for purpose in purposes.iter_mut() {
            let stays = |seat: &SeatRef| seats.binary_search(seat).is_err();
            let left: Vec<SeatRef> = seats_of(&purpose.seats).filter(stays).collect();
            purpose.seats = runs(&left);
        }
        purposes.retain(|purpose| !purpose.seats.is_empty());
    }
}

pub(super) fn runs(sorted: &[SeatRef]) -> Vec<SeatRun> {
    let mut runs = Vec::new();
    push_seats(sorted, &mut runs);
    runs
}
