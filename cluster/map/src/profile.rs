//! Organisers' profiles: the name, logo, contact and texts that buyers see. The node that proposes one checks it.

use std::sync::Arc;

use onsale_log::v1::{OfferLanguages, ProfileText, PutProfile, SaleTerms};
use prost::Message as _;

use super::{Map, MapRejection};

/// The most that one profile keeps of the terms that it has replaced.
const EARLIER_TERMS_MAX: usize = 50;
const EARLIER_TERMS_BYTES_MAX: usize = 400_000;

/// An organiser's profile. Versions of the map share it.
#[derive(Clone, Debug, PartialEq)]
pub struct Profile(pub Arc<PutProfile>);

// The message has no floating-point field.
impl Eq for Profile {}

impl Map {
    /// Returns an organiser's profile. The empty name stands for events without an organiser.
    pub fn profile(&self, organiser: &str) -> Option<&PutProfile> {
        self.profiles.get(organiser).map(|profile| &*profile.0)
    }

    /// Returns the languages that an organiser has chosen to offer, with its default first.
    pub fn offered_languages(&self, organiser: &str) -> Vec<String> {
        self.profile(organiser).map_or_else(Vec::new, |profile| profile.languages.clone())
    }

    pub(super) fn offer_languages(&mut self, offer: &OfferLanguages) -> Result<(), MapRejection> {
        let profile = PutProfile {
            organiser: offer.organiser.clone(),
            languages: offer.languages.clone(),
            ..self.profile(&offer.organiser).cloned().unwrap_or_default()
        };
        self.put_profile(&profile)
    }

    pub(super) fn change_profile(&mut self, put: &PutProfile) -> Result<(), MapRejection> {
        let languages = self.offered_languages(&put.organiser);
        let mut new = PutProfile { changed_at_ms: 0, earlier_terms: Vec::new(), ..put.clone() };
        // A deleted profile keeps nothing.
        if new != (PutProfile { organiser: put.organiser.clone(), ..PutProfile::default() }) {
            new.earlier_terms = earlier_terms(self.profile(&put.organiser), put);
        }
        self.put_profile(&PutProfile { languages, ..new })?;
        self.note_upload_shown(&put.logo_id);
        Ok(())
    }

    pub(super) fn put_profile(&mut self, put: &PutProfile) -> Result<(), MapRejection> {
        let owner = self.upload_entry(&put.logo_id).map(|logo| &logo.organiser);
        if !put.logo_id.is_empty() && owner != Some(&put.organiser) {
            return Err(MapRejection::UnknownUpload);
        }
        let empty = PutProfile { organiser: put.organiser.clone(), ..PutProfile::default() };
        if *put == empty {
            self.profiles.remove(&put.organiser);
        } else {
            let profile = Profile(Arc::new(put.clone()));
            self.profiles.insert(put.organiser.clone(), profile);
        }
        Ok(())
    }
}

fn sale_terms(profile: &PutProfile) -> SaleTerms {
    let texts = profile.texts.iter().filter(|it| !it.terms.is_empty()).map(|it| ProfileText {
        language: it.language.clone(),
        terms: it.terms.clone(),
        ..ProfileText::default()
    });
    let mut terms = SaleTerms { country: profile.country.clone(), texts: texts.collect(), ..SaleTerms::default() };
    if terms.country.is_empty() {
        (terms.address, terms.vat_number) = (profile.address.clone(), profile.vat_number.clone());
    }
    terms
}

/// Returns the terms that earlier buyers have accepted, once `new` has replaced `old`.
fn earlier_terms(old: Option<&PutProfile>, new: &PutProfile) -> Vec<SaleTerms> {
    let mut all = old.map_or_else(Vec::new, |it| it.earlier_terms.clone());
    let replaced = old.map(sale_terms).unwrap_or_default();
    // A change from before log level 5 has no time.
    if new.changed_at_ms == 0 || replaced == sale_terms(new) {
        return all;
    }
    // The clocks of two proposers may differ.
    let until_ms = all.last().map_or(0, |it| it.until_ms).max(new.changed_at_ms);
    all.push(SaleTerms { until_ms, ..replaced });
    let bytes = |all: &[SaleTerms]| all.iter().map(|it| it.encoded_len()).sum::<usize>();
    while all.len() > 1 && (all.len() > EARLIER_TERMS_MAX || bytes(&all) > EARLIER_TERMS_BYTES_MAX) {
        // An empty entry stands for the forgotten ones, so that their buyers never get later terms.
        let oldest = all.remove(0);
        let blank = |until_ms| SaleTerms { until_ms, ..SaleTerms::default() };
        if oldest != blank(oldest.until_ms) {
            all.insert(0, blank(oldest.until_ms));
        } else if let Some(next) = all.first_mut() {
            *next = blank(next.until_ms);
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replaced_terms_are_kept_within_a_limit_until_the_profile_is_deleted() {
        let mut map = Map::default();
        let mut change = |changed_at_ms: u64, terms: &str| {
            let texts = vec![ProfileText { language: "en".into(), terms: terms.into(), ..ProfileText::default() }];
            map.change_profile(&PutProfile { changed_at_ms, texts, ..PutProfile::default() }).unwrap();
            let earlier = map.profile("").unwrap().earlier_terms.iter();
            Vec::from_iter(earlier.map(|it| (it.until_ms, it.texts.first().map_or(0, |text| text.terms.len()))))
        };
        assert_eq!(change(0, "a"), []);
        assert_eq!(change(10, "bb"), [(10, 1)]);
        assert_eq!(change(20, "bb"), [(10, 1)]);
        assert_eq!(change(5, &"c".repeat(199_000)), [(10, 1), (10, 2)]);
        change(30, &"d".repeat(199_001));
        change(40, &"e".repeat(199_002));
        assert_eq!(change(50, "f"), [(30, 0), (40, 199_001), (50, 199_002)]);
        map.change_profile(&PutProfile { changed_at_ms: 60, ..PutProfile::default() }).unwrap();
        assert!(map.profile("").is_none());
    }
}
