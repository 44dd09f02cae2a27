//! Access tokens for XOAUTH2, from an OAuth 2.0 token endpoint (RFC 6749) or from a file.

use std::path::PathBuf;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use onsale_units::lock;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use ureq::Agent;

use super::reply::{Failure, Step};
use super::token_store::TokenStore;
use crate::DestinationConfig;
use crate::guard::Guard;
use crate::http::{self, Reply};

/// A token is replaced this long before it expires.
const MARGIN_S: u64 = 60;
const LIFETIME_S_MAX: u64 = 3600;

/// The `oauth` table of an SMTP destination. An empty text means that the key is not set.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct OAuthConfig {
    pub token_url: String,
    pub client_id: String,
    pub client_secret: String,
    /// Without one, the client credentials grant is used.
    pub refresh_token: String,
    pub scope: String,
    /// A file in which another program keeps a valid access token. It replaces all other keys.
    pub token_file: String,
    /// Where the node keeps a renewed refresh token across restarts. It is not a key of the configuration.
    #[serde(skip)]
    pub store_dir: Option<PathBuf>,
}

impl OAuthConfig {
    /// Validates the combination of keys. Each error begins with the name of the offending key.
    pub(crate) fn check(&self) -> Result<(), &'static str> {
        if !self.token_file.is_empty() {
            let file_only =
                Self { token_file: self.token_file.clone(), store_dir: self.store_dir.clone(), ..Self::default() };
            if *self != file_only {
                return Err("oauth.token_file: cannot be combined with other oauth keys");
            }
        } else if self.token_url.is_empty() {
            return Err("oauth.token_url: must be set, unless oauth.token_file is");
        } else if self.client_id.is_empty() {
            return Err("oauth.client_id: must be set together with oauth.token_url");
        } else if self.client_secret.is_empty() && self.refresh_token.is_empty() {
            return Err("oauth.client_secret: must be set, unless oauth.refresh_token is");
        }
        Ok(())
    }
}

pub(crate) struct Tokens {
    config: OAuthConfig,
    /// `None` if the token comes from a file.
    agent: Option<Agent>,
    store: Option<TokenStore>,
    /// Locked during a request, so that parallel connections share one token.
    grant: Mutex<Grant>,
}

struct Grant {
    refresh_token: String,
    /// False while the store has an older refresh token.
    is_stored: bool,
    /// The access token, and when to replace it.
    access: Option<(String, Instant)>,
}

impl Tokens {
    /// Returns `None` if the destination does not use OAuth.
    pub fn open(destination: &DestinationConfig, guard: Option<Guard>) -> Result<Option<Self>, String> {
        let agent = guard.map(|guard| http::agent(destination, guard)).transpose()?;
        Ok(destination.oauth.clone().map(|config| Self {
            grant: Mutex::new(Grant { refresh_token: config.refresh_token.clone(), access: None, is_stored: true }),
            store: TokenStore::new(&config),
            config,
            agent,
        }))
    }

    pub fn get(&self, deadline: Instant) -> Result<String, Failure> {
        let (key, token) = match &self.agent {
            Some(agent) => ("token_url", self.fetch(agent, deadline)),
            None => ("token_file", self.read()),
        };
        token.map_err(|reason| {
            Failure::new(Step::Token, format!("cannot get an access token from oauth.{key}: {reason}"))
        })
    }

    /// Makes the next login fetch another token.
    pub(crate) fn invalidate(&self, rejected: &str) {
        lock(&self.grant).access.take_if(|(token, _)| token == rejected);
    }

    fn read(&self) -> Result<String, String> {
        let text = onsale_units::file::read_to_string(&self.config.token_file, onsale_units::file::SETTINGS_BYTES_MAX)
            .map_err(|error| error.to_string())?;
        parse_token(&text).ok_or_else(|| "the file must contain only the token".into())
    }

    fn fetch(&self, agent: &Agent, deadline: Instant) -> Result<String, String> {
        let mut grant = lock(&self.grant);
        let now = Instant::now();
        if let Some((token, _)) = grant.access.as_ref().filter(|(_, until)| now < *until) {
            return Ok(token.clone());
        }
        // An earlier process, or another adapter of the same server, may have renewed it.
        if let Some(stored) = self.store.as_ref().filter(|_| grant.is_stored).and_then(TokenStore::read) {
            grant.refresh_token = stored;
        }
        let grant_type = if grant.refresh_token.is_empty() { "client_credentials" } else { "refresh_token" };
        let form = [
            ("grant_type", grant_type),
            ("refresh_token", grant.refresh_token.as_str()),
            ("client_id", self.config.client_id.as_str()),
            ("client_secret", self.config.client_secret.as_str()),
            ("scope", self.config.scope.as_str()),
        ];
        let left = deadline.checked_duration_since(now).ok_or("timed out")?;
        let request = agent.post(&self.config.token_url).config().timeout_global(Some(left)).build();
        let response = request.send_form(form.into_iter().filter(|(_, value)| !value.is_empty()));
        let response = Reply::from(response.map_err(|error| error.to_string())?);
        let body: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        let access = body["access_token"].as_str().and_then(parse_token);
        let Some(access) = access.filter(|_| response.status.is_success()) else {
            // The error's description is left out, because it may quote a secret.
            let error = body["error"].as_str().unwrap_or("without a token");
            return Err(format!(
                "HTTP {} {error}. Check the oauth settings, and whether the secret or token has expired",
                response.status.as_u16()
            ));
        };
        if let Some(rotated) = body["refresh_token"].as_str().and_then(parse_token)
            && !grant.refresh_token.is_empty()
        {
            // A full disk must not stop email. The next renewal tries again.
            grant.is_stored = self.store.as_ref().is_some_and(|store| store.write(&rotated).is_some());
            grant.refresh_token = rotated;
        }
        let lifetime = &body["expires_in"];
        let lifetime_s = lifetime.as_u64().or_else(|| lifetime.as_str()?.parse().ok());
        let lifetime_s = lifetime_s.unwrap_or(LIFETIME_S_MAX).min(LIFETIME_S_MAX);
        // A short-lived token is used for at least half its lifetime, despite the margin.
        let usable = Duration::from_secs(lifetime_s.saturating_sub(MARGIN_S).max(lifetime_s / 2));
        grant.access = Some((access.clone(), now + usable));
        Ok(access)
    }
}

fn parse_token(text: &str) -> Option<String> {
    let text = text.trim();
    (!text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic())).then(|| text.into())
}
