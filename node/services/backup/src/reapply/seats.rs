//! Checks that reinstated orders can have their seats, and rebuilds the *planes*: each section's bitmaps or counts of
//! held, sold and blocked seats. A *purpose* is the label under which seats are blocked.

use std::collections::{BTreeMap, BTreeSet};

use onsale_core::ids::{HoldId, OrderId};
use onsale_core::order::OrderState;
use onsale_core::outcome::SeatRun;
use onsale_core::seating::SectionPlanes::{General, Seated};
use onsale_core::seating::{OCCUPIED, Purpose, SectionPlanes};
use onsale_domain::sale::state::SaleState;

use super::LOST_ORDER_PURPOSE;
use super::record::{PricedHold, Record, Versions};
use crate::rewind::{bit_of, occupied_seats};

/// Planes in which both held and sold places count as sold.
pub struct Occupancy(Vec<SectionPlanes>);

impl Occupancy {
    /// Starts with the seats that the plan leaves unchanged. Only seats blocked since the restore count as blocked,
    /// except those reserved for lost orders.
    pub fn new(
        versions: &Versions<'_>,
        changed: &BTreeSet<OrderId>,
        holds: &BTreeMap<HoldId, PricedHold>,
    ) -> Occupancy {
        let mut planes = cleared(&versions.current.state.planes);
        // Clear the seats that were already blocked at the restore point.
        for pair in planes.iter_mut().zip(&versions.base.state.planes) {
            if let (Seated { blocked, .. }, Seated { blocked: old, .. }) = pair {
                for (word, old) in blocked.iter_mut().zip(old) {
                    *word &= !old;
                }
            }
        }
        let purposes = versions.current.state.purposes.iter();
        for run in purposes.filter(|it| it.name.starts_with(LOST_ORDER_PURPOSE)).flat_map(|it| &it.seats) {
            if let Seated { blocked, .. } = &mut planes[usize::from(run.section)] {
                bits(run).for_each(|(word, bit)| blocked[word] &= !bit);
            }
        }
        let unchanged = versions.current.records.iter().filter(|(id, _)| !changed.contains(id));
        let held = holds.values().flat_map(|(hold, _)| hold.seats.as_slice());
        for run in unchanged.flat_map(|(_, record)| record.seats()).chain(held) {
            occupy(&mut planes, run, Taken::Sold);
        }
        Occupancy(planes)
    }

    /// Adds the places of a family (orders that must be reinstated together), or names an order whose places are not
    /// available.
    pub fn add(&mut self, family: &[(OrderId, Record)]) -> Result<(), (OrderId, String)> {
        for (id, record) in family {
            for run in record.seats() {
                let is_available = match &self.0[usize::from(run.section)] {
                    General { capacity, sold, .. } => sold + u32::from(run.count) <= *capacity,
                    Seated { sold, blocked, .. } => {
                        bits(run).all(|(word, bit)| (sold[word] | blocked[word]) & bit == 0)
                    }
                };
                if !is_available {
                    return Err((*id, "has seats that are now held, sold or blocked".into()));
                }
                occupy(&mut self.0, run, Taken::Sold);
            }
        }
        Ok(())
    }
}

