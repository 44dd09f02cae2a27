//! Reads the cells of an XLSX workbook.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use crate::archive::{Archive, Tag, attribute};
use crate::workbook::{Value, Workbook};
use crate::{check_cell_count, column_number, damaged, trimmed, unsupported};

/// Bounds the directory name that is put before every relationship's target.
const PATH_BYTES_MAX: usize = 64;

/// The parts that one part refers to: the type and path of each, by its ID.
struct Relationships(BTreeMap<String, (String, String)>);

impl Relationships {
    fn read(archive: &mut Archive<'_>, part: &str) -> io::Result<Relationships> {
        let (directory, file) = part.rsplit_once(['/', '\\']).unwrap_or(("", part));
        let mut found = BTreeMap::new();
        archive.walk(&format!("{directory}/_rels/{file}.rels"), |name, tag| {
            if let ("Relationship", Tag::Open(tag)) = (name, tag) {
                let mut path = attribute(tag, "Target");
                if !path.starts_with('/') {
                    path = format!("{directory}/{path}");
                }
                found.insert(attribute(tag, "Id"), (attribute(tag, "Type"), path));
            }
            Ok(())
        })?;
        Ok(Relationships(found))
    }

    fn path_or<'a>(&'a self, kind: &str, usual: &'a str) -> &'a str {
        let found = self.0.values().find(|(other, _)| other.ends_with(kind));
        found.map_or(usual, |(_, path)| path)
    }
}

pub(crate) fn read(archive: &mut Archive<'_>, book: &mut Workbook) -> io::Result<()> {
    let foreign = || unsupported("a ZIP archive or a spreadsheet in another format");
    let root = Relationships::read(archive, "")?;
    let main = root.path_or("/officeDocument", "xl/workbook.xml");
    if main.ends_with(".bin") || main.len() > PATH_BYTES_MAX {
        return Err(foreign());
    }
    let mut parts = Relationships::read(archive, main)?;
    let (mut sheets, mut is_calculated) = (Vec::new(), false);
    archive.walk(main, |name, tag| {
        let Tag::Open(tag) = tag else { return Ok(()) };
        let is_set = |name| matches!(attribute(tag, name).as_str(), "1" | "true");
        match name {
            "workbookPr" => book.counts_from_1904 |= is_set("date1904"),
            "calcPr" => is_calculated = !is_set("fullCalcOnLoad"),
            "sheet" if matches!(attribute(tag, "state").as_str(), "" | "visible") => {
                let (_, path) = parts.0.remove(&attribute(tag, "id")).ok_or_else(|| damaged("a sheet is missing"))?;
                sheets.push((attribute(tag, "name"), path));
            }
            _ => {}
        }
        Ok(())
    })?;
    if sheets.is_empty() {
        return Err(foreign());
    }
    let strings = read_strings(archive, parts.path_or("/sharedStrings", "xl/sharedStrings.xml"))?;
    read_styles(archive, parts.path_or("/styles", "xl/styles.xml"), book)?;
    for (name, path) in sheets {
        book.add_sheet(name)?;
        read_sheet(archive, &path, &strings, is_calculated, book)?;
    }
    Ok(())
}

fn read_strings(archive: &mut Archive<'_>, path: &str) -> io::Result<Vec<Arc<str>>> {
    let (mut strings, mut text) = (Vec::new(), String::new());
    archive.walk(path, |name, tag| {
        match (name, tag) {
            ("t", Tag::Close(run)) => text.push_str(run),
            ("si", Tag::Close(_)) => strings.push(unescape(&std::mem::take(&mut text))),
            _ => {}
        }
        check_cell_count(strings.len())
    })?;
    Ok(strings)
}

fn read_styles(archive: &mut Archive<'_>, path: &str, book: &mut Workbook) -> io::Result<()> {
    let mut is_cell_style = false;
    archive.walk(path, |name, tag| {
        let format = |tag| attribute(tag, "numFmtId").parse().unwrap_or(0);
        match (name, tag) {
            ("numFmt", Tag::Open(tag)) => book.add_format(format(tag), &attribute(tag, "formatCode")),
            // Each `<xf>` is a style, but cells refer only to those inside `<cellXfs>`.
            ("cellXfs", tag) => is_cell_style = matches!(tag, Tag::Open(_)),
            ("xf", Tag::Open(tag)) if is_cell_style => book.add_style(format(tag))?,
            _ => {}
        }
        Ok(())
    })
}

