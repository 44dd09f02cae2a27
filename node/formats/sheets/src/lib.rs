//! Reads the cells of `csv` and `xlsx` files as text, in bounded time and memory. A file's content decides its format.
//! A `table` finds the header, and gives access to cells by field.

mod csv;
mod dates;
mod table;
mod xlsx;

use std::io;
use std::sync::Arc;

pub use self::csv::encoding;
pub use self::dates::{from_serial, rounded as from_serial_rounded};
pub use self::table::{Options, Row, TOTALS, Table};

/// The size of the largest file that is read.
pub const BYTES_MAX: usize = 16 << 20;
const CELLS_MAX: usize = 2_000_000;

#[derive(Debug, Default)]
pub struct Sheet {
    /// Empty for a CSV file.
    pub name: String,
    /// The cells that are not blank, row by row.
    pub cells: Vec<Cell>,
    /// The legacy encoding that was assumed, if any.
    pub guessed_encoding: Option<&'static str>,
}

#[derive(Debug)]
pub struct Cell {
    /// Rows and columns start at 1.
    pub row: u32,
    pub column: u32,
    /// The number of fields in its CSV row, blank ones included. 0 in a workbook.
    pub row_width: u32,
    pub text: Arc<str>,
    /// False if a spreadsheet shows something other than `text`, as for a date, an error or a rounded number.
    pub is_exact: bool,
    /// Whether a workbook formats it as a date or a time. `text` is then like `2027-02-01 19:30`, or one half of that.
    pub is_date: bool,
}

/// Returns the visible sheets that are not blank.
pub fn read(file: &[u8]) -> io::Result<Vec<Sheet>> {
    read_rounded(file, 60)
}

/// Works like [`read`], but rounds a workbook's times to `step_s` seconds instead of a minute.
pub fn read_rounded(file: &[u8], step_s: i64) -> io::Result<Vec<Sheet>> {
    if file.len() > BYTES_MAX {
        return Err(too_large(&format!("{} MiB", BYTES_MAX >> 20)));
    }
    let mut sheets = match file {
        [b'P', b'K', 3, 4, ..] => xlsx::read(file, step_s)?,
        [0xd0, 0xcf, 0x11, 0xe0, ..] => return Err(unsupported("an XLS or encrypted workbook")),
        [0x1f, 0x8b, ..] => return Err(unsupported("compressed with gzip")),
        [b'%', b'P', b'D', b'F', ..] => return Err(unsupported("a PDF document")),
        _ => vec![csv::read(file)?],
    };
    sheets.retain(|sheet| !sheet.cells.is_empty());
    Ok(sheets)
}

/// Returns the number of the column with these letters: 28 for `AB`.
pub fn column_number(letters: &str) -> Option<u32> {
    let is_valid =
        (1..=3).contains(&letters.len()) && letters.bytes().all(|it| it.is_ascii_alphabetic());
    // The low five bits of an ASCII letter are its position in the alphabet, in either case.
    let digits = letters.bytes().map(|letter| u32::from(letter & 31));
    is_valid.then(|| digits.fold(0, |number, digit| number * 26 + digit))
}

fn trimmed(text: &str) -> Arc<str> {
    let is_blank =
        |it: char| it.is_whitespace() || matches!(it, '\u{feff}' | '\u{200b}' | '\u{1a}');
    text.trim_matches(is_blank).into()
}

fn check_cell_count(count: usize) -> io::Result<()> {
    if count > CELLS_MAX {
        return Err(too_large(&format!("{CELLS_MAX} cells")));
    }
    Ok(())
}

fn too_large(limit: &str) -> io::Error {
    io::Error::other(units::message!("import.large", limit))
}

fn unsupported(format: &str) -> io::Error {
    io::Error::other(units::message!("import.format", format))
}
