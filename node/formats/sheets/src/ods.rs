//! Reads the cells of an OpenDocument spreadsheet. Cells have no addresses, and a run of equal cells or rows is written
//! once, with a count.

use std::collections::BTreeSet;
use std::io;

use jiff::SignedDuration;
use jiff::civil::{DateTime, date};
use quick_xml::events::BytesStart;

use crate::archive::{Archive, Tag, attribute};
use crate::workbook::{Value, Workbook};
use crate::{check_cell_count, trimmed, unsupported};

pub(crate) const CONTENT: &str = "content.xml";
/// Longer runs of spaces are shortened, so that they cannot inflate the text.
const SPACES_MAX: u32 = 16;

pub(crate) fn read(archive: &mut Archive<'_>, book: &mut Workbook) -> io::Result<()> {
    archive.walk("META-INF/manifest.xml", |name, _| match name {
        "encryption-data" => Err(unsupported("an encrypted workbook")),
        _ => Ok(()),
    })?;
    // The name of the style being read, and the styles that hide a sheet.
    let (mut style, mut hidden_styles, mut is_visible) = (String::new(), BTreeSet::new(), false);
    // The run of rows and of columns that the current cell fills.
    let (mut rows, mut columns) = (1..1_u32, 1..1_u32);
    let (mut cell, mut text, mut is_paragraph) = (None, String::new(), false);
    archive.walk(CONTENT, |name, tag| {
        if is_paragraph && let Tag::Text(part) | Tag::Close(part) = &tag {
            text.push_str(part);
        }
        match (name, tag) {
            ("style", Tag::Open(tag)) => style = attribute(tag, "name"),
            ("table-properties", Tag::Open(tag)) if attribute(tag, "display") == "false" => {
                hidden_styles.insert(std::mem::take(&mut style));
            }
            ("table", Tag::Open(tag)) => {
                rows = 1..1;
                is_visible = !hidden_styles.contains(&attribute(tag, "style-name"));
                if is_visible {
                    book.add_sheet(attribute(tag, "name"))?;
                }
            }
            ("table-row", Tag::Open(tag)) => {
                rows = rows.end..rows.end.saturating_add(count(tag, "number-rows-repeated"));
                columns = 1..1;
            }
            ("table-cell" | "covered-table-cell", Tag::Open(tag)) => {
                let width = count(tag, "number-columns-repeated");
                columns = columns.end..columns.end.saturating_add(width);
                cell = is_visible.then(|| tag.to_owned());
                text.clear();
            }
            ("p", Tag::Open(_)) => {
                is_paragraph = true;
                text.push('\n');
            }
            ("p", Tag::Close(_)) => is_paragraph = false,
            ("line-break", Tag::Open(_)) => text.push('\n'),
            ("s" | "tab", Tag::Open(tag)) => text.extend((0..count(tag, "c").min(SPACES_MAX)).map(|_| ' ')),
            ("table-cell", Tag::Close(_)) => {
                if let Some(tag) = cell.take()
                    && let Some(value) = value(&tag, &text, book)
                    && !rows.is_empty()
                {
                    check_cell_count(rows.len().saturating_mul(columns.len()))?;
                    let last = rows.start.saturating_add(count(&tag, "number-rows-spanned") - 1);
                    for column in columns.clone() {
                        book.merge(column, rows.start, last)?;
                        for row in rows.clone() {
                            book.add_cell(row, column, value.clone())?;
                        }
                    }
                }
            }
            _ => {}
        }
        Ok(())
    })
}

fn count(tag: &BytesStart<'_>, name: &str) -> u32 {
    attribute(tag, name).parse().unwrap_or(1).max(1)
}

/// Returns `None` for a blank cell. `shown` is the text that a spreadsheet program displayed.
fn value(tag: &BytesStart<'_>, shown: &str, book: &Workbook) -> Option<Value> {
    let has_no_result = shown.is_empty() && attribute(tag, "value").is_empty();
    let (shown, formula) = (trimmed(shown), attribute(tag, "formula"));
    let days = |span: SignedDuration| book.date(&(span.as_secs_f64() / 86_400.0).to_string());
    let typed = match attribute(tag, "value-type").as_str() {
        _ if !formula.is_empty() && (shown.starts_with('#') || shown.starts_with("Err:")) => {
            Some(Value::Inexact(format!("#{}", shown.trim_start_matches('#')).into()))
        }
        "" | "float" | "currency" if has_no_result && !formula.is_empty() => {
            Some(Value::Inexact(format!("={:.40}", formula.split_once('=').unwrap_or_default().1).into()))
        }
        "currency" if !attribute(tag, "currency").is_empty() => {
            Value::money(&attribute(tag, "value"), &attribute(tag, "currency"))
        }
        "date" => {
            let at = attribute(tag, "date-value").parse::<DateTime>().ok();
            at.and_then(|at| days(at.duration_since(date(1899, 12, 30).into())))
        }
        "time" => attribute(tag, "time-value").parse().ok().and_then(days),
        "boolean" => Some(book.number(if attribute(tag, "boolean-value") == "true" { "1" } else { "0" }, 0)),
        "float" | "currency" | "percentage" => match attribute(tag, "value") {
            number if number.is_empty() => None,
            // A format may pad a code with zeros.
            number if shown.starts_with('0') && shown.trim_start_matches('0') == number => None,
            number => Some(book.number(&number, 0)),
        },
        _ => {
            let text = trimmed(&attribute(tag, "string-value"));
            (!text.is_empty()).then_some(Value::Exact(text))
        }
    };
    typed.or_else(|| (!shown.is_empty()).then_some(Value::Exact(shown)))
}
