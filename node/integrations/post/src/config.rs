//! The `[post]` table of a node's configuration, and the adapters that it describes.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::folder::Folder;
use crate::guard::Inside;
use crate::route::Route;
use crate::sms::{Occasion, Sms, SmsService, Template};
use crate::smtp::{OAuthConfig, Smtp};
use crate::webhook::Webhook;
use crate::{Adapter, text};

/// All destinations of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Hosts, addresses or CIDR ranges inside the network that may be called.
    pub inside: Vec<String>,
    /// A directory of language files, such as `de.toml`, for emails and SMS.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub languages_dir: String,
    /// Font files for PDF tickets, in order of preference.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fonts: Vec<PathBuf>,
    pub destinations: Vec<DestinationConfig>,
}

/// A destination's settings with its adapter.
pub type Destination = (DestinationConfig, Arc<dyn Adapter>);

impl Config {
    /// Checks the settings without touching network or disk. The error names key and cause.
    pub fn check(&self) -> Result<(), String> {
        self.routes().map(drop)
    }

    /// Checks the settings, reads authorities and creates folders. It connects to nothing.
    pub fn open(&self) -> Result<Vec<Destination>, String> {
        let mut opened = Vec::new();
        for (config, route) in self.destinations.iter().zip(self.routes()?) {
            let adapter = config.open(route).map_err(|cause| config.fault(&cause))?;
            opened.push((config.clone(), adapter));
        }
        Ok(opened)
    }

    fn routes(&self) -> Result<Vec<Route>, String> {
        let inside = Inside::read(&self.inside)
            .map_err(|cause| format!("notifications.allow_private: {cause}"))?;
        let mut names = BTreeSet::new();
        let mut routes = Vec::new();
        for config in &self.destinations {
            if !names.insert(&config.name) {
                return Err(config.fault("name: is used twice"));
            }
            routes.push(
                config
                    .route(&inside)
                    .map_err(|cause| config.fault(&cause))?,
            );
        }
        Ok(routes)
    }
}

/// The kind of letters that a destination gets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Carries {
    #[default]
    Orders,
    Mail,
    Sms,
    Paper,
    Invoices,
    Accounting,
}

/// One receiver of letters. An empty text means that the key is not set.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct DestinationConfig {
    /// A unique name: 1 to 24 of `a-z 0-9 - _`.
    pub name: String,
    pub carries: Carries,
    /// The address: `https://`, `http://`, `smtps://`, `smtp://` or `file:FOLDER`.
    pub to: String,
    /// The SMS service whose form of request `to` takes. Without one it gets a webhook.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service: Option<SmsService>,
    /// The signing secret of a webhook, or the password at a mail server or an SMS service.
    pub secret: String,
    /// The login at a mail server or an SMS service.
    pub user: String,
    /// Logs in to an SMTP server with XOAUTH2 instead of a password.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub oauth: Option<OAuthConfig>,
    /// The sender of mails: `address` or `Name <address>`. For an SMS service, its name for the sender.
    pub from: String,
    /// The calling code, such as `49`, of phone numbers that are written without one.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub country: String,
    /// The approved texts at an SMS service that takes no free text.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub templates: BTreeMap<Occasion, Template>,
    /// A PEM file with the authorities to trust instead of this machine's.
    pub authority: String,
    /// Limits the destination to this partner's orders.
    pub partner: String,
    /// Limits the destination to this organiser's events.
    pub organiser: String,
    /// The most letters per second.
    pub per_s: u32,
    /// The number of messages that a node sends at once. The method of the same name supplies the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub connections: Option<usize>,
    /// The time for one whole attempt over the network. SMTP has it once to connect and once to send.
    pub timeout_ms: u64,
}

impl DestinationConfig {
    /// Returns the number of messages that a node sends at once.
    pub fn connections(&self) -> usize {
        match self.connections {
            Some(connections) => connections,
            None if self.to.starts_with("smtp") => 16,
            None if self.service.is_some() => 4,
            // Receivers of webhooks and files may rely on the order of all messages of an event.
            None => 1,
        }
    }

    fn route(&self, inside: &Inside) -> Result<Route, String> {
        if !text::is_name(&self.name, 24) {
            return Err("name: must be 1 to 24 characters from a-z, 0-9, - and _".into());
        }
        if self.per_s == 0 {
            return Err("per_s: must be at least 1".into());
        }
        if !(1..=64).contains(&self.connections()) {
            return Err("connections: must be 1 to 64".into());
        }
        if !(1..=600_000).contains(&self.timeout_ms) {
            return Err("timeout_ms: must be 1 to 600000".into());
        }
        Route::read(self, inside)
    }

    fn open(&self, route: Route) -> Result<Arc<dyn Adapter>, String> {
        Ok(match route {
            Route::Webhook(uri, guard) => Arc::new(Webhook::open(self, uri, guard)?),
            Route::Sms(service, uri, guard) => Arc::new(Sms::open(self, service, uri, guard)?),
            Route::Smtp(server) => Arc::new(Smtp::open(self, *server)?),
            Route::Folder(path) => Arc::new(Folder::open(path, self.carries)?),
        })
    }

    fn fault(&self, key_and_cause: &str) -> String {
        format!(
            "notifications.destinations[{:?}].{key_and_cause}",
            self.name
        )
    }
}

impl Default for DestinationConfig {
    fn default() -> Self {
        Self {
            name: String::new(),
            carries: Carries::default(),
            to: String::new(),
            service: None,
            secret: String::new(),
            user: String::new(),
            from: String::new(),
            country: String::new(),
            templates: BTreeMap::new(),
            authority: String::new(),
            partner: String::new(),
            organiser: String::new(),
            oauth: None,
            connections: None,
            per_s: 100,
            timeout_ms: 10_000,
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
            .field("authority", &self.authority)
            .field("partner", &self.partner)
            .field("organiser", &self.organiser)
            .field("per_s", &self.per_s)
            .field("timeout_ms", &self.timeout_ms)
            .finish_non_exhaustive()
    }
}
