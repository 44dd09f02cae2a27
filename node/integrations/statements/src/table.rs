//! Splits delimited text into records, and finds cells by column name.

use std::collections::VecDeque;
use std::io::{self, BufRead};

use csv_core::{ReadFieldResult, Reader, ReaderBuilder};

use crate::money;

const LINE_BYTES_MAX: usize = 1 << 16;
const CELL_LINES_MAX: usize = 100;

/// The records of a text. A quote that never closes spoils only its own line.
pub struct Table<'a> {
    text: &'a mut dyn BufRead,
    splitter: Splitter,
    column_count: usize,
    /// Lines that were read ahead in search of a closing quote, and have not been returned yet.
    ahead: VecDeque<String>,
    line: u64,
}

pub struct Record {
    pub line: u64,
    pub text: String,
    pub cells: Result<Vec<String>, String>,
}

impl<'a> Table<'a> {
    pub fn new(text: &'a mut dyn BufRead, delimiter: u8, column_count: usize) -> Self {
        Self { text, splitter: Splitter::new(delimiter), column_count, ahead: VecDeque::new(), line: 0 }
    }

    pub(crate) fn next_record(&mut self) -> io::Result<Option<Record>> {
        self.look_ahead(1)?;
        let Some(mut text) = self.ahead.pop_front() else {
            return Ok(None);
        };
        self.line += 1;
        let line = self.line;
        let cells = if text.len() >= LINE_BYTES_MAX {
            Err("the line is longer than 64 KiB".into())
        } else if let Some(cells) = self.splitter.split(&text) {
            Ok(cells)
        } else {
            self.join_quoted_lines(&mut text)?.ok_or_else(|| "a quote is not closed".into())
        };
        Ok(Some(Record { line, text, cells }))
    }

    /// Joins the following lines to an open quote. A line that looks like a whole row is joined only if the quote
    /// closes as RFC 4180 requires, at the end of a cell.
    fn join_quoted_lines(&mut self, text: &mut String) -> io::Result<Option<Vec<String>>> {
        self.look_ahead(CELL_LINES_MAX)?;
        let splitter = &mut self.splitter;
        let ends_record = |line: &String| line.contains('"') && splitter.split(&format!("\" {line}")).is_some();
        let Some(last) = self.ahead.iter().position(ends_record) else {
            return Ok(None);
        };
        let (lines, delimiter) = (|| self.ahead.range(..=last), splitter.delimiter);
        let is_valid = lines().all(|line| {
            let line = line.replace("\"\"", "");
            let rest = line.split_once('"').map_or("", |(_, rest)| rest.trim_start_matches(' '));
            rest.is_empty() || rest.starts_with(delimiter)
        });
        let is_row = |line: &String| splitter.split(line).is_some_and(|cells| cells.len() >= self.column_count);
        if !is_valid && lines().any(is_row) {
            return Ok(None);
        }
        for line in self.ahead.drain(..=last) {
            text.extend(["\n", &line]);
            self.line += 1;
        }
        Ok(splitter.split(text))
    }

    /// Buffers up to `lines` lines, which may end in CR, LF or both. Overlong lines are truncated.
    fn look_ahead(&mut self, lines: usize) -> io::Result<()> {
        while self.ahead.len() < lines && !self.text.fill_buf()?.is_empty() {
            let mut line = Vec::new();
            // A line may span several buffers. Bytes beyond the limit are consumed but not kept. `end` is the line
            // break, if this buffer has one. With no break and no bytes, the file has ended.
            loop {
                let bytes = self.text.fill_buf()?;
                let line_end = bytes.iter().position(|byte| matches!(byte, b'\r' | b'\n'));
                let length = line_end.unwrap_or(bytes.len());
                let end = bytes.get(length).copied();
                line.extend_from_slice(&bytes[..length.min(LINE_BYTES_MAX - line.len())]);
                self.text.consume(length + usize::from(end.is_some()));
                if end == Some(b'\r') && self.text.fill_buf()?.starts_with(b"\n") {
                    self.text.consume(1);
                }
                if end.is_some() || length == 0 {
                    break;
                }
            }
            self.ahead.push_back(String::from_utf8_lossy(&line).into_owned());
        }
        Ok(())
    }
}

/// Cuts one record into trimmed cells.
pub struct Splitter {
    parser: Reader,
    delimiter: char,
}

impl Splitter {
    pub fn new(delimiter: u8) -> Self {
        Self { parser: ReaderBuilder::new().delimiter(delimiter).build(), delimiter: delimiter.into() }
    }

