//! Reads the cells of one line of a seat list.

use onsale_units::{Message, message};

use super::Line;
use crate::convention::{SeatFlags, denies_wheelchair, mentions_companion, mentions_wheelchair};
use crate::model::Point;

/// Indexes into a line's cells, in the order of the parent module's `COLUMNS`.
pub const SECTION: usize = 0;
const ROW: usize = 1;
pub const SEAT: usize = 2;
const KIND: usize = 4;
const PLACES: usize = 5;
pub(crate) const X: usize = 6;
pub const ID: usize = 8;
const LAST_SEAT: usize = 9;

/// The longest cell. It is short enough that two names fit into the label of a standing area.
const CHARS_MAX: usize = 80;
const RANGE_MAX: u32 = 1_000;

pub type CellError = (usize, Message);

#[derive(Default)]
pub struct Entry {
    pub section: String,
    pub row: String,
    pub seats: Vec<String>,
    pub category: String,
    pub marks: SeatFlags,
    /// The capacity, if this is a standing area.
    pub places: Option<u32>,
    pub position: Option<Point>,
    pub id: String,
}

/// The most recent section and row. A blank cell repeats them, as it does under a merged cell.
#[derive(Default)]
pub struct Previous {
    section: String,
    row: String,
}

pub fn read(line: &Line, previous: &mut Previous) -> Result<Entry, CellError> {
    let is_invalid = |cell: &String| {
        let is_forbidden = |c: char| !c.is_whitespace() && onsale_units::text::is_forbidden(c);
        cell.chars().nth(CHARS_MAX).is_some() || cell.contains(is_forbidden)
    };
    if let Some(column) = line.cells.iter().position(is_invalid) {
        return Err((column, message!("plan.cell", CHARS_MAX)));
    }
    let tidy = |cell: &String| Vec::from_iter(cell.split_whitespace()).join(" ");
    let [section, mut row, mut seat, category, kind, places, x, y, id, last] = line.cells.each_ref().map(tidy);
    if !section.is_empty() && section != previous.section {
        previous.section = section;
        previous.row.clear();
    }
    let section = if previous.section.is_empty() { "Hall".into() } else { previous.section.clone() };
    let entry = Entry { section, category, id, ..Entry::default() };
    // A line without a seat is a standing area, which needs a capacity and has no row.
    if seat.is_empty() {
        if places.is_empty() || !row.is_empty() {
            return Err((SEAT, message!("plan.seat")));
        }
        let error = || (PLACES, message!("plan.capacity"));
        return Ok(Entry { places: Some(capacity(&places).ok_or_else(error)?), ..entry });
    }
    if !last.is_empty() && last != seat {
        seat = format!("{seat}-{last}");
    }
    if is_date(&seat) {
        return Err((SEAT, message!("plan.date", seat)));
    }
    // Reject a range of rows, such as `A-C` with the seats `1-4`. Each line describes one row.
    if matches!(row.as_bytes(), [b'A'..=b'Z', b'-', b'A'..=b'Z']) && seat.contains(['-', '–']) {
        return Err((ROW, message!("plan.rows")));
    }
    if !row.is_empty() {
        previous.row.clone_from(&row);
    } else if !previous.row.is_empty() {
        row.clone_from(&previous.row);
    } else if let Some(at @ 1..) = seat.find(|c: char| c.is_ascii_digit()) {
        // A12 is seat 12 of row A.
        row = seat[..at].trim_end_matches([' ', '-', '/']).into();
        seat = seat.replace(&seat[..at], "");
    }
    let (seats, position) = (expand_seats(&seat, &row)?, position(&x, &y)?);
    // Several seats cannot share one position or ID.
    if seats.len() > 1 && (position.is_some() || !entry.id.is_empty()) {
        return Err((SEAT, message!("plan.shared")));
    }
    let row = if row.is_empty() { "1".into() } else { row };
    Ok(Entry { row, seats, position, marks: parse_flags(&kind)?, ..entry })
}

/// Treats each seat cell as the length of its row, and rewrites `12` as `1-12`. Returns `None` if that is implausible.
pub(crate) fn counts_as_ranges(lines: &[Line]) -> Option<Vec<Line>> {
    let (mut lines, mut rows) = (lines.to_vec(), 0);
    for Line { cells, .. } in lines.iter_mut().filter(|line| !line.cells[SEAT].is_empty()) {
        // A line with a position, an ID or a last seat names real seats. One such line, or one cell that is not a
        // number above 1, rules out counts for the whole list.
        let is_bare = cells[X].is_empty() && cells[ID].is_empty() && cells[LAST_SEAT].is_empty();
        let count = cells[SEAT].parse::<u32>().ok().filter(|count| is_bare && *count > 1)?;
        cells[SEAT] = format!("1-{count}");
        rows += 1;
    }
    (rows > 1).then_some(lines)
}

