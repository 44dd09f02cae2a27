//! Reads, tests and stores an organiser's mail server.

use onsale_api::mail_server::{MailServer, MailSettings, TestMailServer};
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_auth::role::Right;
use onsale_engine::master_key::mail_context;
use proto::log::v1::PutMailServer;
use proto::log::v1::map_change::Change;

use crate::notifications::StaffEmail;
use crate::{Admin, organiser};

impl Admin {
    pub fn read_mail_server(&self, named: Option<String>, by: &Operator) -> Answer<MailSettings> {
        let (organiser, map) = (
            organiser(named, by)?.unwrap_or_default(),
            self.parts.cluster.map(),
        );
        Ok(MailSettings {
            server: map.mail_servers.get(&organiser).map(MailServer::from),
            is_sending: self.sends_email(&organiser),
        })
    }

    pub async fn put_mail_server(
        &self,
        named: Option<String>,
        server: MailServer,
        by: &Operator,
    ) -> Answer<MailSettings> {
        let put = self.stored_mail_server(named, server, by).await?;
        self.parts
            .courier
            .open_server(&put)
            .map_err(Problem::bad_request)?;
        self.change_for_organiser(&put.organiser, Change::PutMailServer(put.clone()))
            .await?;
        Ok(MailSettings {
            server: Some(MailServer::from(&put)),
            is_sending: true,
        })
    }

    pub async fn remove_mail_server(&self, named: Option<String>, by: &Operator) -> Answer<()> {
        let organiser = organiser(named, by)?.unwrap_or_default();
        let put = PutMailServer {
            organiser: organiser.clone(),
            ..Default::default()
        };
        self.change_for_organiser(&organiser, Change::PutMailServer(put))
            .await
    }

    /// Sends one email with settings that need not be stored yet.
    pub async fn test_mail_server(
        &self,
        named: Option<String>,
        test: TestMailServer,
        by: &Operator,
    ) -> Answer<()> {
        let put = self.stored_mail_server(named, test.server, by).await?;
        let (_, adapter) = self
            .parts
            .courier
            .open_server(&put)
            .map_err(Problem::bad_request)?;
        let email = StaffEmail {
            organiser: put.organiser,
            to: test.to,
            language: test.language,
            occasion: "test",
            ..Default::default()
        };
        Ok(self.send_through(adapter, email).await?)
    }

    /// Returns the settings as the map would keep them.
    async fn stored_mail_server(
        &self,
        named: Option<String>,
        server: MailServer,
        by: &Operator,
    ) -> Result<PutMailServer, Problem> {
        let mut put = server.to_stored(organiser(named, by)?.unwrap_or_default())?;
        // The owner of a mail server can read the links that reset passwords.
        self.must_not_outlive(by, 0)
            .map_err(|_| Problem::new(Reason::Forbidden, units::message!("smtp.expires")))?;
        put.is_trusted = by.organiser.is_none() && by.role.may(Right::ManageNodes);
        let known = self
            .parts
            .cluster
            .map()
            .mail_servers
            .get(&put.organiser)
            .cloned();
        if !server.password.is_empty() {
            let master = self.shop_master().await.map_err(|why| {
                Problem::new(
                    Reason::Conflict,
                    format!("cannot encrypt the password: {why}"),
                )
            })?;
            let encrypted = master.encrypt_secret(&mail_context(&put), &server.password);
            put.encrypted_password = encrypted
                .ok_or_else(|| Problem::new(Reason::Internal, "cannot encrypt the password"))?
                .into();
        } else if let Some(known) = known.filter(|known| mail_context(known) == mail_context(&put))
        {
            (put.encrypted_password, put.is_trusted) = (known.encrypted_password, known.is_trusted);
        } else if !put.username.is_empty() {
            return Err(Problem::bad_request(
                "password: is required for a new server, port, encryption or username",
            ));
        }
        Ok(put)
    }
}
