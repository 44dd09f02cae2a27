//! The languages and their texts. The key of a text is its file's stem and its TOML key, such as `core.search`.

use std::collections::HashMap;
use std::sync::LazyLock;

type Files = &'static [(&'static str, &'static str)];
type Texts = HashMap<String, String>;

const LANGUAGES: &[(&str, Files)] = include!(concat!(env!("OUT_DIR"), "/text.rs"));

static TEXTS: LazyLock<Vec<Texts>> =
    LazyLock::new(|| LANGUAGES.iter().map(|(_, files)| parse(files)).collect());

/// One of the directories in `text/`. The default is English.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Language(usize);

impl Language {
    pub fn all() -> impl Iterator<Item = Language> {
        (0..LANGUAGES.len()).map(Language)
    }

    pub fn from_code(code: &str) -> Option<Language> {
        Language::all().find(|language| language.code().eq_ignore_ascii_case(code))
    }

    /// Returns the best language for an `Accept-Language` header.
    pub fn preferred(header: &str) -> Language {
        let mut best = (Language::default(), 0.0);
        for (tag, weight) in weighted(header) {
            if let Some(language) = Language::all().find(|language| language.matches(tag))
                && weight > best.1
            {
                best = (language, weight);
            }
        }
        best.0
    }

    pub fn code(self) -> &'static str {
        LANGUAGES[self.0].0
    }

    /// Returns whether a tag, such as `zh-CN`, is a variant of this language.
    pub fn matches(self, tag: &str) -> bool {
        tag.split('-')
            .next()
            .is_some_and(|code| code.eq_ignore_ascii_case(self.code()))
    }

    pub fn text(self, key: &str) -> Option<&'static str> {
        TEXTS[self.0].get(key).map(String::as_str)
    }
}

/// Splits a header such as `en, zh;q=0.8` into its values and their weights.
pub fn weighted(header: &str) -> impl Iterator<Item = (&str, f32)> {
    header.split(',').map(|item| {
        let (value, parameter) = item.split_once(';').unwrap_or((item, ""));
        let weight = parameter
            .trim()
            .strip_prefix("q=")
            .and_then(|weight| weight.parse().ok());
        (value.trim(), weight.unwrap_or(1.0))
    })
}

/// Replaces each `{name}` in a text. Braces in the values stay as they are.
pub fn fill(text: &str, value_of: &dyn Fn(&str) -> String) -> String {
    let (mut filled, mut rest) = (String::new(), text);
    while let Some((before, after)) = rest.split_once('{')
        && let Some((name, after)) = after.split_once('}')
    {
        filled += before;
        filled += &value_of(name);
        rest = after;
    }
    filled + rest
}

fn parse(files: Files) -> Texts {
    let mut texts = Texts::new();
    for (name, content) in files {
        let mut table: toml::Table = content
            .parse()
            .unwrap_or_else(|error| panic!("{name}: {error}"));
        // Any file may explain the engine's error reasons.
        if let Some(refusals) = table.remove("refusal") {
            flatten("refusal".into(), refusals, &mut texts);
        }
        let stem = name.trim_end_matches(".toml");
        flatten(stem.into(), toml::Value::Table(table), &mut texts);
    }
    texts
}

fn flatten(key: String, value: toml::Value, texts: &mut Texts) {
    match value {
        toml::Value::Table(table) => {
            for (name, value) in table {
                flatten(format!("{key}.{name}"), value, texts);
            }
        }
        toml::Value::String(text) => {
            texts.insert(key, text);
        }
        _ => panic!("{key} is not a string"),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    use super::*;

    #[test]
    fn languages_have_the_same_keys_and_placeholders() {
        let outline = |texts: &Texts| {
            let mut outline: BTreeSet<String> = texts.keys().cloned().collect();
            for (key, text) in texts {
                let placeholders = text.split('{').skip(1);
                let names = placeholders.filter_map(|rest| rest.split('}').next());
                // A singular may spell its number out.
                let required = names.filter(|name| *name != "n" || !key.ends_with(".one"));
                outline.extend(required.map(|name| format!("{key} {name}")));
            }
            outline
        };
        for texts in TEXTS.iter() {
            assert_eq!(&outline(texts) ^ &outline(&TEXTS[0]), BTreeSet::new());
        }
    }

    /// Returns the literal translation keys in the sources under `path` that have no English text.
    fn missing_keys(path: &Path) -> Vec<String> {
        if path.is_dir() {
            return path
                .read_dir()
                .unwrap()
                .flat_map(|entry| missing_keys(&entry.unwrap().path()))
                .collect();
        }
        let source = std::fs::read_to_string(path).unwrap();
        let mut keys = Vec::new();
        for (method, suffix) in [("t", ""), ("tf", ""), ("tn", ".one"), ("tn", ".other")] {
            for call in source.split(&format!(".{method}(")).skip(1) {
                let literal = call
                    .trim_start()
                    .strip_prefix('"')
                    .and_then(|rest| rest.split('"').next());
                keys.extend(literal.map(|key| format!("{key}{suffix}")));
            }
        }
        keys.retain(|key| !TEXTS[0].contains_key(key));
        keys
    }

    #[test]
    fn keys_in_the_sources_exist() {
        let missing = missing_keys(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"));
        assert!(missing.is_empty(), "{missing:?}");
    }

    #[test]
    fn preference_follows_the_weights() {
        let headers = ["", "de", "ZH-tw,en", "de, en;q=0.5, zh; q=0.8", "zh;q=0"];
        assert_eq!(
            headers.map(|header| Language::preferred(header).code()),
            ["en", "en", "zh", "zh", "en"]
        );
    }

    #[test]
    fn values_are_not_filled_again() {
        assert_eq!(
            fill("{a} and {b}", &|name| format!("{{b}}{name}")),
            "{b}a and {b}b"
        );
    }
}
