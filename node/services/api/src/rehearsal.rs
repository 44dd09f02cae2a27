//! JSON types for a *rehearsal*, which tests an installation's shop, payments and email before a real sale.

use std::net::IpAddr;

use onsale_units::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct StartRehearsal {
    /// The recipient of the test email. Defaults to the caller, or else the address in the organiser's profile.
    pub to: String,
    /// The selector of the sender's DKIM key. If it is empty, common ones are tried.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub dkim_selector: String,
    /// The language of the email and of the result.
    pub language: String,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RehearsalQuery {
    /// The language of the result. Defaults to English.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schemars(!skip_serializing_if)]
    pub language: String,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct RehearsalReport {
    #[serde(flatten)]
    pub summary: RehearsalSummary,
    pub steps: Vec<RehearsalStep>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct RehearsalSummary {
    /// Null if no result is stored.
    pub rehearsed_at: Option<String>,
    /// Whether settings have changed since then, or a week has passed.
    pub is_stale: bool,
    pub passed: usize,
    pub failed: usize,
    pub not_proven: usize,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct RehearsalStep {
    pub name: String,
    /// The payment account that the step concerns, or empty.
    pub account: String,
    pub title: String,
    pub verdict: RehearsalVerdict,
    /// Identifies the cause. This and the next two fields are empty if the step passed.
    pub code: String,
    pub cause: String,
    pub remedy: String,
    /// What a step that passed has found, such as the payee's name, or empty.
    pub note: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RehearsalVerdict {
    Passed,
    Failed,
    NotProven,
}

/// What the checklist reports beyond the event's own settings.
#[derive(Serialize, JsonSchema)]
pub struct Readiness {
    /// The event's payment accounts that take only test money.
    pub test_accounts: Vec<String>,
    /// Why buyers cannot sign in although email works, and what to do. Empty if they can.
    pub sign_in_problem: Vec<Message>,
    pub rehearsal: RehearsalSummary,
}

/// A test request as it arrived behind the proxies, which the shop or console sends back to a rehearsal.
/// The shop writes the same JSON without this type.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Echo {
    /// Differs in every response, so that a repeated one reveals a cache.
    pub serial: String,
    pub now_ms: u64,
    /// The shop's public URL.
    pub origin: String,
    pub peer: Option<IpAddr>,
    /// The address that counts as the buyer's.
    pub client: Option<IpAddr>,
    /// The `X-Forwarded-For` header.
    pub forwarded: String,
    /// The buyer's address according to a CDN's own header.
    pub cdn_client: Option<String>,
    pub query: String,
    pub has_cookie: bool,
    /// The names of the headers whose value is [`Echo::MARK`].
    pub headers: Vec<String>,
    /// The shop's form field `text`, or the XXH3 hash of the body that the console received.
    pub body: String,
}

impl Echo {
    pub const MARK: &'static str = "t=1,v1=Echo+/=";
    /// Starts a webhook's body that asks for an echo. The token follows.
    pub const WEBHOOK_PREFIX: &'static str = "{\"onsale_echo\":\"";
}
