//! Converts between the seat names that people use, such as `Stalls/A/5-8`, and zero-based section and seat indices.
//! Matching ignores case, whitespace, accents and character width.

use std::cmp::Ordering;
use std::collections::{HashMap, HashSet};
use std::fmt;
use std::ops::Range;

use onsale_proto::channel::v1::{Row, Seat, SeatMap, Section};

use crate::revision;

/// Consecutive seats of one section, identified by index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SeatRange {
    pub section: u16,
    pub first: u32,
    pub count: u32,
}

/// Adjacent seats of one row, identified by their printed labels. Standing places have no row or number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Named<'m> {
    pub section: &'m str,
    pub row: &'m str,
    pub first: &'m str,
    pub last: &'m str,
    pub count: u32,
}

/// The reason why a seat name cannot be resolved.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NameError {
    #[error("{name:?}: the plan has no such {what}; it has {there_are}")]
    Unknown {
        name: String,
        what: &'static str,
        /// The names that do exist, formatted as a list.
        there_are: String,
    },
    #[error("{name:?} occurs more than once in the plan: identify it by number, as SECTION:SEAT")]
    Ambiguous { name: String },
    /// The numbering changes direction within the range. With odd numbers on the left and even ones on the right,
    /// `9-10` would span the whole middle of the row, which is rarely intended.
    #[error(
        "{name:?} spans {count} seats, because the row is not numbered in order: list the \
         seats one by one, or use {instead}"
    )]
    Turns { name: String, count: u32, instead: String },
}

/// Converts a name to the form in which it is compared.
type Normaliser = fn(&str) -> String;

#[derive(Clone, Copy)]
struct Match {
    seats: SeatRange,
    /// Whether the name is a range within which the numbering changes direction.
    reverses: bool,
}

/// The maximum number of existing names that an error suggests.
const SUGGESTIONS_MAX: usize = 10;

/// Returns the names of the seats. A new name starts with each row, and wherever the numbering changes direction.
pub fn seat_names(map: &SeatMap, seats: SeatRange) -> Vec<Named<'_>> {
    let Some(section) = map.sections.get(usize::from(seats.section)) else { return Vec::new() };
    if section.rows.is_empty() {
        return vec![Named { section: &section.name, row: "", first: "", last: "", count: seats.count }];
    }
    let end = seats.first.saturating_add(seats.count);
    let rows = rows(section).filter_map(|(offset, row)| {
        // Clip the range to this row. Indices 1..6 become 0..3 in a row of four seats that starts at index 3.
        let from = seats.first.max(offset) - offset;
        let to = end.min(offset + row.seats.len() as u32).checked_sub(offset)?;
        Some((row, row.seats.get(from as usize..to as usize)?))
    });
    let parts = rows.flat_map(|(row, run)| monotonic_runs(run).into_iter().map(move |part| (row, part)));
    // Seats 1, 2 and 4 must not read as 1-4 if the row has a seat 3.
    let parts = parts.flat_map(|(row, part)| {
        let is_complete = numbered_between(row, part).len() <= part.len();
        part.chunk_by(move |a, b| is_complete || parity(a) == parity(b)).map(move |part| (row, part))
    });
    let names = parts.filter_map(|(row, part)| {
        Some(Named {
            section: &section.name,
            row: &row.label,
            first: &part.first()?.number,
            last: &part.last()?.number,
            count: part.len() as u32,
        })
    });
    names.collect()
}

fn number_of(seat: &Seat) -> Option<u64> {
    seat.number.trim().parse().ok()
}

fn parity(seat: &Seat) -> Option<u64> {
    number_of(seat).map(|number| number % 2)
}

/// Handles rows with odd numbers on one side and even ones on the other. If `part` has an odd and an even end and skips
/// numbers, as `1 2 4` does, this returns the indices of all the row's seats whose numbers lie between the ends.
/// Otherwise it returns nothing.
fn numbered_between(row: &Row, part: &[Seat]) -> Vec<u32> {
    let ends = [part.first(), part.last()].map(|seat| seat.and_then(number_of));
    let range = match ends {
        [Some(a), Some(b)] if a % 2 != b % 2 && a.abs_diff(b) >= part.len() as u64 => a.min(b)..=a.max(b),
        _ => return Vec::new(),
    };
    (0..)
        .zip(&row.seats)
        .filter(|(_, seat)| number_of(seat).is_some_and(|number| range.contains(&number)))
        .map(|(at, _)| at)
        .collect()
}

