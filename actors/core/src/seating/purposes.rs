//! Records the purpose for which seats are blocked, such as house seats, a camera platform or a sponsor. A seat has at
//! most one purpose, and only while it is blocked or is a house seat that staff have held or sold.

use std::sync::Arc;

use crate::ids::SeatRef;
use crate::outcome::SeatRun;
use crate::seating::runs::{contains, seats_of, to_runs};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Purpose {
    pub name: String,
    /// Sorted and never empty.
    pub seats: Vec<SeatRun>,
}

impl Purpose {
    /// The name prefix for seats that are blocked because a restore lost their order.
    pub const LOST_ORDER: &str = "lost order ";

    /// Returns whether staff may sell these seats. They may not if the seats are kept for a buyer.
    pub fn is_house(&self) -> bool {
        self.name != OCCUPIED && !self.name.starts_with(Purpose::LOST_ORDER)
    }

    pub fn contains(&self, seat: SeatRef) -> bool {
        contains(&self.seats, seat)
    }
}

/// Sorted by name. Shared with snapshots by copy-on-write.
#[derive(Clone, Debug, Default)]
pub(crate) struct Purposes(Arc<Vec<Purpose>>);

impl Purposes {
    /// Returns `None` if names or seats are unsorted, a purpose is empty, or a seat has two purposes.
    pub fn restore(purposes: Vec<Purpose>) -> Option<Purposes> {
        let sorted = purposes.is_sorted_by(|a, b| a.name < b.name);
        let mut seats = Vec::new();
        for purpose in &purposes {
            let own: Vec<SeatRef> = seats_of(&purpose.seats).collect();
            if own.is_empty() || !own.is_sorted_by(|a, b| a < b) {
                return None;
            }
            seats.extend(own);
        }
        // The comparison is strict, so a seat that appears under two purposes fails it.
        seats.sort_unstable();
        (sorted && seats.is_sorted_by(|a, b| a < b)).then(|| Purposes(Arc::new(purposes)))
    }

    pub fn all(&self) -> &[Purpose] {
        &self.0
    }

    pub fn seats(&self, name: &str) -> &[SeatRun] {
        self.0.iter().find(|purpose| purpose.name == name).map_or(&[], |purpose| &purpose.seats)
    }

    /// Assigns a purpose to sorted seats, replacing their previous one.
    pub fn put(&mut self, name: &str, seats: &[SeatRef]) {
        self.forget(seats);
        let purposes = Arc::make_mut(&mut self.0);
        match purposes.binary_search_by(|purpose| purpose.name.as_str().cmp(name)) {
            Ok(at) => {
                if let Some(purpose) = purposes.get_mut(at) {
                    let mut all: Vec<SeatRef> = seats_of(&purpose.seats).collect();
                    all.extend_from_slice(seats);
                    all.sort_unstable();
                    purpose.seats = to_runs(&all);
                }
            }
            Err(at) => purposes.insert(at, Purpose { name: name.to_owned(), seats: to_runs(seats) }),
        }
    }

    pub fn forget(&mut self, seats: &[SeatRef]) {
        if self.0.is_empty() {
            return;
        }
        let purposes = Arc::make_mut(&mut self.0);
        for purpose in purposes.iter_mut() {
            let remains = |seat: &SeatRef| seats.binary_search(seat).is_err();
            let remaining: Vec<SeatRef> = seats_of(&purpose.seats).filter(remains).collect();
            purpose.seats = to_runs(&remaining);
        }
        purposes.retain(|purpose| !purpose.seats.is_empty());
    }
}

/// The purpose that blocks the seats of cancelled tickets whose visitors are inside.
pub const OCCUPIED: &str = "occupied";
