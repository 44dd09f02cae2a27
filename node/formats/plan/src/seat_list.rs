//! Draws a plan from a spreadsheet that lists seats. See `docs/reference/seating-plans.md`.

mod cells;
mod positions;

use std::collections::HashMap;

use onsale_units::{Message, message};

use self::cells::{CellError, ID, SEAT, X};
use crate::auditorium::standing_area;
use crate::bands::PriceBands;
use crate::model::{Plan, Row, Seat, Zone};
use crate::{Options, PlanError, normalise};

/// The key of each column, and other headings that mean it.
#[rustfmt::skip] // A table.
pub const COLUMNS: [(&str, &[&str]); 10] = [
    ("section", &["section name", "zone", "block", "area", "sector", "bereich", "区域", "分区"]),
    ("row", &["row name", "row number", "row no", "row label", "table", "reihe", "rangée", "fila", "排", "排号"]),
    ("seat", &["seats", "seat number", "seat numbers", "seat no", "number", "first seat", "from seat", "seat from", "platz", "sitz", "siège", "座位", "座位号", "座号"]),
    ("category", &["price band", "band", "price category", "price level", "price zone", "kategorie", "preisgruppe", "preiskategorie", "票档"]),
    ("kind", &["seat type", "attributes", "wheelchair", "accessible", "accessibility", "座位类型"]),
    ("places", &["capacity", "standing", "standing places", "容量"]),
    ("x", &["x position", "pos x"]),
    ("y", &["y position", "pos y"]),
    ("id", &["seat id", "seat guid", "guid"]),
    ("last_seat", &["last seat", "to seat", "seat to"]),
];

const SECTIONS_MAX: usize = 5_000;
/// The most errors that one message lists.
const ERRORS_SHOWN: usize = 10;

