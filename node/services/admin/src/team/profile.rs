//! Reads and replaces an organiser's profile, and the languages that it offers.

use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::profile::{AvailableLanguage, LanguageChoice, OfferedLanguages, Profile};
use onsale_proto::log::v1::OfferLanguages;
use onsale_proto::log::v1::map_change::Change;
use onsale_tickets::pdf::Logo;
use onsale_units::Message;

use crate::{Admin, organiser};

impl Admin {
    pub fn read_profile(&self, owner: Option<String>, caller: &Operator) -> Answer<Profile> {
        let (organiser, map) = (organiser(owner, caller)?.unwrap_or_default(), self.map());
        Ok(map.profile(&organiser).cloned().unwrap_or_default().into())
    }

    pub async fn put_profile(&self, owner: Option<String>, profile: Profile, caller: &Operator) -> Answer<Profile> {
        let put = profile.into_stored(organiser(owner, caller)?.unwrap_or_default())?;
        if !put.logo_id.is_empty() {
            let logo = self.find_upload(&put.logo_id, caller).ok();
            let logo = logo.filter(|logo| logo.organiser == put.organiser).ok_or_else(|| {
                let reason = "logo_id: this organiser has no such upload. Upload the picture for it first";
                Problem::new(Reason::UnknownUpload, reason)
            })?;
            let logo = self.load_upload(logo).await?;
            let decoded = self.parse_for(&put.organiser, move || Logo::decode(&logo.content)).await?;
            decoded.map_err(|error| Problem::bad_request(Message::from(error).prefixed("logo_id")))?;
        }
        self.change_for_organiser(&put.organiser, Change::PutProfile(put.clone())).await?;
        Ok(put.into())
    }

    pub fn read_offered_languages(&self, owner: Option<String>, caller: &Operator) -> Answer<OfferedLanguages> {
        let organiser = organiser(owner, caller)?.unwrap_or_default();
        Ok(self.with_available_languages(self.map().offered_languages(&organiser)))
    }

    pub async fn offer_languages(
        &self,
        owner: Option<String>,
        choice: LanguageChoice,
        caller: &Operator,
    ) -> Answer<OfferedLanguages> {
        let organiser = organiser(owner, caller)?.unwrap_or_default();
        let (known, mut languages) = (self.languages(), Vec::<String>::new());
        for typed in choice.offered.iter().map(|tag| tag.trim()).filter(|tag| !tag.is_empty()) {
            let language = known.closest(typed).ok_or_else(|| {
                let tags = Vec::from_iter(known.all().iter().map(|it| it.tag())).join(", ");
                Problem::bad_request(format!(
                    "offered: there is no language {typed:?}. Choose from {tags}, or ask the operator to add its language file"
                ))
            })?;
            if !languages.iter().any(|tag| tag == language.tag()) {
                languages.push(language.tag().to_owned());
            }
        }
        let offer = OfferLanguages { organiser: organiser.clone(), languages: languages.clone() };
        self.change_for_organiser(&organiser, Change::OfferLanguages(offer)).await?;
        Ok(self.with_available_languages(languages))
    }

    fn with_available_languages(&self, offered: Vec<String>) -> OfferedLanguages {
        let available = self
            .languages()
            .all()
            .iter()
            .map(|language| AvailableLanguage { tag: language.tag().to_owned(), name: language.name().to_owned() });
        OfferedLanguages { offered, available: available.collect() }
    }
}
