//! Says what the columns of a table hold, and what the values in them mean. Imports and bank statements share it.
//!
//! A reader describes a file in a [`Proposal`]. A person answers with a [`Mapping`], which is saved under the file's
//! [`layout`]. The reader defines the names of the fields and the meanings.

use std::collections::BTreeMap;

use onsale_units::text::{fold, simplify};
use onsale_units::{Message, message};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::encoding::Encoding;

/// The field of a dismissed column.
pub const IGNORE: &str = "ignore";
/// The size of the largest mapping, as JSON.
pub const BYTES_MAX: usize = 8 << 10;
const EXAMPLES_MAX: usize = 3;
const VALUES_MAX: usize = 50;
const TEXT_CHARS_MAX: usize = 80;

/// A person's decisions about a table. What it leaves out is detected.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Mapping {
    /// The field of each column, or [`IGNORE`]. Columns start at 1.
    pub columns: BTreeMap<u32, String>,
    /// The meaning of each value, by column.
    values: BTreeMap<u32, BTreeMap<String, String>>,
    /// The name of the encoding of a file that is not Unicode.
    #[serde(skip_serializing_if = "Option::is_none")]
    encoding: Option<String>,
}

impl Mapping {
    pub fn from_json(text: &str) -> Result<Mapping, Message> {
        let invalid = |cause: String| message!("mapping.invalid", cause);
        if text.len() > BYTES_MAX {
            return Err(invalid(format!("it has more than {BYTES_MAX} bytes")));
        }
        let typed: Mapping = serde_json::from_str(text).map_err(|cause| invalid(cause.to_string()))?;
        typed.check_encoding().map_err(invalid)?;
        Ok(Mapping::default().with(&typed))
    }

    pub fn to_json(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Reads rules such as `3=amount`, `E:Rejected=not_booked` and `encoding=windows-1250`.
    pub fn from_rules(rules: &[impl AsRef<str>]) -> Result<Mapping, String> {
        let mut mapping = Mapping::default();
        for rule in rules.iter().map(AsRef::as_ref) {
            mapping.add_rule(rule).ok_or_else(|| {
                format!(
                    "{rule:?} is not a valid rule. Write COLUMN=FIELD or COLUMN:VALUE=MEANING, with the column's \
                     number or letter"
                )
            })?;
        }
        mapping.check_encoding()?;
        Ok(mapping)
    }

    fn add_rule(&mut self, rule: &str) -> Option<()> {
        let number = |text: &str| text.parse().ok().or(crate::column_number(text));
        let (subject, choice) = rule.rsplit_once('=')?;
        if subject == "encoding" {
            self.encoding = Some(choice.into());
        } else if let Some((column, value)) = subject.split_once(':') {
            self.set_meaning(number(column)?, value, choice);
        } else {
            self.columns.insert(number(subject)?, choice.into());
        }
        Some(())
    }

    pub fn is_empty(&self) -> bool {
        self.columns.is_empty() && self.values.is_empty() && self.encoding.is_none()
    }

    pub fn encoding(&self) -> Option<&'static Encoding> {
        let encoding = Encoding::for_label(self.encoding.as_ref()?.as_bytes());
        encoding.filter(|encoding| encoding.is_ascii_compatible())
    }

    fn check_encoding(&self) -> Result<(), String> {
        match &self.encoding {
            Some(name) if self.encoding().is_none() => {
                Err(format!("{name:?} is not a supported encoding. Use a name such as windows-1250 or gb18030"))
            }
            _ => Ok(()),
        }
    }

    pub fn field(&self, column: u32) -> Option<&str> {
        self.columns.get(&column).map(String::as_str)
    }

    /// Returns the meaning of a cell, whatever its case and accents.
    pub fn meaning(&self, column: u32, value: &str) -> Option<&str> {
        self.values.get(&column)?.get(&value_key(value)).map(String::as_str)
    }

    pub(crate) fn set_meaning(&mut self, column: u32, value: &str, meaning: &str) {
        let values = self.values.entry(column).or_default();
        values.insert(value_key(value), meaning.into());
    }

    /// Adds later decisions. A column that gets another field loses its earlier meanings.
    fn with(mut self, later: &Mapping) -> Mapping {
        self.encoding = later.encoding.clone().or(self.encoding);
        for (column, field) in &later.columns {
            let earlier = self.columns.insert(*column, field.clone());
            if field == IGNORE || earlier.is_some_and(|earlier| earlier != *field) {
                self.values.remove(column);
            }
        }
        for (column, values) in &later.values {
            for (value, meaning) in values {
                self.set_meaning(*column, value, meaning);
            }
        }
        self
    }

