//! Reads, tests and stores an organiser's mail server.

use onsale_api::defaults;
use onsale_api::mail_server::{MailServer, MailSettings, TestMailServer};
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_auth::role::Right;
use onsale_domain::Feature;
use onsale_engine::master_key::mail_context;
use onsale_proto::log::v1::PutMailServer;
use onsale_proto::log::v1::map_change::Change;

use super::dispatcher::known_quota;
use crate::refusals::internal;
use crate::{Admin, organiser};

impl Admin {
    pub fn read_mail_server(&self, owner: Option<String>, caller: &Operator) -> Answer<MailSettings> {
        let (organiser, map) = (organiser(owner, caller)?.unwrap_or_default(), self.map());
        let server = map.mail_servers.get(&organiser);
        Ok(MailSettings {
            server: server.map(MailServer::from),
            is_sending: self.sends_email(&organiser),
            is_sign_in_off: self.buyer_sign_in(&organiser).is_err(),
        })
    }

    pub async fn put_mail_server(
        &self,
        owner: Option<String>,
        server: MailServer,
        caller: &Operator,
    ) -> Answer<MailSettings> {
        let put = self.stored_mail_server(owner, server, caller).await?;
        self.dispatcher().open_server(&put).map_err(Problem::bad_request)?;
        self.change_for_organiser(&put.organiser, Change::PutMailServer(put.clone())).await?;
        Ok(MailSettings {
            server: Some(MailServer::from(&put)),
            is_sending: true,
            is_sign_in_off: self.dispatcher().blocks_sign_in(&put),
        })
    }

    pub async fn remove_mail_server(&self, owner: Option<String>, caller: &Operator) -> Answer<()> {
        let organiser = organiser(owner, caller)?.unwrap_or_default();
        // Empty settings delete the organiser's server.
        let put = PutMailServer { organiser: organiser.clone(), ..Default::default() };
        self.change_for_organiser(&organiser, Change::PutMailServer(put)).await
    }

    /// Sends one email with settings that need not be stored yet.
    pub async fn test_mail_server(&self, owner: Option<String>, test: TestMailServer, caller: &Operator) -> Answer<()> {
        let put = self.stored_mail_server(owner, test.server, caller).await?;
        let (_, adapter) = self.dispatcher().open_server(&put).map_err(Problem::bad_request)?;
        let result = self.send_test_email(adapter, &put.organiser, &test.to, &test.language, None).await?;
        Ok(result.map_err(Problem::from)?)
    }

    /// Returns the settings as they would be stored in the cluster map.
    async fn stored_mail_server(
        &self,
        owner: Option<String>,
        server: MailServer,
        caller: &Operator,
    ) -> Result<PutMailServer, Problem> {
        let (mut put, secret) = server.to_stored(organiser(owner, caller)?.unwrap_or_default())?;
        // A mail server's owner can read password-reset links, and could use them to keep access after their key has
        // expired. So only a key that never expires (0) may set one.
        self.must_not_outlive(caller, 0)
            .map_err(|_| Problem::new(Reason::Forbidden, onsale_units::message!("smtp.expires")))?;
        put.is_trusted = caller.organiser.is_none() && caller.role.may(Right::ManageNodes);
        let old = self.map().mail_servers.get(&put.organiser).cloned();
        put.per_day = self.daily_quota(server.per_day, &put, old.as_ref())?;
        if !secret.is_empty() {
            let master = self.shop_master().await.map_err(|reason| {
                let reason = format!("cannot encrypt the password: {reason}");
                Problem::new(Reason::Conflict, reason)
            })?;
            let encrypted = master.encrypt_secret(&mail_context(&put), &secret);
            put.encrypted_password = encrypted.ok_or_else(|| internal("cannot encrypt the password"))?.into();
        } else if let Some(old) = old.filter(|old| mail_context(old) == mail_context(&put)) {
            // Reuse the stored password only for the same server and user, so that it cannot be sent to another host.
            (put.encrypted_password, put.is_trusted) = (old.encrypted_password, old.is_trusted);
        } else if put.oauth.is_some() {
            return Err(Problem::bad_request(onsale_units::message!("smtp.oauth.secret")));
        } else if !put.username.is_empty() {
            let reason = "password: is required for a new server, port, encryption or username";
            return Err(Problem::bad_request(reason));
        }
        Ok(put)
    }

    /// Returns the daily quota of a mail server that lacks one. An upgraded installation assumes none at first.
    pub(crate) fn assumed_quota(&self) -> Option<u32> {
        (!self.map().keeps(onsale_cluster::map::KeptDefault::UnlimitedEmail)).then_some(defaults::EMAILS_PER_DAY)
    }

    /// Returns whether the configuration or the console has a mail server whose quota is neither set nor known.
    pub(crate) fn has_server_without_quota(&self) -> bool {
        let is_unknown = |it: &PutMailServer| known_quota(&format!("smtp://{}", it.host), &it.username).is_none();
        self.parts.settings.destinations.iter().any(super::dispatcher::lacks_quota)
            || self.map().mail_servers.values().any(|it| it.per_day.is_none() && is_unknown(it))
    }

    /// Returns the quota to store, if the request names one or the provider is new and unknown.
    fn daily_quota(
        &self,
        asked: Option<u32>,
        new: &PutMailServer,
        old: Option<&PutMailServer>,
    ) -> Result<Option<u32>, Problem> {
        if let Err(unfinished) = self.require_level(Feature::DailyQuotas.level()) {
            return asked.map_or(Ok(None), |_| Err(unfinished));
        }
        Ok(asked.or(match old.filter(|old| old.host == new.host) {
            Some(old) => old.per_day,
            None if known_quota(&format!("smtp://{}", new.host), &new.username).is_some() => None,
            None => Some(defaults::EMAILS_PER_DAY),
        }))
    }
}