/// Returns the seats that a range from [`resolve`] includes by number but not by position: 3 for `1-4` in the row `3 1
/// 2 4`.
pub fn rest_of_range(map: &SeatMap, seats: SeatRange) -> Vec<u32> {
    let span = seats.first..seats.first.saturating_add(seats.count);
    let section = map.sections.get(usize::from(seats.section));
    let indices = section.into_iter().flat_map(rows).find_map(|(offset, row)| {
        let from = span.start.checked_sub(offset)? as usize;
        let part = row.seats.get(from..from + span.len())?;
        Some(numbered_between(row, part).into_iter().map(move |at| offset + at))
    });
    indices.into_iter().flatten().filter(|seat| !span.contains(seat)).collect()
}

/// Splits seats into runs whose numbers only rise or only fall.
fn monotonic_runs(seats: &[Seat]) -> Vec<&[Seat]> {
    let number = |at: usize| number_of(seats.get(at)?);
    // `Equal` means that the current run has no direction yet. `5 3 1 2 4` splits into `5 3 1` and `2 4`.
    let (mut parts, mut first, mut direction) = (Vec::new(), 0, Ordering::Equal);
    for at in 1..seats.len() {
        let next = match (number(at - 1), number(at)) {
            (Some(previous), Some(current)) => current.cmp(&previous),
            _ => Ordering::Equal,
        };
        if next != Ordering::Equal && direction != Ordering::Equal && next != direction {
            parts.push(&seats[first..at]);
            first = at;
            direction = Ordering::Equal;
        } else if next != Ordering::Equal {
            direction = next;
        }
    }
    parts.push(&seats[first..]);
    parts
}

/// Resolves `SECTION/ROW`, `SECTION/ROW/SEAT` or `SECTION/ROW/FIRST-LAST`. The section is optional if the plan has only
/// one.
pub fn resolve(map: &SeatMap, name: &str) -> Result<SeatRange, NameError> {
    let query = fold(name);
    match find_closest(map, &query)[..] {
        [only] if only.reverses => Err(reversal_error(map, name, only.seats)),
        [only] => Ok(only.seats),
        [] => Err(unknown_error(map, name, &query)),
        _ => Err(NameError::Ambiguous { name: name.into() }),
    }
}

/// Like [`resolve`], but also accepts a row that is stored in several parts, as it is after a revision has added seats.
pub fn resolve_parts(map: &SeatMap, name: &str) -> Result<Vec<SeatRange>, NameError> {
    let error = match resolve(map, name) {
        Ok(range) => return Ok(vec![range]),
        Err(error) => error,
    };
    let (parts, mut numbers, mut rows) = (resolve_all(map, name), HashSet::new(), HashSet::new());
    for part in &parts {
        let seats = revision::seats(&map.sections[usize::from(part.section)]);
        for (row, seat) in seats.skip(part.first as usize).take(part.count as usize) {
            rows.insert((part.section, row));
            if !seat.retired && !numbers.insert(&seat.number) {
                return Err(error);
            }
        }
    }
    if parts.len() > 1 && rows.len() == 1 { Ok(parts) } else { Err(error) }
}

/// Returns every match of a name. This is for searches, where ambiguity is not an error.
pub fn resolve_all(map: &SeatMap, name: &str) -> Vec<SeatRange> {
    find_closest(map, &fold(name)).into_iter().map(|found| found.seats).collect()
}

