//! Reads typed values from a parsed TOML file. A missing, unknown or invalid value is recorded as an error with its
//! position, and reading continues, so that the user gets all errors at once.

use std::collections::BTreeSet;
use std::ops::Range;

use onsale_core::price::ID_MAX;
use onsale_units::{Message, message};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::amount::{amount, percent, stored_amount, stored_percent};
use super::{Currency, Diagnostic, TimeParser};

/// Lowercases the non-ASCII letters. A sale ignores only ASCII case when it compares IDs, so the rest is folded here.
pub fn lowercase_non_ascii(text: &str) -> String {
    let mut lower = String::with_capacity(text.len());
    for letter in text.chars() {
        if letter.is_ascii() { lower.push(letter) } else { lower.extend(letter.to_lowercase()) }
    }
    lower
}

/// Errors beyond this count are shortened, so that a file full of errors takes little memory.
const LONG_ERRORS_MAX: usize = 1_000;
const WARNINGS_MAX: usize = 20;
/// What people write between the entries of a list.
pub(crate) const LIST_SEPARATORS: [char; 7] = [',', ';', '|', '，', '；', '、', '،'];

pub type Value<'i> = Spanned<DeValue<'i>>;

pub struct Reader<'t> {
    text: &'t str,
    parse_time: TimeParser,
    /// Messages with their byte offsets.
    errors: Vec<(usize, Message)>,
    warnings: Vec<(usize, Message)>,
    /// Whether a sale already uses this file. Its amounts and names then need only meet the older, lenient rules.
    is_stored: bool,
    /// Whether warnings count as errors.
    is_strict: bool,
}

