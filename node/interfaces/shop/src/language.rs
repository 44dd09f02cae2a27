//! The languages of the shop's URLs, and the choice among them. The texts are the Fluent files in `text/`, in which the
//! key `core.search` has the ID `shop-core-search`.

use std::sync::OnceLock;

use onsale_locale::{Catalogue, Languages, Translations, canonical_tag, weighted};
use onsale_proto::channel::v1::GetProfileResponse as Profile;

pub static CATALOGUE: Catalogue = onsale_locale::catalogue!("shop", "$CARGO_MANIFEST_DIR/text");

static LANGUAGES: OnceLock<Languages> = OnceLock::new();

/// Enough for a language, a script and a region.
const TAG_BYTES_MAX: usize = 12;

/// Gives the operator's language files to all shops of this process. Call it before the first one starts.
pub fn install_translations(translations: &Translations) {
    let _already_set = LANGUAGES.set(Languages::new(&CATALOGUE, translations));
}

pub fn languages() -> &'static Languages {
    LANGUAGES.get_or_init(|| Languages::new(&CATALOGUE, &Translations::default()))
}

/// A built-in language, or one of the operator's. The default is English.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Language(&'static onsale_locale::Language);

impl Default for Language {
    fn default() -> Language {
        Language(&languages().all()[0])
    }
}

impl Language {
    /// Includes the regional variants. Each has its own URLs, so no cached page depends on a header.
    pub fn all() -> impl Iterator<Item = Language> {
        languages().all().iter().chain(languages().regions()).map(Language)
    }

    /// Returns whether this is an offered language, or a built-in region of it.
    pub(crate) fn belongs_to(self, offered: Language) -> bool {
        self == offered || languages().find(self.code()) == offered.0
    }

    pub fn from_code(code: &str) -> Option<Language> {
        Language::all().find(|language| language.code().eq_ignore_ascii_case(code))
    }

    /// Returns an organiser's languages, of which the first is its default. Without a choice that this instance can
    /// serve, they are all that have texts for the shop.
    pub fn offered(profile: &Profile) -> Vec<Language> {
        let mut offered: Vec<_> = profile.languages.iter().filter_map(|tag| Language::from_code(tag)).collect();
        if offered.is_empty() {
            let translated = languages().all().iter().filter(|it| it.is_translated());
            offered.extend(translated.map(Language));
        }
        offered
    }

    /// Returns the best of an organiser's languages for an `Accept-Language` header.
    pub fn preferred(header: &str, profile: &Profile) -> Language {
        let offered = Language::offered(profile);
        let is_offered = |language: &onsale_locale::Language| offered.iter().any(|it| it.0 == language);
        let best = languages().negotiate(header, &is_offered).map(Language);
        let best = best.or(offered.first().copied()).unwrap_or_default();
        by_preference(header)
            .find(|tag| best.matches(tag))
            .and_then(Language::from_code)
            .filter(|region| region.belongs_to(best))
            .unwrap_or(best)
    }

    /// Returns the tag in which to write to somebody who reads a page in this language. Their browser adds the region,
    /// or names a language that they prefer and that only the emails have.
    pub fn reader_tag(self, header: &str) -> String {
        let mut is_first_choice = true;
        for tag in by_preference(header) {
            let Some(closest) = languages().closest(tag) else {
                continue;
            };
            if (closest == self.0 || (is_first_choice && !closest.is_translated()))
                && let Some(tag) = canonical_tag(tag).filter(|it| it.len() <= TAG_BYTES_MAX)
            {
                return tag;
            }
            is_first_choice = false;
        }
        self.code().to_owned()
    }

    pub(crate) fn locale(self) -> &'static onsale_locale::Language {
        self.0
    }

    /// Returns the language that the shop's own texts are in.
    pub(crate) fn of_texts(self) -> &'static onsale_locale::Language {
        if self.0.is_translated() { self.0 } else { Language::default().0 }
    }

    pub fn code(self) -> &'static str {
        self.0.tag()
    }

    /// Returns whether a tag, such as `zh-CN`, is a variant of this language.
    pub fn matches(self, tag: &str) -> bool {
        primary(tag).eq_ignore_ascii_case(primary(self.code()))
    }

    pub fn text(self, key: &str) -> Option<&'static str> {
        self.0.get(key)
    }
}

/// Returns whether a path's first segment has the form of a language. A link outlives the file of its language.
pub(crate) fn is_prefix(segment: &str) -> bool {
    canonical_tag(segment).is_some()
}

fn primary(tag: &str) -> &str {
    tag.split(['-', '_']).next().unwrap_or_default()
}

fn by_preference(header: &str) -> impl Iterator<Item = &str> {
    let mut tags: Vec<_> = weighted(header).take(32).filter(|(_, weight)| *weight > 0.0).collect();
    tags.sort_by(|(_, a), (_, b)| b.total_cmp(a));
    tags.into_iter().map(|(tag, _)| tag)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn every_language_has_every_text() {
        static DRAW_PAGE: Catalogue = onsale_locale::catalogue!("place", "$CARGO_MANIFEST_DIR/../assets/place/text");
        assert_eq!(CATALOGUE.problems(), [""; 0]);
        assert_eq!(DRAW_PAGE.problems(), [""; 0]);
        for code in ["de", "es", "fr", "ja"] {
            let note = Language::from_code(code).unwrap().text("core.translation_note");
            assert!(note.is_some_and(|note| !note.is_empty()), "{code}");
        }
    }

    /// Returns the literal translation keys in the sources under `path` that have no English text.
    fn missing_keys(path: &Path) -> Vec<String> {
        if path.is_dir() {
            return path.read_dir().unwrap().flat_map(|entry| missing_keys(&entry.unwrap().path())).collect();
        }
        let source = std::fs::read_to_string(path).unwrap();
        let mut keys = Vec::new();
        for method in ["t", "tf", "tn", "tf_time", "invalid"] {
            for call in source.split(&format!(".{method}(")).skip(1) {
                let literal = call.trim_start().strip_prefix('"').and_then(|rest| rest.split('"').next());
                keys.extend(literal.map(str::to_owned));
            }
        }
        keys.retain(|key| Language::default().text(key).is_none());
        keys
    }

    #[test]
    fn keys_in_the_sources_exist() {
        let missing = missing_keys(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"));
        assert!(missing.is_empty(), "{missing:?}");
    }

    #[test]
    fn preference_follows_the_weights_among_the_offered_languages() {
        for (header, offered, expected) in [
            ("", "", "en"),
            ("ZH-tw,en", "", "zh"),
            ("it, en;q=0.5, zh; q=0.8", "", "zh"),
            ("zh;q=0", "", "en"),
            ("fr-CH, en;q=0.5", "de en", "en"),
            ("fr-CH", "de en", "de"),
            ("fr-FR", "tlh", "fr"),
            ("fr-CA, de-ch;q=0.5", "de en", "de-CH"),
            ("en-GB, en-US;q=0.9", "", "en"),
        ] {
            let profile =
                Profile { languages: offered.split_whitespace().map(String::from).collect(), ..Profile::default() };
            assert_eq!(Language::preferred(header, &profile).code(), expected, "{header}");
        }
    }

    #[test]
    fn emails_have_the_language_of_the_page_and_the_region_of_the_browser() {
        let german = Language::from_code("de").unwrap();
        let headers = ["", "de-at,de;q=0.9", "en-US, de-CH;q=0.5", "fr", "it", "de-<b>"];
        assert_eq!(headers.map(|header| german.reader_tag(header)), ["de", "de-AT", "de-CH", "de", "de", "de"]);
    }
}
