//! Reads and replaces an organiser's profile.

use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::profile::Profile;
use proto::log::v1::map_change::Change;
use tickets::pdf::Logo;

use crate::{Admin, organiser};

impl Admin {
    pub fn read_profile(&self, owner: Option<String>, caller: &Operator) -> Answer<Profile> {
        let (organiser, map) = (organiser(owner, caller)?.unwrap_or_default(), self.map());
        Ok(map.profile(&organiser).cloned().unwrap_or_default().into())
    }

    pub async fn put_profile(
        &self,
        owner: Option<String>,
        profile: Profile,
        caller: &Operator,
    ) -> Answer<Profile> {
        let put = profile.into_stored(organiser(owner, caller)?.unwrap_or_default())?;
        if !put.logo_id.is_empty() {
            let logo = self.find_upload(&put.logo_id, caller).ok();
            let logo = logo.filter(|logo| logo.organiser == put.organiser).ok_or_else(|| {
                let reason = "logo_id: this organiser has no such upload. Upload the picture for it first";
                Problem::new(Reason::UnknownUpload, reason)
            })?;
            let logo = self.load_upload(logo).await?;
            let decoded = self
                .parse_for(&put.organiser, move || Logo::decode(&logo.content))
                .await?;
            decoded.map_err(|error| Problem::bad_request(format!("logo_id: {error}")))?;
        }
        self.change_for_organiser(&put.organiser, Change::PutProfile(put.clone()))
            .await?;
        Ok(put.into())
    }
}
