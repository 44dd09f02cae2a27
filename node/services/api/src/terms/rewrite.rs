//! Writes edited JSON values back into a TOML file, preserving the order, notation and comments of everything else.
//!
//! [`Notation`] reads a file as canonical JSON. Only the items whose JSON differs are rewritten. A `path` lists the
//! keys that lead to an item.

use std::collections::BTreeMap;

use serde_json::{Map, Value};
use toml_edit::{Array, ArrayOfTables, Datetime, DocumentMut, InlineTable, Item};
use toml_parser::Source;
use toml_parser::lexer::TokenKind;

use super::values::{Notation, identity, is_list, is_time};
use crate::sets::set_of;

/// New keys are written in this order, before any others.
const ORDER: [&str; 14] = [
    "id", "name", "section", "sections", "kind", "currency", "rate", "type", "prices", "off", "before", "percent",
    "from", "until",
];
/// A longer list is replaced as a whole, because matching its old and new rows takes quadratic time.
const PAIRED_MAX: usize = 200;
const ORPHAN_HEADING: &str = "# Comments on settings that were removed or changed:";

/// Edits `source` so that it parses to `values`. Invalid TOML is returned unchanged, for the parser to report.
pub(crate) fn rewrite(source: &str, values: &Value, notation: &mut Notation<'_>) -> String {
    let mut text = source.to_owned();
    // Two passes are needed. A lone price is shorthand for the same price for every ticket type, so after the first
    // pass has changed the types, it may read differently.
    for _ in 0..2 {
        let old = notation.read(&text);
        if old != *values
            && let Ok(mut file) = text.parse::<DocumentMut>()
        {
            notation.update(file.as_item_mut(), &[], &old, values);
            text = file.to_string();
        }
    }
    if text == source {
        return text;
    }
    let text = keep_comments(text, source, "");
    if source.contains("\r\n") { text.replace("\r\n", "\n").replace('\n', "\r\n") } else { text }
}

/// Appends the comments of `source` that are neither in `text` nor in `except`.
pub(super) fn keep_comments(text: String, source: &str, except: &str) -> String {
    let present = set_of(comments(&text).chain(comments(except)));
    let lost = Vec::from_iter(comments(source).filter(|comment| !present.contains(comment))).join("\n");
    if lost.is_empty() {
        text
    } else if text.contains(ORPHAN_HEADING) {
        format!("{}\n{lost}\n", text.trim_end())
    } else {
        format!("{}\n\n{ORPHAN_HEADING}\n{lost}\n", text.trim_end())
    }
}

fn comments(text: &str) -> impl Iterator<Item = &str> {
    let tokens = Source::new(text).lex().filter(|token| token.kind() == TokenKind::Comment);
    tokens.map(move |token| &text[token.span().start()..token.span().end()])
}

