//! An organiser's country and terms of sale as they were when a buyer ordered.

use std::sync::Arc;

use onsale_log::v1::{PutProfile, SaleTerms};
use onsale_map::Map;
use onsale_units::country::Country;

/// It shares the profile with the map, so it is cheap to make.
#[derive(Clone, Debug, Default)]
pub struct TermsHistory(Option<Arc<PutProfile>>);

impl TermsHistory {
    pub fn of(map: &Map, organiser: &str) -> TermsHistory {
        TermsHistory(map.profiles.get(organiser).map(|profile| Arc::clone(&profile.0)))
    }

    /// Returns the terms in the language nearest to the buyer's. They are empty if there were none, or if they are no
    /// longer kept.
    pub fn text_at(&self, at_ms: u64, language: &str) -> &str {
        let Some(current) = &self.0 else {
            return "";
        };
        let texts = self.replaced_after(at_ms).map_or(&current.texts, |it| &it.texts);
        super::nearest_text(texts, language, |it| &it.terms)
    }

    /// An organiser that had named no country is taken to have been where it is now.
    pub fn country_at(&self, at_ms: u64) -> Option<Country> {
        let then =
            self.replaced_after(at_ms).and_then(|it| Country::of_seller(&it.country, &it.address, &it.vat_number));
        then.or_else(|| self.0.as_ref().and_then(|it| Country::of_seller(&it.country, &it.address, &it.vat_number)))
    }

    fn replaced_after(&self, at_ms: u64) -> Option<&SaleTerms> {
        self.0.as_ref()?.earlier_terms.iter().find(|it| at_ms < it.until_ms)
    }
}
