//! Converts seat numbers to the names printed on the seating plan. Recently used layouts are cached, without seat
//! GUIDs.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use onsale_core::ids::SeatRef;
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_plan::LayoutError;
use onsale_plan::names::{Named, SeatRange, seat_names};
use onsale_plan::slots::TimedProduct;
use onsale_proto::channel::v1::{NamedSeats, SeatMap, Section};
use onsale_units::lock;
use xxhash_rust::xxh3::xxh3_128;

/// The most seats in the cache. Each takes a few hundred bytes.
const SEATS_MAX: usize = 400_000;

struct Cached {
    layout_hash: u128,
    map: Arc<SeatMap>,
    timed_products: Arc<[TimedProduct]>,
}

/// A layout with its parsed form. Keeping the bytes ensures that no other layout gets their address.
type Latest = (Bytes, Arc<SeatMap>);

#[derive(Clone, Default)]
pub struct SeatNames {
    latest: Arc<Mutex<Option<Latest>>>,
    /// Ordered from least to most recently used.
    recent: Arc<Mutex<VecDeque<Cached>>>,
}

impl SeatNames {
    pub fn of(&self, layout: &[u8], seats: &SeatRuns) -> Result<Vec<NamedSeats>, LayoutError> {
        Ok(names_of(&*self.map(layout)?, seats))
    }

    /// Like `of`, but recognises the previous call's layout by its address. Hashing a stadium costs more than a read.
    pub fn of_shared(&self, layout: &Bytes, seats: &SeatRuns) -> Result<Vec<NamedSeats>, LayoutError> {
        Ok(names_of(&*self.shared_map(layout)?, seats))
    }

    /// Like `map`, with the shortcut of `of_shared`.
    pub fn shared_map(&self, layout: &Bytes) -> Result<Arc<SeatMap>, LayoutError> {
        let latest = lock(&self.latest).clone();
        if let Some((_, map)) = latest.filter(|(bytes, _)| std::ptr::eq(&bytes[..], &layout[..])) {
            return Ok(map);
        }
        let map = self.map(layout)?;
        *lock(&self.latest) = Some((layout.clone(), Arc::clone(&map)));
        Ok(map)
    }

    /// Returns the timed products of a result of `map`, usually without visiting its sections.
    pub fn timed_products(&self, map: &Arc<SeatMap>) -> Arc<[TimedProduct]> {
        let recent = lock(&self.recent);
        match recent.iter().rfind(|it| Arc::ptr_eq(&it.map, map)) {
            Some(cached) => Arc::clone(&cached.timed_products),
            None => onsale_plan::slots::products(map).into(),
        }
    }

    pub fn map(&self, layout: &[u8]) -> Result<Arc<SeatMap>, LayoutError> {
        let layout_hash = xxh3_128(layout);
        {
            let mut recent = lock(&self.recent);
            let at = recent.iter().position(|it| it.layout_hash == layout_hash);
            if let Some(entry) = at.and_then(|at| recent.remove(at)) {
                let map = Arc::clone(&entry.map);
                recent.push_back(entry);
                return Ok(map);
            }
        }
        // Parse outside the lock. Concurrent callers may duplicate the work, but none of them blocks.
        let (_, mut map) = onsale_plan::layout_from_bytes(layout)?;
        let rows = map.sections.iter_mut().flat_map(|section| &mut section.rows);
        for seat in rows.flat_map(|row| &mut row.seats) {
            seat.guid = String::new();
        }
        let timed_products = onsale_plan::slots::products(&map).into();
        let map = Arc::new(map);
        let mut recent = lock(&self.recent);
        recent.push_back(Cached { layout_hash, map: Arc::clone(&map), timed_products });
        // Evict the least recently used layouts, but never the one just added.
        while recent.len() > 1 && recent.iter().map(|it| seat_count(&it.map)).sum::<usize>() > SEATS_MAX {
            recent.pop_front();
        }
        Ok(map)
    }
}

fn names_of(map: &SeatMap, seats: &SeatRuns) -> Vec<NamedSeats> {
    let runs = seats.as_slice().iter().map(|run: &SeatRun| SeatRange {
        section: run.section,
        first: run.first,
        count: run.count.into(),
    });
    let names = runs.flat_map(|run| {
        let section = map.sections.get(usize::from(run.section));
        seat_names(map, run).into_iter().filter_map(move |named| Some(to_proto(section?, named)))
    });
    names.collect()
}

fn seat_count(map: &SeatMap) -> usize {
    let rows = map.sections.iter().flat_map(|section| &section.rows);
    // A section takes about as much memory as a seat, and a calendar has thousands.
    map.sections.len() + rows.map(|row| row.seats.len()).sum::<usize>()
}

fn to_proto(section: &Section, named: Named<'_>) -> NamedSeats {
    NamedSeats {
        row: named.row.into(),
        first: named.first.into(),
        last: named.last.into(),
        count: named.count,
        ..NamedSeats::of_section(section)
    }
}

/// Returns the name of a place as its plan prints it.
pub fn place_name(map: &SeatMap, SeatRef { section, seat }: SeatRef) -> String {
    let names = seat_names(map, SeatRange { section, first: seat, count: 1 });
    names.first().map(ToString::to_string).unwrap_or_default()
}

/// Returns the name of a ticket's seat. For a trip, it shows the first and last stops: `Coach 1 (Kiel – Basel)/3/2`.
pub fn ticket_seat_name(map: &SeatMap, head: SeatRef, last_section: u16) -> String {
    if head.section == last_section {
        return place_name(map, head);
    }
    let trip = trip_section(map, head.section, last_section);
    let names = seat_names(map, SeatRange { section: head.section, first: head.seat, count: 1 });
    let seat = names.into_iter().next();
    seat.map(|seat| Named { section: &trip.section, ..seat }.to_string()).unwrap_or_default()
}

/// Names a ticket's section. `last` differs from `first` only for a trip of several legs.
pub fn trip_section(map: &SeatMap, first: u16, last: u16) -> NamedSeats {
    let section = |index: u16| map.sections.get(usize::from(index)).map(NamedSeats::of_section);
    let mut name = section(first).unwrap_or_default();
    if first != last
        && let Some(last) = section(last)
    {
        name.extend_to(&last);
    }
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seats_are_named_as_on_the_plan() {
        let options = onsale_plan::Options::default();
        let theatre = onsale_plan::read(onsale_plan::THEATRE, &options).unwrap();
        let (_, layout) = onsale_plan::layout_bytes(&theatre.seat_map).unwrap();
        let names = SeatNames::default();
        let two = SeatRuns::from_slice(&[SeatRun { section: 0, first: 0, count: 2 }]);
        for _ in 0..2 {
            let runs = names.of(&layout, &two).unwrap();
            let [seats] = &runs[..] else {
                panic!("{runs:?}");
            };
            assert_eq!((&*seats.section, &*seats.row, seats.count), ("Stalls", "A", 2));
        }
        assert_eq!(names.recent.lock().unwrap().len(), 1);
        assert!(names.of(b"no layout", &two).is_err());
    }
}
