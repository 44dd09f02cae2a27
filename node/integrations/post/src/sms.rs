//! Delivers a message through the API of an SMS service. Each service has a module that builds its request and
//! interprets its response. This module checks the settings and makes the call.

mod abroad;
mod aliyun;
mod phone;
mod twilio;
mod vonage;

use std::time::Instant;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use ureq::Agent;
use ureq::http::Uri;

use crate::guard::Guard;
use crate::http::{self, Reply};
use crate::{Adapter, DeliveryError, DestinationConfig, Notice, Notification, PayloadKind, Receipt, text};

pub use aliyun::{Template, TemplateKind, Variable};

/// A service that sends SMS.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SmsService {
    Twilio,
    Vonage,
    Aliyun,
}

pub struct Sms {
    service: SmsService,
    config: DestinationConfig,
    uri: Uri,
    agent: Agent,
    abroad: abroad::Allowance,
}

struct Message<'a> {
    id: &'a str,
    /// The digits of the international number, without `+`.
    number: String,
    notice: &'a Notice,
}

/// A POST request in a service's format.
struct Call {
    url: String,
    headers: Vec<(&'static str, String)>,
    body: String,
}

/// Checks the keys of a destination that concern SMS services. Errors begin with the key.
pub fn check(config: &DestinationConfig) -> Result<(), String> {
    if config.service != Some(SmsService::Aliyun) && !config.templates.is_empty() {
        return Err("templates: applies only to the service \"aliyun\"".into());
    }
    let Some(service) = config.service else {
        if !config.other_countries.is_empty() {
            return Err("other_countries: has no effect without a service".into());
        } else if config.country.is_empty() {
            return Ok(());
        }
        return Err("country: has no effect without a service".into());
    };
    if config.carries != PayloadKind::Sms {
        return Err("carries: must be \"sms\" for an SMS service".into());
    }
    if !config.to.starts_with("https://") && !config.to.starts_with("http://") {
        return Err("to: must be the https:// address of the service's API".into());
    }
    let is_plain = |byte: u8| byte.is_ascii_graphic() && !b":,".contains(&byte);
    if config.user.is_empty() || !config.user.bytes().all(is_plain) {
        return Err("user: must be the account ID or API key ID for the SMS service".into());
    }
    for (key, value) in [("secret", &config.secret), ("from", &config.from)] {
        if value.is_empty() {
            return Err(format!("{key}: must be set for an SMS service"));
        }
    }
    if !config.country.is_empty() && !phone::is_country(&config.country) {
        return Err("country: must be a calling code without +, such as \"49\"".into());
    }
    if !config.other_countries.iter().all(|it| phone::is_country(it)) {
        return Err("other_countries: must be calling codes without +, such as \"49\"".into());
    }
    match service {
        SmsService::Twilio | SmsService::Vonage => Ok(()),
        SmsService::Aliyun => aliyun::check(config),
    }
}

impl Sms {
    pub fn open(config: &DestinationConfig, service: SmsService, uri: Uri, guard: Guard) -> Result<Self, String> {
        Ok(Self {
            service,
            agent: http::agent(config, guard)?,
            config: config.clone(),
            uri,
            abroad: Default::default(),
        })
    }
}

impl Adapter for Sms {
    fn deliver(&self, notification: &Notification) -> Result<Receipt, DeliveryError> {
        let notice = notification.notice.as_ref();
        let notice = notice.ok_or_else(|| DeliveryError::refused("the notification has no text to send as an SMS"))?;
        let number = phone::international(&notice.to, &self.config.country);
        let message = Message { id: &notification.id, number: number.map_err(DeliveryError::refused)?, notice };
        let call = match self.service {
            SmsService::Twilio => twilio::build_request(&self.config, &message),
            SmsService::Vonage => vonage::build_request(&self.config, &message),
            SmsService::Aliyun => match aliyun::build_request(&self.config, &self.uri, &message)? {
                Some(call) => call,
                // No template is configured for this kind of message, so nothing is sent.
                None => return Ok(Receipt::default()),
            },
        };
        self.abroad.admit(&self.config, message.id, &message.number, Instant::now()).map_err(DeliveryError::refused)?;
        let mut request = self.agent.post(&call.url);
        for (name, value) in call.headers {
            request = request.header(name, value);
        }
        let reply = Reply::from(request.send(&call.body).map_err(DeliveryError::retryable)?);
        let body = serde_json::from_slice(&reply.body).unwrap_or_default();
        match self.service {
            SmsService::Twilio => twilio::interpret(&reply, &body),
            SmsService::Vonage => vonage::interpret(&reply, &body),
            SmsService::Aliyun => aliyun::interpret(&reply, &body),
        }
    }
}

impl Call {
    /// Returns a form that is sent with the login as basic authentication.
    fn form(config: &DestinationConfig, fields: &[(&str, &str)]) -> Call {
        let login = STANDARD.encode(format!("{}:{}", config.user, config.secret));
        Call {
            url: config.to.clone(),
            headers: vec![
                ("authorization", format!("Basic {login}")),
                ("content-type", "application/x-www-form-urlencoded".into()),
            ],
            body: encode(fields),
        }
    }
}

/// Joins fields with the percent-encoding of RFC 3986, which both forms and signatures accept.
fn encode(fields: &[(&str, &str)]) -> String {
    let pair = |(name, value): &(&str, &str)| format!("{name}={}", onsale_units::url::percent_encode(value));
    Vec::from_iter(fields.iter().map(pair)).join("&")
}

fn receipt(id: &Value) -> Receipt {
    let id = id.as_str().filter(|id| id.len() <= 128);
    Receipt { reference: text::single_line(id.unwrap_or_default()) }
}

/// Describes a failure by status and code only, because the service's message may quote the buyer's number.
fn failure(reply: &Reply, code: Option<&str>, is_final: bool) -> DeliveryError {
    let status = reply.status.as_u16();
    let reason = match code {
        Some(code) => text::excerpt(&format!("HTTP {status}, code {code}")),
        None => format!("HTTP {status} without an error code"),
    };
    reply.failure(is_final, reason)
}
