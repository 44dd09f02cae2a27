//! Organisers' profiles: the name, logo, contact and texts that buyers see. The node that proposes one checks it.

use std::sync::Arc;

use onsale_log::v1::{OfferLanguages, PutProfile};

use super::{Map, MapRejection};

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
        self.put_profile(&PutProfile { languages, ..put.clone() })?;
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
