//! Gives each seat a unique ID. Duplicate IDs are reported, and are replaced with generated ones on request.
//!
//! In a plan file, every seat has a `seat_guid` (its *guid*), and may also have a `uuid`, which takes precedence.

use std::collections::HashMap;

use super::error::PlanError;
use super::model::{Plan, Point, Row, Seat, Zone};
use super::report::{Duplicate, LISTED_MAX, Renamed, Report};

/// Returns the IDs of all seats in file order, and records duplicates and renamed seats in the report.
pub(super) fn assign_ids(plan: &Plan, dedupe: bool, report: &mut Report) -> Result<Vec<String>, PlanError> {
    let guids = count(seats(plan).map(|seat| seat.seat.seat_guid.as_str()));
    let uuids = count(seats(plan).filter_map(|seat| seat.seat.uuid.as_deref()));
    // One seat's uuid may be another's guid.
    let preferred = count(seats(plan).map(|seat| seat.preferred_id()));
    let duplicates = Duplicates::find(plan, &guids, &uuids, &preferred);
    if duplicates.ids > 0 && !dedupe {
        return Err(PlanError::Duplicates { ids: duplicates.ids, seats: duplicates.seats, sample: duplicates.sample });
    }
    report.duplicate_ids = duplicates.ids;
    report.duplicate_seats = duplicates.seats;
    report.duplicates = duplicates.sample;

    // Each seat's candidate is its uuid if that is unique, or else its guid if that is. A seat without a candidate, or
    // whose candidate is also another seat's, gets a generated ID.
    let is_unique = |ids: &Counts<'_>, id: &str| ids.get(id) == Some(&1);
    let candidates: Vec<Option<&str>> = seats(plan)
        .map(|seat| {
            let uuid = seat.seat.uuid.as_deref().filter(|id| is_unique(&uuids, id));
            let guid = Some(seat.seat.seat_guid.as_str());
            uuid.or_else(|| guid.filter(|id| is_unique(&guids, id)))
        })
        .collect();
    let taken = count(candidates.iter().flatten().copied());
    let mut generated: HashMap<String, u32> = HashMap::new();
    let mut ids = Vec::with_capacity(candidates.len());
    for (seat, candidate) in seats(plan).zip(&candidates) {
        let id = match candidate.filter(|id| is_unique(&taken, id)) {
            Some(id) => id.to_owned(),
            None => generate_id(&seat, &taken, &mut generated),
        };
        let guid = &seat.seat.seat_guid;
        // A seat normally goes by its uuid, so report a rename only if its guid was a duplicate.
        if id != *guid && !is_unique(&guids, guid) {
            report.renamed_seats += 1;
            if report.renamed.len() < LISTED_MAX {
                report.renamed.push(Renamed { place: seat.path(), from: guid.clone(), to: id.clone() });
            }
        }
        ids.push(id);
    }
    Ok(ids)
}

/// A seat together with its zone and row, each with its index in the file.
struct SeatEntry<'p> {
    zone: (usize, &'p Zone),
    row: (usize, &'p Row),
    index: usize,
    seat: &'p Seat,
}

impl<'p> SeatEntry<'p> {
    fn path(&self) -> String {
        let ((zone, _), (row, _)) = (self.zone, self.row);
        seat_path(zone, row, self.index)
    }

    /// Returns the ID that the seat gets if there are no duplicates.
    fn preferred_id(&self) -> &'p str {
        let guid = self.seat.seat_guid.as_str();
        self.seat.uuid.as_deref().unwrap_or(guid)
    }

    fn position(&self) -> Point {
        let ((_, zone), (_, row)) = (self.zone, self.row);
        let row_origin = zone.position.plus(row.position);
        row_origin.plus(self.seat.position).rounded()
    }
}

pub(super) fn seat_path(zone: usize, row: usize, seat: usize) -> String {
    format!("zones[{zone}].rows[{row}].seats[{seat}]")
}

