//! Converts a price list or policy from TOML to canonical JSON, resolving shorthands and spellings.

use onsale_core::price::TYPES_MAX;
use onsale_units::text::Names;
use serde_json::{Map, Value, json};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use crate::time_zone::Zone;

/// The longest price that is repeated for each ticket type. No valid one is longer.
const PRICE_BYTES_MAX: usize = 100;

/// The names and the time zone that are needed to canonicalise an event's files. In its methods, a `path` lists the
/// keys that lead to a value, without array indices.
pub(crate) struct Notation<'a> {
    pub zone: &'a Zone,
    categories: Spellings,
    sections: Spellings,
    types: Spellings,
}

/// Resolves variant spellings of a set of names.
struct Spellings {
    lookup: Names,
    names: Vec<String>,
}

impl Spellings {
    fn new(names: Vec<String>) -> Spellings {
        let lookup = Names::new(&names);
        Spellings { lookup, names }
    }

    fn resolve(&self, input: &str) -> String {
        let index = self.lookup.find(input);
        index.map_or(input, |index| &self.names[index]).to_owned()
    }
}

impl<'a> Notation<'a> {
    pub fn new(zone: &'a Zone, categories: Vec<String>, sections: Vec<String>) -> Notation<'a> {
        Notation {
            zone,
            categories: Spellings::new(categories),
            sections: Spellings::new(sections),
            types: Spellings::new(Vec::new()),
        }
    }

    /// Returns null if the text is not TOML. The ticket types of a price list also apply to the policies read after it.
    pub fn read(&mut self, text: &str) -> Value {
        let Ok(file) = DeTable::parse(text) else {
            return Value::Null;
        };
        let mut keys = file.get_ref().iter();
        if let Some((_, types)) = keys.find(|(key, _)| key.get_ref().eq_ignore_ascii_case("type")) {
            let types = self.field(&["type"], types.get_ref());
            let rows = types.as_array().into_iter().flatten();
            let ids = rows.filter_map(|row| row["id"].as_str());
            self.types = Spellings::new(ids.take(TYPES_MAX).map(str::to_owned).collect());
        }
        self.table(&[], file.get_ref())
    }

    /// Returns the canonical name of a key in the table at `path`.
    pub fn key(&self, path: &[&str], raw_key: &str) -> String {
        match (path, raw_key.to_ascii_lowercase().as_str()) {
            (["prices"], _) => self.categories.resolve(raw_key),
            (["prices", _] | ["rule", "of"], _) => self.types.resolve(raw_key),
            (["type", "name"], _) => raw_key.into(),
            (_, lower) => lower.into(),
        }
    }

    fn table(&self, path: &[&str], table: &DeTable<'_>) -> Value {
        let fields = table.iter().map(|(key, value)| {
            let key = self.key(path, key.get_ref());
            let value = self.field(&[path, &[key.as_str()]].concat(), value.get_ref());
            (key, value)
        });
        Value::Object(fields.collect())
    }

    /// Converts a value, and expands it if it is a shorthand.
    fn field(&self, path: &[&str], value: &DeValue<'_>) -> Value {
        match (path, self.value(path, value)) {
            (["tax"], Value::String(rate)) => json!({ "rate": rate }),
            // A single price for a category applies to every ticket type.
            (["prices", _], Value::String(price)) if price.len() <= PRICE_BYTES_MAX => {
                let types = self.types.names.iter();
                Map::from_iter(types.map(|id| (id.clone(), json!(price)))).into()
            }
            // These are single tables, even when written as `[[table]]`.
            (["returns" | "slow_payments" | "bank_transfer"] | ["returns", "exchange"], Value::Array(mut rows))
                if rows.len() == 1 =>
            {
                rows.remove(0)
            }
            (_, value) if is_list(path) && !value.is_array() => json!([value]),
            (_, value) => value,
        }
    }

    fn value(&self, path: &[&str], value: &DeValue<'_>) -> Value {
        let text = match value {
            DeValue::Table(table) => return self.table(path, table),
            DeValue::Array(items) => {
                let values = items.iter().map(|item| self.value(path, item.get_ref()));
                return values.collect();
            }
            DeValue::Boolean(flag) => return Value::Bool(*flag),
            DeValue::String(text) => text.trim().to_owned(),
            DeValue::Integer(number) => number.as_str().to_owned(),
            DeValue::Float(number) => number.as_str().to_owned(),
            DeValue::Datetime(time) => time.to_string(),
        };
        Value::String(match path {
            ["rule" | "fee" | "entry" | "question", "types"] | ["returns", "never"] => self.types.resolve(&text),
            ["question", "kind" | "per"] => text.to_lowercase(),
            [_, "sections"] | ["pass" | "addition", _] | ["tables"] => self.sections.resolve(&text),
            ["rule", "kind"] | ["fee", "per"] | ["entry", "times"] | ["transfer"] => text.to_lowercase(),
            ["entry", "weekdays"] => text.to_lowercase().chars().take(3).collect(),
            _ if is_time(path) => self.zone.parse_time(&text).map_or(text, |at_ms| local_text(self.zone, at_ms)),
            _ => text,
        })
    }

    /// Returns the path, including array indices, of the key or value that starts at a byte offset of the file.
    pub fn locate(&self, path: &[&str], table: &DeTable<'_>, byte: usize) -> Option<Vec<String>> {
        table.iter().find_map(|(raw_key, value)| {
            let key = self.key(path, raw_key.get_ref());
            let path = [path, &[key.as_str()]].concat();
            let within = |item: &Spanned<DeValue<'_>>| {
                let table = item.get_ref().as_table();
                let inner = table.and_then(|table| self.locate(&path, table, byte));
                inner.or((item.span().start == byte).then(Vec::new))
            };
            let element = |i: usize, item| Some([vec![i.to_string()], within(item)?].concat());
            let rest = match value.get_ref() {
                DeValue::Array(items) => items.iter().enumerate().find_map(|(i, item)| element(i, item)),
                _ if is_list(&path) => element(0, value),
                _ => within(value),
            };
            // Byte 0 matches no key, because errors about the whole file are reported there.
            let is_here = byte > 0 && [raw_key.span().start, value.span().start].contains(&byte);
            Some([vec![key.clone()], rest.or(is_here.then(Vec::new))?].concat())
        })
    }
}

/// Returns whether a key takes a list, for which a single value is a shorthand.
pub(super) fn is_list(path: &[&str]) -> bool {
    matches!(
        path,
        ["type" | "fee" | "rule" | "entry" | "question"]
            | ["question", "types" | "choices"]
            | ["returns", "refund_tiers" | "never"]
            | [
                "type" | "fee" | "rule" | "entry",
                "types" | "sections" | "codes" | "members" | "channels" | "doors" | "weekdays"
            ]
    )
}

pub(super) fn is_time(path: &[&str]) -> bool {
    matches!(
        path,
        ["type" | "rule" | "entry" | "batch", "from" | "until"]
            | ["reminder", "at" | "sale_opens"]
            | ["presale", "until"]
    )
}

/// Returns the ID or name that identifies a ticket type, rule or fee in its list.
pub(super) fn identity(row: &Value) -> Option<&str> {
    row["id"].as_str().or(row["name"].as_str())
}

/// Formats a local time such as `2027-02-01T19:30`. Zero seconds are omitted.
pub(crate) fn local_text(zone: &Zone, at_ms: i64) -> String {
    let text = zone.civil(at_ms).to_string();
    text.strip_suffix(":00").unwrap_or(&text).to_owned()
}
