//! Removes the traces of revisions from a seat map, for an export or a copy of its event.

use std::collections::{HashMap, HashSet};

use onsale_core::ids::SeatRef;
use onsale_proto::channel::v1::{Row, Seat, SeatMap};

use super::{is_live, seats};
use crate::adjacency;

/// Seats that are more than this many usual distances apart have an aisle between them.
const ADJACENT_MAX: f64 = 1.5;
/// Joining takes quadratic time, so longer rows stay in parts.
const JOINED_SEATS_MAX: usize = 500;

/// Drops the retired seats and sections, and puts added seats into their rows.
pub fn compact(map: &SeatMap) -> SeatMap {
    let mut map = map.clone();
    if std::mem::take(&mut map.version) > 0 {
        map.sections.retain(is_live);
        for section in &mut map.sections {
            section.rows = join_rows(std::mem::take(&mut section.rows));
        }
    }
    map
}

/// Returns where each seat that is not retired is in the result of [`compact`].
pub fn compact_indices(map: &SeatMap) -> HashMap<SeatRef, SeatRef> {
    fn by_id(map: &SeatMap) -> impl Iterator<Item = (&str, SeatRef)> {
        (0..=u16::MAX).zip(&map.sections).flat_map(|(section, contents)| {
            (0..).zip(seats(contents)).map(move |(seat, (_, found))| (&*found.guid, SeatRef { section, seat }))
        })
    }
    let compacted = compact(map);
    let new = HashMap::<_, _>::from_iter(by_id(&compacted));
    by_id(map).filter_map(|(id, old)| Some((old, *new.get(id)?))).collect()
}

fn join_rows(mut parts: Vec<Row>) -> Vec<Row> {
    parts.retain_mut(|part| {
        part.seats.retain(|seat| !seat.retired);
        !part.seats.is_empty()
    });
    let pairs = parts.iter().flat_map(|part| part.seats.windows(2));
    let pitch = adjacency::pitch(pairs.map(|pair| distance(&pair[0], &pair[1])));
    let (mut rows, mut by_label) = (Vec::<Row>::new(), HashMap::new());
    for part in parts {
        let index = *by_label.entry(part.label.clone()).or_insert(rows.len());
        if rows.get(index).is_some_and(|row| can_join(row, &part)) {
            for seat in part.seats {
                insert(&mut rows[index].seats, seat, pitch.unwrap_or(0.0) * ADJACENT_MAX);
            }
        } else {
            rows.push(part);
        }
    }
    rows
}

fn can_join(row: &Row, part: &Row) -> bool {
    let mut numbers = HashSet::new();
    row.seats.len() + part.seats.len() <= JOINED_SEATS_MAX
        && row.seats.iter().chain(&part.seats).all(|seat| numbers.insert(&seat.number))
}

/// Inserts a seat where it lengthens its row the least.
fn insert(row: &mut Vec<Seat>, mut seat: Seat, reach: f64) {
    let detour = |at: &usize| match (row[..*at].last(), row.get(*at)) {
        (Some(left), Some(right)) => distance(left, &seat) + distance(&seat, right) - distance(left, right),
        (left, right) => left.or(right).map_or(0.0, |end| distance(end, &seat)),
    };
    let at = (0..=row.len()).rev().min_by(|a, b| detour(a).total_cmp(&detour(b))).unwrap_or(0);
    seat.aisle_after = row.get(at).is_none_or(|right| distance(&seat, right) > reach);
    if let Some(left) = row[..at].last_mut() {
        left.aisle_after = distance(left, &seat) > reach;
    }
    row.insert(at, seat);
}

fn distance(a: &Seat, b: &Seat) -> f64 {
    (a.x - b.x).hypot(a.y - b.y)
}
