//! Provides destinations for the mail servers that are stored in the cluster map. Each is opened on first use, and
//! again after a change. The shared server is stored under an empty organiser name, and a server is *trusted* if an
//! operator set it up.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use onsale_auth::breaker::{Breakers, Kind};
use onsale_engine::master_key::mail_context;
use onsale_engine::routing::Router as _;
use onsale_log::v1::{MailSecurity, PutMailServer};
use onsale_post::{Adapter, MailServer, OAuthConfig, Security};
use onsale_units::{Message, lock};

use super::destination::Destination;
use super::{Dispatcher, NO_SERVER};

/// The name by which every event knows its organiser's server. No configuration can use this name.
pub const STORED_SERVER: &str = "console.email";
const NOT_SET_UP: &str = "no mail server is set up. Add one under Settings in the console";

/// The open destination of each organiser, with the settings from which it was opened.
pub(super) type ServerCache = Mutex<BTreeMap<String, (PutMailServer, Arc<Destination>)>>;

impl Dispatcher {
    /// Returns the organiser's own server, or the shared one unless the configuration has one just for this organiser.
    pub fn stored_server(&self, organiser: &str) -> Option<PutMailServer> {
        let map = self.router.upgrade()?.map()?;
        let is_configured = self.defaults.iter().any(|it| it.organiser == organiser);
        let shared = map.mail_servers.get("").filter(|_| !is_configured);
        map.mail_servers.get(organiser).or(shared).cloned()
    }

    pub fn destination(&self, name: &str, organiser: &str) -> Result<Arc<Destination>, Message> {
        if name != STORED_SERVER {
            let reason =
                if name == NO_SERVER { NOT_SET_UP } else { "the leader's configuration has no such destination" };
            return self.destinations.get(name).cloned().ok_or_else(|| reason.into());
        }
        self.stored_destination(self.stored_server(organiser).ok_or(NOT_SET_UP)?)
    }

    fn stored_destination(&self, server: PutMailServer) -> Result<Arc<Destination>, Message> {
        let mut cache = lock(&self.stored_servers);
        if let Some((old, destination)) = cache.get(&server.organiser)
            && *old == server
        {
            return Ok(Arc::clone(destination));
        }
        // Evict the destinations whose settings have changed or were removed.
        cache.retain(|owner, (old, _)| self.stored_server(owner).as_ref() == Some(&*old));
        // It gets its own breaker, so that its failures affect neither other organisers nor corrected settings.
        let breaker = Breakers::default().get_or_create(Kind::Post, STORED_SERVER);
        let (config, adapter) = self.open_server(&server)?;
        let destination = Arc::new(Destination::new(config, adapter, breaker, self.metrics.clone()));
        cache.insert(server.organiser.clone(), (server, Arc::clone(&destination)));
        Ok(destination)
    }

    /// A buyer's sign-in link opens their orders with every organiser, so it must not pass through a server that one of
    /// several organisers controls.
    fn may_carry_sign_in(&self, server: &PutMailServer) -> bool {
        let map = self.router.upgrade().and_then(|router| router.map());
        server.is_trusted
            || map
                .is_some_and(|map| map.sales.values().all(|sale| sale.test_mode || sale.organiser == server.organiser))
    }

    /// Returns whether an organiser's server must not carry sign-in links, and no other server can.
    pub fn blocks_sign_in(&self, server: &PutMailServer) -> bool {
        !server.organiser.is_empty()
            && self.stored_server("").is_none()
            && self.configured_email(&server.organiser, NO_SERVER) == NO_SERVER
            && !self.may_carry_sign_in(server)
    }

    pub(super) fn sign_in_destination(&self, organiser: &str) -> Option<Arc<Destination>> {
        let map = self.router.upgrade()?.map()?;
        let owner = match map.mail_servers.get(organiser) {
            // The empty name selects the shared server.
            Some(server) if !self.may_carry_sign_in(server) => "",
            _ => organiser,
        };
        let name = match self.stored_server(owner) {
            Some(_) => STORED_SERVER,
            None => self.configured_email(organiser, NO_SERVER),
        };
        self.destination(name, owner).ok()
    }

