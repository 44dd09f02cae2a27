//! The rows of a sketch's section: their labels, seat numbers, aisles, price bands and marks. A *band* gives some seats
//! another price category. A *mark* is an attribute such as wheelchair or blocked.

use std::ops::RangeInclusive;

use serde::Deserialize;

use super::Section;
use crate::auditorium::ROW_PITCH;
use crate::bands::PriceBands;
use crate::convention::SeatFlags;
use crate::model::{Point, Row, Seat};

/// Bounds the work of drawing, because each list entry may cover every seat of its section.
const ENTRIES_MAX: usize = 200;

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a value or a list, such as 6 for an aisle or \"A/1-4\" for seats")]
pub enum List<T> {
    Many(Vec<T>),
    One(T),
}

impl<T> Default for List<T> {
    fn default() -> Self {
        List::Many(Vec::new())
    }
}

impl<T> std::ops::Deref for List<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        match self {
            List::Many(items) => items,
            List::One(item) => std::slice::from_ref(item),
        }
    }
}

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Numbering {
    #[default]
    LeftToRight,
    RightToLeft,
    /// From the centre outwards, with odd numbers on the left.
    OddEven,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Band {
    pub category: String,
    seats: List<String>,
}

impl Section {
    pub(super) fn check_lists(&self) -> Result<(), String> {
        let lists = self.bands.iter().map(|band| &band.seats).chain(self.marks().map(|(list, _)| list));
        let entries = lists.map(|list| list.len()).sum::<usize>() + self.skip_rows.len();
        if self.places.is_some() && entries > 0 {
            return Err("a standing section has no rows or seats to name".into());
        }
        if entries + self.aisle_after.len() > ENTRIES_MAX {
            return Err(format!("its lists can have {ENTRIES_MAX} entries in all: use ranges such as \"A-F/1-4\""));
        }
        Ok(())
    }

    fn marks(&self) -> [(&List<String>, SeatFlags); 4] {
        [
            (&self.wheelchair, SeatFlags::WHEELCHAIR),
            (&self.companion, SeatFlags::COMPANION),
            (&self.restricted_view, SeatFlags::RESTRICTED_VIEW),
            (&self.blocked, SeatFlags::BLOCKED),
        ]
    }

    /// Draws the rows of the zone with this number. A seat's ID depends on its position, not on its labels.
    pub(super) fn draw_rows(&self, zone: usize, category: &str, bands: &mut PriceBands) -> Result<Vec<Row>, String> {
        let (labels, count) = (self.row_labels()?, self.seats.unwrap_or(0));
        // The category and marks of each seat, indexed by row and seat number.
        let mut kinds = vec![vec![(category, SeatFlags::default()); count.into()]; labels.len()];
        // Apply the bands and then the marks. A later band replaces an earlier one, whereas marks add up.
        let no_marks = SeatFlags::default();
        let band_lists = self.bands.iter().map(|band| (&band.seats, Some(band.category.as_str()), no_marks));
        let mark_lists = self.marks().map(|(names, marks)| (names, None, marks));
        for (names, band, marks) in band_lists.chain(mark_lists) {
            for name in names.iter() {
                let (rows, seats) = select(name, &labels, count.into())?;
                for row in &mut kinds[rows] {
                    for (seat_category, seat_marks) in &mut row[seats.clone()] {
                        (*seat_category, *seat_marks) = (band.unwrap_or(*seat_category), *seat_marks | marks);
                    }
                }
            }
        }
        let rows = (1_u32..).zip(labels).zip(kinds).map(|((row, row_number), kinds)| {
            let seats = (1..=count).map(|seat| {
                let number = self.numbering.number(seat, count);
                let (band, marks) = kinds[usize::from(number) - 1];
                Seat {
                    seat_guid: format!("{zone}-{row}-{seat}"),
                    seat_number: number.to_string(),
                    position: Point::new(self.x(seat), f64::from(row) * ROW_PITCH),
                    category: marks.apply(&bands.declare(band)).into(),
                    // One aisle can be inferred from the gap between seats. Several in a short row cannot, so they
                    // are stated explicitly.
                    aisle_after: (self.aisle_after.len() > 1).then(|| self.aisle_after.contains(&seat)),
                    ..Seat::default()
                }
            });
            Row { row_number, seats: seats.collect(), ..Row::default() }
        });
        Ok(rows.collect())
    }

    fn row_labels(&self) -> Result<Vec<String>, String> {
        let first = self.first_row.as_ref().map_or("1".into(), label);
        let (start, write): (u32, fn(u32) -> String) =
            match (first.parse::<u16>(), onsale_sheets::column_number(&first)) {
                (Ok(number), _) => (number.into(), |number| number.to_string()),
                (_, Some(number)) => (number, letters),
                _ => return Err("`first_row` must be a number or up to three letters, such as \"A\"".into()),
            };
        let skipped: Vec<String> = self.skip_rows.iter().map(label).collect();
        Ok((start..).map(write).filter(|label| !skipped.contains(label)).take(self.rows.unwrap_or(0).into()).collect())
    }
}

impl Numbering {
    fn number(self, position: u16, count: u16) -> u16 {
        let half = count.div_ceil(2);
        match self {
            Numbering::LeftToRight => position,
            Numbering::RightToLeft => count - position + 1,
            Numbering::OddEven if position <= half => (half - position) * 2 + 1,
            Numbering::OddEven => (position - half) * 2,
        }
    }
}

fn label(value: &toml::Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), |text| text.trim().to_uppercase())
}

fn letters(number: u32) -> String {
    match number.checked_sub(1) {
        Some(rest) => {
            let last = char::from(b'A' + (rest % 26) as u8);
            format!("{}{last}", letters(rest / 26))
        }
        None => String::new(),
    }
}

type Indexes = RangeInclusive<usize>;

/// Reads `A`, `A-F`, `A/3` or `A-F/1-4` as rows and seat numbers, both counted from 0.
fn select(name: &str, labels: &[String], count: usize) -> Result<(Indexes, Indexes), String> {
    let range = |text: &str, find: &dyn Fn(&str) -> Option<usize>| {
        let (first, last) = text.split_once(['-', '–']).unwrap_or((text, text));
        let (first, last) = (find(first.trim())?, find(last.trim())?);
        Some(first.min(last)..=first.max(last))
    };
    let row = |text: &str| labels.iter().position(|label| label.eq_ignore_ascii_case(text));
    let seat = |text: &str| {
        let number: usize = text.parse().ok()?;
        number.checked_sub(1).filter(|at| *at < count)
    };
    let all = format!("1-{count}");
    let (rows, seats) = name.split_once('/').unwrap_or((name, &all));
    range(rows, &row).zip(range(seats, &seat)).ok_or_else(|| {
        let (first, last) = (&labels[0], &labels[labels.len() - 1]);
        format!("\"{name:.40}\" is not among its seats, which are \"{first}-{last}/{all}\". Write one seat like \"{first}/1\"")
    })
}