fn seats(plan: &Plan) -> impl Iterator<Item = SeatEntry<'_>> {
    plan.zones.iter().enumerate().flat_map(|(zone_index, zone)| {
        zone.rows.iter().enumerate().flat_map(move |(row_index, row)| {
            let entry = move |(index, seat)| SeatEntry { zone: (zone_index, zone), row: (row_index, row), index, seat };
            row.seats.iter().enumerate().map(entry)
        })
    })
}

type Counts<'p> = HashMap<&'p str, u32>;

fn count<'p>(ids: impl Iterator<Item = &'p str>) -> Counts<'p> {
    let mut counts = HashMap::new();
    for id in ids {
        *counts.entry(id).or_default() += 1;
    }
    counts
}

#[derive(Default)]
struct Duplicates {
    ids: u32,
    seats: u32,
    sample: Vec<Duplicate>,
}

impl Duplicates {
    fn find(plan: &Plan, guids: &Counts<'_>, uuids: &Counts<'_>, preferred: &Counts<'_>) -> Duplicates {
        let repeated = |ids: &Counts<'_>| ids.values().filter(|count| **count > 1).count();
        // If an ID repeats neither among guids nor among uuids, one seat's uuid is another's guid.
        let crossed = |(name, count): &(&&str, &u32)| {
            let repeats = |ids: &Counts<'_>| ids.get(**name).is_some_and(|count| *count > 1);
            **count > 1 && !repeats(guids) && !repeats(uuids)
        };
        let crossed = preferred.iter().filter(crossed).count();
        let mut duplicates =
            Duplicates { ids: (repeated(guids) + repeated(uuids) + crossed) as u32, ..Duplicates::default() };
        if duplicates.ids == 0 {
            return duplicates;
        }
        // Iterate in file order, so that the same file always gives the same message.
        let mut sample_index: HashMap<(&str, &str), usize> = HashMap::new();
        for seat in seats(plan) {
            let guid = ("seat_guid", Some(seat.seat.seat_guid.as_str()), guids);
            let uuid = ("uuid", seat.seat.uuid.as_deref(), uuids);
            let either = ("uuid and seat_guid", Some(seat.preferred_id()), preferred);
            let mut is_duplicate = false;
            for (field, id, counts) in [guid, uuid, either] {
                let Some(id) = id else { continue };
                let count = counts.get(id).copied().unwrap_or_default();
                // A clash across the two fields is reported only if the seat has no clash within one of them.
                if count < 2 || is_duplicate && field == either.0 {
                    continue;
                }
                is_duplicate = true;
                if let Some(at) = sample_index.get(&(field, id)) {
                    let places = &mut duplicates.sample[*at].places;
                    if places.len() < 2 {
                        places.push(seat.path());
                    }
                } else if duplicates.sample.len() < LISTED_MAX {
                    sample_index.insert((field, id), duplicates.sample.len());
                    duplicates.sample.push(Duplicate {
                        field,
                        id: id.to_owned(),
                        seats: count,
                        places: vec![seat.path()],
                    });
                }
            }
            duplicates.seats += u32::from(is_duplicate);
        }
        duplicates
    }
}

/// Derives an ID from the seat's position and labels. File order only distinguishes seats for which all of those match.
fn generate_id(seat: &SeatEntry<'_>, taken: &Counts<'_>, generated: &mut HashMap<String, u32>) -> String {
    let Point { x, y } = seat.position();
    let ((_, zone), (_, row)) = (seat.zone, seat.row);
    let guid = &seat.seat.seat_guid;
    let key = format!(
        "{}\n{}\n{}\n{}\n{guid}\n{x}\n{y}",
        zone.name,
        zone.zone_id.as_deref().unwrap_or_default(),
        row.row_number,
        seat.seat.seat_number,
    );
    let hash = xxhash_rust::xxh3::xxh3_64(key.as_bytes());
    let base = format!("{guid}~{hash:016x}");
    let nth = generated.entry(base.clone()).or_default();
    loop {
        *nth += 1;
        let id = match *nth {
            1 => base.clone(),
            nth => format!("{base}~{nth}"),
        };
        if !taken.contains_key(id.as_str()) {
            return id;
        }
    }
}

#[cfg(test)]
mod tests;