impl Notation<'_> {
    /// Changes `item`, whose JSON is `old`, so that it reads as `new`.
    fn update(&self, item: &mut Item, path: &[&str], old: &Value, new: &Value) {
        // A list of one element may be written as just that element.
        let is_single = is_list(path) && !item.is_array() && !item.is_array_of_tables();
        match (old, new) {
            _ if old == new => {}
            (Value::Object(old), Value::Object(new)) if item.is_table_like() => self.update_table(item, path, old, new),
            (Value::Array(old), Value::Array(new)) if is_single && old.len() == 1 && new.len() == 1 => {
                self.update(item, path, &old[0], &new[0]);
            }
            (Value::Array(old), Value::Array(new)) if !is_single && old.len().max(new.len()) <= PAIRED_MAX => {
                self.update_list(item, path, old, new);
            }
            // Replace the whole value, but keep the whitespace and comments around it.
            _ => {
                let mut value = self.inline(path, new);
                if let Some(old) = item.as_value() {
                    *value.decor_mut() = old.decor().clone();
                }
                *item = Item::Value(value);
            }
        }
    }

    fn update_table(&self, item: &mut Item, path: &[&str], old: &Map<String, Value>, new: &Map<String, Value>) {
        let is_inline = item.is_inline_table();
        let Some(table) = item.as_table_like_mut() else {
            return;
        };
        // Maps each canonical key to its spelling in the file. Keys are taken out as they are matched, so those left
        // after the loop are the ones to delete.
        let keys = table.iter().map(|(key, _)| key);
        let mut old_keys = BTreeMap::from_iter(keys.map(|key| (self.key(path, key), key.to_owned())));
        for (key, value) in ordered(new) {
            let inner = [path, &[key.as_str()]].concat();
            if let Some(old_key) = old_keys.remove(key)
                && let Some(item) = table.get_mut(&old_key)
            {
                self.update(item, &inner, old.get(key).unwrap_or(&Value::Null), value);
                continue;
            }
            let mut item = Item::Value(self.inline(&inner, value));
            // New top-level tables get a header. `tax` is short, and stays inline.
            if path.is_empty() && key != "tax" {
                item = with_headers(item);
            }
            table.insert(key, item);
        }
        for key in old_keys.values() {
            table.remove(key);
        }
        if is_inline && !old.keys().eq(new.keys()) {
            table.fmt();
        }
        // An empty table is meaningful, but would not be written if it were dotted or implicit.
        if table.is_empty() {
            table.set_dotted(false);
            if let Some(table) = item.as_table_mut() {
                table.set_implicit(false);
            }
        }
    }

    fn update_list(&self, item: &mut Item, path: &[&str], old: &[Value], new: &[Value]) {
        // Edit a copy of the matching old row, which keeps its formatting. A row without a match is written afresh.
        let rows = match_rows(old, new).into_iter().zip(new).map(|(index, new)| {
            let Some((index, mut row)) = index.and_then(|index| Some((index, item.get(index)?.clone()))) else {
                return Item::Value(self.inline(path, new));
            };
            self.update(&mut row, path, &old[index], new);
            row
        });
        let rows = Vec::from_iter(rows);
        if let Some(array) = item.as_array_mut() {
            // In a multi-line array, new rows get the indentation of the last old one.
            let last = array.iter().last();
            let last = last.and_then(|value| value.decor().prefix()?.as_str());
            let indent = last.and_then(|prefix| Some(prefix[prefix.rfind('\n')?..].to_owned()));
            array.clear();
            for mut value in rows.into_iter().filter_map(|row| row.into_value().ok()) {
                if let Some(indent) = indent.as_deref()
                    && value.decor().prefix().is_none()
                {
                    value.decor_mut().set_prefix(indent);
                }
                array.push_formatted(value);
            }
        } else if rows.iter().all(Item::is_table_like) {
            let tables = rows.into_iter().filter_map(|row| row.into_table().ok());
            *item = Item::ArrayOfTables(ArrayOfTables::from_iter(tables));
        } else {
            *item = Item::Value(self.inline(path, &Value::Array(new.to_vec())));
        }
    }

    /// Converts JSON to an inline TOML value. A tax that has only a rate uses the shorthand `tax = RATE`.
    fn inline(&self, path: &[&str], value: &Value) -> toml_edit::Value {
        match value {
            Value::Object(tax) if path == ["tax"] && tax.keys().eq(["rate"]) => {
                self.inline(&["tax", "rate"], &value["rate"])
            }
            Value::Object(table) => {
                let mut inline = InlineTable::new();
                for (key, value) in ordered(table) {
                    let path = [path, &[key.as_str()]].concat();
                    inline.insert(key.as_str(), self.inline(&path, value));
                }
                inline.into()
            }
            Value::Array(items) => Array::from_iter(items.iter().map(|item| self.inline(path, item))).into(),
            Value::Bool(flag) => (*flag).into(),
            Value::String(text) => self.scalar(path, text),
            Value::Number(number) => self.scalar(path, &number.to_string()),
            Value::Null => "".into(),
        }
    }

    /// Converts text to a TOML date or integer where possible. Identifiers stay strings even if they look like numbers.
    fn scalar(&self, path: &[&str], text: &str) -> toml_edit::Value {
        if is_time(path)
            && let Some(at_ms) = self.zone.parse_time(text)
            && let Ok(time) = self.zone.local(at_ms).to_string().parse::<Datetime>()
        {
            return time.into();
        }
        let is_identifier =
            matches!(path, [.., "id" | "name" | "codes" | "section" | "sections" | "includes" | "with" | "stops"]);
        match text.parse::<i64>() {
            Ok(number) if number.to_string() == text && !is_identifier => number.into(),
            _ => text.into(),
        }
    }
}

/// Turns an inline table into `[table]`, and a list of them into `[[table]]`.
fn with_headers(item: Item) -> Item {
    match item.into_table() {
        Ok(table) => Item::Table(table),
        Err(item) => item.into_array_of_tables().map_or_else(|item| item, Item::ArrayOfTables),
    }
}

fn ordered(table: &Map<String, Value>) -> Vec<(&String, &Value)> {
    let mut fields = Vec::from_iter(table.iter().filter(|(_, value)| !value.is_null()));
    fields.sort_by_key(|(key, _)| {
        let position = ORDER.iter().position(|it| *it == key.as_str());
        position.unwrap_or(ORDER.len())
    });
    fields
}

/// Returns, for each new row, the index of the corresponding old row. Reordered rows count as new.
fn match_rows(old: &[Value], new: &[Value]) -> Vec<Option<usize>> {
    let is_same = |a: &Value, b: &Value| a == b || identity(a).is_some() && identity(a) == identity(b);
    // The search only moves forward, from `next`. Old rows `[A, B, C]` and new rows `[A, C, B]` give `[Some(0),
    // Some(2), None]`.
    let mut next = 0;
    let pairs = new.iter().map(|row| {
        let same = (next..old.len()).find(|at| is_same(&old[*at], row));
        // If the next old row has no ID and matches no new row, this row is taken to be an edit of it.
        let is_edited = |old: &Value| old["id"].is_null() && !new.iter().any(|row| is_same(old, row));
        let at = same.or_else(|| old.get(next).is_some_and(is_edited).then_some(next))?;
        next = at + 1;
        Some(at)
    });
    pairs.collect()
}
