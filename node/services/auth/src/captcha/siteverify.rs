//! A blocking client for the `siteverify` API, which Turnstile, hCaptcha and reCAPTCHA share except for a few fields.

use serde::Deserialize;

use super::{CaptchaConfig, Service};

const RESPONSE_BYTES_MAX: u64 = 16 << 10;
const TURNSTILE_TOKEN_MAX: usize = 2048;
const SCORE_MIN: f64 = 0.5;

/// Codes that mean that the service cannot verify tokens. Over its quota, reCAPTCHA reports success for any token.
const OUTAGE_CODES: [&str; 2] = ["internal-error", "Over free quota."];
/// Error codes of wrong keys. A token made for another site can cause some, so they never count as an outage.
const KEY_CODES: [&str; 4] =
    ["missing-input-secret", "invalid-input-secret", "sitekey-secret-mismatch", "not-using-dummy-passcode"];
const SPENT_CODES: [&str; 4] =
    ["timeout-or-duplicate", "expired-input-response", "already-seen-response", "invalid-or-already-seen-response"];

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding {
    Passed,
    /// One of `invalid`, `spent`, `hostname`, `action`, `score` and `keys`.
    Refused(&'static str),
    /// The service gave no result. The message is logged, and contains neither the secret nor the token.
    Down(String),
}

#[derive(Deserialize)]
struct Answer {
    success: bool,
    #[serde(rename = "error-codes")]
    error_codes: Option<Vec<String>>,
    hostname: Option<String>,
    apk_package_name: Option<String>,
    action: Option<String>,
    score: Option<f64>,
}

/// Returns whether a text looks like a token. The service's firewall may block others, which would look like an outage.
pub(super) fn may_be_token(config: &CaptchaConfig, token: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.:+/=".contains(&byte);
    let is_long = config.service == Service::Turnstile && token.len() > TURNSTILE_TOKEN_MAX;
    !is_long && token.bytes().all(is_plain)
}

/// Verifies a token. `digest` is the idempotency key, for which Turnstile repeats its earlier answer.
pub(super) fn verify(agent: &ureq::Agent, config: &CaptchaConfig, token: &str, digest: [u8; 16]) -> Finding {
    let key = uuid::Builder::from_random_bytes(digest).into_uuid().to_string();
    let mut form = vec![("secret", &*config.secret), ("response", token)];
    match config.service {
        Service::Turnstile => form.push(("idempotency_key", &key)),
        Service::Hcaptcha => form.push(("sitekey", &config.site_key)),
        Service::RecaptchaV2 | Service::RecaptchaV3 => {}
    }
    let mut response = match agent.post(config.address()).send_form(form) {
        Ok(response) => response,
        Err(error) => return Finding::Down(error.to_string()),
    };
    let status = response.status().as_u16();
    let body = response.body_mut().with_config().limit(RESPONSE_BYTES_MAX).read_to_vec();
    let answer = body.ok().and_then(|body| serde_json::from_slice::<Answer>(&body).ok());
    match (status, answer) {
        (200, Some(answer)) => evaluate(config, &answer),
        (400, Some(answer)) if !answer.success => evaluate(config, &answer),
        (400 | 413, _) => Finding::Refused("invalid"),
        _ => Finding::Down(format!("HTTP {status} without a verification result")),
    }
}

fn evaluate(config: &CaptchaConfig, answer: &Answer) -> Finding {
    let codes = answer.error_codes.as_deref().unwrap_or_default();
    let has = |wanted: &&str| codes.iter().any(|code| code == wanted);
    if let Some(code) = OUTAGE_CODES.into_iter().find(has) {
        return Finding::Down(code.into());
    }
    if let Some(code) = KEY_CODES.into_iter().find(has) {
        let service = config.service.name();
        tracing::warn!(service, code, "a CAPTCHA service rejected the site key or secret");
        return Finding::Refused("keys");
    }
    if !answer.success || !codes.is_empty() {
        return Finding::Refused(if SPENT_CODES.iter().any(has) { "spent" } else { "invalid" });
    }
    let origin = answer.hostname.as_ref().or(answer.apk_package_name.as_ref());
    let is_origin = |name: &String| origin.is_some_and(|origin| origin.eq_ignore_ascii_case(name));
    // Under heavy traffic, as in an on-sale, hCaptcha withholds the host name. It still checks the site key.
    let is_withheld = config.service == Service::Hcaptcha && origin.is_some_and(|origin| origin == "not-provided");
    if !config.hostnames.is_empty() && !is_withheld && !config.hostnames.iter().any(is_origin) {
        return Finding::Refused("hostname");
    }
    if !config.action.is_empty() && answer.action.as_ref() != Some(&config.action) {
        return Finding::Refused("action");
    }
    let min = config.score_min.unwrap_or(SCORE_MIN);
    if config.service == Service::RecaptchaV3 && answer.score.is_none_or(|score| score < min) {
        return Finding::Refused("score");
    }
    Finding::Passed
}
