//! Streams the cell values out of an XLSX workbook. It limits the unpacked size, to guard against ZIP bombs.

use std::collections::BTreeMap;
use std::io::{self, BufReader, Cursor, Read as _};
use std::sync::Arc;

use quick_xml::events::{BytesStart, Event};
use zip::ZipArchive;

use crate::{Cell, Sheet, check_cell_count, column_number, dates, too_large, trimmed, unsupported};

const UNPACKED_BYTES_MAX: u64 = 64 << 20;
const SHEETS_MAX: usize = 256;
const DEPTH_MAX: usize = 64;
/// Spreadsheets keep 15 digits of a number, and replace the others with zeros.
const EXACT_BELOW: f64 = 1e15;
const PADDING_MAX: usize = 40;

struct Workbook<'a> {
    archive: ZipArchive<Cursor<&'a [u8]>>,
    /// How many more bytes may be unpacked, across all files in the archive.
    bytes_left: u64,
    /// The number of cells in the sheets read so far.
    cells: usize,
    /// Dates are stored as days since 1900, or since 1904 if this is set.
    counts_from_1904: bool,
    /// Times are rounded to a multiple of this many seconds.
    step_s: i64,
}

/// How a cell's style shows a number.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Format {
    /// As digits, padded with zeros to this width.
    Digits(usize),
    Date,
    Other,
}

enum Tag<'a> {
    Open(&'a BytesStart<'a>),
    /// Carries the element's text.
    Close(&'a str),
}

pub(crate) fn read(file: &[u8], step_s: i64) -> io::Result<Vec<Sheet>> {
    let archive = ZipArchive::new(Cursor::new(file)).map_err(damaged)?;
    if archive.index_for_name("xl/workbook.xml").is_none() {
        return Err(unsupported(
            "a ZIP archive or a spreadsheet in another format",
        ));
    }
    let mut book = Workbook {
        archive,
        bytes_left: UNPACKED_BYTES_MAX,
        cells: 0,
        counts_from_1904: false,
        step_s,
    };
    let (strings, styles) = (book.shared_strings()?, book.styles()?);
    let sheets = book.visible_sheets()?.into_iter().map(|(name, path)| {
        let cells = book.cells(&path, &strings, &styles)?;
        Ok(Sheet {
            name,
            cells,
            guessed_encoding: None,
        })
    });
    sheets.collect()
}

