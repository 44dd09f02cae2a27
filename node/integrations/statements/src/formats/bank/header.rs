//! Finds a bank's table in the start of a file: its delimiter, its header, and sample rows.

use std::collections::BTreeSet;

use jiff::tz::TimeZone;
use onsale_units::currency::signs::matches_currency;
use onsale_units::text::fold;

use super::words::{self, contains_any, is_among};
use crate::table::{Table, normalize_column};
use crate::{DateOrder, money, time};

const TITLE_ROWS_MAX: usize = 200;
const COLUMNS_MAX: usize = 256;

pub struct Sample {
    pub delimiter: u8,
    /// The line of the header, or of the first booking if there is none.
    pub first_line: u64,
    /// Empty if the table has no header. It has no blank cells at its end.
    pub header: Vec<String>,
    /// The rows above the table.
    titles: Vec<Vec<String>>,
    /// The rows that look like bookings.
    pub rows: Vec<Vec<String>>,
}

impl Sample {
    /// Prefers the delimiter that gives a known header, and then the one that gives the most bookings.
    pub fn find(start: &str) -> Option<Sample> {
        let samples = b"|\t;,".iter().filter_map(|it| Sample::split(start, *it));
        samples.max_by_key(|it| (is_known_header(&it.header), it.rows.len(), it.header.len()))
    }

    fn split(start: &str, delimiter: u8) -> Option<Sample> {
        let mut text = start.as_bytes();
        let mut table = Table::new(&mut text, delimiter, 3);
        let (mut lines, mut rows) = (Vec::new(), Vec::new());
        while let Ok(Some(record)) = table.next_record() {
            let mut cells = strip_formulas(record.cells.unwrap_or_default());
            while cells.pop_if(|it| it.is_empty()).is_some() {}
            if (1..=COLUMNS_MAX).contains(&cells.len()) {
                lines.push(record.line);
                rows.push(cells);
            }
        }
        let top = || rows.iter().take(TITLE_ROWS_MAX);
        // Without a known header, take the last row of words above the first booking, or else that booking.
        let first = top().position(|it| is_known_header(it)).or_else(|| {
            let booking = top().position(|it| is_booking(it))?;
            let width = count_filled(&rows[booking]);
            let is_header = |row: &Vec<String>| {
                count_filled(row) >= (width - 1).max(3) && !row.iter().any(|it| is_date(it) || is_number(it))
            };
            Some(rows[..booking].iter().rposition(is_header).unwrap_or(booking))
        })?;
        let mut below = rows.split_off(first);
        let header = if is_booking(&below[0]) { Vec::new() } else { below.remove(0) };
        below.retain(|it| is_booking(it));
        Some(Sample { delimiter, first_line: lines[first], header, titles: rows, rows: below })
    }

    pub fn width(&self) -> usize {
        self.rows.iter().map(Vec::len).fold(self.header.len(), usize::max)
    }

    /// Returns a column's cells that are not blank.
    pub fn values(&self, column: usize) -> impl Iterator<Item = &str> {
        self.rows.iter().filter_map(move |row| row.get(column)).map(String::as_str).filter(|it| !it.is_empty())
    }

    /// Returns false for a column without values.
    pub fn all_values(&self, column: usize, test: impl Fn(&str) -> bool) -> bool {
        self.values(column).next().is_some() && self.values(column).all(test)
    }

    /// Returns the key of the saved mapping. Without a header, it depends on the delimiter and the date columns.
    pub fn layout(&self) -> String {
        if !self.header.is_empty() {
            return onsale_sheets::mapping::layout("statement", self.header.iter().map(String::as_str));
        }
        let shape = (0..self.width()).map(|it| if self.all_values(it, is_date) { "date" } else { "" });
        onsale_sheets::mapping::layout(&format!("statement-{}", self.delimiter), shape)
    }

    /// Returns the only IBAN above the table.
    pub fn account(&self) -> Option<String> {
        let parts = self.titles.iter().flatten().flat_map(|it| it.split([':', '/', ',']));
        only_distinct(parts.filter_map(words::iban))
    }

    /// Returns the currency above the table.
    pub fn currency(&self) -> Option<String> {
        currency_in(&Vec::from_iter(self.titles.iter().flatten()))
    }
}

