//! Reads the cells of `csv`, `xlsx`, `xls` and `ods` files as text, in bounded time and memory. A file's content
//! decides its format. A `Table` finds the header, and gives access to cells by field.

mod archive;
mod csv;
mod currency;
mod dates;
pub mod encoding;
pub mod mapping;
mod merged;
mod ods;
mod table;
#[cfg(test)]
mod tests;
mod totals;
mod workbook;
mod xls;
mod xlsx;

use std::io;
use std::sync::Arc;

pub use self::dates::from_serial;
use self::encoding::Encoding;
pub use self::table::{Options, Row, Table};
pub use self::totals::TOTALS;

/// The size of the largest file that is read.
pub const BYTES_MAX: usize = 16 << 20;
const CELLS_MAX: usize = 2_000_000;
const MINUTE_S: i64 = 60;

#[derive(Debug, Default)]
pub struct Sheet {
    /// Empty for a CSV file.
    pub name: String,
    /// The cells that are not blank, row by row.
    pub cells: Vec<Cell>,
    /// The encoding of a CSV file that is not Unicode.
    pub legacy_encoding: Option<&'static str>,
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

/// Returns the visible sheets that are not blank. Times are rounded to minutes.
pub fn read(file: &[u8]) -> io::Result<Vec<Sheet>> {
    Ok(read_sheets(file, MINUTE_S, None)?.into_iter().map(|(sheet, _)| sheet).collect())
}

/// Reads a list of payments. It keeps seconds, and repeats a merged date or text in each row that has an
/// amount of its own. A merged amount counts once.
pub fn read_bookings(file: &[u8]) -> io::Result<Vec<Sheet>> {
    // An amount is a number with at most a currency and a credit mark around it.
    let looks_like_amount = |cell: &Cell| {
        let number = cell.text.trim_matches(|c: char| !c.is_ascii_digit());
        let is_date =
            cell.is_date || number.contains(['/', '-']) || (number.matches('.').count() == 2 && !number.contains(','));
        !is_date && !number.is_empty() && cell.text.len() - number.len() <= " EUR CR".len()
    };
    let is_amount = |cell: &Cell| cell.text.len() < 40 && looks_like_amount(cell);
    let (mut sheets, mut cells, step_s) = (Vec::new(), 0, 1);
    for (mut sheet, merged) in read_sheets(file, step_s, None)? {
        merged::fill(&mut sheet, &merged, |cell| !is_amount(cell), |row| row.iter().any(is_amount))?;
        cells += sheet.cells.len();
        check_cell_count(cells)?;
        sheets.push(sheet);
    }
    Ok(sheets)
}

/// Returns whether a member of this name makes a ZIP archive a workbook.
pub fn is_workbook_part(name: &str) -> bool {
    ["_rels/.rels", "xl/workbook.xml", "mimetype"].contains(&archive::part_key(name).as_str())
}

/// Rounds times to multiples of `step_s` seconds. `encoding` applies to a CSV file that is not Unicode.
fn read_sheets(
    file: &[u8],
    step_s: i64,
    encoding: Option<&'static Encoding>,
) -> io::Result<Vec<(Sheet, Vec<merged::MergedRows>)>> {
    if file.len() > BYTES_MAX {
        return Err(too_large(&format!("{} MiB", BYTES_MAX >> 20)));
    }
    let mut book = workbook::Workbook::new(step_s);
    match file {
        [b'P', b'K', 3, 4, ..] => {
            let mut archive = archive::Archive::open(file)?;
            if archive.has(ods::CONTENT) {
                ods::read(&mut archive, &mut book)?;
            } else {
                xlsx::read(&mut archive, &mut book)?;
            }
        }
        [0xd0, 0xcf, 0x11, 0xe0, ..] => xls::read(file, &mut book)?,
        [0x1f, 0x8b, ..] => return Err(unsupported("compressed with gzip")),
        [b'%', b'P', b'D', b'F', ..] => return Err(unsupported("a PDF document")),
        _ => book.sheets.push((csv::read(file, encoding)?, Vec::new())),
    }
    book.sheets.retain(|(sheet, _)| !sheet.cells.is_empty());
    book.sheets.iter_mut().for_each(|(sheet, _)| sheet.sort());
    Ok(book.sheets)
}

impl Sheet {
    fn sort(&mut self) {
        self.cells.sort_by_key(|cell| (cell.row, cell.column));
        self.cells.dedup_by_key(|cell| (cell.row, cell.column));
    }
}

/// Returns the number of the column with these letters: 28 for `AB`.
pub fn column_number(letters: &str) -> Option<u32> {
    let is_valid = (1..=3).contains(&letters.len()) && letters.bytes().all(|byte| byte.is_ascii_alphabetic());
    // The low five bits of an ASCII letter are its position in the alphabet, in either case.
    let digits = letters.bytes().map(|letter| u32::from(letter & 31));
    is_valid.then(|| digits.fold(0, |number, digit| number * 26 + digit))
}

fn trimmed(text: &str) -> Arc<str> {
    let is_blank = |c: char| c.is_whitespace() || matches!(c, '\u{feff}' | '\u{200b}' | '\u{1a}');
    text.trim_matches(is_blank).into()
}

fn check_cell_count(count: usize) -> io::Result<()> {
    if count > CELLS_MAX {
        return Err(too_large(&format!("{CELLS_MAX} cells")));
    }
    Ok(())
}

fn too_large(limit: &str) -> io::Error {
    io::Error::other(onsale_units::message!("import.large", limit))
}

fn damaged(cause: impl std::fmt::Display) -> io::Error {
    io::Error::other(onsale_units::message!("import.damaged", cause))
}

fn unsupported(format: &str) -> io::Error {
    io::Error::other(onsale_units::message!("import.format", format))
}
