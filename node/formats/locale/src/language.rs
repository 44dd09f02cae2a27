//! One language of a catalogue: its texts with their fallbacks, and its formats.

use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::hash::{Hash, Hasher};
use std::sync::{Arc, OnceLock};

use jiff::civil::DateTime;

use crate::catalogue::{COMMON, Catalogue};
use crate::formats::{DateStyle, Formats};
use crate::message::{Message, Texts};
use crate::tag::{self, ENGLISH};
use crate::toml_file::DatePhrases;
use crate::translations::{File, Translations};

/// The built-in English is British, whereas CLDR's `en` is American.
const ENGLISH_DATES: &str = "en-GB";
/// Room for the values of most texts.
const VALUE_BYTES: usize = 24;

/// A reader's language. The default is English with only the common texts. Cloning is cheap.
#[derive(Clone)]
#[non_exhaustive]
pub struct Language(Arc<Inner>);

struct Inner {
    tag: String,
    catalogue: &'static Catalogue,
    /// Where a text is looked for, in order.
    sources: Vec<Source>,
    is_translated: bool,
    date_locale: String,
    date_phrases: DatePhrases,
    formats: OnceLock<Formats>,
}

#[derive(PartialEq)]
enum Source {
    Operator(Arc<File>),
    BuiltIn(String),
}

impl Source {
    fn texts(&self, catalogue: &'static Catalogue) -> Option<&Texts> {
        match self {
            Source::Operator(file) => file.texts.get(catalogue.prefix),
            Source::BuiltIn(tag) => catalogue.texts(tag),
        }
    }
}

impl Language {
    pub(crate) fn new(tag: &str, catalogue: &'static Catalogue, translations: &Translations) -> Language {
        let mut sources = Vec::new();
        let (mut date_phrases, mut has_toml) = (DatePhrases::default(), false);
        for fallback in tag::fallbacks(tag) {
            // The date patterns of `en.toml` also apply to the languages that other TOML files add, except Chinese.
            let uses_dates = tag::base(fallback) == tag::base(tag) || (has_toml && tag::base(tag) != "zh");
            for file in translations.0.iter().filter(|file| file.tag == fallback) {
                sources.push(Source::Operator(Arc::clone(file)));
                if let Some(phrases) = file.date_phrases.as_ref().filter(|_| uses_dates) {
                    has_toml = true;
                    for (key, phrase) in &phrases.0 {
                        date_phrases.0.entry(key.clone()).or_insert_with(|| phrase.clone());
                    }
                }
            }
            sources.push(Source::BuiltIn(fallback.to_owned()));
        }
        let mut own = translations.0.iter().filter(|file| file.tag == tag);
        let date_locale = own.find_map(|file| file.date_locale.as_deref());
        let usual = if tag == ENGLISH { ENGLISH_DATES } else { tag };
        let is_own = |other: &str| tag::base(other) == tag::base(tag);
        let is_translated = sources.iter().any(|source| match source {
            Source::Operator(file) => is_own(&file.tag) && file.texts.contains_key(catalogue.prefix),
            Source::BuiltIn(tag) => is_own(tag) && catalogue.tags().into_iter().any(|other| other == tag),
        });
        Language(Arc::new(Inner {
            tag: tag.to_owned(),
            catalogue,
            sources,
            is_translated,
            date_locale: date_locale.unwrap_or(usual).to_owned(),
            date_phrases,
            formats: OnceLock::new(),
        }))
    }

    /// Returns the tag in its usual spelling, such as `pt-BR`.
    pub fn tag(&self) -> &str {
        &self.0.tag
    }

    /// Returns the language's own name for itself.
    pub fn name(&self) -> &str {
        &self.formats().name
    }

