//! Seats by the names that the plan prints: `Stalls/A/5-8` is what a person reads, types and is told, wherever
//! programs count section and seat from 0. Case, spaces, line breaks, accents and width make no difference.

use std::cmp::Ordering;
use std::collections::HashMap;
use std::fmt;

use proto::channel::v1::{Row, Seat, SeatMap, Section};

/// Seats of one section as programs count them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Numbered {
    pub section: u16,
    pub first: u32,
    pub count: u32,
}

/// Seats side by side in one row, or standing places, which have neither row nor number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Named<'m> {
    pub section: &'m str,
    pub row: &'m str,
    pub first: &'m str,
    pub last: &'m str,
    pub count: u32,
}

/// Why a name does not say which seats are meant.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NameFault {
    #[error("{name:?}: the plan has no such {what}; it has {there_are}")]
    Unknown {
        name: String,
        what: &'static str,
        there_are: String,
    },
    #[error("{name:?} occurs more than once in the plan: identify it by number, as SECTION:SEAT")]
    Ambiguous { name: String },
    /// Odd numbers to the left and even ones to the right: few who say 9-10 mean the whole middle of the row.
    #[error(
        "{name:?} spans {count} seats, because the row is not numbered in order: list the \
         seats one by one, or use {instead}"
    )]
    Turns {
        name: String,
        count: u32,
        instead: String,
    },
}

/// Converts a name to the form in which it is compared.
type Form = fn(&str) -> String;

/// Names that are given as a help, at most.
const TOLD_MAX: usize = 10;

