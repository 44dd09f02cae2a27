//! Reads language files, and writes their phrases, dates and seat names.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};
use std::{fmt, fs};

use jiff::civil::DateTime;

const ENGLISH: &str = include_str!("../../languages/en.toml");
const CHINESE: &str = include_str!("../../languages/zh.toml");
const FILE_BYTES_MAX: u64 = 256 << 10;
const DATE_PARTS: [&str; 10] = [
    "weekday",
    "day",
    "month",
    "month_short",
    "month_number",
    "year",
    "hour",
    "hour_12",
    "minute",
    "am_pm",
];

/// Phrases by `table.key`.
type Phrases = BTreeMap<String, String>;

static BUILT_IN: LazyLock<Languages> = LazyLock::new(|| {
    let all = [("en", ENGLISH), ("zh", CHINESE)].map(|(tag, source)| {
        let phrases = parse(source).expect("the built-in files are valid");
        let tag = tag.to_owned();
        (tag.clone(), Language { tag, phrases })
    });
    Languages(Arc::new(all.into()))
});

/// The languages in which a node writes. The default has English and Chinese. Cloning is cheap.
#[derive(Clone, PartialEq, Eq)]
pub struct Languages(Arc<BTreeMap<String, Language>>);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Language {
    tag: String,
    phrases: Phrases,
}

impl Default for Languages {
    fn default() -> Self {
        BUILT_IN.clone()
    }
}

impl fmt::Debug for Languages {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.0.keys()).finish()
    }
}

impl Languages {
    /// Adds the `.toml` files of a directory to the built-in languages. An empty name adds none.
    pub fn load(directory: &str) -> Result<Languages, String> {
        let mut all = Languages::default();
        if directory.is_empty() {
            return Ok(all);
        }
        let unreadable = |error: std::io::Error| {
            format!(
                "cannot read the language files in {directory}: {error}. Check `notifications.languages_dir`"
            )
        };
        let mut files = Vec::new();
        for entry in fs::read_dir(directory).map_err(unreadable)? {
            let entry = entry.map_err(unreadable)?;
            let name = normalise(&entry.file_name().to_string_lossy());
            if let Some(tag) = name
                .strip_suffix(".toml")
                .filter(|_| !name.starts_with('.'))
            {
                files.push((tag.to_owned(), entry.path()));
            }
        }
        // Each language comes after the one from which it takes its missing phrases: `en`, then `de`, then `de-at`.
        files.sort_by_key(|(tag, _)| (tag != "en", tag.clone()));
        for (tag, path) in files {
            let source = if fs::metadata(&path).is_ok_and(|file| file.len() > FILE_BYTES_MAX) {
                Err(format!("it is larger than {} KiB", FILE_BYTES_MAX >> 10))
            } else {
                fs::read_to_string(&path).map_err(|error| error.to_string())
            };
            source
                .and_then(|source| all.insert(tag, &source))
                .map_err(|reason| {
                    format!("cannot use the language file {}: {reason}", path.display())
                })?;
        }
        Ok(all)
    }

    /// Returns the closest language: for `de-AT` that is `de-at`, then `de`, then English.
    pub fn find(&self, tag: &str) -> &Language {
        let tag = normalise(tag);
        let mut tag = tag.as_str();
        loop {
            if let Some(language) = self.0.get(tag) {
                return language;
            }
            // English is always present, so the loop ends.
            tag = tag.rsplit_once('-').map_or("en", |(parent, _)| parent);
        }
    }

    fn insert(&mut self, tag: String, source: &str) -> Result<(), String> {
        // A language tag starts with a code of two or three letters, and has at most 35 characters.
        let is_tag =
            matches!(tag.find('-').unwrap_or(tag.len()), 2 | 3) && crate::text::is_name(&tag, 35);
        if !is_tag {
            return Err(
                "its name is not a language tag. Name it like de.toml or pt-BR.toml".into(),
            );
        }
        let mut phrases = self.find(&tag).phrases.clone();
        for (key, phrase) in parse(source)? {
            check(&key, &phrase)?;
            phrases.insert(key, phrase);
        }
        Arc::make_mut(&mut self.0).insert(tag.clone(), Language { tag, phrases });
        Ok(())
    }
}

impl Language {
    pub fn tag(&self) -> &str {
        &self.tag
    }

