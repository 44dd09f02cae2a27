//! Collects the cells that a workbook's reader finds, enforces the limits, and turns numbers into text.
//!
//! Only cells with a value are stored, and repeated text is shared. That is why the readers are our own: `calamine`
//! copies the text of every repeated XLS and ODS cell, so a small file can take gigabytes.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use onsale_units::currency::signs::matches_currency;

use crate::merged::MergedRows;
use crate::{Cell, Sheet, check_cell_count, currency, dates, too_large};

const SHEETS_MAX: usize = 256;
/// Spreadsheets keep 15 digits of a number, and replace the others with zeros.
const EXACT_BELOW: f64 = 1e15;
const PADDING_MAX: usize = 40;

#[derive(Default)]
pub(crate) struct Workbook {
    pub sheets: Vec<(Sheet, Vec<MergedRows>)>,
    /// Dates are stored as days since 1900, or since 1904 if this is set.
    pub counts_from_1904: bool,
    /// Times are rounded to a multiple of this many seconds.
    step_s: i64,
    /// The number of cells and merged ranges so far.
    size: usize,
    formats: BTreeMap<u32, Format>,
    styles: Vec<Format>,
}

/// How a cell's style shows a number.
#[derive(Clone)]
enum Format {
    /// As digits, padded with zeros to this width.
    Digits(usize),
    Date,
    /// With a currency's code or sign.
    Money(Arc<str>),
    Other,
}

#[derive(Clone)]
pub(crate) enum Value {
    /// Certain to be what a spreadsheet program displays.
    Exact(Arc<str>),
    Date(Arc<str>),
    /// A number that may be displayed differently, an error, or a formula without a result.
    Inexact(Arc<str>),
}

impl Value {
    /// Keeps the currency beside the amount, so that it is not taken for another.
    pub fn money(amount: &str, sign: &str) -> Option<Value> {
        let amount = amount.parse::<f64>().ok().filter(|value| value.abs() < EXACT_BELOW)?;
        let mut with_three_decimals = ["BHD", "IQD", "JOD", "KWD", "LYD", "OMR", "TND"].into_iter();
        let scale = if with_three_decimals.any(|code| matches_currency(code, sign)) { 1e3 } else { 1e2 };
        Some(Value::Inexact(format!("{} {sign:.8}", (amount * scale).round() / scale).into()))
    }
}

impl Workbook {
    pub fn new(step_s: i64) -> Workbook {
        // The built-in formats "General", "0" and "@".
        let mut formats = BTreeMap::from([0, 1, 49].map(|id| (id, Format::Digits(0))));
        formats.extend(dates::built_in_formats().map(|id| (id, Format::Date)));
        Workbook { step_s, formats, ..Workbook::default() }
    }

    pub(crate) fn add_format(&mut self, id: u32, code: &str) {
        if code == "@" || code.eq_ignore_ascii_case("general") {
            self.formats.insert(id, Format::Digits(0));
        } else if code.len() <= PADDING_MAX && code.bytes().all(|byte| byte == b'0') {
            self.formats.insert(id, Format::Digits(code.len()));
        } else if let Some(sign) = currency::of_format(code).filter(|_| code.contains(['0', '#'])) {
            self.formats.insert(id, Format::Money(sign.into()));
        } else if dates::is_format(code) {
            self.formats.insert(id, Format::Date);
        }
    }

    /// Adds a style with this number format. Cells refer to styles by position.
    pub(crate) fn add_style(&mut self, format: u32) -> io::Result<()> {
        self.styles.push(self.formats.get(&format).cloned().unwrap_or(Format::Other));
        check_cell_count(self.styles.len())
    }

    pub(crate) fn add_sheet(&mut self, name: String) -> io::Result<()> {
        if self.sheets.len() == SHEETS_MAX {
            return Err(too_large(&format!("{SHEETS_MAX} sheets")));
        }
        self.sheets.push((Sheet { name, ..Sheet::default() }, Vec::new()));
        Ok(())
    }

    pub(crate) fn add_cell(&mut self, row: u32, column: u32, value: Value) -> io::Result<()> {
        let (text, is_exact, is_date) = match value {
            Value::Exact(text) => (text, true, false),
            Value::Date(text) => (text, false, true),
            Value::Inexact(text) => (text, false, false),
        };
        if let Some((sheet, _)) = self.sheets.last_mut().filter(|_| !text.is_empty()) {
            sheet.cells.push(Cell { row, column, row_width: 0, text, is_exact, is_date });
            self.size += 1;
        }
        check_cell_count(self.size)
    }

    pub fn merge(&mut self, column: u32, first: u32, last: u32) -> io::Result<()> {
        if let Some((_, merged)) = self.sheets.last_mut().filter(|_| last > first) {
            merged.push(MergedRows { first, column, last });
            self.size += 1;
        }
        check_cell_count(self.size)
    }

    pub fn number(&self, text: &str, style: usize) -> Value {
        let format = self.styles.get(style).unwrap_or(&Format::Digits(0));
        let value = match (format, text.parse::<f64>()) {
            (Format::Money(sign), _) => Value::money(text, sign),
            (Format::Date, _) => self.date(text),
            (&Format::Digits(width), Ok(number)) if number.fract() == 0.0 && number.abs() < EXACT_BELOW => {
                Some(Value::Exact(format!("{:0width$}", number as i64).into()))
            }
            _ => None,
        };
        value.unwrap_or_else(|| Value::Inexact(text.into()))
    }

    pub fn date(&self, days: &str) -> Option<Value> {
        Some(Value::Date(dates::from_serial(days, self.counts_from_1904, self.step_s)?.into()))
    }
}
