//! An organiser as buyers see it, read from the cluster map.

pub mod terms;

use onsale_log::v1::{ProfileText, PutProfile, PutUpload};
use onsale_map::Map;
use onsale_units::country::Country;

use self::terms::TermsHistory;

/// Any field may be empty.
#[derive(Clone, Debug, Default)]
pub struct Profile {
    pub name: String,
    pub color: String,
    pub email: String,
    pub phone: String,
    pub website: String,
    pub address: String,
    /// The chosen country, or else the one that the address or the VAT number names.
    pub country: Option<Country>,
    pub vat_number: String,
    pub logo: Option<PutUpload>,
    pub terms: TermsHistory,
    texts: Vec<ProfileText>,
}

impl Profile {
    /// Returns the profile of an event's organiser. An organiser that has none is shown by its name alone.
    pub fn of(map: &Map, organiser: &str) -> Profile {
        let mut profile = Profile::listed(map, organiser);
        profile.logo = profile.logo.and_then(|logo| map.upload(&logo.id).cloned());
        profile
    }

    /// Works like `of`, but does not read the logo's file.
    pub fn listed(map: &Map, organiser: &str) -> Profile {
        let empty = PutProfile::default();
        let stored = map.profile(organiser).unwrap_or(&empty);
        Profile {
            name: if stored.name.is_empty() { organiser.to_owned() } else { stored.name.clone() },
            color: stored.color.clone(),
            email: stored.email.clone(),
            phone: stored.phone.clone(),
            website: stored.website.clone(),
            country: Country::of_seller(&stored.country, &stored.address, &stored.vat_number),
            address: stored.address.clone(),
            vat_number: stored.vat_number.clone(),
            logo: map.upload_entry(&stored.logo_id).cloned(),
            terms: TermsHistory::of(map, organiser),
            texts: stored.texts.clone(),
        }
    }

    pub fn message(&self, language: &str) -> &str {
        self.text(language, |text| &text.message)
    }

    pub fn footer(&self, language: &str) -> &str {
        self.text(language, |text| &text.footer)
    }

    /// Returns a text in the language whose tag best matches the buyer's, falling back to English, then to any.
    pub fn text(&self, language: &str, field: fn(&ProfileText) -> &str) -> &str {
        nearest_text(&self.texts, language, field)
    }
}

fn nearest_text<'a>(texts: &'a [ProfileText], language: &str, field: fn(&ProfileText) -> &str) -> &'a str {
    let shared_subtags = |wanted: &str, tag: &str| {
        let parts = wanted.trim().split(['-', '_']).zip(tag.split('-'));
        parts.take_while(|(a, b)| a.eq_ignore_ascii_case(b)).count()
    };
    // `max_by_key` returns the last of equal items, so reversing prefers `zh` to `zh-hant`.
    let candidates = texts.iter().rev().filter(|it| !field(it).is_empty());
    let score = |tag: &str| (shared_subtags(language, tag), shared_subtags("en", tag));
    let best = candidates.max_by_key(|text| score(&text.language));
    best.map_or("", field)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_fall_back_to_the_nearest_language() {
        let mut profile = Profile::of(&Map::default(), "Opera");
        assert_eq!((profile.name.as_str(), profile.message("en")), ("Opera", ""));
        let text = |language: &str| ProfileText {
            language: language.into(),
            message: language.into(),
            ..ProfileText::default()
        };
        profile.texts = ["de", "en-gb", "zh", "zh-hant"].map(text).into();
        profile.texts[0].footer = "Danke".into();
        let found = ["zh_CN", "zh-Hant-TW", "DE", "fr", ""].map(|language| profile.message(language));
        assert_eq!(found, ["zh", "zh-hant", "de", "en-gb", "en-gb"]);
        assert_eq!(profile.footer("zh"), "Danke");
    }
}
