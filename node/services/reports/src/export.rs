//! Writes a table as a file, some rows at a time, and keeps none of them.

use std::io::{self, Write as _};

use onsale_api::reports::Format;
use onsale_api::time_zone::Zone;
use units::text::{is_unsafe, safe_json, safe_line};

use crate::table::decimal;
use crate::xlsx::Workbook;
use crate::{About, Cell, Column, Kind, Row, Table};

pub struct Export {
    columns: Vec<Column>,
    writer: Writer,
    /// Written and not yet taken.
    bytes: Vec<u8>,
}

enum Writer {
    Xlsx(Box<Workbook>),
    Csv,
    Ndjson,
}

impl Table {
    /// Adds what the console shows around a report, so that its file can be read alone.
    pub fn prepare_for(&mut self, format: Format) {
        if format == Format::Xlsx && self.about.report == "settlement" {
            self.label_settlement();
        }
        if self.about.event.is_empty()
            || self.columns.iter().any(|column| column.name == "starts_at")
        {
            return;
        }
        let zone = Zone::find(&self.about.zone).unwrap_or_default();
        let start = zone.read(&self.about.starts_at);
        let start = start.map_or(Cell::Empty, |at_ms| Cell::Moment(zone.local(at_ms)));
        self.columns.extend([
            Column::new("event", Kind::Text),
            Column::new("starts_at", Kind::Moment),
        ]);
        for row in &mut self.rows {
            row.extend([Cell::text(&self.about.event), start.clone()]);
        }
    }

    /// Uses the console's headings, and swaps the account's ID in the first column with its name in the last.
    fn label_settlement(&mut self) {
        for column in &mut self.columns {
            let heading = match &*column.name {
                "before" => "Opening balance",
                "returned" => "Refunded",
                "transferred" => "Paid out",
                "name" => "Account ID",
                _ => continue,
            };
            column.name = heading.into();
        }
        for row in &mut self.rows {
            row.swap(0, self.columns.len() - 1);
        }
    }
}

impl Export {
    pub fn new(format: Format, about: &About, columns: &[Column]) -> io::Result<Export> {
        let mut bytes = Vec::new();
        let writer = match format {
            Format::Xlsx => Writer::Xlsx(Box::new(Workbook::new(about, columns)?)),
            Format::Ndjson => Writer::Ndjson,
            Format::Csv => {
                // Without the mark Excel takes UTF-8 for its own code page.
                let names: Vec<_> = columns.iter().map(|column| &*column.name).collect();
                write!(bytes, "\u{feff}{}\r\n", names.join(","))?;
                Writer::Csv
            }
        };
        Ok(Export {
            columns: columns.to_vec(),
            writer,
            bytes,
        })
    }

    /// Writes rows, and returns the bytes that are ready.
    pub fn write(&mut self, rows: &[Row]) -> io::Result<Vec<u8>> {
        match &mut self.writer {
            Writer::Xlsx(workbook) => return workbook.write(rows),
            Writer::Csv => rows
                .iter()
                .try_for_each(|row| csv_line(&mut self.bytes, row))?,
            Writer::Ndjson => rows
                .iter()
                .try_for_each(|row| json_line(&mut self.bytes, &self.columns, row))?,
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

fn json_line(to: &mut Vec<u8>, columns: &[Column], row: &Row) -> io::Result<()> {
    for (at, (column, cell)) in columns.iter().zip(row).enumerate() {
        write!(
            to,
            "{}\"{}\":",
            if at == 0 { '{' } else { ',' },
            column.name
        )?;
        if matches!(cell, Cell::Text(text) if text.contains(is_unsafe)) {
            to.write_all(safe_json(&serde_json::to_string(cell)?).as_bytes())?;
        } else {
            serde_json::to_writer(&mut *to, cell)?;
        }
    }
    to.write_all(b"}\n")
}

fn csv_line(to: &mut Vec<u8>, row: &Row) -> io::Result<()> {
    for (at, cell) in row.iter().enumerate() {
        if at > 0 {
            to.push(b',');
        }
        match cell {
            Cell::Empty => {}
            Cell::Text(text) if text.is_empty() => {}
            Cell::Text(text) => csv_text(to, &safe_line(text)),
            Cell::Count(count) => write!(to, "{count}")?,
            Cell::Money(minor, decimals) => write!(to, "{}", decimal(*minor, *decimals))?,
            Cell::Share(share) => write!(to, "{share}")?,
            Cell::Moment(local) => write!(to, "{local}")?,
        }
    }
    to.write_all(b"\r\n")
}

/// Quotes a text, and puts a tab wherever a spreadsheet could begin a formula: at the start, and behind each semicolon,
/// where an Excel that splits at semicolons begins a cell in spite of the quotes.
fn csv_text(to: &mut Vec<u8>, text: &str) {
    to.push(b'"');
    let (mut written, mut may_begin) = (0, true);
    for (at, letter) in text.char_indices() {
        let inserted = match letter {
            '"' => Some(b'"'),
            '=' | '+' | '-' | '@' | '＝' | '＋' | '－' | '＠' if may_begin => Some(b'\t'),
            _ => None,
        };
        if let Some(byte) = inserted {
            to.extend_from_slice(&text.as_bytes()[written..at]);
            to.push(byte);
            written = at;
        }
        may_begin = letter == ';' || may_begin && (letter.is_whitespace() || letter == '"');
    }
    to.extend_from_slice(&text.as_bytes()[written..]);
    to.push(b'"');
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(format: Format, names: &[&str]) -> String {
        let columns = [
            Column::new("name", Kind::Text),
            Column::summed("amount", Kind::Money),
        ];
        let mut export = Export::new(format, &About::default(), &columns).unwrap();
        let mut file = Vec::new();
        for name in names {
            file.extend(
                export
                    .write(&[vec![Cell::text(name), Cell::Money(-150, 2)]])
                    .unwrap(),
            );
        }
        file.extend(export.finish().unwrap());
        String::from_utf8(file).unwrap()
    }

    #[test]
    fn no_text_of_a_csv_file_begins_a_formula_and_numbers_stay_numbers() {
        let file = written(
            Format::Csv,
            &["=1+1", " @SUM", "a;=2", "Jo \"Q\", 李", "Anne-Marie"],
        );
        let lines: Vec<_> = file
            .lines()
            .map(|line| line.trim_end_matches(",-1.50"))
            .collect();
        let wanted = [
            "\u{feff}name,amount",
            "\"\t=1+1\"",
            "\" \t@SUM\"",
            "\"a;\t=2\"",
            "\"Jo \"\"Q\"\", 李\"",
            "\"Anne-Marie\"",
        ];
        assert_eq!(lines, wanted);
        assert_eq!(written(Format::Csv, &[]), "\u{feff}name,amount\r\n");
    }

    #[test]
    fn control_characters_reach_no_export_and_hide_no_formula() {
        let names = ["\u{202e}=1\u{1b}[2J\u{9b}שרה"];
        assert!(written(Format::Csv, &names).contains("\"\t=1 [2J שרה\""));
        assert!(written(Format::Ndjson, &names).contains(r"\u202e=1\u001b[2J\u009bשרה"));
    }

    #[test]
    fn ndjson_has_texts_as_they_were_typed() {
        assert_eq!(
            written(Format::Ndjson, &["=1\n"]),
            "{\"name\":\"=1\\n\",\"amount\":\"-1.50\"}\n"
        );
    }
}
