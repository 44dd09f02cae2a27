//! Values of a TOML file at their places. What is missing, unknown or of another kind is noted, and reading goes on.

use std::collections::BTreeSet;
use std::ops::Range;

use domain::price::ID_MAX;
use toml::Spanned;
use toml::de::{DeTable, DeValue};
use units::message;

use super::amount::{amount, percent, stored_amount, stored_percent};
use super::{Currency, Fault, Moment};

/// Letters beyond A to Z in lower case: a sale tells only those from A to Z without regard to their case.
pub fn lower(text: &str) -> String {
    let mut lower = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter.is_ascii() {
            true => lower.push(letter),
            false => lower.extend(letter.to_lowercase()),
        }
    }
    lower
}

/// Errors after this many are shortened, so that a file full of them takes little memory.
const LONG_FAULTS_MAX: usize = 1_000;
const WARNINGS_MAX: usize = 20;

pub type Value<'i> = Spanned<DeValue<'i>>;

pub struct Reader<'t> {
    text: &'t str,
    moment: Moment,
    faults: Vec<(usize, String)>,
    warnings: Vec<(usize, String)>,
    is_stored: bool,
    is_strict: bool,
}

impl<'t> Reader<'t> {
    pub fn new(text: &'t str, moment: Moment) -> Reader<'t> {
        Reader {
            text,
            moment,
            faults: Vec::new(),
            warnings: Vec::new(),
            is_stored: false,
            is_strict: false,
        }
    }

    /// Returns a reader for which warnings are errors. It is for forms, where a person can correct them at once.
    pub fn strict(text: &'t str, moment: Moment) -> Reader<'t> {
        Reader {
            is_strict: true,
            ..Reader::new(text, moment)
        }
    }

    /// Returns a reader for a source that a sale already has, and that an earlier release may have accepted.
    pub fn stored(text: &'t str, moment: Moment) -> Reader<'t> {
        Reader {
            is_stored: true,
            ..Reader::new(text, moment)
        }
    }

    pub fn is_stored(&self) -> bool {
        self.is_stored
    }

    /// Notes a likely mistake. A release accepted it, so it must not stop a script that uploads the file.
    pub fn warn(&mut self, at: Range<usize>, what: impl Into<String>) {
        if self.is_strict {
            self.fault(at, what);
        } else if self.warnings.len() < WARNINGS_MAX {
            self.warnings.push((at.start, what.into()));
        }
    }

    /// Returns the warnings in the order of the file, each with its line.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = self.warnings.clone();
        warnings.sort();
        let placed = self.places(warnings).into_iter();
        placed
            .map(|(line, _, what)| format!("line {line}: {what}"))
            .collect()
    }

    /// Notes that an amount is not a multiple of the step, with the result of that. Returns whether it is one.
    pub fn check_step(
        &mut self,
        value: &Value<'_>,
        amount: i64,
        currency: &Currency,
        result: &str,
    ) -> bool {
        let Some(why) = currency.off_step(amount) else {
            return true;
        };
        self.warn(
            value.span(),
            if self.is_strict {
                why
            } else {
                format!("{why}. {result}")
            },
        );
        false
    }

    pub fn fault(&mut self, at: Range<usize>, what: impl Into<String>) {
        let mut what = what.into();
        if self.faults.len() >= LONG_FAULTS_MAX && what.len() > 100 {
            what = format!("{what:.80}…");
        }
        self.faults.push((at.start, what));
    }

    pub fn fault_count(&self) -> usize {
        self.faults.len()
    }

    /// Adds advice to the latest fault, if there are more than `before`.
    pub fn advise(&mut self, before: usize, advice: &str) {
        if let Some((_, what)) = self.faults[before..].last_mut() {
            *what = format!("{what}. {advice}");
        }
    }

    /// All faults in the sequence of the file.
    pub fn faults(mut self) -> Vec<Fault> {
        let mut faults = std::mem::take(&mut self.faults);
        faults.sort();
        faults.dedup();
        let placed = self.places(faults).into_iter();
        let placed = placed.map(|(line, column, what)| Fault { line, column, what });
        placed.collect()
    }

    /// Finds line and column of texts that stand at these bytes, in the sequence of the file: it is gone through once,
    /// however many there are.
    pub fn places(&self, texts: Vec<(usize, String)>) -> Vec<(usize, usize, String)> {
        let (mut known, mut line, mut column) = (0, 1, 1);
        let place = |(at, what): (usize, String)| {
            let between = self.text.get(known..at).unwrap_or_default();
            known = at;
            line += between.matches('\n').count();
            column = match between.rsplit_once('\n') {
                Some((_, rest)) => rest.chars().count() + 1,
                None => column + between.chars().count(),
            };
            (line, column, what)
        };
        texts.into_iter().map(place).collect()
    }

    /// A value that may be written as a text or a number.
    fn scalar(&mut self, value: &Value<'_>) -> Option<String> {
        match value.get_ref() {
            DeValue::String(text) => Some(text.to_string()),
            DeValue::Integer(number) if number.radix() == 10 => Some(number.as_str().to_owned()),
            DeValue::Float(number) => Some(number.as_str().to_owned()),
            DeValue::Datetime(moment) => Some(moment.to_string()),
            other => {
                let what = format!("expected a string or a number, found {}", other.type_str());
                self.fault(value.span(), what);
                None
            }
        }
    }

    fn taken<T>(&mut self, value: &Value<'_>, read: Result<T, String>) -> Option<T> {
        read.map_err(|why| self.fault(value.span(), why)).ok()
    }

    /// Refuses a character that would make a name read as another.
    fn check_name(&mut self, at: Range<usize>, name: &str) {
        if name.contains(|letter: char| units::text::is_forbidden(letter) && !letter.is_control())
            && !self.is_stored
        {
            self.fault(
                at,
                format!("{name:?} contains a right-to-left override: remove it"),
            );
        }
    }

    /// A text that is not empty.
    pub fn text(&mut self, value: &Value<'_>) -> Option<String> {
        let text = self.scalar(value)?.trim().to_owned();
        self.check_name(value.span(), &text);
        let read = match text.is_empty() || text.chars().any(char::is_control) {
            true => Err("must be a non-empty string on one line".to_owned()),
            false => Ok(text),
        };
        self.taken(value, read)
    }

    pub fn amount(&mut self, value: &Value<'_>, currency: &Currency) -> Option<i64> {
        let text = self.scalar(value)?;
        let read = if self.is_stored {
            stored_amount
        } else {
            amount
        };
        self.taken(value, read(&text, currency))
    }

    pub fn percent(&mut self, value: &Value<'_>) -> Option<u32> {
        let text = self.scalar(value)?;
        let read = if self.is_stored {
            stored_percent
        } else {
            percent
        };
        self.taken(value, read(&text))
    }

    pub fn count(&mut self, value: &Value<'_>, allowed: Range<u32>) -> Option<u32> {
        let text = self.scalar(value)?;
        let count = text
            .trim()
            .parse()
            .ok()
            .filter(|count| allowed.contains(count));
        let (least, most) = (allowed.start, allowed.end - 1);
        let wrong = || message!("terms.count", text, least, most);
        self.taken(value, count.ok_or_else(wrong))
    }

    pub fn flag(&mut self, value: &Value<'_>) -> Option<bool> {
        let read = value.get_ref().as_bool();
        self.taken(value, read.ok_or_else(|| "must be true or false".into()))
    }

    /// A moment with its offset: by whose clock it was meant nobody could tell otherwise.
    pub fn moment(&mut self, value: &Value<'_>) -> Option<u64> {
        let text = self.scalar(value)?;
        let time = text
            .split_once(['T', 't', ' '])
            .map_or("", |(_, time)| time);
        let has_offset = time.contains(['Z', 'z', '+', '-']);
        let moment = (self.moment)(&text).and_then(|ms| u64::try_from(ms).ok());
        let read = match moment {
            Some(ms) if has_offset => Ok(ms),
            Some(_) => Err(format!(
                "{text:?} needs a UTC offset, like 2026-06-01T00:00:00+02:00"
            )),
            None => Err(format!(
                "{text:?} is not a valid timestamp: write it like 2026-06-01T00:00:00+02:00"
            )),
        };
        self.taken(value, read)
    }

    /// Reads `from` and `until`, each 0 if it is missing, and warns of a period that can never apply.
    pub fn period(&mut self, fields: &mut Fields<'_, '_>) -> (u64, u64) {
        let [from, until] = ["from", "until"].map(|key| fields.get(key));
        let from_ms = from.and_then(|value| self.moment(value)).unwrap_or(0);
        let until_ms = until.and_then(|value| self.moment(value));
        if let Some((value, until_ms)) = until.zip(until_ms)
            && until_ms <= from_ms
        {
            self.warn(
                value.span(),
                "`until` must be after `from`, or the period never applies",
            );
        }
        (from_ms, until_ms.unwrap_or(0))
    }

    /// Reads a list that would lift a restriction if it were empty. `otherwise` completes "or remove the key".
    pub fn non_empty<'a, 'i>(
        &mut self,
        value: &'a Value<'i>,
        otherwise: &str,
    ) -> Vec<&'a Value<'i>> {
        let values = self.list(value);
        if values.is_empty() {
            let result = if self.is_strict {
                ""
            } else {
                ", so it restricts nothing"
            };
            self.warn(
                value.span(),
                format!("the list is empty{result}: add an entry, or remove the key {otherwise}"),
            );
        }
        values
    }

    /// The values of a list; one alone is a list of one.
    pub fn list<'a, 'i>(&mut self, value: &'a Value<'i>) -> Vec<&'a Value<'i>> {
        match value.get_ref() {
            DeValue::Array(values) => values.iter().collect(),
            _ => vec![value],
        }
    }

    /// A text that calls and codes are compared with.
    pub fn id(&mut self, value: &Value<'_>) -> Option<String> {
        let text = self.text(value)?;
        let read = match text.len() > ID_MAX {
            true => Err(message!("terms.long", text, ID_MAX)),
            false => Ok(text),
        };
        self.taken(value, read)
    }

    pub fn ids(&mut self, value: &Value<'_>) -> Vec<String> {
        let values = self.list(value).into_iter();
        let ids = values.filter_map(|value| {
            self.single_id(value, "write them as a list, like [\"A1\", \"B2\"]")
        });
        ids.map(|id| lower(&id)).collect()
    }

    /// Reads an ID that no set of known names can verify, so a separator in it would go unnoticed.
    pub fn single_id(&mut self, value: &Value<'_>, advice: &str) -> Option<String> {
        let text = value.get_ref().as_str().unwrap_or_default();
        if text.contains([',', ';', '|', '，', '；', '、', '،']) {
            let what = format!("this looks like several entries in one string: {advice}");
            self.warn(value.span(), what);
        }
        self.id(value)
    }

    pub fn table<'a, 'i>(&mut self, value: &'a Value<'i>) -> Option<Fields<'a, 'i>> {
        let table = value.get_ref().as_table();
        let wrong = || "must be a table".to_owned();
        let table = self.taken(value, table.ok_or_else(wrong))?;
        Some(Fields {
            table,
            at: value.span(),
            known: Vec::new(),
            released: Vec::new(),
        })
    }
}

/// A table of which each key is asked for by name.
pub struct Fields<'a, 'i> {
    table: &'a DeTable<'i>,
    at: Range<usize>,
    known: Vec<&'static str>,
    /// Earlier names of keys. They are accepted, but errors do not suggest them.
    released: Vec<&'static str>,
}

impl<'a, 'i> Fields<'a, 'i> {
    pub fn of(table: &'a Spanned<DeTable<'i>>) -> Fields<'a, 'i> {
        Fields {
            table: table.get_ref(),
            at: 0..0,
            known: Vec::new(),
            released: Vec::new(),
        }
    }

    pub fn at(&self) -> Range<usize> {
        self.at.clone()
    }

    pub fn get(&mut self, name: &'static str) -> Option<&'a Value<'i>> {
        if !self.known.contains(&name) {
            self.known.push(name);
        }
        self.find(name)
    }

    /// Returns a key's value under its name or the name that it was released with. Giving both is an error.
    pub fn renamed(
        &mut self,
        name: &'static str,
        released: &'static str,
        reader: &mut Reader<'_>,
    ) -> Option<&'a Value<'i>> {
        self.released.push(released);
        let (new, old) = (self.get(name), self.find(released));
        if let (Some(_), Some(old)) = (new, old) {
            let what = format!("`{released}` is an older name for `{name}`: keep only `{name}`");
            reader.fault(old.span(), what);
        }
        new.or(old)
    }

    fn find(&self, name: &str) -> Option<&'a Value<'i>> {
        let mut fields = self.table.iter();
        let found = fields.find(|(key, _)| key.get_ref().eq_ignore_ascii_case(name));
        found.map(|(_, value)| value)
    }

    pub fn need(&mut self, name: &'static str, reader: &mut Reader<'_>) -> Option<&'a Value<'i>> {
        let found = self.get(name);
        if found.is_none() {
            reader.fault(self.at(), format!("{name} is missing"));
        }
        found
    }

    /// Keys and values in the sequence of the file.
    pub fn all(&self) -> Vec<(&'a str, Range<usize>, &'a Value<'i>)> {
        let fields = self.table.iter();
        let fields = fields.map(|(key, value)| (key.get_ref().as_ref(), key.span(), value));
        let mut fields: Vec<_> = fields.collect();
        fields.sort_by_key(|(_, at, _)| at.start);
        fields
    }

    /// Notes the keys that nobody asked for, and those that differ only in case.
    pub fn end(self, reader: &mut Reader<'_>) {
        let mut seen = BTreeSet::new();
        for (key, at, _) in self.all() {
            let is_known = |known: &&str| key.eq_ignore_ascii_case(known);
            if !self.known.iter().chain(&self.released).any(is_known) {
                let known = self.known.join(", ");
                reader.fault(at, message!("terms.key", key, known));
            } else if !seen.insert(key.to_ascii_lowercase()) {
                reader.warn(
                    at,
                    format!("the key {key:?} appears twice: keys are case-insensitive"),
                );
            }
        }
    }
}
