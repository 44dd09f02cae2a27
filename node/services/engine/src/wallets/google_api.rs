//! Stores a pass through the Google Wallet API, so that its save link needs only the ID, and updates it later.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use anyhow::{Context as _, anyhow, bail, ensure};
use onsale_actors::outbox_worker::passes::PassUpdate;
use onsale_auth::trust::Trust;
use onsale_tickets::wallet::google::{Account, Pass, Patch};
use onsale_units::lock;
use serde_json::Value;
use tokio::sync::Semaphore;
use ureq::typestate::WithBody;
use ureq::{Agent, RequestBuilder};

const DEFAULT_URL: &str = "https://walletobjects.googleapis.com";
const CALLS_MAX: usize = 16;
/// Google's access tokens last an hour.
const TOKEN_REUSE_S: u64 = 1800;
const CONFLICT: u16 = 409;
const PATCH_TIMEOUT: Duration = Duration::from_secs(15);

pub struct GoogleApi {
    pub account: Account,
    url: String,
    agent: Agent,
    calls: Semaphore,
    /// The access token, and the Unix time at which to replace it.
    token: Mutex<(String, u64)>,
    /// The ID of the class that the last patch stored. The passes of a batch mostly share one.
    patched_class: Mutex<Value>,
}

impl GoogleApi {
    pub(super) fn new(url: &str, account: Account) -> anyhow::Result<GoogleApi> {
        let url = if url.is_empty() { DEFAULT_URL } else { url };
        let options = onsale_outbound::Options { tls: Some(Trust::default().config()?), ..Default::default() };
        Ok(GoogleApi {
            account,
            url: format!("{}/walletobjects/v1", url.trim_end_matches('/')),
            agent: onsale_outbound::agent(onsale_outbound::Destination::GoogleWallet, options),
            calls: Semaphore::new(CALLS_MAX),
            token: Mutex::default(),
            patched_class: Mutex::default(),
        })
    }

    /// Blocks for at most `limit`, and returns whether Google has the pass. The cause of a failure is logged.
    pub fn store(&self, pass: &Pass, now_s: u64, limit: Duration) -> bool {
        let stored = self.try_store(pass, now_s, Instant::now() + limit);
        if let Err(error) = &stored {
            tracing::warn!(why = format!("{error:#}"), "cannot store a pass at Google Wallet");
        }
        stored.is_ok()
    }

    fn try_store(&self, pass: &Pass, now_s: u64, deadline: Instant) -> anyhow::Result<()> {
        let _call = self.calls.try_acquire().ok().context("too many calls are in progress")?;
        let bearer = format!("Bearer {}", self.token(now_s, deadline)?);
        let send = |request: RequestBuilder<WithBody>, resource: &Value| -> anyhow::Result<u16> {
            let mut response =
                with_deadline(deadline, request)?.header("authorization", &bearer).send_json(resource)?;
            // Reading the body lets the next request use the connection.
            response.body_mut().read_to_vec()?;
            let status = response.status();
            ensure!(status.is_success() || status == CONFLICT, "HTTP {status}");
            Ok(status.as_u16())
        };
        // A class's ID changes with its contents, so one that exists is up to date.
        send(self.agent.post(format!("{}/eventTicketClass", self.url)), &pass.class)?;
        let objects = format!("{}/eventTicketObject", self.url);
        if send(self.agent.post(&objects), &pass.object)? == CONFLICT {
            let status = send(self.agent.put(format!("{objects}/{}", pass.object_id())), &pass.object)?;
            ensure!(status != CONFLICT, "HTTP {status}");
        }
        Ok(())
    }

    /// Returns whether this node may hand out a pass that Google does not have yet. A test copy may not. This blocks.
    pub fn may_store_later(&self) -> bool {
        onsale_outbound::copy::check().is_ok()
    }

    /// Changes an object, or creates it if its link has not been used. This blocks. After an error, try again later.
    pub fn patch(&self, patch: &Patch) -> anyhow::Result<PassUpdate> {
        let deadline = Instant::now() + PATCH_TIMEOUT;
        let bearer = format!("Bearer {}", self.token(super::now_s() as u64, deadline)?);
        let send = |request: RequestBuilder<WithBody>, resource: &Value| -> anyhow::Result<u16> {
            let mut response =
                with_deadline(deadline, request)?.header("authorization", &bearer).send_json(resource)?;
            response.body_mut().read_to_vec()?;
            Ok(response.status().as_u16())
        };
        let Pass { class, object } = &patch.pass;
        let store_class = || -> anyhow::Result<u16> {
            if *lock(&self.patched_class) == class["id"] {
                return Ok(200);
            }
            let status = send(self.agent.post(format!("{}/eventTicketClass", self.url)), class)?;
            if !matches!(status, 200 | CONFLICT) {
                return Ok(status);
            }
            *lock(&self.patched_class) = class["id"].clone();
            Ok(200)
        };
        let objects = format!("{}/eventTicketObject", self.url);
        let mut status = if patch.fields["classId"].is_null() { 200 } else { store_class()? };
        if status == 200 {
            status = send(self.agent.patch(format!("{objects}/{}", patch.pass.object_id())), &patch.fields)?;
        }
        // Google keeps an object that exists, so the link then saves this one, even if it is void.
        if status == 404 {
            status = store_class()?;
            if status == 200 {
                status = send(self.agent.post(&objects), object)?;
            }
        }
        match status {
            200 => Ok(PassUpdate::Done),
            // Repeating the call would not help, and would hold up the other passes.
            400 | 404 => {
                tracing::warn!(status, "Google Wallet refused to update a pass");
                Ok(PassUpdate::Done)
            }
            _ => {
                if status == 401 {
                    *lock(&self.token) = (String::new(), 0);
                }
                bail!("HTTP {status}")
            }
        }
    }

    fn token(&self, now_s: u64, deadline: Instant) -> anyhow::Result<String> {
        let cached = || lock(&self.token);
        let (token, until_s) = cached().clone();
        if now_s < until_s {
            return Ok(token);
        }
        ensure!(!self.account.token_url().is_empty(), "wallet.google_key_file has no token_uri");
        let assertion = self.account.assertion(now_s).map_err(|error| anyhow!(error))?;
        let mut response = with_deadline(deadline, self.agent.post(self.account.token_url()))?.send_form([
            ("grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer"),
            ("assertion", assertion.as_str()),
        ])?;
        ensure!(response.status().is_success(), "the token request failed with HTTP {}", response.status());
        let body: Value = response.body_mut().read_json()?;
        let token = body["access_token"].as_str().context("the response has no access token")?;
        *cached() = (token.into(), now_s + TOKEN_REUSE_S);
        Ok(token.into())
    }
}

fn with_deadline(deadline: Instant, request: RequestBuilder<WithBody>) -> anyhow::Result<RequestBuilder<WithBody>> {
    let left = deadline.checked_duration_since(Instant::now()).context("timed out")?;
    Ok(request.config().timeout_global(Some(left)).build())
}