impl<'t> Reader<'t> {
    pub fn new(text: &'t str, parse_time: TimeParser) -> Reader<'t> {
        Reader { text, parse_time, errors: Vec::new(), warnings: Vec::new(), is_stored: false, is_strict: false }
    }

    /// Returns a reader for which warnings are errors. It is for forms, where a person can correct them at once.
    pub fn strict(text: &'t str, parse_time: TimeParser) -> Reader<'t> {
        Reader { is_strict: true, ..Reader::new(text, parse_time) }
    }

    /// Returns a reader for a source that a sale already has, and that an earlier release may have accepted.
    pub fn stored(text: &'t str, parse_time: TimeParser) -> Reader<'t> {
        Reader { is_stored: true, ..Reader::new(text, parse_time) }
    }

    pub fn is_stored(&self) -> bool {
        self.is_stored
    }

    /// Records a likely mistake. An earlier release accepted it, so it must not break a script that uploads the file.
    pub fn warn(&mut self, span: Range<usize>, message: impl Into<Message>) {
        if self.is_strict {
            self.error(span, message);
        } else if self.warnings.len() < WARNINGS_MAX {
            self.warnings.push((span.start, message.into()));
        }
    }

    /// Returns the warnings in the order of the file, each with its line.
    pub fn warnings(&self) -> Vec<Message> {
        let mut warnings = self.warnings.clone();
        warnings.sort();
        let lines = self.locate(warnings).into_iter().map(|it| it.what.prefixed(format_args!("line {}", it.line)));
        lines.collect()
    }

    /// Returns whether an amount is a multiple of the currency's step. If not, it warns and states the `effect`.
    pub(crate) fn check_step(&mut self, value: &Value<'_>, amount: i64, currency: &Currency, effect: &str) -> bool {
        let Some(mut reason) = currency.step_error(amount) else {
            return true;
        };
        if !self.is_strict {
            reason = format!("{reason}. {effect}").into();
        }
        self.warn(value.span(), reason);
        false
    }

    pub fn error(&mut self, span: Range<usize>, message: impl Into<Message>) {
        let mut message = message.into();
        if self.errors.len() >= LONG_ERRORS_MAX && message.len() > 100 {
            message = format!("{message:.80}…").into();
        }
        self.errors.push((span.start, message));
    }

    pub fn error_count(&self) -> usize {
        self.errors.len()
    }

    /// Appends advice to the latest error, if any was recorded since `error_count` returned `before`.
    pub(crate) fn append_advice(&mut self, before: usize, advice: &str) {
        if let Some((_, message)) = self.errors[before..].last_mut() {
            *message = format!("{message}. {advice}").into();
        }
    }

    /// Returns all errors in file order.
    pub(crate) fn into_errors(mut self) -> Vec<Diagnostic> {
        let mut errors = std::mem::take(&mut self.errors);
        errors.sort();
        errors.dedup();
        self.locate(errors)
    }

    /// Converts byte offsets, which must be sorted, to lines and columns in a single pass over the file.
    pub fn locate(&self, texts: Vec<(usize, Message)>) -> Vec<Diagnostic> {
        let (mut previous, mut line, mut column) = (0, 1, 1);
        let locate = |(offset, what): (usize, Message)| {
            let between = self.text.get(previous..offset).unwrap_or_default();
            previous = offset;
            line += between.matches('\n').count();
            column = match between.rsplit_once('\n') {
                Some((_, rest)) => rest.chars().count() + 1,
                None => column + between.chars().count(),
            };
            Diagnostic { line, column, what }
        };
        texts.into_iter().map(locate).collect()
    }

    /// Returns a string, number or timestamp as text.
    fn scalar(&mut self, value: &Value<'_>) -> Option<String> {
        match value.get_ref() {
            DeValue::String(text) => Some(text.to_string()),
            DeValue::Integer(number) if number.radix() == 10 => Some(number.as_str().to_owned()),
            DeValue::Float(number) => Some(number.as_str().to_owned()),
            DeValue::Datetime(datetime) => Some(datetime.to_string()),
            other => {
                self.error(value.span(), format!("expected a string or a number, found {}", other.type_str()));
                None
            }
        }
    }

    /// Records the error, if any, at the position of `value`.
    fn check<T>(&mut self, value: &Value<'_>, result: Result<T, impl Into<Message>>) -> Option<T> {
        result.map_err(|reason| self.error(value.span(), reason)).ok()
    }

    /// Rejects characters that could disguise one name as another.
    fn check_name(&mut self, span: Range<usize>, name: &str) {
        // Control characters are left to `text`, which has its own error for them.
        if name.contains(|letter: char| onsale_units::text::is_forbidden(letter) && !letter.is_control())
            && !self.is_stored
        {
            self.error(span, format!("{name:?} contains a right-to-left override: remove it"));
        }
    }

    /// Reads a non-empty, single-line string.
    pub fn text(&mut self, value: &Value<'_>) -> Option<String> {
        let text = self.scalar(value)?.trim().to_owned();
        self.check_name(value.span(), &text);
        let result = if text.is_empty() || text.chars().any(char::is_control) {
            Err("must be a non-empty string on one line".to_owned())
        } else {
            Ok(text)
        };
        self.check(value, result)
    }

    pub fn amount(&mut self, value: &Value<'_>, currency: &Currency) -> Option<i64> {
        let text = self.scalar(value)?;
        let parse = if self.is_stored { stored_amount } else { amount };
        self.check(value, parse(&text, currency))
    }

    pub fn percent(&mut self, value: &Value<'_>) -> Option<u32> {
        let text = self.scalar(value)?;
        let parse = if self.is_stored { stored_percent } else { percent };
        self.check(value, parse(&text))
    }

    pub fn count(&mut self, value: &Value<'_>, allowed: Range<u32>) -> Option<u32> {
        let text = self.scalar(value)?;
        let count = text.trim().parse().ok().filter(|it| allowed.contains(it));
        let (min, max) = (allowed.start, allowed.end - 1);
        let error = || message!("terms.count", text, min, max);
        self.check(value, count.ok_or_else(error))
    }

    /// Reads an optional boolean.
    pub fn flag(&mut self, value: Option<&Value<'_>>) -> Option<bool> {
        let value = value?;
        self.check(value, value.get_ref().as_bool().ok_or("must be true or false"))
    }

    /// Reads a timestamp as Unix milliseconds. It needs a UTC offset, because a local time would be ambiguous.
    pub fn timestamp(&mut self, value: &Value<'_>) -> Option<u64> {
        let text = self.scalar(value)?;
        // Look for the offset only after the date, whose hyphens would pass for a minus sign.
        let time = text.split_once(['T', 't', ' ']).map_or("", |(_, time)| time);
        let has_offset = time.contains(['Z', 'z', '+', '-']);
        let parsed = (self.parse_time)(&text).and_then(|ms| u64::try_from(ms).ok());
        let result = match parsed {
            Some(ms) if has_offset => Ok(ms),
            Some(_) => Err(format!("{text:?} needs a UTC offset, like 2026-06-01T00:00:00+02:00")),
            None => Err(format!("{text:?} is not a valid timestamp: write it like 2026-06-01T00:00:00+02:00")),
        };
        self.check(value, result)
    }

    /// Reads `from` and `until`, each 0 if it is missing, and warns of a period that can never apply.
    pub fn period(&mut self, fields: &mut Fields<'_, '_>) -> (u64, u64) {
        let [from, until] = ["from", "until"].map(|key| fields.get(key));
        let from_ms = from.and_then(|value| self.timestamp(value)).unwrap_or(0);
        let until_ms = until.and_then(|value| self.timestamp(value));
        if let Some((value, until_ms)) = until.zip(until_ms)
            && until_ms <= from_ms
        {
            self.warn(value.span(), "`until` must be after `from`, or the period never applies");
        }
        (from_ms, until_ms.unwrap_or(0))
    }

    /// Reads a list, and warns if it is empty. The warning suggests removing the key, and ends with `removal_effect`.
    pub fn non_empty<'a, 'i>(&mut self, value: &'a Value<'i>, removal_effect: &str) -> Vec<&'a Value<'i>> {
        let values = self.list(value);
        if values.is_empty() {
            self.warn(value.span(), format!("the list is empty: add an entry, or remove the key {removal_effect}"));
        }
        values
    }

    /// Returns the elements of an array. Any other value counts as an array of one.
    pub fn list<'a, 'i>(&mut self, value: &'a Value<'i>) -> Vec<&'a Value<'i>> {
        match value.get_ref() {
            DeValue::Array(values) => values.iter().collect(),
            _ => vec![value],
        }
    }

    /// Returns the tables of an array of tables, which may be missing.
    pub fn tables<'a, 'i>(&mut self, value: Option<&'a Value<'i>>) -> Vec<Fields<'a, 'i>> {
        let values = value.map(|value| self.list(value)).unwrap_or_default();
        values.into_iter().filter_map(|value| self.table(value)).collect()
    }

    /// Reads an identifier or code, of at most `ID_MAX` bytes.
    pub fn id(&mut self, value: &Value<'_>) -> Option<String> {
        let text = self.text(value)?;
        let result = if text.len() > ID_MAX { Err(message!("terms.long", text, ID_MAX)) } else { Ok(text) };
        self.check(value, result)
    }

    pub fn ids(&mut self, value: &Value<'_>) -> Vec<String> {
        let values = self.list(value).into_iter();
        let ids = values.filter_map(|value| self.single_id(value, "write them as a list, like [\"A1\", \"B2\"]"));
        ids.map(|id| lowercase_non_ascii(&id)).collect()
    }

    /// Reads a free-form ID. It warns of separators, because nothing else would detect several IDs in one string.
    pub(crate) fn single_id(&mut self, value: &Value<'_>, advice: &str) -> Option<String> {
        let text = value.get_ref().as_str().unwrap_or_default();
        if text.contains(LIST_SEPARATORS) {
            self.warn(value.span(), format!("this looks like several entries in one string: {advice}"));
        }
        self.id(value)
    }

    pub fn table<'a, 'i>(&mut self, value: &'a Value<'i>) -> Option<Fields<'a, 'i>> {
        let table = self.check(value, value.get_ref().as_table().ok_or("must be a table"))?;
        Some(Fields { table, span: value.span(), requested: Vec::new() })
    }
}

/// A TOML table that tracks which keys were requested, so that `finish` can report the others as unknown.
pub struct Fields<'a, 'i> {
    table: &'a DeTable<'i>,
    span: Range<usize>,
    requested: Vec<&'static str>,
}

impl<'a, 'i> Fields<'a, 'i> {
    pub fn root(table: &'a Spanned<DeTable<'i>>) -> Fields<'a, 'i> {
        Fields { table: table.get_ref(), span: 0..0, requested: Vec::new() }
    }

    pub fn span(&self) -> Range<usize> {
        self.span.clone()
    }

    pub fn get(&mut self, name: &'static str) -> Option<&'a Value<'i>> {
        if !self.requested.contains(&name) {
            self.requested.push(name);
        }
        let found = self.table.iter().find(|(key, _)| key.get_ref().eq_ignore_ascii_case(name));
        found.map(|(_, value)| value)
    }

    pub fn require(&mut self, name: &'static str, reader: &mut Reader<'_>) -> Option<&'a Value<'i>> {
        let found = self.get(name);
        if found.is_none() {
            reader.error(self.span(), format!("{name} is missing"));
        }
        found
    }

    /// Returns each key, its span and its value, in file order.
    pub fn entries(&self) -> Vec<(&'a str, Range<usize>, &'a Value<'i>)> {
        let fields = self.table.iter().map(|(key, value)| (key.get_ref().as_ref(), key.span(), value));
        let mut fields: Vec<_> = fields.collect();
        fields.sort_by_key(|(_, span, _)| span.start);
        fields
    }

    /// Reports unknown keys, and keys that differ only in case.
    pub fn finish(self, reader: &mut Reader<'_>) {
        let mut keys = BTreeSet::new();
        for (key, span, _) in self.entries() {
            let is_known = |known: &&str| key.eq_ignore_ascii_case(known);
            if !self.requested.iter().any(is_known) {
                let expected = self.requested.join(", ");
                reader.error(span, message!("terms.key", key, expected));
            } else if !keys.insert(key.to_ascii_lowercase()) {
                reader.warn(span, format!("the key {key:?} appears twice: keys are case-insensitive"));
            }
        }
    }
}