/// Each `<c>` is a cell, with its value in `<v>` or `<t>` and its formula in `<f>`. Its attributes are its address `r`,
/// its style `s`, and its type `t`: `s` for a shared string, `str` or `inlineStr` for other text, `n` or nothing for a
/// number, `d` for a date, and `e` for an error.
///
/// Libraries write formulas without calculating them, and leave every result empty or 0. A result of 0 therefore counts
/// only if the workbook says that it `is_calculated`, or if another formula has a real result.
fn read_sheet(
    archive: &mut Archive<'_>,
    path: &str,
    strings: &[Arc<str>],
    mut is_calculated: bool,
    book: &mut Workbook,
) -> io::Result<()> {
    let (mut row, mut column, mut style) = (0_u32, 0_u32, 0_usize);
    let (mut kind, mut text) = (String::new(), String::new());
    let (mut formula, mut zeros) = (None, Vec::new());
    archive.walk(path, |name, tag| {
        match (name, tag) {
            ("row", Tag::Open(tag)) => {
                row = attribute(tag, "r").parse().unwrap_or(row.saturating_add(1));
                column = 0;
            }
            ("c", Tag::Open(tag)) => {
                (column, row) = address(&attribute(tag, "r")).unwrap_or((column + 1, row));
                kind = attribute(tag, "t");
                style = attribute(tag, "s").parse().unwrap_or(0);
            }
            // An inline string replaces any value before it.
            ("is", Tag::Open(_)) => text.clear(),
            ("v" | "t", Tag::Close(part)) => text.push_str(part),
            ("f", Tag::Close(source)) => formula = Some(Value::Inexact(format!("={source:.40}").into())),
            ("c", Tag::Close(_)) => {
                let text = unescape(&std::mem::take(&mut text));
                let value = match kind.as_str() {
                    "s" if !text.is_empty() => {
                        let shared = text.parse().ok().and_then(|at: usize| strings.get(at));
                        Value::Exact(shared.cloned().ok_or_else(|| damaged("a cell's text is missing"))?)
                    }
                    "str" | "inlineStr" => Value::Exact(Arc::clone(&text)),
                    "" | "n" => book.number(&text, style),
                    "d" => Value::Date(Arc::clone(&text)),
                    _ => Value::Inexact(Arc::clone(&text)),
                };
                match (formula.take().filter(|_| kind != "str"), &*text) {
                    (Some(formula), "") => book.add_cell(row, column, formula)?,
                    (Some(formula), "0") => zeros.push((row, column, value, formula)),
                    (formula, _) => {
                        is_calculated |= formula.is_some();
                        book.add_cell(row, column, value)?;
                    }
                }
            }
            ("mergeCell", Tag::Open(tag)) => {
                if let Some((first, last)) = attribute(tag, "ref").split_once(':')
                    && let Some(((column, first), (_, last))) = address(first).zip(address(last))
                {
                    book.merge(column, first, last)?;
                }
            }
            _ => {}
        }
        check_cell_count(zeros.len())
    })?;
    for (row, column, zero, formula) in zeros {
        book.add_cell(row, column, if is_calculated { zero } else { formula })?;
    }
    Ok(())
}

fn address(text: &str) -> Option<(u32, u32)> {
    let (letters, digits) = text.split_at(text.find(|c: char| c.is_ascii_digit())?);
    Some((column_number(letters)?, digits.parse().ok()?))
}

/// Decodes the escapes for characters that XML cannot hold, such as `_x000D_`.
fn unescape(mut text: &str) -> Arc<str> {
    let mut decoded = String::new();
    while let Some((before, after)) = text.split_once("_x") {
        decoded.push_str(before);
        let digits = after.get(..5).and_then(|digits| digits.strip_suffix('_'));
        let code = digits.and_then(|digits| u32::from_str_radix(digits, 16).ok());
        if let Some(character) = code.and_then(char::from_u32) {
            decoded.push(character);
            text = &after[5..];
        } else {
            decoded.push_str("_x");
            text = after;
        }
    }
    trimmed(&(decoded + text))
}
