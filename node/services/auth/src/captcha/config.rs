//! One entry of `[[access.captchas]]` in a node's configuration, and which of its values make sense.

use std::fmt;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use ureq::http::Uri;

/// A site key at a CAPTCHA service, and the joins that need it.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CaptchaConfig {
    pub service: Service,
    /// The public key with which the shop shows the widget.
    pub site_key: String,
    pub secret: String,
    /// Ids of the partners and events that it is for; empty: all.
    #[serde(default)]
    pub partners: Vec<u32>,
    #[serde(default)]
    pub events: Vec<u64>,
    #[serde(default)]
    pub asks: Asks,
    /// The sites or Android packages where a token may have been made; empty: any that the service allows.
    #[serde(default)]
    pub hostnames: Vec<String>,
    /// The action that a token must name; empty: any.
    #[serde(default)]
    pub action: String,
    /// The lowest score that passes reCAPTCHA v3; 0.5 if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub score_min: Option<f64>,
    #[serde(default)]
    pub when_down: WhenDown,
    /// The address of `siteverify`; empty: the service's own.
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
pub enum Asks {
    /// Visitors who would otherwise be asked for proof of work.
    #[default]
    Suspects,
    Everybody,
}

/// The fate of a join whose token cannot be checked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum WhenDown {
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
            Service::RecaptchaV2 | Service::RecaptchaV3 => {
                "https://www.google.com/recaptcha/api/siteverify"
            }
        }
    }

    /// Returns the first key whose value cannot be used, and the cause.
    pub fn check(&self) -> Result<(), (&'static str, &'static str)> {
        let is_v3 = self.service == Service::RecaptchaV3;
        let has_actions = is_v3 || self.service == Service::Turnstile;
        let faults = [
            (self.site_key.is_empty(), "site_key", "must be set"),
            (self.secret.is_empty(), "secret", "must be set"),
            (
                is_v3 && self.action.is_empty(),
                "action",
                "must be set for recaptcha-v3",
            ),
            (
                !has_actions && !self.action.is_empty(),
                "action",
                "is only for turnstile and recaptcha-v3",
            ),
            (
                !is_v3 && self.score_min.is_some(),
                "score_min",
                "is only for recaptcha-v3",
            ),
            (
                self.score_min
                    .is_some_and(|score| !(0.0..=1.0).contains(&score)),
                "score_min",
                "must be 0 to 1",
            ),
            (
                !is_private_line(self.address()),
                "address",
                "must begin with https://, unless it is a loopback address",
            ),
            (
                !(1..=30_000).contains(&self.timeout_ms),
                "timeout_ms",
                "must be 1 to 30000",
            ),
        ];
        match faults.into_iter().find(|(is_wrong, ..)| *is_wrong) {
            Some((_, key, why)) => Err((key, why)),
            None => Ok(()),
        }
    }
}

/// Checks that nobody on the way to an address can read the secret.
fn is_private_line(address: &str) -> bool {
    let Ok(uri) = address.parse::<Uri>() else {
        return false;
    };
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    let is_near = host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    uri.scheme_str() == Some("https") || (uri.scheme_str() == Some("http") && is_near)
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