/// Returns the matches of the first spelling that has any: as typed, with the only section's name in front, or with the
/// section respelled. Each is tried exactly, and then without accents and character width.
fn find_closest(map: &SeatMap, query: &str) -> Vec<Match> {
    let mut live = map.sections.iter().filter(|section| !section.retired);
    let only_section = live.next().filter(|_| live.next().is_none());
    let only_section = only_section.map(|section| format!("{}/{query}", section.name));
    let respelled = std::iter::once_with(|| respell_section(map, query));
    let names = [Some(query.to_owned()), only_section].into_iter().chain(respelled).flatten();
    let normalisers: [Normaliser; 2] = [fold, |name| fold(&onsale_units::text::simplify(name))];
    names
        .flat_map(|name| normalisers.into_iter().map(move |normalise| find(map, &normalise(&name), normalise)))
        .find(|matches| !matches.is_empty())
        .unwrap_or_default()
}

/// Replaces the section in `query` with the plan's spelling of it.
fn respell_section(map: &SeatMap, query: &str) -> Option<String> {
    let (typed, rest) = query.split_once(['/', '／'])?;
    let at = onsale_units::text::find(map.sections.iter().map(|section| &section.name), typed)?;
    Some(format!("{}/{rest}", map.sections[at].name))
}

fn reversal_error(map: &SeatMap, name: &str, seats: SeatRange) -> NameError {
    let parts: Vec<String> = seat_names(map, seats).iter().map(Named::to_string).collect();
    NameError::Turns { name: name.into(), count: seats.count, instead: parts.join(" and ") }
}

/// Returns all matches of `query`. Labels may contain slashes, so it matches prefixes instead of splitting.
fn find(map: &SeatMap, query: &str, normalise: Normaliser) -> Vec<Match> {
    let mut matches = Vec::new();
    for (number, section) in (0..).zip(&map.sections) {
        let Some(rest) = strip_segment(query, &normalise(&section.name)) else { continue };
        let is_retired = |row: &Row| !row.seats.is_empty() && row.seats.iter().all(|seat| seat.retired);
        for (offset, row) in rows(section).filter(|(_, row)| !is_retired(row)) {
            let label = normalise(&row.label);
            let ranges: Vec<Range<usize>> = if label == rest {
                std::iter::once(0..row.seats.len()).collect()
            } else if let Some(seats) = strip_segment(rest, &label) {
                find_in_row(row, seats, normalise)
            } else {
                continue;
            };
            matches.extend(ranges.into_iter().map(|range| Match {
                seats: SeatRange { section: number, first: offset + range.start as u32, count: range.len() as u32 },
                reverses: label != rest && monotonic_runs(&row.seats[range]).len() > 1,
            }));
        }
    }
    matches
}

/// Returns the index ranges in a row that match a seat number, or two numbers joined by a dash.
fn find_in_row(row: &Row, query: &str, normalise: Normaliser) -> Vec<Range<usize>> {
    let mut positions: HashMap<String, Vec<usize>> = HashMap::new();
    for (at, seat) in row.seats.iter().enumerate().filter(|(_, seat)| !seat.retired) {
        positions.entry(normalise(&seat.number)).or_default().push(at);
    }
    // A query longer than two seat numbers and a dash cannot match. Stopping here bounds the work below.
    let longest = positions.keys().map(String::len).max().unwrap_or(0);
    if query.len() > 2 * longest + " – ".len() {
        return Vec::new();
    }
    let lookup = |number: &str| positions.get(number.trim()).cloned().unwrap_or_default();
    let single = lookup(query);
    if !single.is_empty() {
        return single.into_iter().map(|at| at..at + 1).collect();
    }
    let mut matches = Vec::new();
    for (dash, sign) in query.match_indices(['-', '–']) {
        let (first, last) = (&query[..dash], &query[dash + sign.len()..]);
        // Two matches of each end show that a range is ambiguous; all pairs would take quadratic time.
        for from in lookup(first).into_iter().take(2) {
            // A row may be numbered from either side.
            matches.extend(lookup(last).into_iter().take(2).map(|to| from.min(to)..from.max(to) + 1));
        }
    }
    matches
}

fn rows(section: &Section) -> impl Iterator<Item = (u32, &Row)> {
    section.rows.iter().scan(0, |offset, row| {
        let first = *offset;
        *offset += row.seats.len() as u32;
        Some((first, row))
    })
}