/// Parses a positive number that may have thousands separators.
fn capacity(text: &str) -> Option<u32> {
    let groups = Vec::from_iter(text.split([',', '.', ' ', '\'']));
    let is_grouped = groups[1..].iter().all(|group| group.len() == 3);
    let places: u32 = groups.concat().parse().ok()?;
    (is_grouped && places > 0).then_some(places)
}

/// Spreadsheets turn `1-12` into a date such as `01-Dec` or `2030-12-01`.
fn is_date(text: &str) -> bool {
    const MONTHS: &str = "jan feb mar mrz apr may mai jun jul aug sep oct okt nov dec dez";
    let parts = Vec::from_iter(text.split(['-', '/', '.']).map(str::trim));
    let is_month = |part: &&str| MONTHS.split(' ').any(|month| part.eq_ignore_ascii_case(month));
    let is_year = |part: &&str| matches!(part.parse::<u32>(), Ok(1900..2200));
    match parts.len() {
        2 => parts.iter().any(is_month),
        3 => parts.iter().any(is_year),
        _ => text.contains('月') && text.ends_with('日'),
    }
}

/// Expands `1-4, 7`, `1-7 odd`, and `C1-C4` in row C. Anything else is one seat's label.
fn expand_seats(text: &str, row: &str) -> Result<Vec<String>, CellError> {
    let (mut seats, row) = (Vec::new(), row.to_lowercase());
    let number = |end: &str| {
        let end = end.trim();
        end.parse::<u32>().ok().or_else(|| end.strip_prefix(&row)?.parse().ok())
    };
    let parts = text.split([',', ';', '，', '、']).map(str::trim);
    for part in parts.filter(|part| !part.is_empty()) {
        let lower = part.to_lowercase().replace(['(', ')'], "");
        // The suffix "odd" skips the numbers with remainder 0, and "even" those with remainder 1.
        let (range, skipped) = [("odd", 0), ("even", 1)]
            .into_iter()
            .find_map(|(word, skipped)| Some((lower.strip_suffix(word)?, Some(skipped))))
            .unwrap_or((lower.as_str(), None));
        let ends = range.split_once(['-', '–', '~']).or_else(|| range.split_once(" to "));
        let Some((first, last)) = ends.and_then(|(first, last)| number(first).zip(number(last))) else {
            seats.push(part.to_owned());
            continue;
        };
        if first.abs_diff(last) >= RANGE_MAX {
            return Err((SEAT, message!("plan.range", RANGE_MAX)));
        }
        let mut all: Vec<u32> = (first.min(last)..=first.max(last)).collect();
        if first > last {
            all.reverse();
        }
        all.retain(|number| first == last || Some(number % 2) != skipped);
        seats.extend(all.iter().map(u32::to_string));
    }
    Ok(seats)
}

fn position(x: &str, y: &str) -> Result<Option<Point>, CellError> {
    if x.is_empty() && y.is_empty() {
        return Ok(None);
    }
    let read = |column: usize, text: &str| {
        let number = text.replace(',', ".").parse::<f64>().ok();
        number.filter(|number| number.abs() <= 1e6).ok_or_else(|| (column, message!("plan.xy")))
    };
    Ok(Some(Point::new(read(X, x)?, read(X + 1, y)?)))
}

/// Parses the `kind` cell. "Yes" means a wheelchair place, because a yes/no column usually has that heading.
fn parse_flags(text: &str) -> Result<SeatFlags, CellError> {
    text.split([',', ';', '，', '、']).try_fold(SeatFlags::default(), |all, part| {
        let folded = onsale_units::text::fold(part);
        let is = |words: &str| words.split(' ').any(|word| folded == word);
        let has = |words: &str| words.split(' ').any(|word| folded.contains(word));
        let is_plain = is("no n false 0 none nein seat standard normal regular aisle notaccessible 否 普通");
        let mark = if folded.is_empty() || is_plain || denies_wheelchair(part) {
            SeatFlags::default()
        } else if mentions_companion(part) {
            SeatFlags::COMPANION
        } else if mentions_wheelchair(part.trim()) || is("yes y true 1 x ja 是") {
            SeatFlags::WHEELCHAIR
        } else if has("restricted obstructed limited sicht 视线 视野") {
            SeatFlags::RESTRICTED_VIEW
        } else if has("blocked notforsale gesperrt 锁定 不可售") {
            SeatFlags::BLOCKED
        } else {
            return Err((KIND, message!("plan.kind", part)));
        };
        Ok(all | mark)
    })
}
