//! Finds the best available seats for an exchange. The engine does this only for a hold, which would require admission
//! through the waiting room.

use crate::plan::stage_distance;
use crate::prelude::*;

/// The buyer's request, and the seats that can satisfy it.
pub struct Search<'a> {
    pub map: &'a api::SeatMap,
    pub wanted: &'a api::BestAvailable,
    /// The sections whose rows are sold only as a whole.
    pub tables: &'a [u32],
    pub is_available: &'a dyn Fn(api::SeatRef, &api::Seat) -> bool,
    /// Whether the buyer already has this seat on the trip that is being exchanged.
    pub is_own: &'a dyn Fn(api::SeatRef) -> bool,
}

type RowSeat<'a> = (&'a api::Seat, api::SeatRef);

/// Ranks a run of adjacent seats. The fields are compared in order, and the lowest rank wins.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
struct Rank {
    changed_seats: usize,
    wheelchair_seats: usize,
    has_restricted_view: bool,
    leaves_single_seat: bool,
    stage_distance: f64,
}

impl Search<'_> {
    /// Returns adjacent seats or, if the party may split, the largest groups.
    pub fn find(&self) -> Option<Vec<api::SeatRef>> {
        let quantity = self.wanted.quantity as usize;
        let (mut found, mut size) = (Vec::new(), quantity);
        while size > 0 {
            match self.adjacent(size, &found) {
                Some(seats) => found.extend(seats),
                None if self.wanted.allow_split => size -= 1,
                None => break,
            }
            size = size.min(quantity - found.len());
        }
        (found.len() == quantity).then_some(found)
    }

    fn adjacent(&self, size: usize, found: &[api::SeatRef]) -> Option<Vec<api::SeatRef>> {
        let Search { map, wanted, .. } = *self;
        // If the party splits, only its first group needs a wheelchair seat.
        let needs_wheelchair = wanted.accessible && found.is_empty();
        let mut best = None;
        for (section, details) in (0..).zip(&map.sections) {
            if !wanted.sections.is_empty() && !wanted.sections.contains(&section) {
                continue;
            }
            let mut ids = (0..).map(|seat| api::SeatRef { section, seat });
            for row in &details.rows {
                let seats: Vec<_> = row.seats.iter().zip(&mut ids).collect();
                if self.tables.contains(&section) && seats.len() != size {
                    continue;
                }
                // A block is a series of usable seats that no aisle interrupts. Companion seats are usable only by a
                // party that asked for accessible seating.
                let blocks = seats.split(|(seat, id)| {
                    found.contains(id) || !(self.is_available)(*id, seat) || !wanted.accessible && seat.companion
                });
                let blocks = blocks.flat_map(|it| it.split_inclusive(|(seat, _)| seat.aisle_after));
                for block in blocks {
                    for (seats_before, run) in block.windows(size).enumerate() {
                        let seats_after = block.len() - seats_before - size;
                        let leaves_single_seat = seats_before == 1 || seats_after == 1;
                        if let Some(rank) = self.rank(run, needs_wheelchair, leaves_single_seat)
                            && best.is_none_or(|(best, _)| rank < best)
                        {
                            best = Some((rank, run[0].1));
                        }
                    }
                }
            }
        }
        let (_, first) = best?;
        let seats = (first.seat..).take(size);
        Some(seats.map(|seat| api::SeatRef { seat, ..first }).collect())
    }

    /// Returns `None` if the run does not satisfy the request.
    fn rank(&self, run: &[RowSeat<'_>], needs_wheelchair: bool, leaves_single_seat: bool) -> Option<Rank> {
        let Search { map, wanted, .. } = *self;
        let seats = || run.iter().map(|(seat, _)| *seat);
        let wheelchair_seats = seats().filter(|seat| seat.accessible).count();
        // The run must have a wheelchair seat exactly if one is needed. In that case the requested price category applies
        // only to the wheelchair seats, and otherwise to all.
        let mut priced = seats().filter(|seat| seat.accessible == needs_wheelchair);
        if (wheelchair_seats > 0) != needs_wheelchair
            || priced.any(|seat| wanted.category.is_some_and(|it| it != seat.category))
        {
            return None;
        }
        Some(Rank {
            changed_seats: run.iter().filter(|(_, id)| !(self.is_own)(*id)).count(),
            wheelchair_seats,
            has_restricted_view: seats().any(|seat| seat.restricted_view),
            leaves_single_seat,
            stage_distance: stage_distance(map, seats()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In `row`, `x` is taken, `o` is the buyer's, `w` is a wheelchair place, and an aisle follows `|`.
    fn find(row: &str, quantity: u32, allow_split: bool, accessible: bool) -> Option<Vec<u32>> {
        let seats = (0..).zip(row.chars()).map(|(at, mark)| api::Seat {
            x: f64::from(at),
            accessible: mark == 'w',
            aisle_after: mark == '|',
            ..Default::default()
        });
        let rows = vec![api::Row { seats: seats.collect(), ..Default::default() }];
        let sections = vec![api::Section { rows, ..Default::default() }];
        let mark = |id: api::SeatRef| row.as_bytes()[id.seat as usize];
        let search = Search {
            map: &api::SeatMap { sections, ..Default::default() },
            wanted: &api::BestAvailable { quantity, allow_split, accessible, ..Default::default() },
            tables: &[],
            is_available: &|id, _| mark(id) != b'x',
            is_own: &|id| mark(id) == b'o',
        };
        Some(search.find()?.iter().map(|id| id.seat).collect())
    }

    #[test]
    fn parties_sit_together_unless_they_may_split() {
        assert_eq!(find("|.x..", 2, false, false), Some(vec![3, 4]));
        assert_eq!(find("...x..", 2, false, false), Some(vec![4, 5]));
        assert_eq!(find("...oo.", 2, false, false), Some(vec![3, 4]));
        assert_eq!(find(".x..", 3, false, false), None);
        assert_eq!(find(".x..", 3, true, false), Some(vec![2, 3, 0]));
        assert_eq!(find(".x..", 4, true, false), None);
    }

    #[test]
    fn wheelchair_places_go_only_to_those_who_ask() {
        assert_eq!(find("ww.", 2, true, false), None);
        assert_eq!(find("ww.", 2, false, true), Some(vec![1, 2]));
        assert_eq!(find("...", 2, true, true), None);
    }
}