    /// Checks that it names only these fields, and columns up to `width`.
    pub fn check(&self, fields: &[&str], width: u32) -> Result<(), Message> {
        let mut columns = self.columns.keys().chain(self.values.keys());
        if let Some(column) = columns.find(|column| !(1..=width).contains(column)) {
            return Err(message!("mapping.column", column, width));
        }
        let mut named = self.columns.values();
        match named.find(|field| *field != IGNORE && !fields.contains(&field.as_str())) {
            Some(field) => Err(message!("mapping.field", field, fields.join(", "))),
            None => Ok(()),
        }
    }
}

/// Keeps punctuation, because `+`, `-` and `$` are values.
fn value_key(value: &str) -> String {
    simplify(&shortened(value))
}

fn shortened(text: &str) -> String {
    format!("{:.TEXT_CHARS_MAX$}", text.trim()).trim_end().into()
}

/// The mapping that came with a file, and those that its organiser has saved.
#[derive(Clone, Debug, Default)]
pub struct Mappings {
    pub given: Mapping,
    /// By [`layout`].
    pub saved: BTreeMap<String, Mapping>,
}

impl Mappings {
    /// Returns the saved mapping, overridden by the given one.
    pub fn for_layout(&self, layout: &str) -> Mapping {
        self.saved.get(layout).cloned().unwrap_or_default().with(&self.given)
    }

    /// Returns the encoding that the given mapping names, or else the one that is saved for the file's layout.
    ///
    /// Headings depend on the encoding, so `layout_in` returns the file's layout when it is read in one.
    pub fn encoding(&self, layout_in: impl Fn(&'static Encoding) -> Option<String>) -> Option<&'static Encoding> {
        self.given.encoding().or_else(|| {
            let saved = self.saved.values().filter_map(Mapping::encoding);
            let distinct = BTreeMap::from_iter(saved.map(|encoding| (encoding.name(), encoding)));
            distinct.into_values().find(|&encoding| {
                let mapping = layout_in(encoding).and_then(|layout| self.saved.get(&layout));
                mapping.and_then(Mapping::encoding) == Some(encoding)
            })
        })
    }
}

/// Identifies the files of one `kind` that have these headings in this order.
pub fn layout<'a>(kind: &str, headings: impl IntoIterator<Item = &'a str>) -> String {
    let headings = Vec::from_iter(headings.into_iter().map(fold)).join("\n");
    let digest = xxhash_rust::xxh3::xxh3_64(headings.as_bytes());
    format!("{kind}/{digest:016x}")
}

/// How a table's columns and values were read, and what is still undecided.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MappingProposal")]
pub struct Proposal {
    /// Identifies the files that have the same headings, and so share a saved mapping.
    pub layout: String,
    /// Whether a saved mapping was applied.
    pub is_saved: bool,
    /// The fields that a column can have, besides `ignore`.
    pub fields: Vec<String>,
    /// Required fields that have no column.
    pub missing: Vec<String>,
    pub columns: Vec<Column>,
}

impl Proposal {
    /// Returns whether nothing is left to decide.
    pub fn is_complete(&self) -> bool {
        let is_decided =
            |column: &Column| column.field.is_some() && column.values.iter().all(|value| value.meaning.is_some());
        self.missing.is_empty() && self.columns.iter().all(is_decided)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MappedColumn")]
pub struct Column {
    /// Starts at 1.
    pub number: u32,
    pub heading: String,
    pub examples: Vec<String>,
    /// A field or `ignore`. Null if a person must decide.
    pub field: Option<String>,
    /// The meanings that a value can have. Empty if the field's values need none.
    pub meanings: Vec<String>,
    /// The first 50 distinct values, if they need a meaning.
    pub values: Vec<Value>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MappedValue")]
pub struct Value {
    pub text: String,
    pub rows: u32,
    /// Null if a person must decide. Its rows are not recorded until then.
    pub meaning: Option<String>,
}

impl Column {
    pub fn new(number: u32, heading: &str, field: Option<&str>, meanings: &[&str]) -> Column {
        Column {
            number,
            heading: shortened(heading),
            field: field.map(Into::into),
            meanings: meanings.iter().map(|meaning| (*meaning).into()).collect(),
            ..Column::default()
        }
    }

    /// Notes one row's cell, with the meaning that the reader gave it.
    pub fn observe(&mut self, cell: &str, meaning: Option<&str>) {
        let needs_examples = self.examples.len() < EXAMPLES_MAX && !cell.is_empty();
        if !needs_examples && self.meanings.is_empty() {
            return;
        }
        let text = shortened(cell);
        if needs_examples && !self.examples.contains(&text) {
            self.examples.push(text.clone());
        }
        let is_same = |value: &&mut Value| value.text.eq_ignore_ascii_case(&text);
        if let Some(value) = self.values.iter_mut().find(is_same) {
            value.rows = value.rows.saturating_add(1);
        } else if !self.meanings.is_empty() && self.values.len() < VALUES_MAX {
            self.values.push(Value { text, rows: 1, meaning: meaning.map(Into::into) });
        }
    }
}