    /// Returns `ltr` or `rtl`.
    pub fn direction(&self) -> &'static str {
        match self.0.date_phrases.0.get("layout.direction") {
            Some(direction) if direction.eq_ignore_ascii_case("rtl") => "rtl",
            _ => self.formats().direction(),
        }
    }

    /// Returns whether any text of the catalogue exists in this language.
    pub fn is_translated(&self) -> bool {
        self.0.is_translated
    }

    pub fn has(&self, key: &str) -> bool {
        self.message(key).is_some()
    }

    /// Returns a text's default variant, with any placeholders as `{name}`.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.message(key).map(|(_, message)| message.plain.as_str())
    }

    /// Like `get`, for a key that must exist.
    pub fn text(&self, key: &str) -> &str {
        let text = self.get(key);
        debug_assert!(text.is_some(), "there is no text {key}");
        text.unwrap_or_default()
    }

    /// Fills in the placeholders of a text. Braces in the values stay as they are.
    pub fn fill(&self, key: &str, values: &[(&str, &dyn Display)]) -> String {
        self.write(key, None, &|name| value(values, name))
    }

    pub fn fill_with(&self, key: &str, value_of: &dyn Fn(&str) -> String) -> String {
        self.write(key, None, value_of)
    }

    /// Like `fill`, with a count for `$n`.
    pub fn plural(&self, key: &str, n: u64, values: &[(&str, &dyn Display)]) -> String {
        self.write(key, Some(n), &|name| match name {
            "n" => self.formats().decimal(n.into(), 0),
            name => value(values, name),
        })
    }

    /// Returns the catalogue's keys in alphabetical order.
    pub fn keys(&self) -> Vec<&str> {
        let keys = self.0.catalogue.texts(ENGLISH).into_iter().flat_map(|texts| texts.messages.keys());
        Vec::from_iter(BTreeSet::from_iter(keys.map(String::as_str)))
    }

    /// Exports texts as a JSON object by key.
    ///
    /// A text is a string or a list of parts. A part is a string, a placeholder `["name"]`, or a selector
    /// `["name", {"one": text, "*": text}, "tag of its plural rules"]`.
    pub fn json(&self, is_wanted: &dyn Fn(&str) -> bool) -> String {
        let mut all = serde_json::Map::new();
        for key in self.keys() {
            if is_wanted(key)
                && let Some((texts, message)) = self.message(key)
            {
                all.insert(key.to_owned(), texts.json(&message.parts));
            }
        }
        // With this escape, the result cannot end a script element.
        serde_json::Value::Object(all).to_string().replace('<', "\\u003c")
    }

    /// Writes minor units exactly, such as `€1,136.60`.
    pub fn money(&self, minor: i64, currency: &str, decimals: u32) -> String {
        self.formats().money(minor, currency, decimals)
    }

    pub fn decimal(&self, minor: i64, decimals: u32) -> String {
        self.formats().decimal(minor.into(), decimals)
    }

    pub fn number(&self, n: i64) -> String {
        self.decimal(n, 0)
    }

    /// Writes parts per million as a percentage without its sign, such as `7.5`.
    pub fn percentage(&self, ppm: u32) -> String {
        let (mut value, mut decimals) = (ppm, 4);
        while decimals > 0 && value.is_multiple_of(10) {
            (value, decimals) = (value / 10, decimals - 1);
        }
        self.decimal(value.into(), decimals)
    }

    /// Writes a local time.
    pub fn date(&self, style: DateStyle, at: DateTime) -> String {
        let pattern = match style {
            DateStyle::Long => Some("date.long"),
            DateStyle::Short => Some("date.short"),
            DateStyle::Time => Some("date.time"),
            _ => None,
        };
        match pattern.filter(|_| self.0.date_phrases.has_dates()) {
            Some(pattern) => self.0.date_phrases.write(self.tag(), pattern, at),
            None => self.formats().date(style, at).unwrap_or_else(|| at.to_string()),
        }
    }

    /// Returns a phrase that only TOML files have, such as `names.months`.
    pub fn toml_phrase(&self, key: &str) -> Option<&str> {
        match key {
            "layout.direction" => Some(self.direction()),
            key => self.0.date_phrases.get(self.tag(), key),
        }
    }

    pub fn labelled(&self, label: &str, value: &str) -> String {
        self.fill("common.layout.labelled", &[("label", &label), ("value", &value)])
    }

    /// Joins the parts that are not empty with commas.
    pub fn list(&self, parts: &[impl AsRef<str>]) -> String {
        self.join("common.layout.comma", parts)
    }

    pub fn paragraph(&self, sentences: &[impl AsRef<str>]) -> String {
        self.join("common.layout.space", sentences)
    }

    fn join(&self, separator: &str, parts: &[impl AsRef<str>]) -> String {
        let parts = parts.iter().map(|part| part.as_ref());
        Vec::from_iter(parts.filter(|part| !part.is_empty())).join(self.text(separator))
    }

    fn write(&self, key: &str, count: Option<u64>, value_of: &dyn Fn(&str) -> String) -> String {
        let (found, mut text) = (self.message(key), String::new());
        debug_assert!(found.is_some(), "there is no text {key}");
        if let Some((texts, message)) = found {
            text.reserve(message.plain.len() + VALUE_BYTES);
            texts.write(&message.parts, count, value_of, &mut text);
        }
        text
    }

    fn message(&self, key: &str) -> Option<(&Texts, &Message)> {
        if key.contains('-') {
            return self.message(&key.replace('-', "."));
        }
        let common = key.strip_prefix("common.").and_then(|key| self.message_in(&COMMON, key));
        common.or_else(|| self.message_in(self.0.catalogue, key))
    }

    fn message_in(&self, catalogue: &'static Catalogue, key: &str) -> Option<(&Texts, &Message)> {
        self.0.sources.iter().find_map(|source| {
            let texts = source.texts(catalogue)?;
            Some((texts, texts.messages.get(key)?))
        })
    }

    fn formats(&self) -> &Formats {
        self.0.formats.get_or_init(|| Formats::new(&self.0.tag, &self.0.date_locale))
    }
}

fn value(values: &[(&str, &dyn Display)], name: &str) -> String {
    values.iter().find(|(other, _)| *other == name).map_or_else(String::new, |(_, value)| value.to_string())
}

impl Default for Language {
    fn default() -> Language {
        Language::new(ENGLISH, &COMMON, &Translations::default())
    }
}

impl PartialEq for Language {
    fn eq(&self, other: &Language) -> bool {
        // The sources start with the language's own tag.
        self.0.catalogue.prefix == other.0.catalogue.prefix && self.0.sources == other.0.sources
    }
}

impl Eq for Language {}

impl Hash for Language {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.tag().hash(state);
    }
}

impl fmt::Debug for Language {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.tag(), f)
    }
}
