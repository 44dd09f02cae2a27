//! Seats by the names that the plan prints, for partners who ask for them. Of the layouts that were asked for lately the
//! names are kept; a seat's id and place are not.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

use domain::ids::SeatRef;
use domain::outcome::{SeatRun, SeatRuns};
use plan::LayoutFault;
use plan::names::{Named, Numbered, named};
use proto::channel::v1::{NamedSeats, SeatMap};
use xxhash_rust::xxh3::xxh3_128;

/// Seats of all layouts that are kept, at some hundred bytes each.
const SEATS_MAX: usize = 400_000;

/// A layout by the print of its packed bytes.
type Kept = (u128, Arc<SeatMap>);

#[derive(Clone, Default)]
pub struct SeatNames {
    /// Asked for last, last.
    recent: Arc<Mutex<VecDeque<Kept>>>,
}

impl SeatNames {
    /// The names of seats of the event that has this layout.
    pub fn of(&self, layout: &[u8], seats: &SeatRuns) -> Result<Vec<NamedSeats>, LayoutFault> {
        let map = self.map(layout)?;
        let runs = seats.as_slice().iter();
        let names = runs.flat_map(|run| {
            let SeatRun {
                section,
                first,
                count,
            } = *run;
            let count = count.into();
            named(
                &map,
                Numbered {
                    section,
                    first,
                    count,
                },
            )
        });
        Ok(names.map(message).collect())
    }

    pub fn map(&self, layout: &[u8]) -> Result<Arc<SeatMap>, LayoutFault> {
        let print = xxh3_128(layout);
        let lock = || self.recent.lock().unwrap_or_else(PoisonError::into_inner);
        {
            let mut recent = lock();
            let at = recent.iter().position(|(known, _)| *known == print);
            if let Some(found) = at.and_then(|at| recent.remove(at)) {
                let map = Arc::clone(&found.1);
                recent.push_back(found);
                return Ok(map);
            }
        }
        // Outside of the lock: two that ask at once do it twice, and nobody waits.
        let (_, mut map) = plan::layout_from_bytes(layout)?;
        let rows = map
            .sections
            .iter_mut()
            .flat_map(|section| &mut section.rows);
        for seat in rows.flat_map(|row| &mut row.seats) {
            seat.guid = String::new();
        }
        let map = Arc::new(map);
        let mut recent = lock();
        recent.push_back((print, Arc::clone(&map)));
        while recent.len() > 1
            && recent.iter().map(|(_, map)| seats_of(map)).sum::<usize>() > SEATS_MAX
        {
            recent.pop_front();
        }
        Ok(map)
    }
}

fn seats_of(map: &SeatMap) -> usize {
    let rows = map.sections.iter().flat_map(|section| &section.rows);
    rows.map(|row| row.seats.len()).sum()
}

fn message(named: Named<'_>) -> NamedSeats {
    let Named {
        section,
        row,
        first,
        last,
        count,
    } = named;
    NamedSeats {
        section: section.into(),
        row: row.into(),
        first: first.into(),
        last: last.into(),
        count,
    }
}

/// Returns the name of a place as its plan prints it.
pub fn place_name(map: &SeatMap, SeatRef { section, seat }: SeatRef) -> String {
    let names = named(
        map,
        Numbered {
            section,
            first: seat,
            count: 1,
        },
    );
    names.first().map(ToString::to_string).unwrap_or_default()
}

/// Returns the name of a ticket's place. That of a trip has its first and its last stop: `Coach 1 (Kiel – Basel)/3/2`.
pub fn ticket_place(map: &SeatMap, head: SeatRef, last_section: u16) -> String {
    let name = place_name(map, head);
    let section = |section: u16| {
        map.sections
            .get(usize::from(section))
            .map(|one| one.name.as_str())
    };
    match section(head.section).zip(section(last_section)) {
        Some((first, last)) if first != last => name.replacen(first, &through(first, last), 1),
        _ => name,
    }
}

/// Returns one name for the sections of a trip's first and last leg.
pub fn through(first: &str, last: &str) -> String {
    const DASH: &str = " – ";
    match first.rsplit_once(DASH).zip(last.rsplit_once(DASH)) {
        Some(((from, _), (_, to))) => format!("{from}{DASH}{to}"),
        None => format!("{first} … {last}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seats_are_told_as_the_plan_prints_them() {
        let options = plan::Options::default();
        let theatre = plan::read(plan::THEATRE, &options).expect("is ours");
        let (_, layout) = plan::layout_bytes(&theatre.seat_map).expect("in memory");
        let names = SeatNames::default();
        let two = SeatRuns::from_slice(&[SeatRun {
            section: 0,
            first: 0,
            count: 2,
        }]);
        for _ in 0..2 {
            let told = names.of(&layout, &two).expect("is read");
            let [seats] = &told[..] else {
                panic!("{told:?}");
            };
            assert_eq!(
                (&*seats.section, &*seats.row, seats.count),
                ("Stalls", "A", 2)
            );
        }
        assert_eq!(names.recent.lock().expect("is sound").len(), 1);
        assert!(names.of(b"no layout", &two).is_err());
    }
}