/// Returns the names of these seats, a row at a time, and where its numbers rise and fall each part for itself.
pub fn named(map: &SeatMap, seats: Numbered) -> Vec<Named<'_>> {
    let Some(section) = map.sections.get(usize::from(seats.section)) else {
        return Vec::new();
    };
    if section.rows.is_empty() {
        return vec![Named {
            section: &section.name,
            row: "",
            first: "",
            last: "",
            count: seats.count,
        }];
    }
    let end = seats.first.saturating_add(seats.count);
    let rows = rows(section).filter_map(|(before, row)| {
        let from = seats.first.max(before) - before;
        let to = end
            .min(before + row.seats.len() as u32)
            .checked_sub(before)?;
        Some((row, row.seats.get(from as usize..to as usize)?))
    });
    let parts =
        rows.flat_map(|(row, asked)| one_way(asked).into_iter().map(move |part| (row, part)));
    // Seats 1, 2 and 4 must not read as 1-4 if the row has a seat 3.
    let parts = parts.flat_map(|(row, part)| {
        let is_complete = numbered_between(row, part).len() <= part.len();
        part.chunk_by(move |a, b| is_complete || parity(a) == parity(b))
            .map(move |part| (row, part))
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

/// If a part skips numbers and has an odd and an even end, returns the positions of all numbers from end to end.
fn numbered_between(row: &Row, part: &[Seat]) -> Vec<u32> {
    let ends = [part.first(), part.last()].map(|seat| seat.and_then(number_of));
    let range = match ends {
        [Some(a), Some(b)] if a % 2 != b % 2 && a.abs_diff(b) >= part.len() as u64 => {
            a.min(b)..=a.max(b)
        }
        _ => return Vec::new(),
    };
    (0..)
        .zip(&row.seats)
        .filter(|(_, seat)| number_of(seat).is_some_and(|number| range.contains(&number)))
        .map(|(at, _)| at)
        .collect()
}

/// Returns the seats that a range from [`numbered`] includes by number but not by position: 3 for `1-4` in the row
/// `3 1 2 4`.
pub fn rest_of_range(map: &SeatMap, seats: Numbered) -> Vec<u32> {
    let span = seats.first..seats.first.saturating_add(seats.count);
    let section = map.sections.get(usize::from(seats.section));
    let found = section
        .into_iter()
        .flat_map(rows)
        .find_map(|(before, row)| {
            let from = span.start.checked_sub(before)? as usize;
            let part = row.seats.get(from..from + span.len())?;
            Some(
                numbered_between(row, part)
                    .into_iter()
                    .map(move |at| before + at),
            )
        });
    found
        .into_iter()
        .flatten()
        .filter(|seat| !span.contains(seat))
        .collect()
}

/// Parts of a row in which numbers only rise or only fall.
fn one_way(seats: &[Seat]) -> Vec<&[Seat]> {
    let number = |at: usize| number_of(seats.get(at)?);
    let (mut parts, mut first, mut way) = (Vec::new(), 0, Ordering::Equal);
    for at in 1..seats.len() {
        let next = match (number(at - 1), number(at)) {
            (Some(before), Some(this)) => this.cmp(&before),
            _ => Ordering::Equal,
        };
        if next != Ordering::Equal && way != Ordering::Equal && next != way {
            parts.push(&seats[first..at]);
            first = at;
            way = Ordering::Equal;
        } else if next != Ordering::Equal {
            way = next;
        }
    }
    parts.push(&seats[first..]);
    parts
}

/// Finds the seats that `SECTION/ROW`, `SECTION/ROW/SEAT` or `SECTION/ROW/FIRST-LAST` names. A plan of one section
/// may go without it.
pub fn numbered(map: &SeatMap, name: &str) -> Result<Numbered, NameFault> {
    let asked = plain(name);
    match find_in_any_form(map, &asked)[..] {
        [(seats, true)] => Err(turns(map, name, seats)),
        [(seats, false)] => Ok(seats),
        [] => Err(unknown(map, name, &asked)),
        _ => Err(NameFault::Ambiguous { name: name.into() }),
    }
}

/// Returns all seats that a name may mean: a search need not choose among them.
pub fn all_numbered(map: &SeatMap, name: &str) -> Vec<Numbered> {
    let found = find_in_any_form(map, &plain(name)).into_iter();
    found.map(|(seats, _)| seats).collect()
}

/// Returns the matches of the closest spelling that has any.
fn find_in_any_form(map: &SeatMap, asked: &str) -> Vec<(Numbered, bool)> {
    let only_section =
        (map.sections.len() == 1).then(|| format!("{}/{asked}", map.sections[0].name));
    let respelled = std::iter::once_with(|| respelled(map, asked));
    let names = [Some(asked.to_owned()), only_section]
        .into_iter()
        .chain(respelled)
        .flatten();
    let forms: [Form; 2] = [plain, |name| plain(&units::text::simplify(name))];
    names
        .flat_map(|name| {
            forms
                .into_iter()
                .map(move |form| find(map, &form(&name), form))
        })
        .find(|found| !found.is_empty())
        .unwrap_or_default()
}

/// Gives a name the plan's spelling of its section.
fn respelled(map: &SeatMap, asked: &str) -> Option<String> {
    let (typed, rest) = asked.split_once(['/', '／'])?;
    let at = units::text::find(map.sections.iter().map(|section| &section.name), typed)?;
    Some(format!("{}/{rest}", map.sections[at].name))
}

fn turns(map: &SeatMap, name: &str, seats: Numbered) -> NameFault {
    let parts: Vec<String> = named(map, seats).iter().map(Named::to_string).collect();
    NameFault::Turns {
        name: name.into(),
        count: seats.count,
        instead: parts.join(" and "),
    }
}

/// All seats of this name, and whether it is two numbers between which the numbering turns. A name may have a slash of
/// its own, so it is compared from the front.
fn find(map: &SeatMap, asked: &str, form: Form) -> Vec<(Numbered, bool)> {
    let mut found = Vec::new();
    for (number, section) in (0..).zip(&map.sections) {
        let Some(rest) = behind(asked, &form(&section.name)) else {
            continue;
        };
        for (before, row) in rows(section) {
            let label = form(&row.label);
            let places = match (label == rest, behind(rest, &label)) {
                (true, _) => vec![(0, row.seats.len(), false)],
                (false, Some(seats)) => seats_of(row, seats, form),
                (false, None) => Vec::new(),
            };
            found.extend(places.into_iter().map(|(first, count, turns)| {
                let seats = Numbered {
                    section: number,
                    first: before + first as u32,
                    count: count as u32,
                };
                (seats, turns)
            }));
        }
    }
    found
}

/// The places in a row that one number stands for, or two with a dash between; and whether the numbers between these
/// turn.
fn seats_of(row: &Row, asked: &str, form: Form) -> Vec<(usize, usize, bool)> {
    let mut positions: HashMap<String, Vec<usize>> = HashMap::new();
    for (at, seat) in row.seats.iter().enumerate() {
        positions.entry(form(&seat.number)).or_default().push(at);
    }
    let longest = positions.keys().map(String::len).max().unwrap_or(0);
    if asked.len() > 2 * longest + " – ".len() {
        return Vec::new();
    }
    let with = |number: &str| positions.get(number.trim()).cloned().unwrap_or_default();
    let single = with(asked);
    if !single.is_empty() {
        return single.into_iter().map(|at| (at, 1, false)).collect();
    }
    let mut found = Vec::new();
    for (dash, sign) in asked.match_indices(['-', '–']) {
        let (first, last) = (&asked[..dash], &asked[dash + sign.len()..]);
        // Two matches of each end show that a range is ambiguous; all pairs would take quadratic time.
        for from in with(first).into_iter().take(2) {
            // A row may be numbered from either side.
            found.extend(with(last).into_iter().take(2).map(|to| {
                let (first, count) = (from.min(to), from.abs_diff(to) + 1);
                let turns = one_way(&row.seats[first..first + count]).len() > 1;
                (first, count, turns)
            }));
        }
    }
    found
}

/// The rows of a section, each with how many seats are before it.
fn rows(section: &Section) -> impl Iterator<Item = (u32, &Row)> {
    section.rows.iter().scan(0, |before, row| {
        let first = *before;
        *before += row.seats.len() as u32;
        Some((first, row))
    })
}

/// Returns what follows a name and a slash.
fn behind<'a>(asked: &'a str, name: &str) -> Option<&'a str> {
    let rest = asked.strip_prefix(name)?;
    rest.trim_start().strip_prefix('/').map(str::trim_start)
}