    /// Returns whether an organiser's buyers can get the email with which they sign in.
    pub fn sends_sign_ins(&self, organiser: &str) -> bool {
        self.sign_in_destination(organiser).is_some()
    }

    /// Lists the mail servers at which this node's latest attempts have failed. A rejected address does not count.
    pub fn failing_mail_servers(&self) -> Vec<String> {
        let cache = lock(&self.stored_servers);
        let stored = cache
            .values()
            // Ignore cached destinations whose settings have since changed or been removed.
            .filter(|(server, _)| self.stored_server(&server.organiser).as_ref() == Some(server))
            .map(|(server, destination)| match server.organiser.as_str() {
                "" => (server.host.clone(), destination),
                organiser => (format!("{} ({organiser})", server.host), destination),
            });
        let configured = self.destinations.values();
        stored
            .chain(configured.map(|it| (it.config.name.clone(), it)))
            .filter(|(_, it)| it.config.carries == onsale_post::PayloadKind::Email && it.breaker.failures() > 1)
            .map(|(name, _)| name)
            .collect()
    }

    /// Returns the adapter for an email to staff. A privileged link is never sent through an untrusted server.
    pub fn staff_adapter(&self, organiser: &str, is_privileged: bool) -> Result<Arc<dyn Adapter>, Message> {
        match self.stored_server(organiser).filter(|server| server.is_trusted || !is_privileged) {
            Some(server) => Ok(Arc::clone(&self.stored_destination(server)?.adapter)),
            None => self.adapter(self.configured_email(organiser, NO_SERVER)).ok_or_else(|| NOT_SET_UP.into()),
        }
    }

    /// Describes the organiser's current server for `former_adapter`, if there is one. An empty `host` stands for the
    /// server in the node's configuration.
    pub fn staff_server(&self, organiser: &str) -> Option<PutMailServer> {
        let configured = PutMailServer { organiser: organiser.to_owned(), ..Default::default() };
        let is_configured = self.configured_email(organiser, NO_SERVER) != NO_SERVER;
        self.stored_server(organiser).or(is_configured.then_some(configured))
    }

    /// Returns the adapter of a server that may have been replaced since.
    pub fn former_adapter(&self, server: &PutMailServer) -> Option<Arc<dyn Adapter>> {
        if server.host.is_empty() {
            self.adapter(self.configured_email(&server.organiser, NO_SERVER))
        } else if self.stored_server(&server.organiser).as_ref() == Some(server) {
            self.staff_adapter(&server.organiser, false).ok()
        } else {
            self.open_server(server).ok().map(|(_, adapter)| adapter)
        }
    }

    /// Validates a server's settings and creates its adapter, without connecting.
    pub fn open_server(&self, server: &PutMailServer) -> Result<onsale_post::Destination, Message> {
        let password =
            self.password(server).ok_or("password: cannot be decrypted with this node's master key. Enter it again")?;
        let security = match server.security() {
            MailSecurity::Unspecified | MailSecurity::Starttls => Security::StartTls,
            MailSecurity::Tls => Security::Tls,
            MailSecurity::Plain => Security::Plain,
        };
        let settings = MailServer {
            host: &server.host,
            port: server.port as u16,
            security,
            username: &server.username,
            password: &password,
            sender: &server.sender,
            is_trusted: server.is_trusted,
            per_day: server.per_day,
        };
        let (client_secret, refresh_token) = password.split_once('\n').unwrap_or((&password, ""));
        let oauth = server.oauth.clone().map(|it| OAuthConfig {
            token_url: it.token_url,
            client_id: it.client_id,
            scope: it.scope,
            client_secret: client_secret.into(),
            refresh_token: refresh_token.into(),
            token_file: String::new(),
            store_dir: self.token_dir.clone(),
        });
        settings.open(STORED_SERVER, &self.allow_private, oauth)
    }

    fn password(&self, server: &PutMailServer) -> Option<String> {
        if server.encrypted_password.is_empty() {
            return Some(String::new());
        }
        let master = self.router.upgrade()?.master_file().open().ok()?;
        master.decrypt_secret(&mail_context(server), &server.encrypted_password)
    }
}
