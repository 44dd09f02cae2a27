//! Resolves the seat names in a spreadsheet row, which may use one column or three. Examples are `A12`, `Stalls, Row A,
//! Seat 12`, `1-4` and `1, 3`.

use std::collections::HashMap;

use onsale_api::imports::RowError;
use onsale_core::ids::SeatRef;
use onsale_core::price::TICKETS_MAX;
use onsale_plan::names::SeatRange;
use onsale_proto::channel::v1::SeatMap;
use onsale_sheets::Row;
use onsale_units::message;
use onsale_units::text::simplify;

use crate::cells::value;

/// Words that label the parts of a seat's name.
const LABELS: [&str; 12] =
    ["section", "block", "row", "table", "seat", "seats", "reihe", "platz", "sitz", "排", "座", "号"];

const WITHOUT_SECTION: usize = 0;
const WITH_SECTION: usize = 1;

/// Seats by the [`key`] of their names. Each array has a map of names [`WITHOUT_SECTION`] and one [`WITH_SECTION`].
#[derive(Default)]
pub(crate) struct SeatIndex {
    seats: [HashMap<String, Vec<SeatRef>>; 2],
    rows: [HashMap<String, Vec<SeatRef>>; 2],
    sections: HashMap<String, u16>,
    standing: Vec<u16>,
}

pub(crate) enum Selection {
    Seats(Vec<SeatRef>),
    WholeRow(Vec<SeatRef>),
    Standing(u16),
    /// The row lists no seat, but may list a section.
    Unspecified(Option<u16>),
}

/// Normalises a name to its words and numbers, each followed by a space. Labels and leading zeros are dropped.
fn key(name: &str) -> String {
    let letters = Vec::from_iter(simplify(name).chars());
    // A new word starts wherever the kind of character changes, so `A12` becomes `a 12`.
    let class = |c: &char| {
        let (is_digit, is_label) = (c.is_ascii_digit(), matches!(c, '排' | '座' | '号'));
        (c.is_alphanumeric(), is_digit, is_label, c.is_ascii())
    };
    let mut key = String::new();
    let runs = letters.chunk_by(|a, b| class(a) == class(b));
    for run in runs.filter(|run| run[0].is_alphanumeric()) {
        let word = String::from_iter(run);
        if !LABELS.contains(&word.as_str()) {
            key.push_str(word.trim_start_matches('0'));
            key.push(' ');
        }
    }
    key
}

/// Splits a key before its last part, if that is a number.
fn last_number(key: &str) -> Option<(&str, usize)> {
    let key = key.strip_suffix(' ')?;
    let (before, number) = key.split_at(key.rfind(' ').map_or(0, |at| at + 1));
    Some((before, number.parse().ok()?))
}

impl SeatIndex {
    pub fn new(map: &SeatMap) -> SeatIndex {
        let mut index = SeatIndex::default();
        for (section, plan_section) in (0..=u16::MAX).zip(&map.sections) {
            let (section_key, mut seat) = (key(&plan_section.name), 0);
            index.standing.extend(plan_section.rows.is_empty().then_some(section));
            for row in &plan_section.rows {
                let row_keys = [key(&row.label), section_key.clone() + &key(&row.label)];
                for plan_seat in &row.seats {
                    let number = key(&plan_seat.number);
                    for (map_index, row_key) in row_keys.iter().enumerate() {
                        let by_seat = index.seats[map_index].entry(row_key.clone() + &number);
                        by_seat.or_default().push(SeatRef { section, seat });
                        index.rows[map_index].entry(row_key.clone()).or_default().push(SeatRef { section, seat });
                    }
                    seat += 1;
                }
            }
            index.sections.entry(section_key).or_insert(section);
        }
        index
    }

    pub fn is_standing(&self, section: u16) -> bool {
        self.standing.contains(&section)
    }

    /// Resolves places as Onsale exports them, such as `Stalls/A/1-4, Floor: 2 standing`. A standing place has seat 0.
    pub(crate) fn find_exported(&self, map: &SeatMap, text: &str) -> Option<Vec<SeatRef>> {
        let resolve = |name: &str| {
            if let Some(standing) = name.strip_suffix(" standing") {
                let (section, count) = standing.rsplit_once(": ")?;
                let section = *self.sections.get(&key(section)).filter(|section| self.is_standing(**section))?;
                let count = count.parse().ok().filter(|count| *count <= TICKETS_MAX)?;
                return Some(vec![SeatRef { section, seat: 0 }; count]);
            }
            let name = Some(name).filter(|name| name.matches('/').count() >= 2)?;
            let SeatRange { section, first, count } = onsale_plan::names::resolve(map, name).ok()?;
            Some(Vec::from_iter((first..first + count).map(|seat| SeatRef { section, seat })))
        };
        // A section's name can contain the separator.
        let (mut places, mut name) = (Vec::new(), String::new());
        for part in text.split_inclusive(", ") {
            name.push_str(part);
            if let Some(found) = resolve(name.trim_end_matches(", ")) {
                places.extend(found);
                name.clear();
            }
        }
        name.is_empty().then_some(places)
    }

