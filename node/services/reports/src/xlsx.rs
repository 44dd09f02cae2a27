//! A streaming XLSX writer. Text is written as inline strings, which are never evaluated as formulas.
//!
//! `rust_xlsxwriter` cannot stream: it keeps a sheet in memory or in a temporary file until the last row.

use std::fmt::Write as _;
use std::io::{self, Write};
use std::sync::{Arc, Mutex};

use onsale_api::table::{Cell, Column, Kind, Provenance, Row, Totals, decimal};
use onsale_units::lock;
use zip::write::{SimpleFileOptions, StreamWriter};
use zip::{CompressionMethod, ZipWriter};

/// The data rows per sheet: the limit of 1,048,576, less the heading, an empty row and the totals.
const SHEET_ROWS: u64 = if cfg!(test) { 2 } else { 1_048_573 };
/// Spreadsheets count days from 30 December 1899.
const DAYS_UNTIL_1970: f64 = 25_569.0;

const XML_HEADER: &str = r#"<?xml version="1.0" encoding="UTF-8" standalone="yes"?>"#;
const MAIN: &str = "http://schemas.openxmlformats.org/spreadsheetml/2006/main";
const PACKAGE: &str = "http://schemas.openxmlformats.org/package/2006";
const RELATIONS: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
const PART: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml";

/// The number formats. A cell's style is its format's index plus 1, plus `FORMATS.len()` if it is bold.
const FORMATS: [&str; 8] =
    ["@", "yyyy\\-mm\\-dd\\ hh:mm:ss", "0.0%", "#,##0", "#,##0.0", "#,##0.00", "#,##0.000", "#,##0.0000"];
const TEXT: usize = 1;
const DATE: usize = 2;
const SHARE: usize = 3;
const INTEGER: usize = 4;

/// The ZIP writer's output that has not been returned to the caller yet.
#[derive(Clone, Default)]
struct SharedBuffer(Arc<Mutex<Vec<u8>>>);

pub struct Workbook {
    zip: ZipWriter<StreamWriter<SharedBuffer>>,
    output: SharedBuffer,
    about: Provenance,
    columns: Vec<Column>,
    totals: Totals,
    sheets: usize,
}

impl Workbook {
    pub fn new(about: &Provenance, columns: &[Column]) -> io::Result<Workbook> {
        let output = SharedBuffer::default();
        let zip = ZipWriter::new_stream(output.clone());
        let mut workbook = Workbook {
            zip,
            output,
            about: about.clone(),
            columns: columns.to_vec(),
            totals: Totals::new(columns),
            sheets: 0,
        };
        workbook.begin_table()?;
        Ok(workbook)
    }

    /// Writes rows, and returns the bytes that are ready.
    pub fn write(&mut self, rows: &[Row]) -> io::Result<Vec<u8>> {
        let mut xml = String::new();
        for row in rows {
            if self.totals.rows == SHEET_ROWS * self.sheets as u64 {
                self.end_sheet(&std::mem::take(&mut xml))?;
                self.begin_table()?;
            }
            self.totals.add(row);
            write_row(&mut xml, row, Weight::Normal);
        }
        self.zip.write_all(xml.as_bytes())?;
        Ok(self.output.take())
    }

    /// Writes the totals, an About sheet that describes the data's source, and the parts that list the sheets.
    pub fn finish(mut self) -> io::Result<Vec<u8>> {
        let mut totals = self.totals.row();
        if let Some(first @ Cell::Empty) = totals.first_mut() {
            *first = Cell::Text(format!("Total of {} rows", self.totals.rows));
        }
        let mut xml = String::from("<row/>");
        write_row(&mut xml, &totals, Weight::Bold);
        let by_currency = self.totals.by_currency();
        if by_currency.len() > 1 {
            if self.totals.rows + by_currency.len() as u64 > SHEET_ROWS * self.sheets as u64 {
                self.end_sheet(&std::mem::take(&mut xml))?;
                self.begin_table()?;
            }
            for mut totals in by_currency {
                if let Some(first @ Cell::Empty) = totals.first_mut() {
                    *first = Cell::text("Total in currency");
                }
                write_row(&mut xml, &totals, Weight::Bold);
            }
        }
        self.end_sheet(&xml)?;

        let about = &self.about;
        let revision = about.revision.map(|revision| revision.to_string()).unwrap_or_default();
        let lines = [
            ("Report", &about.report),
            ("Event", &about.event),
            ("Starts at", &about.starts_at),
            ("Filter", &about.filter),
            ("Time zone", &about.zone),
            ("Revision", &revision),
            ("Made at", &about.made_at),
        ];
        let mut xml = String::new();
        for (name, value) in lines.into_iter().filter(|(_, value)| !value.is_empty()) {
            write_row(&mut xml, &vec![Cell::text(name), Cell::text(value)], Weight::Normal);
        }
        self.begin_sheet("", [14, 60].into_iter())?;
        self.end_sheet(&xml)?;
        self.write_index()?;
        self.zip.finish()?;
        Ok(self.output.take())
    }