    /// Returns a phrase as it is in the file.
    pub fn text(&self, key: &str) -> &str {
        debug_assert!(self.has(key), "en.toml has no {key}");
        self.phrases.get(key).map_or("", String::as_str)
    }

    #[doc(hidden)]
    pub fn has(&self, key: &str) -> bool {
        self.phrases.contains_key(key)
    }

    /// Replaces the placeholders of a phrase. Braces in the values stay as they are.
    pub fn fill(&self, key: &str, values: &[(&str, &str)]) -> String {
        let mut parts = self.text(key).split('{');
        let mut text = parts.next().unwrap_or_default().to_owned();
        for (name, rest) in parts.filter_map(|part| part.split_once('}')) {
            let value = values.iter().find(|(it, _)| *it == name);
            debug_assert!(value.is_some(), "{key} needs {name}");
            text += value.map_or("", |(_, value)| *value);
            text += rest;
        }
        text
    }

    pub fn labelled(&self, label: &str, value: &str) -> String {
        self.fill("layout.labelled", &[("label", label), ("value", value)])
    }

    /// Joins the parts that are not empty with commas.
    pub fn list(&self, parts: &[impl AsRef<str>]) -> String {
        self.join("layout.comma", parts)
    }

    /// Joins sentences into a paragraph.
    pub fn paragraph(&self, sentences: &[impl AsRef<str>]) -> String {
        self.join("layout.space", sentences)
    }

    fn join(&self, separator: &str, parts: &[impl AsRef<str>]) -> String {
        let parts = parts.iter().map(|part| part.as_ref());
        Vec::from_iter(parts.filter(|part| !part.is_empty())).join(self.text(separator))
    }

    /// Writes a local time with the pattern `date.long`, `date.short` or `date.time`.
    pub fn date(&self, pattern: &str, at: DateTime) -> String {
        let name = |list: &str, index: i8| {
            let name = self.text(list).split(',').nth(index.unsigned_abs().into());
            name.unwrap_or_default().trim().to_owned()
        };
        // In the order of `DATE_PARTS`.
        let values = [
            name("names.weekdays", at.weekday().to_monday_zero_offset()),
            at.day().to_string(),
            name("names.months", at.month() - 1),
            name("names.months_short", at.month() - 1),
            at.month().to_string(),
            at.year().to_string(),
            format!("{:02}", at.hour()),
            // The 12-hour clock: hours 0 and 12 become 12, and 13 becomes 1.
            ((at.hour() + 11) % 12 + 1).to_string(),
            format!("{:02}", at.minute()),
            name("names.am_pm", at.hour() / 12),
        ];
        let values = DATE_PARTS
            .into_iter()
            .zip(values.iter().map(String::as_str));
        self.fill(pattern, &Vec::from_iter(values))
    }

    /// Writes `Stalls, Row 6, Seat 18`. A label that already has a word, such as `Box 2` or `6排`, stays as it is.
    pub fn seat(&self, section: &str, row: &str, seat: &str, is_table: bool) -> String {
        let name = |key: &str, label: &str| {
            let label = label.trim();
            let letters = label.chars().filter(|c| c.is_alphabetic()).count();
            // Capitals alone, as in `VIII` or `AAA`, are a number and not a word.
            let has_word = letters >= 3 && label.contains(|c: char| c.is_lowercase() || c == ' ')
                || label.contains(['排', '座', '号', '號', '桌']);
            if label.is_empty() || has_word {
                return label.to_owned();
            }
            self.fill(key, &[("label", label)])
        };
        let row = name(if is_table { "seat.table" } else { "seat.row" }, row);
        self.list(&[section.to_owned(), row, name("seat.seat", seat)])
    }
}

fn normalise(tag: &str) -> String {
    tag.trim().to_ascii_lowercase().replace('_', "-")
}

fn parse(source: &str) -> Result<Phrases, String> {
    let tables: BTreeMap<String, Phrases> =
        toml::from_str(source.trim_start_matches('\u{feff}')).map_err(|error| error.to_string())?;
    let phrases = tables.into_iter().flat_map(|(table, phrases)| {
        phrases
            .into_iter()
            .map(move |(key, phrase)| (format!("{table}.{key}"), phrase))
    });
    Ok(phrases.collect())
}

