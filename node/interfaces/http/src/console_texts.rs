//! The console's texts as browsers load them: one JSON file for each language, and the list of those languages.

use std::sync::OnceLock;

use bytes::Bytes;
use onsale_locale::{Catalogue, Language, Languages, Translations};
use serde_json::{Value, json};

pub static CATALOGUE: Catalogue = onsale_locale::catalogue!("console", "$CARGO_MANIFEST_DIR/console/text");

const LIST: &str = "text/languages.json";

/// The languages that have a text for the console, each with its file once that has been requested.
pub struct Texts(Vec<(Language, OnceLock<Bytes>)>);

impl Texts {
    pub fn new(translations: &Translations) -> Texts {
        let languages = Languages::new(&CATALOGUE, translations);
        let translated = languages.all().iter().filter(|it| it.is_translated());
        Texts(translated.map(|it| (it.clone(), OnceLock::new())).collect())
    }

    /// Returns the path of each file below `console/`.
    pub fn names(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|(language, _)| file_name(language)).chain([LIST.to_owned()])
    }

    pub fn content(&self, name: &str) -> Option<Bytes> {
        if name == LIST {
            let list =
                self.0.iter().map(|(it, _)| json!({ "tag": it.tag(), "name": it.name(), "direction": it.direction() }));
            return Some(list.collect::<Value>().to_string().into());
        }
        let (language, file) = self.0.iter().find(|(it, _)| file_name(it) == name)?;
        // The API sends its sentences in English.
        let is_needed = |key: &str| language.tag() != "en" || !key.starts_with("detail.");
        Some(file.get_or_init(|| language.json(&is_needed).into()).clone())
    }
}

fn file_name(language: &Language) -> String {
    format!("text/{}.json", language.tag())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn built_in_languages_are_complete_and_served() {
        assert_eq!(CATALOGUE.problems(), [""; 0]);
        let texts = Texts::new(&Translations::default());
        assert_eq!(Vec::from_iter(texts.names()), ["text/en.json", "text/zh.json", LIST]);
        let read = |name: &str| serde_json::from_slice::<Value>(&texts.content(name).unwrap()).unwrap();
        assert_eq!(read("text/en.json")["sell.comma"], ", ");
        assert!(read("text/zh.json")["detail.HOLD_EXPIRED"].is_string());
        assert_eq!(read(LIST)[1]["tag"], "zh");
        assert_eq!(texts.content("text/de.json"), None);
    }
}
