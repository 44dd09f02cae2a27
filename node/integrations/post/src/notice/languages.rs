//! The texts of emails, SMS and documents.

use std::fmt;
use std::sync::{Arc, LazyLock};

use jiff::civil::DateTime;
use onsale_locale::{Catalogue, DateStyle, Translations};

pub static CATALOGUE: Catalogue = onsale_locale::catalogue!("email", "$CARGO_MANIFEST_DIR/text");

static BUILT_IN: LazyLock<Languages> = LazyLock::new(|| Languages::new(Translations::default()));

/// The languages in which a node writes. The default has the built-in ones. Cloning is cheap.
#[derive(Clone, PartialEq, Eq)]
pub struct Languages {
    all: Arc<[Language]>,
    locales: onsale_locale::Languages,
    translations: Translations,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Language {
    tag: String,
    locale: onsale_locale::Language,
}

impl Default for Languages {
    fn default() -> Self {
        BUILT_IN.clone()
    }
}

impl fmt::Debug for Languages {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.locales.all()).finish()
    }
}

impl Languages {
    /// Adds the `.ftl` and `.toml` files of a directory to the built-in languages. An empty name adds none.
    pub fn load(directory: &str) -> Result<Languages, String> {
        let translations = Translations::load(directory)?;
        translations.check(&CATALOGUE)?;
        Ok(Languages::new(translations))
    }

    fn new(translations: Translations) -> Languages {
        let locales = onsale_locale::Languages::new(&CATALOGUE, &translations);
        let all = locales.all().iter().chain(locales.regions());
        let all = Arc::from_iter(
            all.map(|locale| Language { tag: locale.tag().to_ascii_lowercase(), locale: locale.clone() }),
        );
        Languages { all, locales, translations }
    }

    /// Returns the closest language: for `de-AT` that is `de-at`, then `de`, then English.
    pub fn find(&self, tag: &str) -> &Language {
        let tag = self.locales.for_reader(tag).tag();
        self.all.iter().find(|it| it.locale.tag() == tag).unwrap_or(&self.all[0])
    }

    pub fn locales(&self) -> &onsale_locale::Languages {
        &self.locales
    }

    pub fn translations(&self) -> &Translations {
        &self.translations
    }
}

impl Language {
    /// Returns the tag in lower case.
    pub fn tag(&self) -> &str {
        &self.tag
    }

    pub fn locale(&self) -> &onsale_locale::Language {
        &self.locale
    }

    /// Returns a phrase with its placeholders as `{name}`.
    pub fn text(&self, key: &str) -> &str {
        self.locale.toml_phrase(key).unwrap_or_else(|| self.locale.text(&self.key(key)))
    }

    pub fn has(&self, key: &str) -> bool {
        self.locale.has(&self.key(key))
    }

    /// Replaces the placeholders of a phrase. Braces in the values stay as they are.
    pub fn fill(&self, key: &str, values: &[(&str, &str)]) -> String {
        self.locale.fill_with(&self.key(key), &|name| {
            let value = values.iter().find(|(it, _)| *it == name);
            debug_assert!(value.is_some(), "{key} needs {name}");
            value.map_or("", |(_, value)| *value).to_owned()
        })
    }

    /// Falls back on the phrases that are shared with the shop.
    fn key(&self, key: &str) -> String {
        if self.locale.has(key) { key.to_owned() } else { format!("common.{key}") }
    }

    pub fn labelled(&self, label: &str, value: &str) -> String {
        self.locale.labelled(label, value)
    }

    /// Joins the parts that are not empty with commas.
    pub fn list(&self, parts: &[impl AsRef<str>]) -> String {
        self.locale.list(parts)
    }

    pub fn paragraph(&self, sentences: &[impl AsRef<str>]) -> String {
        self.locale.paragraph(sentences)
    }

    /// Writes minor units as the shop does, such as `€94.00`.
    pub fn money(&self, minor: i64, currency: &str) -> String {
        let decimals = onsale_units::currency::exponent(currency).unwrap_or(0);
        self.locale.money(minor, currency, decimals)
    }

    /// Like `money`, but with the currency's code if GSM-7 lacks its sign.
    pub fn money_for_sms(&self, minor: i64, currency: &str) -> String {
        let text = self.money(minor, currency);
        if text.contains(|it: char| !it.is_ascii() && !"€£¥\u{a0}".contains(it)) {
            return self.money_with_code(minor, currency);
        }
        text
    }

    /// Writes minor units like `94.00 EUR`, for a medium that may lack the currency's sign.
    pub fn money_with_code(&self, minor: i64, currency: &str) -> String {
        match onsale_units::currency::exponent(currency) {
            Some(decimals) => format!("{} {currency}", self.locale.decimal(minor, decimals)),
            None => self.locale.number(minor),
        }
    }

    /// Writes a local time with the pattern `date.long`, `date.short` or `date.time`.
    pub fn date(&self, pattern: &str, at: DateTime) -> String {
        let style = match pattern {
            "date.long" => DateStyle::Long,
            "date.time" => DateStyle::Time,
            _ => DateStyle::Short,
        };
        self.locale.date(style, at)
    }

    /// Writes `Stalls, Row 6, Seat 18`. A label that already has a word, such as `Box 2` or `6排`, stays as it is.
    pub fn seat(&self, section: &str, row: &str, seat: &str, is_table: bool) -> String {
        self.locale().seats(section, row, [seat; 2], is_table)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn built_in_languages_are_complete() {
        assert_eq!(CATALOGUE.problems(), [""; 0]);
    }

    #[test]
    fn released_toml_file_keeps_every_phrase() {
        let all = Languages::load(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released")).unwrap();
        let tables: toml::Table = include_str!("../../tests/released/en.toml").parse().unwrap();
        for (table, phrases) in &tables {
            for (key, phrase) in phrases.as_table().unwrap() {
                assert_eq!(all.find("en").text(&format!("{table}.{key}")), phrase.as_str().unwrap());
            }
        }
        let at = jiff::civil::date(2031, 3, 1).at(0, 5, 0, 0);
        assert_eq!(all.find("").date("date.long", at), "Saturday, 1 March 2031, 00:05");
        assert_eq!(all.find("zh-Hans-CN").seat("Stalls", "6", "18", false), "Stalls，6排，18座");
    }

    #[test]
    fn seat_labels_are_not_named_twice() {
        let all = Languages::default();
        let english = all.find("en");
        assert_eq!(english.seat("Floor", "", "", false), "Floor");
        assert_eq!(english.seat("Hall", "4", "2", true), "Hall, Table 4, Seat 2");
        assert_eq!(english.seat("Hall", "Row 4", "2号", false), "Hall, Row 4, 2号");
        assert_eq!(english.seat("Hall", "VIII", "2a", false), "Hall, Row VIII, Seat 2a");
    }
}