/// Returns the name after each opening brace, or `None` if the brace is not closed.
fn placeholders(phrase: &str) -> impl Iterator<Item = Option<&str>> {
    phrase
        .split('{')
        .skip(1)
        .map(|part| Some(part.split_once('}')?.0))
}

/// Checks a translation against the English phrase.
fn check(key: &str, phrase: &str) -> Result<(), String> {
    let Some(english) = BUILT_IN.find("en").phrases.get(key) else {
        return Err(format!(
            "`{key}` is not a known phrase. Use the keys of the built-in en.toml"
        ));
    };
    let count = english.split(',').count();
    if key.starts_with("names.") && phrase.split(',').count() != count {
        return Err(format!(
            "`{key}` must have {count} names, separated by commas"
        ));
    }
    let allowed = if key.starts_with("date.") {
        DATE_PARTS.to_vec()
    } else {
        placeholders(english).flatten().collect()
    };
    for name in placeholders(phrase) {
        let name = name.ok_or_else(|| format!("`{key}` has a {{ without a }}"))?;
        if !allowed.contains(&name) {
            return Err(format!(
                "`{key}` has the unknown placeholder {{{name}}}. It can use {allowed:?}"
            ));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn load(files: &[(&str, &str)]) -> Result<Languages, String> {
        let directory = tempfile::tempdir().unwrap();
        for (name, source) in files {
            fs::write(directory.path().join(name), source).unwrap();
        }
        Languages::load(directory.path().to_str().unwrap())
    }

    #[test]
    fn chinese_has_every_phrase_and_placeholder() {
        let (english, chinese) = (parse(ENGLISH).unwrap(), parse(CHINESE).unwrap());
        assert!(english.keys().eq(chinese.keys()));
        for (key, phrase) in &chinese {
            check(key, phrase).unwrap();
            let [translated, original] =
                [phrase, &english[key]].map(|text| BTreeSet::from_iter(placeholders(text)));
            assert!(translated == original || key.starts_with("date."), "{key}");
        }
    }

    #[test]
    fn missing_phrases_come_from_the_closest_language() {
        let all = load(&[
            ("de_AT.toml", "seat.seat = 'Sitz {label}'"),
            ("de.toml", "\u{feff}seat.row = 'Reihe {label}'\r\n"),
            ("en.toml", "date.time = '{hour_12}:{minute} {am_pm}'"),
            ("README.md", "not a language"),
        ])
        .unwrap();
        let seat = |tag| all.find(tag).seat("Stalls", "6", "18", false);
        assert_eq!(seat("DE-at"), "Stalls, Reihe 6, Sitz 18");
        assert_eq!(seat("de-CH"), "Stalls, Reihe 6, Seat 18");
        assert_eq!(seat("zh-Hans-CN"), "Stalls，6排，18座");
        assert_eq!(seat("fr"), "Stalls, Row 6, Seat 18");
        let at = jiff::civil::date(2031, 3, 1).at(0, 5, 0, 0);
        assert_eq!(all.find("de").date("date.time", at), "12:05 am");
        assert_eq!(
            all.find("").date("date.long", at),
            "Saturday, 1 March 2031, 00:05"
        );
    }

    #[test]
    fn invalid_file_is_refused_with_its_name() {
        for (name, source, reason) in [
            ("de.toml", "seat.rwo = 'Reihe'", "not a known phrase"),
            ("de.toml", "seat.row = '{row}'", "unknown placeholder {row}"),
            ("de.toml", "seat.row = '{label'", "without a }"),
            ("de.toml", "names.months = 'Januar'", "12 names"),
            ("german.toml", "", "not a language tag"),
        ] {
            let error = load(&[(name, source)]).unwrap_err();
            assert!(error.contains(name) && error.contains(reason), "{error}");
        }
    }

    #[test]
    fn seat_labels_are_not_named_twice() {
        let english = BUILT_IN.find("en");
        assert_eq!(english.seat("Floor", "", "", false), "Floor");
        assert_eq!(
            english.seat("Hall", "4", "2", true),
            "Hall, Table 4, Seat 2"
        );
        assert_eq!(
            english.seat("Hall", "Row 4", "2号", false),
            "Hall, Row 4, 2号"
        );
        assert_eq!(
            english.seat("Hall", "VIII", "2a", false),
            "Hall, Row VIII, Seat 2a"
        );
    }
}
