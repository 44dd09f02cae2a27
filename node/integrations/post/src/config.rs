//! The `[notifications]` table of a node's configuration, and the adapters that it describes.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::directory::Directory;
use crate::guard::Allowlist;
use crate::route::{self, Route};
use crate::sms::{Sms, SmsService, Template, TemplateKind};
use crate::smtp::{Mailbox, OAuthConfig, Smtp};
use crate::webhook::Webhook;
use crate::{Adapter, text};

/// The default time limit for an SMS service, and for connecting to a mail server.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(10);
/// Standard Webhooks recommends 15 to 30 seconds.
const WEBHOOK_TIMEOUT: Duration = Duration::from_secs(20);

/// All destinations of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Private hosts, addresses or CIDR ranges that anybody may have the node call, including partners and organisers.
    pub allow_private: Vec<String>,
    /// A directory of language files, such as `it.ftl`, for the shop, messages and the console.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub languages_dir: String,
    /// Font files for PDF tickets, in order of preference.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fonts: Vec<PathBuf>,
    /// The resolvers that the rehearsal asks for a sender's DNS records, instead of the system's.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub dns_servers: Vec<SocketAddr>,
    pub destinations: Vec<DestinationConfig>,
}

/// A destination's settings with its adapter.
pub type Destination = (DestinationConfig, Arc<dyn Adapter>);

impl Config {
    /// Checks the settings without touching network or disk. The error names key and cause.
    pub fn check(&self) -> Result<(), String> {
        self.routes().map(drop)
    }

    /// Checks the settings, reads CA certificates and creates directories. It opens no connection.
    pub fn open(&self) -> Result<Vec<Destination>, String> {
        let mut destinations = Vec::new();
        for (config, route) in self.destinations.iter().zip(self.routes()?) {
            let adapter = config.open(route).map_err(|cause| config.error(&cause))?;
            destinations.push((config.clone(), adapter));
        }
        Ok(destinations)
    }

    fn routes(&self) -> Result<Vec<Route>, String> {
        let allowlist =
            Allowlist::parse(&self.allow_private).map_err(|cause| format!("notifications.allow_private: {cause}"))?;
        let mut names = BTreeSet::new();
        let mut routes = Vec::new();
        for config in &self.destinations {
            if !names.insert(&config.name) {
                return Err(config.error("name: is used twice"));
            }
            routes.push(config.route(&allowlist).map_err(|cause| config.error(&cause))?);
        }
        Ok(routes)
    }
}

/// The kind of notifications that a destination receives.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PayloadKind {
    #[default]
    Orders,
    Email,
    Sms,
    Paper,
    Invoices,
    Accounting,
}

/// One receiver of notifications. An empty string means that the key is not set.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct DestinationConfig {
    /// A unique name: 1 to 24 of `a-z 0-9 - _`.
    pub name: String,
    pub carries: PayloadKind,
    /// The URL: `https://`, `http://`, `smtps://`, `smtp://` or `file:DIRECTORY`.
    pub to: String,
    /// Lets this destination, and nothing else, reach its host at a private address or without TLS.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub allow_private: bool,
    /// The SMS service whose API is at `to`. Without one, an HTTP URL receives webhooks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service: Option<SmsService>,
    /// The signing secret of a webhook, or the password at a mail server or an SMS service.
    pub secret: String,
    /// The login at a mail server or an SMS service.
    pub user: String,
    /// Logs in to an SMTP server with XOAUTH2 instead of a password.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub oauth: Option<OAuthConfig>,
    /// The email sender, as `address` or `Name <address>`, or the sender ID at an SMS service.
    pub from: String,
    /// The calling code, such as `49`, of phone numbers that are written without one.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub country: String,
    /// Further calling codes to which any number of SMS may go.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_countries: Vec<String>,
    /// The approved templates at an SMS service that does not accept free text.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub templates: BTreeMap<TemplateKind, Template>,
    /// A PEM file with CA certificates to trust instead of the system's.
    pub ca_cert: String,
    /// Limits the destination to this partner's orders.
    pub partner: String,
    /// Confirms that a webhook without `partner` and `organiser` is meant to get every partner's orders.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub all_partners: bool,
    /// States that a receiver of invoices only archives or forwards ours. Otherwise it issues them, and we do not.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub keeps_numbers: bool,
    /// Limits the destination to this organiser's events.
    pub organiser: String,
    /// The maximum number of messages per second.
    pub per_s: u32,
    /// The emails that the provider accepts in a day, or 0 for any number. Mailings leave a fifth of them for tickets.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub per_day: Option<u32>,
    /// The number of messages that a node sends at once. The method of the same name supplies the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub connections: Option<usize>,
    /// The timeout of one delivery attempt. For SMTP, it applies to connecting; any value but 10 seconds also replaces
    /// the protocol's limits for the steps before the message. The method `timeout` supplies the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
}

