//! An `[[access.captchas]]` entry in a node's configuration, and its validation.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::issuer::flow::is_secure;

/// A site key at a CAPTCHA service, and the joins that need it.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CaptchaConfig {
    pub service: Service,
    /// The public key with which the shop shows the widget.
    pub site_key: String,
    pub secret: String,
    /// The IDs of the partners that this entry applies to. Empty means all, as it does for `events`.
    #[serde(default)]
    pub partners: Vec<u32>,
    #[serde(default)]
    pub events: Vec<u64>,
    #[serde(default)]
    pub asks: ChallengeScope,
    /// The sites or Android packages that a token may come from. Empty means any that the service allows.
    #[serde(default)]
    pub hostnames: Vec<String>,
    /// The action that a token must name. Empty means any.
    #[serde(default)]
    pub action: String,
    /// The lowest score that passes reCAPTCHA v3; 0.5 if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub score_min: Option<f64>,
    #[serde(default)]
    pub when_down: OutagePolicy,
    /// The `siteverify` URL. Empty means the service's default.
    #[serde(default)]
    pub address: String,
    #[serde(default = "timeout_ms")]
    pub timeout_ms: u64,
}

fn timeout_ms() -> u64 {
    2000
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Service {
    Turnstile,
    Hcaptcha,
    RecaptchaV2,
    RecaptchaV3,
}

/// The visitors who get the challenge.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ChallengeScope {
    /// Visitors who would otherwise be asked for proof of work.
    #[default]
    Suspects,
    Everybody,
}

/// What happens to a join whose token cannot be verified.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum OutagePolicy {
    /// Proof of work is asked for instead.
    #[default]
    Work,
    /// The join is answered as busy.
    Wait,
}

impl Service {
    pub fn name(self) -> &'static str {
        match self {
            Service::Turnstile => "turnstile",
            Service::Hcaptcha => "hcaptcha",
            Service::RecaptchaV2 => "recaptcha-v2",
            Service::RecaptchaV3 => "recaptcha-v3",
        }
    }
}

impl CaptchaConfig {
    pub fn address(&self) -> &str {
        match self.service {
            _ if !self.address.is_empty() => &self.address,
            Service::Turnstile => "https://challenges.cloudflare.com/turnstile/v0/siteverify",
            Service::Hcaptcha => "https://api.hcaptcha.com/siteverify",
            Service::RecaptchaV2 | Service::RecaptchaV3 => "https://www.google.com/recaptcha/api/siteverify",
        }
    }

    /// Validates the entry. An error has the name of the first invalid setting and a message.
    pub fn check(&self) -> Result<(), (&'static str, &'static str)> {
        let is_v3 = self.service == Service::RecaptchaV3;
        let has_actions = is_v3 || self.service == Service::Turnstile;
        let checks = [
            (self.site_key.is_empty(), "site_key", "must be set"),
            (self.secret.is_empty(), "secret", "must be set"),
            (is_v3 && self.action.is_empty(), "action", "must be set for recaptcha-v3"),
            (!has_actions && !self.action.is_empty(), "action", "is only for turnstile and recaptcha-v3"),
            (!is_v3 && self.score_min.is_some(), "score_min", "is only for recaptcha-v3"),
            (self.score_min.is_some_and(|score| !(0.0..=1.0).contains(&score)), "score_min", "must be 0 to 1"),
            // Requests carry the secret, so they must not be readable in transit.
            (!is_secure(self.address()), "address", "must begin with https://, unless it is a loopback address"),
            (!(1..=30_000).contains(&self.timeout_ms), "timeout_ms", "must be 1 to 30000"),
        ];
        match checks.into_iter().find(|(is_wrong, ..)| *is_wrong) {
            Some((_, key, message)) => Err((key, message)),
            None => Ok(()),
        }
    }
}

/// Leaves out the secret.
impl fmt::Debug for CaptchaConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CaptchaConfig")
            .field("service", &self.service)
            .field("site_key", &self.site_key)
            .field("partners", &self.partners)
            .field("events", &self.events)
            .finish_non_exhaustive()
    }
}