fn strip_segment<'a>(query: &'a str, name: &str) -> Option<&'a str> {
    let rest = query.strip_prefix(name)?;
    rest.trim_start().strip_prefix('/').map(str::trim_start)
}

fn fold(name: &str) -> String {
    let words: Vec<&str> = name.split_whitespace().collect();
    words.join(" ").to_lowercase()
}

/// Names the first part of `query` that the plan lacks (section, row or seat), and lists the alternatives.
fn unknown_error(map: &SeatMap, name: &str, query: &str) -> NameError {
    let sections = map.sections.iter().filter(|section| !section.retired);
    let section = sections.clone().find_map(|section| {
        let name = fold(&section.name);
        let rest = strip_segment(query, &name).or((query == name).then_some(""))?;
        Some((section, rest))
    });
    let (kind, names): (_, Vec<&str>) = match section {
        None => ("section", sections.map(|section| &*section.name).collect()),
        Some((section, rest)) => {
            let mut rows = section.rows.iter();
            match rows.find(|row| strip_segment(rest, &fold(&row.label)).is_some()) {
                None => ("row", section.rows.iter().map(|row| &*row.label).collect()),
                Some(row) => ("seat", row.seats.iter().map(|seat| &*seat.number).collect()),
            }
        }
    };
    let more = names.len().saturating_sub(SUGGESTIONS_MAX);
    let mut suggestions = names[..names.len().min(SUGGESTIONS_MAX)].join(", ");
    if more > 0 {
        suggestions += &format!(" and {more} more");
    }
    if names.is_empty() {
        suggestions = "standing places only, which have no names".into();
    }
    NameError::Unknown { name: name.into(), what: kind, there_are: suggestions }
}