    /// Resolves the row's section, row and seat cells.
    pub fn find(&self, row: &Row<'_>) -> Result<Selection, RowError> {
        let texts = ["section", "row", "seat"].map(|field| value(row, field).trim_end_matches(".0"));
        let [section_text, row_text, seat_text] = texts;
        let [section_key, row_key] = [section_text, row_text].map(key);
        let name = || {
            let parts = Vec::from_iter(texts.into_iter().filter(|text| !text.is_empty()));
            format!("{:.80}", parts.join(" / "))
        };
        let unknown = || ("seat", message!("import.seat", name()));
        let ambiguous = || ("section", message!("import.ambiguous", name()));
        let section_by_key = |key: &str| self.sections.get(key);
        let is_standing = |section: &&u16| self.standing.contains(section);

        // Find the section. A standing area may be implied, if it is the only section, or be named in the seat column.
        let section = match texts {
            ["", "", ""] => self.standing.first().filter(|_| self.sections.len() == 1),
            ["", "", seat] => section_by_key(&key(seat)).filter(is_standing),
            ["", ..] => None,
            [input, ..] => {
                let unknown_section = || ("section", message!("import.section", input));
                Some(section_by_key(&section_key).ok_or_else(unknown_section)?)
            }
        };
        if let Some(section) = section.filter(is_standing) {
            return Ok(Selection::Standing(*section));
        }
        let mut prefix = section_key + &row_key;
        let map_index = section.map_or(WITHOUT_SECTION, |_| WITH_SECTION);

        // An empty seat cell selects a whole row, or leaves the seats unspecified.
        match texts {
            ["", "", ""] if self.seats[WITHOUT_SECTION].is_empty() => {
                return Err(("section", message!("import.areas")));
            }
            [_, "", ""] => return Ok(Selection::Unspecified(section.copied())),
            [_, _, ""] => {
                let seats = self.rows[map_index].get(&prefix).ok_or_else(unknown)?;
                let is_unique = seats.iter().all(|seat| seat.section == seats[0].section);
                return is_unique.then(|| Selection::WholeRow(seats.clone())).ok_or_else(ambiguous);
            }
            _ => {}
        }
        // If only the seat cell is filled, it may include the section too.
        let is_whole_name = prefix.is_empty();
        let lookup = |key: &str| match self.seats[map_index]
            .get(key)
            .or_else(|| self.seats[WITH_SECTION].get(key).filter(|_| is_whole_name))
        {
            Some(seats) if seats.len() > 1 => Err(ambiguous()),
            found => Ok(found.map(|seats| seats[0])),
        };
        if let Some(seat) = lookup(&(prefix.clone() + &key(seat_text)))? {
            return Ok(Selection::Seats(vec![seat]));
        }
        // It is not a single seat, so parse it as a list of seats and ranges.
        let (base, mut seats) = (prefix.clone(), Vec::new());
        let list = seat_text.replace(" to ", "-").replace(" and ", ",");
        let parts = list.split([',', ';', '&', '+', '，', '、']);
        for part in parts.filter(|part| !part.trim().is_empty()) {
            let range = part.rsplit_once(['-', '–', '—', '~']);
            let (first, last) = range.unwrap_or((part, part));
            let (first, last) = (key(first), key(last));
            let ((first_prefix, from), (last_prefix, to)) =
                last_number(&first).zip(last_number(&last)).ok_or_else(unknown)?;
            // In `A1, 3`, the second part inherits the row of the first.
            if !first_prefix.is_empty() {
                prefix = base.clone() + first_prefix;
            }
            // A range must stay within one row, and the total within the size of an order.
            if !prefix.ends_with(last_prefix) || from.abs_diff(to).saturating_add(seats.len()) >= TICKETS_MAX {
                return Err(unknown());
            }
            // Only the ends of a range must exist, because a row may have only odd or only even numbers.
            for number in from.min(to)..=from.max(to) {
                match lookup(&format!("{prefix}{number} "))? {
                    None if number == from || number == to => return Err(unknown()),
                    found => seats.extend(found),
                }
            }
        }
        if seats.is_empty() { Err(unknown()) } else { Ok(Selection::Seats(seats)) }
    }
}
