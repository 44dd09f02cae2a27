//! Finds the seats that a row names, in one column or three: `A12`, `Stalls, Row A, Seat 12`, `1-4` or `1, 3`.

use std::collections::HashMap;

use domain::ids::SeatRef;
use domain::price::TICKETS_MAX;
use proto::channel::v1::SeatMap;
use sheets::Row;
use units::message;
use units::text::simplify;

use crate::cells::value;
use crate::report::Fault;

/// Words that label the parts of a seat's name.
const LABELS: [&str; 12] = [
    "section", "block", "row", "table", "seat", "seats", "reihe", "platz", "sitz", "排", "座", "号",
];

/// Seats by the [`key`] of their names. Each pair has the names without the section, and then those with it.
#[derive(Default)]
pub(crate) struct Seats {
    seats: [HashMap<String, Vec<SeatRef>>; 2],
    rows: [HashMap<String, Vec<SeatRef>>; 2],
    sections: HashMap<String, u16>,
    standing: Vec<u16>,
}

pub(crate) enum Named {
    Seats(Vec<SeatRef>),
    WholeRow(Vec<SeatRef>),
    Standing(u16),
    /// No seat, but perhaps a section.
    Nothing(Option<u16>),
}

/// Returns the words and numbers of a name, each followed by a space, without labels and leading zeros.
fn key(name: &str) -> String {
    let letters = Vec::from_iter(simplify(name).chars());
    let class = |it: &char| {
        (
            it.is_alphanumeric(),
            it.is_ascii_digit(),
            matches!(it, '排' | '座' | '号'),
            it.is_ascii(),
        )
    };
    let mut key = String::new();
    for run in letters
        .chunk_by(|a, b| class(a) == class(b))
        .filter(|run| run[0].is_alphanumeric())
    {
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

impl Seats {
    pub fn of(map: &SeatMap) -> Seats {
        let mut index = Seats::default();
        for (section, known) in (0..=u16::MAX).zip(&map.sections) {
            let (section_key, mut seat) = (key(&known.name), 0);
            index
                .standing
                .extend(known.rows.is_empty().then_some(section));
            for row in &known.rows {
                let row_keys = [key(&row.label), section_key.clone() + &key(&row.label)];
                for known in &row.seats {
                    let number = key(&known.number);
                    for (at, row_key) in row_keys.iter().enumerate() {
                        index.seats[at]
                            .entry(row_key.clone() + &number)
                            .or_default()
                            .push(SeatRef { section, seat });
                        index.rows[at]
                            .entry(row_key.clone())
                            .or_default()
                            .push(SeatRef { section, seat });
                    }
                    seat += 1;
                }
            }
            index.sections.entry(section_key).or_insert(section);
        }
        index
    }

    pub fn find(&self, row: &Row<'_>) -> Result<Named, Fault> {
        let texts =
            ["section", "row", "seat"].map(|field| value(row, field).trim_end_matches(".0"));
        let [section_key, row_key] = [texts[0], texts[1]].map(key);
        let name = || {
            format!(
                "{:.80}",
                Vec::from_iter(texts.into_iter().filter(|it| !it.is_empty())).join(" / ")
            )
        };
        let unknown = || ("seat", message!("import.seat", name()));
        let ambiguous = || ("section", message!("import.ambiguous", name()));
        let section = match texts {
            ["", "", ""] => self.standing.first().filter(|_| self.sections.len() == 1),
            ["", "", seat] => self
                .sections
                .get(&key(seat))
                .filter(|it| self.standing.contains(it)),
            ["", ..] => None,
            [typed, ..] => Some(
                self.sections
                    .get(&section_key)
                    .ok_or_else(|| ("section", message!("import.section", typed)))?,
            ),
        };
        if let Some(section) = section.filter(|it| self.standing.contains(it)) {
            return Ok(Named::Standing(*section));
        }
        let (mut prefix, side) = (section_key + &row_key, usize::from(section.is_some()));
        match texts {
            ["", "", ""] if self.seats[0].is_empty() => {
                return Err(("section", message!("import.areas").into()));
            }
            [_, "", ""] => return Ok(Named::Nothing(section.copied())),
            [_, _, ""] => {
                let seats = self.rows[side].get(&prefix).ok_or_else(unknown)?;
                let is_one = seats.iter().all(|seat| seat.section == seats[0].section);
                return is_one
                    .then(|| Named::WholeRow(seats.clone()))
                    .ok_or_else(ambiguous);
            }
            _ => {}
        }
        let is_whole_name = prefix.is_empty();
        let one = |key: &str| match self.seats[side]
            .get(key)
            .or_else(|| self.seats[1].get(key).filter(|_| is_whole_name))
        {
            Some(seats) if seats.len() > 1 => Err(ambiguous()),
            found => Ok(found.map(|seats| seats[0])),
        };
        if let Some(seat) = one(&(prefix.clone() + &key(texts[2])))? {
            return Ok(Named::Seats(vec![seat]));
        }
        let (base, mut seats) = (prefix.clone(), Vec::new());
        let list = texts[2].replace(" to ", "-").replace(" and ", ",");
        for part in list
            .split([',', ';', '&', '+', '，', '、'])
            .filter(|part| !part.trim().is_empty())
        {
            let (first, last) = part
                .rsplit_once(['-', '–', '—', '~'])
                .unwrap_or((part, part));
            let (first, last) = (key(first), key(last));
            let ((before, from), (repeated, to)) = last_number(&first)
                .zip(last_number(&last))
                .ok_or_else(unknown)?;
            if !before.is_empty() {
                prefix = base.clone() + before;
            }
            if !prefix.ends_with(repeated)
                || from.abs_diff(to).saturating_add(seats.len()) >= TICKETS_MAX
            {
                return Err(unknown());
            }
            // A row may have only odd or only even numbers.
            for number in from.min(to)..=from.max(to) {
                match one(&format!("{prefix}{number} "))? {
                    None if number == from || number == to => return Err(unknown()),
                    found => seats.extend(found),
                }
            }
        }
        if seats.is_empty() {
            Err(unknown())
        } else {
            Ok(Named::Seats(seats))
        }
    }
}
