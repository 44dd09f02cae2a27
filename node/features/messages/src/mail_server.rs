//! Reads, tests and stores an organiser's mail server.

use onsale_admin::caller::organiser;
use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::defaults;
use onsale_api::mail_server::{MailServer, MailSettings};
use onsale_api::operations::messages::mail_server::{GetMailServer, RemoveMailServer, SetMailServer, TestMailServer};
use onsale_api::problem::{Problem, Reason};
use onsale_auth::role::Right;
use onsale_core::features::Feature;
use onsale_delivery::dispatcher::destination::bulk::{known_quota, lacks_quota};
use onsale_engine::master_key::mail_context;
use onsale_log::v1::PutMailServer;
use onsale_log::v1::map_change::Change;
use onsale_units::message;

use crate::MessageAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, MessageAdmin>) {
    routes.add(MessageAdmin::get_mail_server);
    routes.add(MessageAdmin::set_mail_server);
    routes.add(MessageAdmin::remove_mail_server);
    routes.add(MessageAdmin::test_mail_server);
}

impl MessageAdmin {
    async fn get_mail_server(&self, call: &Call, GetMailServer { query }: GetMailServer) -> Answer<MailSettings> {
        let (organiser, map) = (organiser(query.organiser, &call.caller)?.unwrap_or_default(), self.node.map());
        let server = map.mail_servers.get(&organiser);
        Ok(MailSettings {
            server: server.map(MailServer::from),
            is_sending: self.node.sends_email(&organiser),
            is_sign_in_off: self.buyer_sign_in(&organiser).is_err(),
        })
    }

    async fn set_mail_server(
        &self,
        call: &Call,
        SetMailServer { query, body: server }: SetMailServer,
    ) -> Answer<MailSettings> {
        let put = self.stored_mail_server(query.organiser, server, &call.caller).await?;
        self.node.dispatcher().open_server(&put).map_err(Problem::bad_request)?;
        self.node.change_for_organiser(&put.organiser, Change::PutMailServer(put.clone())).await?;
        Ok(MailSettings {
            server: Some(MailServer::from(&put)),
            is_sending: true,
            is_sign_in_off: self.node.dispatcher().blocks_sign_in(&put),
        })
    }

    async fn remove_mail_server(&self, call: &Call, RemoveMailServer { query }: RemoveMailServer) -> Answer<()> {
        let organiser = organiser(query.organiser, &call.caller)?.unwrap_or_default();
        // Empty settings delete the organiser's server.
        let put = PutMailServer { organiser: organiser.clone(), ..Default::default() };
        self.node.change_for_organiser(&organiser, Change::PutMailServer(put)).await
    }

    /// Sends one email with settings that need not be stored yet.
    async fn test_mail_server(&self, call: &Call, TestMailServer { query, body: test }: TestMailServer) -> Answer<()> {
        let put = self.stored_mail_server(query.organiser, test.server, &call.caller).await?;
        let (_, adapter) = self.node.dispatcher().open_server(&put).map_err(Problem::bad_request)?;
        let result = self.send_test_email(adapter, &put.organiser, &test.to, &test.language, None).await?;
        Ok(result.map_err(Problem::from)?)
    }

    /// Returns the settings as they would be stored in the cluster map.
    async fn stored_mail_server(
        &self,
        owner: Option<String>,
        server: MailServer,
        caller: &Caller,
    ) -> Result<PutMailServer, Problem> {
        let (mut put, secret) = server.to_stored(organiser(owner, caller)?.unwrap_or_default())?;
        // A mail server's owner can read password-reset links, and could use them to keep access after their key has
        // expired. So only a key that never expires (0) may set one.
        self.node.must_not_outlive(caller, 0).map_err(|_| Problem::new(Reason::Forbidden, message!("smtp.expires")))?;
        put.is_trusted = caller.organiser.is_none() && caller.role.may(Right::ManageNodes);
        let old = self.node.map().mail_servers.get(&put.organiser).cloned();
        put.per_day = self.daily_quota(server.per_day, &put, old.as_ref())?;
        if !secret.is_empty() {
            let no_key = |reason| Problem::new(Reason::Conflict, format!("cannot encrypt the password: {reason}"));
            let master = self.node.shop_master().await.map_err(no_key)?;
            let encrypted = master.encrypt_secret(&mail_context(&put), &secret);
            put.encrypted_password = encrypted.ok_or_else(|| internal("cannot encrypt the password"))?.into();
        } else if let Some(old) = old.filter(|old| mail_context(old) == mail_context(&put)) {
            // Reuse the stored password only for the same server and user, so that it cannot be sent to another host.
            (put.encrypted_password, put.is_trusted) = (old.encrypted_password, old.is_trusted);
        } else if put.oauth.is_some() {
            return Err(Problem::bad_request(message!("smtp.oauth.secret")));
        } else if !put.username.is_empty() {
            return Err(Problem::bad_request("password: is required for a new server, port, encryption or username"));
        }
        Ok(put)
    }

    /// Returns the daily quota of a mail server that lacks one. An upgraded installation assumes none at first.
    pub(crate) fn assumed_quota(&self) -> Option<u32> {
        (!self.node.map().keeps(onsale_map::KeptDefault::UnlimitedEmail)).then_some(defaults::EMAILS_PER_DAY)
    }

    /// Returns whether the configuration or the console has a mail server whose quota is neither set nor known.
    pub fn has_server_without_quota(&self) -> bool {
        let is_unknown = |it: &PutMailServer| known_quota(&format!("smtp://{}", it.host), &it.username).is_none();
        self.node.parts.settings.destinations.iter().any(lacks_quota)
            || self.node.map().mail_servers.values().any(|it| it.per_day.is_none() && is_unknown(it))
    }

    /// Returns the quota to store, if the request names one or the provider is new and unknown.
    fn daily_quota(
        &self,
        requested: Option<u32>,
        new: &PutMailServer,
        old: Option<&PutMailServer>,
    ) -> Result<Option<u32>, Problem> {
        if let Err(unfinished) = self.node.require_level(Feature::DailyQuotas.level()) {
            return requested.map_or(Ok(None), |_| Err(unfinished));
        }
        Ok(requested.or(match old.filter(|old| old.host == new.host) {
            Some(old) => old.per_day,
            None if known_quota(&format!("smtp://{}", new.host), &new.username).is_some() => None,
            None => Some(defaults::EMAILS_PER_DAY),
        }))
    }
}