/// A row of the spreadsheet, with its cells in the order of `COLUMNS`.
#[derive(Clone, Debug, Default)]
pub struct Line {
    pub number: u32,
    pub cells: [String; 10],
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LineError {
    /// 0 if the error concerns the whole list.
    pub line: u32,
    pub column: &'static str,
    pub message: Message,
}

/// Returns the normalised plan, or an error for each line that has one.
pub fn to_plan(name: &str, lines: &[Line]) -> Result<Plan, Vec<LineError>> {
    let error = |line, (column, message): CellError| LineError { line, column: COLUMNS[column].0, message };
    let list_error = |message: Message| vec![error(0, (SEAT, message))];
    let (mut list, mut errors, options) = (Builder::default(), Vec::new(), Options::default());
    for line in lines {
        errors.extend(list.add(line).err().map(|cause| error(line.number, cause)));
        if list.seat_count > options.seats_max as usize || list.zones.len() > SECTIONS_MAX {
            return Err(list_error(message!("plan.limit", SECTIONS_MAX, options.seats_max)));
        }
    }
    if !errors.is_empty() {
        return Err(errors);
    }
    // If every row has a single seat, the seat column may hold the rows' lengths instead.
    if list.seat_count == list.rows.len()
        && let Some(ranges) = cells::counts_as_ranges(lines)
    {
        return to_plan(name, &ranges);
    }
    if list.zones.is_empty() {
        return Err(list_error(message!("plan.empty")));
    }
    let mut plan =
        Plan { name: format!("{name:.100}"), categories: list.bands.declared, zones: list.zones, ..Plan::default() };
    if list.has_positions == Some(true) {
        positions::scale(&mut plan);
    } else {
        positions::generate(&mut plan);
    }
    let normalised = normalise(&plan.to_json(), &options);
    // Leave `wheelchair_marks` unset, because the user has not yet said what a category such as `Rollstuhl` means.
    Ok(Plan { wheelchair_marks: None, ..normalised.map_err(|cause| list_error(cause.into()))?.plan })
}

/// Reads a file by its headings. Returns `None` if it is not a seat list.
pub(crate) fn read(file: &[u8]) -> Option<Result<Plan, PlanError>> {
    let table = onsale_sheets::Table::read(file, &COLUMNS, &onsale_sheets::Options::default()).ok()?;
    if !table.has("seat") && !table.has("places") {
        return None;
    }
    let (mut lines, mut errors) = (Vec::new(), Vec::new());
    for row in table.rows() {
        match row.error(&[]) {
            Some(message) => errors.push((row.number, message)),
            None => lines.push(Line { number: row.number, cells: COLUMNS.map(|(key, _)| row.text(key).to_owned()) }),
        }
    }
    match to_plan("", &lines) {
        Ok(plan) if errors.is_empty() => return Some(Ok(plan)),
        Ok(_) => {}
        Err(more) => errors.extend(more.into_iter().map(|error| (error.line, error.message))),
    }
    errors.sort_unstable();
    let shown = errors.iter().take(ERRORS_SHOWN).map(|(line, message)| match line {
        0 => message.clone(),
        _ => message.clone().prefixed(format_args!("line {line}")),
    });
    let rest = (errors.len() > ERRORS_SHOWN).then(|| format!("and {} more", errors.len() - ERRORS_SHOWN).into());
    let what = Message::join(shown.chain(rest), "; ");
    Some(Err(PlanError::Invalid { place: "seat list".into(), what }))
}

/// Builds zones from the lines of a seat list. Names in the maps are lowercase.
#[derive(Default)]
struct Builder {
    zones: Vec<Zone>,
    bands: PriceBands,
    sections: HashMap<String, usize>,
    rows: HashMap<(usize, String), usize>,
    /// The line number of each seat, by section index, row index and seat number.
    seats: HashMap<(usize, usize, String), u32>,
    /// The line number of each seat ID.
    ids: HashMap<String, u32>,
    /// Includes the seats of lines with errors.
    seat_count: usize,
    has_positions: Option<bool>,
    previous: cells::Previous,
}

impl Builder {
    fn add(&mut self, line: &Line) -> Result<(), CellError> {
        let entry = cells::read(line, &mut self.previous)?;
        self.seat_count += entry.seats.len();
        let section_key = entry.section.to_lowercase();
        let section = *self.sections.entry(section_key).or_insert(self.zones.len());
        if section == self.zones.len() {
            self.zones.push(Zone { name: entry.section, ..Zone::default() });
        }
        let zone = &mut self.zones[section];
        // A section is either one standing area or rows of seats.
        if !zone.areas.is_empty() || entry.places.is_some() && !zone.rows.is_empty() {
            return Err((cells::SECTION, message!("plan.standing")));
        }
        let band = self.bands.declare(if entry.category.is_empty() { &zone.name } else { &entry.category });
        if let Some(places) = entry.places {
            zone.areas.push(standing_area(&zone.name, places, &band));
            return Ok(());
        }
        // Either all seats have coordinates or none do. The first seat decides.
        if *self.has_positions.get_or_insert(entry.position.is_some()) != entry.position.is_some() {
            return Err((X, message!("plan.positions")));
        }
        let row_key = (section, entry.row.to_lowercase());
        let row = *self.rows.entry(row_key).or_insert(zone.rows.len());
        if row == zone.rows.len() {
            zone.rows.push(Row { row_number: entry.row, ..Row::default() });
        }
        for number in entry.seats {
            let key = (section, row, number.to_lowercase());
            if let Some(other) = self.seats.insert(key, line.number) {
                return Err((SEAT, message!("plan.twice", number, other)));
            }
            let id = if entry.id.is_empty() {
                format!("{section}-{}-{}", row + 1, zone.rows[row].seats.len() + 1)
            } else {
                entry.id.clone()
            };
            if let Some(other) = self.ids.insert(id.clone(), line.number) {
                return Err((ID, message!("plan.id", other)));
            }
            zone.rows[row].seats.push(Seat {
                seat_guid: id,
                seat_number: number,
                position: entry.position.unwrap_or_default(),
                category: entry.marks.apply(&band).into(),
                ..Seat::default()
            });
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
