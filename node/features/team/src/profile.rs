//! Reads and replaces an organiser's profile, and the languages that it offers.

use onsale_admin::caller::organiser;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::team::profile::{GetOfferedLanguages, GetProfile, SetOfferedLanguages, SetProfile};
use onsale_api::problem::{Problem, Reason};
use onsale_api::profile::{AvailableLanguage, OfferedLanguages, Profile};
use onsale_core::features::Feature;
use onsale_log::v1::OfferLanguages;
use onsale_log::v1::map_change::Change;
use onsale_tickets::pdf::Logo;
use onsale_units::Message;

use crate::TeamAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, TeamAdmin>) {
    routes.add(TeamAdmin::get_profile);
    routes.add(TeamAdmin::set_profile);
    routes.add(TeamAdmin::get_offered_languages);
    routes.add(TeamAdmin::offer_languages);
}

impl TeamAdmin {
    async fn get_profile(&self, call: &Call, GetProfile { query }: GetProfile) -> Answer<Profile> {
        let (organiser, map) = (organiser(query.organiser, &call.caller)?.unwrap_or_default(), self.node.map());
        Ok(map.profile(&organiser).cloned().unwrap_or_default().into())
    }

    async fn set_profile(&self, call: &Call, SetProfile { query, body }: SetProfile) -> Answer<Profile> {
        let mut put = body.into_stored(organiser(query.organiser, &call.caller)?.unwrap_or_default())?;
        if !put.country.is_empty() {
            self.node.require_level(Feature::OrganiserCountry.level())?;
        }
        if !put.logo_id.is_empty() {
            let logo = self.find_upload(&put.logo_id, &call.caller).ok();
            let logo = logo.filter(|logo| logo.organiser == put.organiser).ok_or_else(|| {
                let reason = "logo_id: this organiser has no such upload. Upload the picture for it first";
                Problem::new(Reason::UnknownUpload, reason)
            })?;
            let logo = self.load_upload(logo).await?;
            let decoded = self.node.parse_for(&put.organiser, move || Logo::decode(&logo.content)).await?;
            decoded.map_err(|error| Problem::bad_request(Message::from(error).prefixed("logo_id")))?;
        }
        if Feature::AcceptedTerms.is_active_at(self.node.map().log_level()) {
            put.changed_at_ms = self.node.now_ms();
        }
        self.node.change_for_organiser(&put.organiser, Change::PutProfile(put.clone())).await?;
        Ok(put.into())
    }

    async fn get_offered_languages(
        &self,
        call: &Call,
        GetOfferedLanguages { query }: GetOfferedLanguages,
    ) -> Answer<OfferedLanguages> {
        let organiser = organiser(query.organiser, &call.caller)?.unwrap_or_default();
        Ok(self.with_available_languages(self.node.map().offered_languages(&organiser)))
    }

    async fn offer_languages(
        &self,
        call: &Call,
        SetOfferedLanguages { query, body }: SetOfferedLanguages,
    ) -> Answer<OfferedLanguages> {
        let organiser = organiser(query.organiser, &call.caller)?.unwrap_or_default();
        let (known, mut languages) = (self.node.languages(), Vec::<String>::new());
        for typed in body.offered.iter().map(|tag| tag.trim()).filter(|tag| !tag.is_empty()) {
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
        self.node.change_for_organiser(&organiser, Change::OfferLanguages(offer)).await?;
        Ok(self.with_available_languages(languages))
    }

    fn with_available_languages(&self, offered: Vec<String>) -> OfferedLanguages {
        let languages = self.node.languages();
        let available = languages
            .all()
            .iter()
            .map(|language| AvailableLanguage { tag: language.tag().to_owned(), name: language.name().to_owned() });
        OfferedLanguages { offered, available: available.collect() }
    }
}
