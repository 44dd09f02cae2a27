//! Streams a table as CSV, NDJSON or XLSX, without keeping its rows in memory.

use std::io::{self, Write as _};

use onsale_api::reports::Format;
use onsale_api::table::{Cell, Column, Kind, Provenance, Row, Table, decimal};
use onsale_api::time_zone::Zone;
use onsale_units::text::{is_unsafe, safe_json, safe_line};

use crate::xlsx::Workbook;

pub struct Export {
    columns: Vec<Column>,
    writer: Writer,
    /// Output that has not been returned yet.
    bytes: Vec<u8>,
}

enum Writer {
    Xlsx(Box<Workbook>),
    Csv,
    Ndjson,
}

/// Adds the context that the console shows around a report, so that the exported file is self-contained.
pub fn prepare(table: &mut Table, format: Format) {
    if format == Format::Xlsx && table.about.report == "settlement" {
        label_settlement(table);
    }
    if table.about.event.is_empty() || table.columns.iter().any(|column| column.name == "starts_at") {
        return;
    }
    let zone = Zone::find(&table.about.zone).unwrap_or_default();
    let start = zone.parse_time(&table.about.starts_at).map_or(Cell::Empty, |at_ms| Cell::Timestamp(zone.local(at_ms)));
    table.columns.extend([Column::new("event", Kind::Text), Column::new("starts_at", Kind::Timestamp)]);
    for row in &mut table.rows {
        row.extend([Cell::text(&table.about.event), start.clone()]);
    }
}

/// Uses the console's headings, and swaps the account's ID in the first column with its name in the last.
fn label_settlement(table: &mut Table) {
    for column in &mut table.columns {
        let heading = match &*column.name {
            "before" => "Opening balance",
            "returned" => "Refunded",
            "transferred" => "Paid out",
            "name" => "Account ID",
            _ => continue,
        };
        column.name = heading.into();
    }
    for row in &mut table.rows {
        row.swap(0, table.columns.len() - 1);
    }
}

impl Export {
    pub fn new(format: Format, about: &Provenance, columns: &[Column]) -> io::Result<Export> {
        let mut bytes = Vec::new();
        let writer = match format {
            Format::Xlsx => Writer::Xlsx(Box::new(Workbook::new(about, columns)?)),
            Format::Ndjson => Writer::Ndjson,
            Format::Csv => {
                // Without a byte order mark, Excel reads the file in the system's code page.
                let names: Vec<_> = columns.iter().map(|column| &*column.name).collect();
                write!(bytes, "\u{feff}{}\r\n", names.join(","))?;
                Writer::Csv
            }
        };
        Ok(Export { columns: columns.to_vec(), writer, bytes })
    }

    /// Writes rows, and returns the bytes that are ready.
    pub fn write(&mut self, rows: &[Row]) -> io::Result<Vec<u8>> {
        match &mut self.writer {
            Writer::Xlsx(workbook) => return workbook.write(rows),
            Writer::Csv => rows.iter().try_for_each(|row| csv_line(&mut self.bytes, row))?,
            Writer::Ndjson => rows.iter().try_for_each(|row| json_line(&mut self.bytes, &self.columns, row))?,
        }
        Ok(std::mem::take(&mut self.bytes))
    }

    /// Returns the last bytes.
    pub fn finish(self) -> io::Result<Vec<u8>> {
        match self.writer {
            Writer::Xlsx(workbook) => workbook.finish(),
            Writer::Csv | Writer::Ndjson => Ok(self.bytes),
        }
    }
}

fn json_line(out: &mut Vec<u8>, columns: &[Column], row: &Row) -> io::Result<()> {
    for (index, (column, cell)) in columns.iter().zip(row).enumerate() {
        let separator = if index == 0 { '{' } else { ',' };
        write!(out, "{separator}\"{}\":", column.name)?;
        if matches!(cell, Cell::Text(text) if text.contains(is_unsafe)) {
            out.write_all(safe_json(&serde_json::to_string(cell)?).as_bytes())?;
        } else {
            serde_json::to_writer(&mut *out, cell)?;
        }
    }
    out.write_all(b"}\n")
}