impl DestinationConfig {
    pub fn connections(&self) -> usize {
        match self.connections {
            Some(connections) => connections,
            None if self.to.starts_with("smtp") => 16,
            None if self.service.is_some() => 4,
            // Receivers of webhooks and files may rely on the order of all messages of an event.
            None => 1,
        }
    }

    pub fn timeout(&self) -> Duration {
        let is_webhook = self.service.is_none() && !self.is_smtp();
        self.timeout_ms.map_or(if is_webhook { WEBHOOK_TIMEOUT } else { TIMEOUT }, Duration::from_millis)
    }

    fn is_smtp(&self) -> bool {
        self.to.to_ascii_lowercase().starts_with("smtp")
    }

    /// Returns the domain from which an SMTP server sends, in ASCII.
    pub fn sender_domain(&self) -> Option<String> {
        Mailbox::parse(&self.from).filter(|_| self.is_smtp()).map(|it| it.domain().to_ascii_lowercase())
    }

    /// Returns whether messages go to a directory or a loopback address.
    pub fn is_on_this_machine(&self) -> bool {
        route::is_on_this_machine(&self.to)
    }

    /// Returns whether this sends orders to another machine, although nothing says whose orders it may see.
    pub fn lacks_scope(&self) -> bool {
        let is_scoped = self.all_partners || !self.partner.is_empty() || !self.organiser.is_empty();
        self.carries == PayloadKind::Orders && !is_scoped && !self.is_on_this_machine()
    }

    fn route(&self, allowlist: &Allowlist) -> Result<Route, String> {
        if !text::is_name(&self.name, 24) {
            return Err("name: must be 1 to 24 characters from a-z, 0-9, - and _".into());
        }
        if self.all_partners && !self.partner.is_empty() {
            return Err("all_partners: cannot be combined with partner. Remove one of them".into());
        }
        if self.per_s == 0 {
            return Err("per_s: must be at least 1".into());
        }
        if !(1..=64).contains(&self.connections()) {
            return Err("connections: must be 1 to 64".into());
        }
        if self.timeout_ms.is_some_and(|it| !(1..=600_000).contains(&it)) {
            return Err("timeout_ms: must be 1 to 600000".into());
        }
        let mut allowlist = allowlist.for_destination();
        if self.allow_private {
            let urls = [&self.to].into_iter().chain(self.oauth.as_ref().map(|it| &it.token_url));
            allowlist = urls.filter_map(|url| route::host_of(url)).fold(allowlist, |list, host| list.with_host(&host));
        }
        Route::parse(self, &allowlist)
    }

    fn open(&self, route: Route) -> Result<Arc<dyn Adapter>, String> {
        Ok(match route {
            Route::Webhook(uri, guard) => Arc::new(Webhook::open(self, uri, guard)?),
            Route::Sms(service, uri, guard) => Arc::new(Sms::open(self, service, uri, guard)?),
            Route::Smtp(server) => Arc::new(Smtp::open(self, *server)?),
            Route::Directory(path) => Arc::new(Directory::open(path, self.carries)?),
        })
    }

    fn error(&self, key_and_cause: &str) -> String {
        format!("notifications.destinations[{:?}].{key_and_cause}", self.name)
    }
}

impl Default for DestinationConfig {
    fn default() -> Self {
        Self {
            name: String::new(),
            carries: PayloadKind::default(),
            to: String::new(),
            allow_private: false,
            service: None,
            secret: String::new(),
            user: String::new(),
            from: String::new(),
            country: String::new(),
            other_countries: Vec::new(),
            templates: BTreeMap::new(),
            ca_cert: String::new(),
            partner: String::new(),
            all_partners: false,
            keeps_numbers: false,
            organiser: String::new(),
            oauth: None,
            connections: None,
            per_s: 100,
            per_day: None,
            timeout_ms: None,
        }
    }
}

/// Leaves out `secret`, and also `user` and `to`: providers put tokens into both.
impl fmt::Debug for DestinationConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DestinationConfig")
            .field("name", &self.name)
            .field("carries", &self.carries)
            .field("service", &self.service)
            .field("from", &self.from)
            .field("ca_cert", &self.ca_cert)
            .field("partner", &self.partner)
            .field("organiser", &self.organiser)
            .field("per_s", &self.per_s)
            .field("timeout_ms", &self.timeout_ms)
            .finish_non_exhaustive()
    }
}