    /// Returns `None` if the text ends inside quotes.
    pub fn split(&mut self, text: &str) -> Option<Vec<String>> {
        let (text, delimiter) = (text.trim_start_matches(' '), self.delimiter);
        if text.is_empty() {
            return Some(Vec::new());
        }
        // WeChat Pay prefixes each cell with a backtick instead of quoting it, so a quote in a product name is an
        // ordinary character. If the backtick cells are quoted after all, the line is parsed as CSV below.
        if text.starts_with('`') && !text.contains(&format!("{delimiter}\"`")) {
            return Some(backtick_values(text.split(delimiter)));
        }
        self.parser.reset();
        // The added line break ends the record, unless a quote is still open. The parser then asks for more input.
        let input = [text.as_bytes(), b"\n"].concat();
        let (mut rest, mut cell, mut cells) = (&input[..], vec![0; input.len()], Vec::new());
        loop {
            let (ReadFieldResult::Field { record_end }, read, written) = self.parser.read_field(rest, &mut cell) else {
                return None;
            };
            let value = std::str::from_utf8(&cell[..written]).ok()?;
            cells.push(value.trim().to_owned());
            rest = &rest[read..];
            if record_end {
                if cells[0].starts_with('`') {
                    cells = backtick_values(cells.iter().map(String::as_str));
                }
                return Some(cells);
            }
        }
    }
}

/// Returns WeChat Pay's values. A piece without a backtick continues the value before it.
fn backtick_values<'a>(pieces: impl Iterator<Item = &'a str>) -> Vec<String> {
    let mut cells = Vec::<String>::new();
    for piece in pieces.map(str::trim).filter(|piece| !piece.is_empty()) {
        if let Some(value) = piece.strip_prefix('`') {
            cells.push(value.into());
        } else if let Some(last) = cells.last_mut() {
            last.extend([",", piece]);
        }
    }
    cells
}

pub(crate) fn normalize_column(name: &str) -> String {
    Vec::from_iter(name.trim_start_matches('`').split_whitespace())
        .join("_")
        .to_lowercase()
        .replace('（', "(")
        .replace('）', ")")
        .replace("_(", "(")
}

/// Returns whether a spreadsheet has turned a long number into scientific notation, such as `4.2E+27`.
pub(crate) fn is_rounded(number: &str) -> bool {
    number.contains("E+") && number.replace(',', ".").parse::<f64>().is_ok()
}

/// The cells of a record under their header.
#[derive(Clone, Copy)]
pub(crate) struct Cells<'a> {
    pub header: &'a [String],
    pub values: &'a [String],
}

impl<'a> Cells<'a> {
    pub fn at(self, index: usize) -> &'a str {
        self.values.get(index).map_or("", String::as_str)
    }

    /// Returns the cell of the first of `names` that the header has, or an empty text. Names are separated by `|`.
    pub fn get(self, names: &str) -> &'a str {
        let index = names.split('|').find_map(|name| self.header.iter().position(|it| it == name));
        index.map_or("", |index| self.at(index))
    }

    pub fn number(self, names: &str, unit: money::Unit<'_>) -> Result<i64, String> {
        unit.parse(self.get(names)).map_err(|cause| format!("column {names}: {cause}"))
    }

    pub(crate) fn number_or_zero(self, names: &str, unit: money::Unit<'_>) -> Result<i64, String> {
        if self.get(names).is_empty() { Ok(0) } else { self.number(names, unit) }
    }

    /// Returns an identifier, unless saving the file has damaged it.
    pub fn id(self, names: &str) -> Result<String, String> {
        let id = self.get(names);
        if id.contains('\u{fffd}') {
            Err(format!("column {names}: {id:?} uses a different encoding from the start of the file"))
        } else if is_rounded(id) {
            Err(format!("column {names}: a spreadsheet has rounded the id to {id}"))
        } else {
            Ok(id.into())
        }
    }

    /// Returns an identifier that the row can do without, or an empty text if a spreadsheet has rounded it.
    pub(crate) fn optional_id(self, names: &str) -> Result<String, String> {
        if is_rounded(self.get(names)) { Ok(String::new()) } else { self.id(names) }
    }

    /// Returns whether a person has added the row as a total, a comment or a separator line.
    pub(crate) fn is_remark(self) -> bool {
        let mut cells = self.values.iter().map(|cell| onsale_units::text::fold(cell));
        self.at(0).starts_with("# ")
            || cells
                .find(|cell| !cell.is_empty())
                .is_none_or(|first| onsale_sheets::TOTALS.split(' ').any(|word| word == first))
    }

    /// Checks that no cell has slipped into another column.
    pub(crate) fn check_width(self) -> Result<(), String> {
        let (found, expected) = (self.values.len(), self.header.len());
        if found < expected || self.values[expected..].iter().any(|cell| !cell.is_empty()) {
            return Err(format!("the row has {found} cells and the header has {expected}"));
        }
        Ok(())
    }
}