/// A name without what people do not see: case, spaces beside one another, line breaks.
fn plain(name: &str) -> String {
    let words: Vec<&str> = name.split_whitespace().collect();
    words.join(" ").to_lowercase()
}

fn unknown(map: &SeatMap, name: &str, asked: &str) -> NameFault {
    let mut sections = map.sections.iter();
    let section = sections.find_map(|section| {
        let name = plain(&section.name);
        Some((
            section,
            behind(asked, &name).or((asked == name).then_some(""))?,
        ))
    });
    let (what, names): (_, Vec<&str>) = match section {
        None => (
            "section",
            map.sections.iter().map(|section| &*section.name).collect(),
        ),
        Some((section, rest)) => {
            let mut rows = section.rows.iter();
            match rows.find(|row| behind(rest, &plain(&row.label)).is_some()) {
                None => ("row", section.rows.iter().map(|row| &*row.label).collect()),
                Some(row) => ("seat", row.seats.iter().map(|seat| &*seat.number).collect()),
            }
        }
    };
    let more = names.len().saturating_sub(TOLD_MAX);
    let mut there_are = names[..names.len().min(TOLD_MAX)].join(", ");
    if more > 0 {
        there_are += &format!(" and {more} more");
    }
    if names.is_empty() {
        there_are = "standing places only, which have no names".into();
    }
    NameFault::Unknown {
        name: name.into(),
        what,
        there_are,
    }
}