/// Returns the only currency that is a whole value, stands beside a number, or follows "in".
pub fn currency_in(cells: &[&String]) -> Option<String> {
    let values = cells.iter().filter_map(|it| it.rsplit(':').next()?.rsplit(" in ").next());
    let codes = values.map(|it| it.trim_matches(|letter: char| !letter.is_alphabetic()));
    only_distinct(codes.filter(|it| *it == it.to_uppercase()).filter_map(words::currency))
}

fn only_distinct(values: impl Iterator<Item = String>) -> Option<String> {
    let mut distinct = BTreeSet::from_iter(values);
    distinct.pop_first().filter(|_| distinct.is_empty())
}

/// Removes the `="…"` with which banks keep a spreadsheet from changing a value.
pub fn strip_formulas(mut cells: Vec<String>) -> Vec<String> {
    for cell in &mut cells {
        if let Some(value) = cell.strip_prefix("=\"").and_then(|it| it.strip_suffix('"')) {
            *cell = value.to_owned();
        }
    }
    cells
}

fn count_filled(row: &[String]) -> usize {
    row.iter().filter(|it| !it.is_empty()).count()
}

pub fn is_known_header(row: &[String]) -> bool {
    if row.len() < 3 {
        return false;
    }
    let headings = Vec::from_iter(row.iter().map(|it| Heading::new(it)));
    let has = |list| headings.iter().any(|it| it.is_among(list));
    (has(words::DATE) || has(words::VALUE_DATE))
        && (has(words::AMOUNT) || has(words::CREDIT))
        && headings.iter().any(|it| contains_any(&it.stem, words::TEXT_PARTS))
}

fn is_booking(row: &[String]) -> bool {
    let date = row.iter().position(|it| is_date(it));
    let has_amount = |date| (0..row.len()).any(|at| at != date && is_number(&row[at]));
    count_filled(row) >= 3 && date.is_some_and(has_amount)
}

pub fn is_date(cell: &str) -> bool {
    let fits = |order| time::parse(cell, &TimeZone::UTC, Some(order)).is_ok();
    // A spreadsheet's day number has no decimals, unlike most amounts of that size.
    let is_amount = cell.contains(['.', ',']) && money::parse(cell, 3).is_ok();
    (5..40).contains(&cell.len()) && !is_amount && (fits(DateOrder::DayFirst) || fits(DateOrder::MonthFirst))
}

/// Returns whether a cell is a number, with at most a sign and a currency beside it.
pub fn is_number(cell: &str) -> bool {
    let digits = cell.trim_matches(|it: char| !it.is_ascii_digit());
    cell.matches(char::is_alphabetic).count() <= 3 && money::parse(digits, 3).is_ok()
}

/// A heading without its case, accents and punctuation.
pub struct Heading {
    pub whole: String,
    /// Without a currency or brackets.
    pub stem: String,
    /// The code or sign in a heading such as `Amount (EUR)`.
    pub currency: Option<String>,
}

impl Heading {
    pub fn new(text: &str) -> Heading {
        let name = normalize_column(text).replace("_[", "(").replace('[', "(");
        let parts = name.trim_end_matches([')', ']']).rsplit_once(['(', '_']);
        let is_currency = |last: &str| {
            let mut codes = "USD JPY CHF CZK PLN SEK HUF INR BRL TRY KRW".split(' ');
            words::currency(last).is_some() || codes.any(|code| matches_currency(code, last))
        };
        let (stem, currency) = match parts.filter(|(_, last)| is_currency(last)) {
            Some((start, last)) => {
                // Drop the "in" of "Amount in EUR", but not that of "Paid in" or "Money in".
                let mut endings = ["_in", "_en", "(in", "(en"].into_iter();
                let stem = endings.find_map(|it| start.strip_suffix(it));
                let stem = stem.filter(|rest| !is_among(rest, "paid money"));
                (stem.unwrap_or(start), Some(last.to_owned()))
            }
            None => (name.split('(').next().unwrap_or_default(), None),
        };
        Heading { whole: fold(&name), stem: fold(stem), currency }
    }

    pub fn is_among(&self, list: &str) -> bool {
        is_among(&self.whole, list) || is_among(&self.stem, list)
    }
}