impl fmt::Display for Named<'_> {
    /// Writes the syntax that `resolve` parses.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Named { section, row, first, last, count } = self;
        if row.is_empty() && first.is_empty() {
            write!(f, "{section}: {count} standing")
        } else if *count == 1 {
            write!(f, "{section}/{row}/{first}")
        } else {
            write!(f, "{section}/{row}/{first}-{last}")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(label: &str, numbers: &[&str]) -> Row {
        let seat = |number: &&str| Seat { number: (*number).into(), ..Seat::default() };
        Row { label: label.into(), seats: numbers.iter().map(seat).collect() }
    }

    fn section(name: &str, rows: Vec<Row>) -> Section {
        Section { name: name.into(), rows, ..Section::default() }
    }

    fn hall() -> SeatMap {
        let odd = ["7", "5", "3", "1"];
        SeatMap {
            sections: vec![
                section("Stalls", vec![row("A", &["1", "2", "3"]), row("B", &odd)]),
                section("Circle\nleft / front", vec![row("1/2", &["A-1", "A-2", "A-3"]), row("Box", &["1"])]),
                section("Box", vec![row("", &["1", "2"]), row("", &["2"])]),
                section("Standing", Vec::new()),
            ],
            ..SeatMap::default()
        }
    }

    #[test]
    fn printed_names_resolve_to_seats() {
        let map = hall();
        for (name, section, first, count) in [
            ("Stalls/A/2", 0, 1, 1),
            ("stalls / a / 2-3", 0, 1, 2),
            ("Stalls/A", 0, 0, 3),
            ("Stalls/B/1-5", 0, 4, 3),
            ("Stalls/B/5–3", 0, 4, 2),
            ("circle left / front/1/2/A-2", 1, 1, 1),
            ("Circle  left / front/1/2/a-1-a-3", 1, 0, 3),
            ("Box//1", 2, 0, 1),
        ] {
            let seats = SeatRange { section, first, count };
            assert_eq!(resolve(&map, name), Ok(seats), "{name}");
        }
    }

    #[test]
    fn every_part_of_a_name_matches_in_any_spelling() {
        let mut map = hall();
        map.sections[0] = section("Bühne links", vec![row("A", &["1"]), row("Ä", &["1"])]);
        for (name, first) in [("Buehne links/A/1", 0), ("links, Bühne/ä/1", 1), ("Ｂｏｘ／／１", 0)] {
            assert_eq!(resolve(&map, name).unwrap().first, first, "{name}");
        }
        assert_eq!(resolve(&hall(), "Stalls/Ｂ/５").unwrap().first, 4);
    }

    /// Half of a theatre's rows are numbered from the middle.
    #[test]
    fn range_whose_numbering_reverses_is_rejected() {
        let mut map = hall();
        map.sections.truncate(1);
        map.sections[0].rows = vec![row("A", &["5", "3", "1", "2", "4", "6"])];
        let count = |name| resolve(&map, name).map(|seats| seats.count);
        assert_eq!(count("Stalls/A/1-5"), Ok(3));
        assert_eq!(count("Stalls/A/1-6"), Ok(4));
        assert_eq!(count("Stalls/A"), Ok(6));
        let error = resolve(&map, "Stalls/A/3-4").unwrap_err().to_string();
        assert!(error.contains("spans 4 seats"), "{error}");
        assert!(error.ends_with("use Stalls/A/3-1 and Stalls/A/2-4"), "{error}");
        let all = SeatRange { section: 0, first: 0, count: 6 };
        let names: Vec<String> = seat_names(&map, all).iter().map(Named::to_string).collect();
        assert_eq!(names, ["Stalls/A/5-1", "Stalls/A/2-6"]);
    }

    #[test]
    fn range_from_odd_to_even_includes_both_sides() {
        let mut map = hall();
        map.sections[0].rows[1] = row("B", &["5", "3", "1", "2", "4", "6"]);
        let seats = |name| resolve(&map, name).unwrap();
        assert_eq!(rest_of_range(&map, seats("Stalls/B/1-4")), [4]);
        for name in ["Stalls/B/1-5", "Stalls/B/1-2", "Stalls/B", "Stalls/A/1-2"] {
            assert!(rest_of_range(&map, seats(name)).is_empty(), "{name}");
        }
        let names = seat_names(&map, seats("Stalls/B/1-4"));
        let names: Vec<String> = names.iter().map(Named::to_string).collect();
        assert_eq!(names, ["Stalls/B/1", "Stalls/B/2-4"]);
    }

    #[test]
    fn section_is_optional_if_there_is_only_one() {
        let mut map = hall();
        map.sections.truncate(1);
        let seats = resolve(&map, "B/7").map(|seats| seats.first);
        assert_eq!(seats, Ok(3));
        assert_eq!(seats, resolve(&map, "Stalls/B/7").map(|seats| seats.first));
    }

    #[test]
    fn error_for_unknown_name_lists_existing_names() {
        let map = hall();
        for (name, words) in [
            ("Stall/A/1", &["section", "Stalls", "Standing"][..]),
            ("Stalls/C/1", &["row", "A, B"]),
            ("Stalls/A/4", &["seat", "1, 2, 3"]),
            ("Stalls/A/1-4", &["seat"]),
            ("Standing/1", &["standing places"]),
            ("Standing", &["standing places"]),
            ("Box//2", &["more than once", "SECTION:SEAT"]),
        ] {
            let error = resolve(&map, name).expect_err(name).to_string();
            for word in words {
                assert!(error.contains(word), "{name}: {error}");
            }
        }
    }

    #[test]
    fn names_round_trip() {
        let map = hall();
        let all = SeatRange { section: 0, first: 1, count: 5 };
        let names: Vec<String> = seat_names(&map, all).iter().map(Named::to_string).collect();
        assert_eq!(names, ["Stalls/A/2-3", "Stalls/B/7-3"]);
        let counts = names.iter().map(|name| resolve(&map, name).unwrap().count);
        assert_eq!(counts.sum::<u32>(), 5);
        let standing = seat_names(&map, SeatRange { section: 3, ..all });
        assert_eq!(standing[0].to_string(), "Standing: 5 standing");
        assert!(seat_names(&map, SeatRange { section: 9, ..all }).is_empty());
        assert!(seat_names(&map, SeatRange { first: 90, ..all }).is_empty());
    }
}