impl fmt::Display for Named<'_> {
    /// Writes what `numbered` reads.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Named {
            section,
            row,
            first,
            last,
            count,
        } = self;
        match (row.is_empty() && first.is_empty(), count) {
            (true, _) => write!(f, "{section}: {count} standing"),
            (false, 1) => write!(f, "{section}/{row}/{first}"),
            (false, _) => write!(f, "{section}/{row}/{first}-{last}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(label: &str, numbers: &[&str]) -> Row {
        let seat = |number: &&str| Seat {
            number: (*number).into(),
            ..Seat::default()
        };
        Row {
            label: label.into(),
            seats: numbers.iter().map(seat).collect(),
        }
    }

    fn section(name: &str, rows: Vec<Row>) -> Section {
        Section {
            name: name.into(),
            rows,
            ..Section::default()
        }
    }

    fn hall() -> SeatMap {
        let odd = ["7", "5", "3", "1"];
        SeatMap {
            sections: vec![
                section("Stalls", vec![row("A", &["1", "2", "3"]), row("B", &odd)]),
                section(
                    "Circle\nleft / front",
                    vec![row("1/2", &["A-1", "A-2", "A-3"]), row("Box", &["1"])],
                ),
                section("Box", vec![row("", &["1", "2"]), row("", &["2"])]),
                section("Standing", Vec::new()),
            ],
            ..SeatMap::default()
        }
    }

    #[test]
    fn seats_are_found_by_what_is_printed_on_them() {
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
            let seats = Numbered {
                section,
                first,
                count,
            };
            assert_eq!(numbered(&map, name), Ok(seats), "{name}");
        }
    }

    #[test]
    fn every_part_of_a_name_matches_in_any_spelling() {
        let mut map = hall();
        map.sections[0] = section("Bühne links", vec![row("A", &["1"]), row("Ä", &["1"])]);
        for (name, first) in [
            ("Buehne links/A/1", 0),
            ("links, Bühne/ä/1", 1),
            ("Ｂｏｘ／／１", 0),
        ] {
            assert_eq!(numbered(&map, name).unwrap().first, first, "{name}");
        }
        assert_eq!(numbered(&hall(), "Stalls/Ｂ/５").unwrap().first, 4);
    }

    /// Half of a theatre's rows are numbered from the middle.
    #[test]
    fn two_seats_with_others_between_them_are_not_all_of_these() {
        let map = SeatMap {
            sections: vec![section(
                "Stalls",
                vec![row("A", &["5", "3", "1", "2", "4", "6"])],
            )],
            ..SeatMap::default()
        };
        let count = |name| numbered(&map, name).map(|seats| seats.count);
        assert_eq!(count("Stalls/A/1-5"), Ok(3));
        assert_eq!(count("Stalls/A/1-6"), Ok(4));
        assert_eq!(count("Stalls/A"), Ok(6));
        let said = numbered(&map, "Stalls/A/3-4")
            .expect_err("which ones")
            .to_string();
        assert!(said.contains("spans 4 seats"), "{said}");
        assert!(
            said.ends_with("use Stalls/A/3-1 and Stalls/A/2-4"),
            "{said}"
        );
        let all = Numbered {
            section: 0,
            first: 0,
            count: 6,
        };
        let names: Vec<String> = named(&map, all).iter().map(Named::to_string).collect();
        assert_eq!(names, ["Stalls/A/5-1", "Stalls/A/2-6"]);
    }

    #[test]
    fn range_from_odd_to_even_includes_both_sides() {
        let mut map = hall();
        map.sections[0].rows[1] = row("B", &["5", "3", "1", "2", "4", "6"]);
        let seats = |name| numbered(&map, name).unwrap();
        assert_eq!(rest_of_range(&map, seats("Stalls/B/1-4")), [4]);
        for name in ["Stalls/B/1-5", "Stalls/B/1-2", "Stalls/B", "Stalls/A/1-2"] {
            assert!(rest_of_range(&map, seats(name)).is_empty(), "{name}");
        }
        let names = named(&map, seats("Stalls/B/1-4"));
        assert!(
            names
                .iter()
                .map(Named::to_string)
                .eq(["Stalls/B/1", "Stalls/B/2-4"])
        );
    }

    #[test]
    fn a_plan_of_one_section_needs_no_name_for_it() {
        let mut map = hall();
        map.sections.truncate(1);
        let seats = numbered(&map, "B/7").map(|seats| seats.first);
        assert_eq!(seats, Ok(3));
        assert_eq!(seats, numbered(&map, "Stalls/B/7").map(|seats| seats.first));
    }

    #[test]
    fn a_name_that_is_none_is_answered_with_those_there_are() {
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
            let said = numbered(&map, name).expect_err(name).to_string();
            for word in words {
                assert!(said.contains(word), "{name}: {said}");
            }
        }
    }

    #[test]
    fn what_is_told_is_read_again() {
        let map = hall();
        let all = Numbered {
            section: 0,
            first: 1,
            count: 5,
        };
        let names: Vec<String> = named(&map, all).iter().map(Named::to_string).collect();
        assert_eq!(names, ["Stalls/A/2-3", "Stalls/B/7-3"]);
        let back: u32 = names
            .iter()
            .map(|name| numbered(&map, name).expect("is read").count)
            .sum();
        assert_eq!(back, 5);
        let standing = named(&map, Numbered { section: 3, ..all });
        assert_eq!(standing[0].to_string(), "Standing: 5 standing");
        assert!(named(&map, Numbered { section: 9, ..all }).is_empty());
        assert!(named(&map, Numbered { first: 90, ..all }).is_empty());
    }
}