/// Recomputes a state's planes and purposes from its holds and orders.
pub(crate) fn rebuild_planes(state: &mut SaleState) {
    let mut planes = cleared(&state.planes);
    let paid = state.orders.iter().filter(|order| order.state == OrderState::Paid);
    let held = state.holds.iter().map(|hold| (&hold.seats, Taken::Held));
    for (seats, taken) in paid.map(|order| (&order.seats, Taken::Sold)).chain(held) {
        for run in seats.as_slice() {
            occupy(&mut planes, run, taken);
        }
    }
    // After-sale records can occupy further places, which count as sold.
    let records = state.after_sale.iter().flat_map(|it| &it.records);
    for run in records.flat_map(|(_, record)| record.occupied()) {
        occupy(&mut planes, run, Taken::Sold);
    }
    for purpose in &mut state.purposes {
        for run in std::mem::take(&mut purpose.seats) {
            let section = usize::from(run.section);
            let (Seated { held, sold, blocked, .. }, Seated { blocked: before, .. }) =
                (&mut planes[section], &state.planes[section])
            else {
                continue;
            };
            // A seat that was held or sold out of a block keeps its purpose, and is blocked again if it is available
            // now.
            for (word, bit) in bits(&run) {
                blocked[word] |= bit & !(held[word] | sold[word]);
            }
            // Only a seat that was blocked before, and no longer is, loses its purpose.
            let remaining =
                (run.first..).zip(bits(&run)).filter(|(_, (word, bit))| (blocked[*word] | !before[*word]) & bit != 0);
            let remaining: Vec<u32> = remaining.map(|(seat, _)| seat).collect();
            let runs = remaining.chunk_by(|prev, next| prev + 1 == *next);
            purpose.seats.extend(runs.map(|seats| SeatRun { first: seats[0], count: seats.len() as u16, ..run }));
        }
    }
    state.purposes.retain(|purpose| !purpose.seats.is_empty());
    state.planes = planes;
}

/// Blocks the available seats that were blocked as occupied between `base` and `recorded`.
pub(crate) fn block_occupied(state: &mut SaleState, base: &SaleState, recorded: &SaleState) {
    let mut all = occupied_seats(state);
    let old_count = all.len();
    for &(section, seat) in occupied_seats(recorded).difference(&occupied_seats(base)) {
        let (word, bit) = bit_of(seat);
        if let Seated { held, sold, blocked, .. } = &mut state.planes[usize::from(section)]
            && (held[word] | sold[word] | blocked[word]) & bit == 0
        {
            blocked[word] |= bit;
            all.insert((section, seat));
        }
    }
    if all.len() == old_count {
        return;
    }
    let all = Vec::from_iter(all);
    // Join adjacent seats of a section into runs, and split any run whose count would not fit in a `u16`.
    let runs = all.chunk_by(|prev, next| (prev.0, prev.1 + 1) == *next);
    let runs = runs.flat_map(|seats| seats.chunks(u16::MAX.into()));
    let runs = runs.map(|seats| SeatRun { section: seats[0].0, first: seats[0].1, count: seats.len() as u16 });
    state.purposes.retain(|purpose| purpose.name != OCCUPIED);
    state.purposes.push(Purpose { name: OCCUPIED.into(), seats: runs.collect() });
    state.purposes.sort_by(|a, b| a.name.cmp(&b.name));
}

/// Returns the planes with nothing held or sold.
pub(crate) fn cleared(planes: &[SectionPlanes]) -> Vec<SectionPlanes> {
    let mut planes = planes.to_vec();
    for section in &mut planes {
        match section {
            General { held, sold, .. } => (*held, *sold) = (0, 0),
            Seated { held, sold, .. } => {
                held.fill(0);
                sold.fill(0);
            }
        }
    }
    planes
}

#[derive(Clone, Copy, PartialEq)]
enum Taken {
    Held,
    Sold,
}

fn occupy(planes: &mut [SectionPlanes], run: &SeatRun, taken: Taken) {
    let is_sold = taken == Taken::Sold;
    match &mut planes[usize::from(run.section)] {
        General { held, sold, .. } => *(if is_sold { sold } else { held }) += u32::from(run.count),
        Seated { held, sold, blocked, .. } => {
            let plane = if is_sold { sold } else { held };
            for (word, bit) in bits(run) {
                plane[word] |= bit;
                blocked[word] &= !bit;
            }
        }
    }
}

/// Returns the word and the bit of each seat.
pub fn bits(run: &SeatRun) -> impl Iterator<Item = (usize, u64)> + use<> {
    (run.first..run.first + u32::from(run.count)).map(bit_of)
}