    fn begin_part(&mut self, name: &str, xml: &str) -> io::Result<()> {
        let options =
            SimpleFileOptions::default().compression_method(CompressionMethod::Deflated).compression_level(Some(2));
        self.zip.start_file(name, options)?;
        self.zip.write_all(format!("{XML_HEADER}{xml}").as_bytes())
    }

    fn begin_table(&mut self) -> io::Result<()> {
        let columns = self.columns.clone();
        let widths = columns.iter().map(|column| match column.kind {
            Kind::Text | Kind::Timestamp => 22,
            Kind::Count | Kind::Money | Kind::Share => column.name.len().max(10) + 3,
        });
        let frozen = r#"<pane ySplit="1" topLeftCell="A2" activePane="bottomLeft" state="frozen"/>"#;
        self.begin_sheet(frozen, widths)?;
        let heading = columns
            .iter()
            .map(|column| Cell::Text(column.name[..1].to_uppercase() + &column.name[1..].replace('_', " ")));
        let mut xml = String::new();
        write_row(&mut xml, &heading.collect(), Weight::Bold);
        self.zip.write_all(xml.as_bytes())
    }

    fn begin_sheet(&mut self, pane: &str, widths: impl Iterator<Item = usize>) -> io::Result<()> {
        self.sheets += 1;
        let widths = (1..)
            .zip(widths)
            .map(|(at, width)| format!(r#"<col min="{at}" max="{at}" width="{width}" customWidth="1"/>"#));
        let views = format!(r#"<sheetViews><sheetView workbookViewId="0">{pane}</sheetView></sheetViews>"#);
        let xml = format!(r#"<worksheet xmlns="{MAIN}">{views}<cols>{}</cols><sheetData>"#, widths.collect::<String>());
        self.begin_part(&format!("xl/worksheets/sheet{}.xml", self.sheets), &xml)
    }

    fn end_sheet(&mut self, last_rows: &str) -> io::Result<()> {
        self.zip.write_all(format!("{last_rows}</sheetData></worksheet>").as_bytes())
    }

    fn write_index(&mut self) -> io::Result<()> {
        let count = self.sheets;
        let per_sheet = |line: &dyn Fn(usize) -> String| (1..=count).map(line).collect::<String>();
        let part = |name: &str, kind: &str| {
            format!(r#"<Override PartName="/xl/{name}.xml" ContentType="{PART}.{kind}+xml"/>"#)
        };
        let link = |id: usize, kind: &str, to: &str| {
            format!(r#"<Relationship Id="r{id}" Type="{RELATIONS}/{kind}" Target="{to}.xml"/>"#)
        };
        let links =
            |links: String| format!(r#"<Relationships xmlns="{PACKAGE}/relationships">{links}</Relationships>"#);

        let sheets = per_sheet(&|at| {
            let name = if at == count { "About".into() } else { format!("Table {at}") };
            format!(r#"<sheet name="{name}" sheetId="{at}" r:id="r{at}"/>"#)
        });
        let book = format!(
            r#"<workbook xmlns="{MAIN}" xmlns:r="{RELATIONS}"><bookViews><workbookView/></bookViews><sheets>{sheets}</sheets></workbook>"#
        );
        self.begin_part("xl/workbook.xml", &book)?;
        self.begin_part("xl/styles.xml", &styles())?;
        let to_sheets = per_sheet(&|at| link(at, "worksheet", &format!("worksheets/sheet{at}")));
        let workbook_links = links(to_sheets + &link(0, "styles", "styles"));
        self.begin_part("xl/_rels/workbook.xml.rels", &workbook_links)?;
        let root_links = links(link(1, "officeDocument", "xl/workbook"));
        self.begin_part("_rels/.rels", &root_links)?;
        let parts = per_sheet(&|at| part(&format!("worksheets/sheet{at}"), "worksheet"))
            + &part("workbook", "sheet.main")
            + &part("styles", "styles");
        let rels_type =
            r#"<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>"#;
        self.begin_part(
            "[Content_Types].xml",
            &format!(r#"<Types xmlns="{PACKAGE}/content-types">{rels_type}{parts}</Types>"#),
        )
    }
}

fn styles() -> String {
    // Custom format IDs start at 164.
    let formats = (164..).zip(FORMATS).map(|(id, code)| format!(r#"<numFmt numFmtId="{id}" formatCode="{code}"/>"#));
    let style = |format: usize, font: usize| {
        format!(
            r#"<xf numFmtId="{format}" fontId="{font}" fillId="0" borderId="0" applyNumberFormat="1" applyFont="1"/>"#
        )
    };
    let styles = (0..2).flat_map(|font| (0..FORMATS.len()).map(move |at| style(164 + at, font)));
    let font = r#"<sz val="11"/><name val="Calibri"/>"#;
    format!(
        r#"<styleSheet xmlns="{MAIN}"><numFmts>{}</numFmts><fonts><font>{font}</font><font><b/>{font}</font></fonts>{}<cellXfs>{}{}</cellXfs></styleSheet>"#,
        formats.collect::<String>(),
        r#"<fills><fill><patternFill patternType="none"/></fill><fill><patternFill patternType="gray125"/></fill></fills><borders><border/></borders>"#,
        style(0, 0),
        styles.collect::<String>(),
    )
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Weight {
    Normal,
    Bold,
}

fn write_row(xml: &mut String, row: &Row, weight: Weight) {
    let bold = if weight == Weight::Bold { FORMATS.len() } else { 0 };
    xml.push_str("<row>");
    for cell in row {
        let mut number = |style: usize, value: &dyn std::fmt::Display| {
            // Writing to a `String` cannot fail.
            let _infallible = write!(xml, r#"<c s="{}"><v>{value}</v></c>"#, style + bold);
        };
        match cell {
            Cell::Count(count) => number(INTEGER, count),
            Cell::Money(minor, decimals) => {
                number(INTEGER + usize::from(*decimals).min(4), &decimal(*minor, *decimals))
            }
            Cell::Share(share) => number(SHARE, share),
            Cell::Timestamp(local) => {
                number(DATE, &(local.clock_ms().div_euclid(1000) as f64 / 86_400.0 + DAYS_UNTIL_1970))
            }
            Cell::Text(text) if !text.is_empty() => {
                let _infallible = write!(xml, r#"<c s="{}" t="inlineStr"><is><t xml:space="preserve">"#, TEXT + bold);
                write_text(xml, text);
                xml.push_str("</t></is></c>");
            }
            Cell::Text(_) | Cell::Empty => xml.push_str("<c/>"),
        }
    }
    xml.push_str("</row>");
}

/// Escapes text. XML cannot contain control characters, so XLSX writes them as `_x0007_`. A literal `_x` must therefore
/// be escaped too.
fn write_text(xml: &mut String, text: &str) {
    let text = onsale_units::text::safe_lines(text);
    for (at, letter) in text.char_indices() {
        match letter {
            '<' => xml.push_str("&lt;"),
            '>' => xml.push_str("&gt;"),
            '&' => xml.push_str("&amp;"),
            '_' if text[at..].starts_with("_x") => xml.push_str("_x005F_"),
            '\t' | '\n' => xml.push(letter),
            '\0'..' ' | '\u{fffe}' | '\u{ffff}' => xml.push_str(&format!("_x{:04X}_", u32::from(letter))),
            _ => xml.push(letter),
        }
    }
}

impl SharedBuffer {
    fn take(&self) -> Vec<u8> {
        std::mem::take(&mut lock(&self.0))
    }
}

impl Write for SharedBuffer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        lock(&self.0).write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_overflow_into_next_sheet_and_totals_cover_all() {
        let columns = [Column::new("name", Kind::Text), Column::summed("tickets", Kind::Count)];
        let rows = ["<a>&", "_x0041_\u{7}\u{202e}\u{ffff}", "c"].map(|name| vec![Cell::text(name), Cell::Count(7)]);
        let mut workbook = Workbook::new(&Provenance::default(), &columns).unwrap();
        let mut file = workbook.write(&rows).unwrap();
        file.extend(workbook.finish().unwrap());

        let mut archive = zip::ZipArchive::new(io::Cursor::new(file)).unwrap();
        let mut part = |name| io::read_to_string(archive.by_name(name).unwrap()).unwrap();
        let first = part("xl/worksheets/sheet1.xml");
        assert!(first.contains(">&lt;a&gt;&amp;<") && first.contains(">_x005F_x0041_ _xFFFF_<"), "{first}");
        assert_eq!(first.matches("<row>").count(), 3);
        let second = part("xl/worksheets/sheet2.xml");
        for text in [">Tickets<", ">c<", ">Total of 3 rows<", "<v>21</v>"] {
            assert!(second.contains(text), "{second}");
        }
        assert_eq!(part("xl/workbook.xml").matches("<sheet ").count(), 3);
    }
}