impl Workbook<'_> {
    /// Returns each sheet's name and its path in the archive.
    fn visible_sheets(&mut self) -> io::Result<Vec<(String, String)>> {
        let (mut paths, mut sheets) = (BTreeMap::new(), Vec::new());
        self.walk("xl/_rels/workbook.xml.rels", |name, tag| {
            if let ("Relationship", Tag::Open(tag)) = (name, tag) {
                let target = attribute(tag, "Target");
                let path = target
                    .strip_prefix('/')
                    .map_or_else(|| format!("xl/{target}"), str::to_owned);
                paths.insert(attribute(tag, "Id"), path);
            }
            Ok(())
        })?;
        let mut counts_from_1904 = false;
        self.walk("xl/workbook.xml", |name, tag| {
            if let ("workbookPr", Tag::Open(tag)) = (name, &tag) {
                counts_from_1904 |= matches!(attribute(tag, "date1904").as_str(), "1" | "true");
            }
            if let ("sheet", Tag::Open(tag)) = (name, tag)
                && matches!(attribute(tag, "state").as_str(), "" | "visible")
            {
                let path = paths.remove(&attribute(tag, "id"));
                let path = path.ok_or_else(|| damaged("a sheet is missing"))?;
                sheets.push((attribute(tag, "name"), path));
            }
            if sheets.len() > SHEETS_MAX {
                return Err(too_large(&format!("{SHEETS_MAX} sheets")));
            }
            Ok(())
        })?;
        self.counts_from_1904 = counts_from_1904;
        Ok(sheets)
    }

    fn shared_strings(&mut self) -> io::Result<Vec<Arc<str>>> {
        let (mut strings, mut text) = (Vec::new(), String::new());
        self.walk("xl/sharedStrings.xml", |name, tag| {
            match (name, tag) {
                ("t", Tag::Close(run)) => text.push_str(run),
                ("si", Tag::Close(_)) => strings.push(trimmed(&std::mem::take(&mut text))),
                _ => {}
            }
            check_cell_count(strings.len())
        })?;
        Ok(strings)
    }

    /// Returns the format of each style.
    fn styles(&mut self) -> io::Result<Vec<Format>> {
        // The built-in formats "General", "0" and "@".
        let mut formats =
            BTreeMap::from(["", "0", "1", "49"].map(|id| (id.to_owned(), Format::Digits(0))));
        formats.extend(dates::built_in_formats().map(|id| (id.to_string(), Format::Date)));
        let (mut styles, mut is_cell_style) = (Vec::new(), false);
        self.walk("xl/styles.xml", |name, tag| {
            match (name, tag) {
                ("numFmt", Tag::Open(tag)) => {
                    let (id, format) = (attribute(tag, "numFmtId"), attribute(tag, "formatCode"));
                    if format == "@" || format.eq_ignore_ascii_case("general") {
                        formats.insert(id, Format::Digits(0));
                    } else if format.len() <= PADDING_MAX && format.bytes().all(|it| it == b'0') {
                        formats.insert(id, Format::Digits(format.len()));
                    } else if dates::is_format(&format) {
                        formats.insert(id, Format::Date);
                    }
                }
                // Each `<xf>` is a style. Cells refer by position to those inside `<cellXfs>`, so others must not be
                // counted.
                ("cellXfs", tag) => is_cell_style = matches!(tag, Tag::Open(_)),
                ("xf", Tag::Open(tag)) if is_cell_style => {
                    let format = formats.get(&attribute(tag, "numFmtId"));
                    styles.push(format.copied().unwrap_or(Format::Other));
                }
                _ => {}
            }
            check_cell_count(styles.len())
        })?;
        Ok(styles)
    }

    /// Reads a sheet. Each `<c>` is a cell, with its value in `<v>` or `<t>` and its formula in `<f>`. Its attributes
    /// are its address `r`, its style `s`, and its type `t`: `s` for a shared string, `str` or `inlineStr` for other
    /// text, `n` or nothing for a number, `d` for a date, and `e` for an error.
    fn cells(
        &mut self,
        path: &str,
        strings: &[Arc<str>],
        styles: &[Format],
    ) -> io::Result<Vec<Cell>> {
        let (mut cells, before) = (Vec::new(), self.cells);
        let (mut row, mut column, mut style) = (0_u32, 0_u32, 0_usize);
        let (mut kind, mut value) = (String::new(), String::new());
        let (mut formula, counts_from_1904, step_s) = (None, self.counts_from_1904, self.step_s);
        self.walk(path, |name, tag| {
            match (name, tag) {
                ("row", Tag::Open(tag)) => {
                    row = attribute(tag, "r").parse().unwrap_or(row.saturating_add(1));
                    column = 0;
                }
                ("c", Tag::Open(tag)) => {
                    let address = attribute(tag, "r");
                    column = column_number(address.trim_end_matches(char::is_numeric))
                        .unwrap_or(column + 1);
                    kind = attribute(tag, "t");
                    style = attribute(tag, "s").parse().unwrap_or(0);
                }
                ("v" | "t", Tag::Close(text)) => value.push_str(text),
                ("f", Tag::Close(text)) => formula = Some(format!("={text:.40}")),
                ("c", Tag::Close(_)) => {
                    // Libraries write formulas without computing them, leaving the result empty or 0. Treat such a cell
                    // as an error, and show its formula.
                    if let Some(formula) = formula.take()
                        && kind != "str"
                        && matches!(value.as_str(), "" | "0")
                    {
                        (kind, value) = ("e".into(), formula);
                    }
                    let value = trimmed(&std::mem::take(&mut value));
                    let format = styles.get(style).copied().unwrap_or(Format::Digits(0));
                    let date = match (kind.as_str(), format) {
                        ("" | "n", Format::Date) => {
                            dates::rounded(&value, counts_from_1904, step_s).map(Arc::from)
                        }
                        ("d", _) => Some(Arc::clone(&value)),
                        _ => None,
                    };
                    let is_date = date.is_some();
                    // The text, if it is certain to be what a spreadsheet program displays.
                    let exact = match kind.as_str() {
                        "s" => value
                            .parse()
                            .ok()
                            .and_then(|at: usize| strings.get(at).cloned()),
                        "str" | "inlineStr" => Some(Arc::clone(&value)),
                        "" | "n" => whole_number(&value, format),
                        _ => None,
                    };
                    let (is_exact, text) = (exact.is_some(), exact.or(date).unwrap_or(value));
                    if !text.is_empty() {
                        cells.push(Cell {
                            row,
                            column,
                            row_width: 0,
                            text,
                            is_exact,
                            is_date,
                        });
                    }
                }
                _ => {}
            }
            check_cell_count(before + cells.len())
        })?;
        self.cells += cells.len();
        Ok(cells)
    }

    /// Visits the tags of one part by their local names. A missing part has none.
    fn walk(
        &mut self,
        path: &str,
        mut visit: impl FnMut(&str, Tag<'_>) -> io::Result<()>,
    ) -> io::Result<()> {
        let Some(index) = self.archive.index_for_name(path) else {
            return Ok(());
        };
        let part = self.archive.by_index(index).map_err(damaged)?;
        let size = part.size();
        let left = self.bytes_left.checked_sub(size);
        self.bytes_left = left
            .ok_or_else(|| too_large(&format!("{} MiB when unpacked", UNPACKED_BYTES_MAX >> 20)))?;
        // The archive may understate the size. One more byte lets an intact part reach its checksum.
        let mut reader = quick_xml::Reader::from_reader(BufReader::new(part.take(size + 1)));
        reader.config_mut().expand_empty_elements = true;
        let (mut buffer, mut text) = (Vec::new(), String::new());
        // Japanese text carries its pronunciation in `rPh`, which is not part of the value.
        let (mut depth, mut is_phonetic) = (0_usize, false);
        loop {
            buffer.clear();
            match reader.read_event_into(&mut buffer).map_err(damaged)? {
                Event::Start(_) if depth == DEPTH_MAX => {
                    return Err(damaged("it is nested too deeply"));
                }
                Event::Start(tag) => {
                    let name = tag.local_name().into_inner();
                    depth += 1;
                    is_phonetic |= name == "rPh";
                    text.clear();
                    visit(name, Tag::Open(&tag))?;
                }
                Event::End(tag) => {
                    let name = tag.local_name().into_inner();
                    depth = depth.saturating_sub(1);
                    is_phonetic &= name != "rPh";
                    if !is_phonetic {
                        visit(name, Tag::Close(&text))?;
                    }
                    text.clear();
                }
                Event::Text(part) => text.push_str(&part),
                Event::CData(part) => text.push_str(&part),
                Event::GeneralRef(name) => text.push_str(&unescape(&format!("&{};", &*name))),
                Event::Eof if depth == 0 => return Ok(()),
                Event::Eof => return Err(damaged(format!("{path} is cut off"))),
                _ => {}
            }
        }
    }
}

fn whole_number(value: &str, format: Format) -> Option<Arc<str>> {
    let (Ok(number), Format::Digits(width)) = (value.parse::<f64>(), format) else {
        return None;
    };
    let is_exact = number.fract() == 0.0 && number.abs() < EXACT_BELOW;
    is_exact.then(|| format!("{:0width$}", number as i64).into())
}

/// Returns the attribute with this local name, or an empty string.
fn attribute(tag: &BytesStart<'_>, name: &str) -> String {
    let mut all = tag.attributes();
    let found = all
        .with_checks(false)
        .map_while(Result::ok)
        .find(|it| it.key.local_name().into_inner() == name);
    found.map_or_else(String::new, |it| unescape(&it.value))
}

fn unescape(text: &str) -> String {
    quick_xml::escape::unescape(text).map_or_else(|_| text.to_owned(), String::from)
}

fn damaged(cause: impl std::fmt::Display) -> io::Error {
    io::Error::other(units::message!("import.damaged", cause))
}