fn csv_line(out: &mut Vec<u8>, row: &Row) -> io::Result<()> {
    for (index, cell) in row.iter().enumerate() {
        if index > 0 {
            out.push(b',');
        }
        match cell {
            Cell::Empty => {}
            Cell::Text(text) if text.is_empty() => {}
            Cell::Text(text) => csv_text(out, &safe_line(text)),
            Cell::Count(count) => write!(out, "{count}")?,
            Cell::Money(minor, decimals) => write!(out, "{}", decimal(*minor, *decimals))?,
            Cell::Share(share) => write!(out, "{share}")?,
            Cell::Timestamp(local) => write!(out, "{local}")?,
        }
    }
    out.write_all(b"\r\n")
}

/// Quotes a text, and prevents formula injection by inserting a tab before a leading `=`, `+`, `-` or `@`. The same
/// applies after a semicolon, where some locales of Excel start a new cell despite the quotes.
fn csv_text(out: &mut Vec<u8>, text: &str) {
    out.push(b'"');
    let (mut written, mut at_cell_start) = (0, true);
    for (at, letter) in text.char_indices() {
        let inserted = match letter {
            '"' => Some(b'"'),
            '=' | '+' | '-' | '@' | '＝' | '＋' | '－' | '＠' if at_cell_start => Some(b'\t'),
            _ => None,
        };
        if let Some(byte) = inserted {
            out.extend_from_slice(&text.as_bytes()[written..at]);
            out.push(byte);
            written = at;
        }
        at_cell_start = letter == ';' || at_cell_start && (letter.is_whitespace() || letter == '"');
    }
    out.extend_from_slice(&text.as_bytes()[written..]);
    out.push(b'"');
}

#[cfg(test)]
mod tests {
    use super::*;

    fn render(format: Format, names: &[&str]) -> String {
        let columns = [Column::new("name", Kind::Text), Column::summed("amount", Kind::Money)];
        let mut export = Export::new(format, &Provenance::default(), &columns).unwrap();
        let mut file = Vec::new();
        for name in names {
            let row = vec![Cell::text(name), Cell::Money(-150, 2)];
            file.extend(export.write(&[row]).unwrap());
        }
        file.extend(export.finish().unwrap());
        String::from_utf8(file).unwrap()
    }

    #[test]
    fn csv_escapes_formulas_but_not_negative_numbers() {
        let file = render(Format::Csv, &["=1+1", " @SUM", "a;=2", "Jo \"Q\", 李", "Anne-Marie"]);
        let lines: Vec<_> = file.lines().map(|line| line.trim_end_matches(",-1.50")).collect();
        let expected = [
            "\u{feff}name,amount",
            "\"\t=1+1\"",
            "\" \t@SUM\"",
            "\"a;\t=2\"",
            "\"Jo \"\"Q\"\", 李\"",
            "\"Anne-Marie\"",
        ];
        assert_eq!(lines, expected);
        assert_eq!(render(Format::Csv, &[]), "\u{feff}name,amount\r\n");
    }

    #[test]
    fn control_characters_are_neutralised_and_cannot_hide_formulas() {
        let names = ["\u{202e}=1\u{1b}[2J\u{9b}שרה"];
        assert!(render(Format::Csv, &names).contains("\"\t=1 [2J שרה\""));
        assert!(render(Format::Ndjson, &names).contains(r"\u202e=1\u001b[2J\u009bשרה"));
    }

    #[test]
    fn ndjson_keeps_text_unchanged() {
        assert_eq!(render(Format::Ndjson, &["=1\n"]), "{\"name\":\"=1\\n\",\"amount\":\"-1.50\"}\n");
    }
}
