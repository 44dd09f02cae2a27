//! Delivers a notification as a signed HTTP request and interprets the response. As Standard Webhooks asks, no
//! status is final.

use jiff::Timestamp;
use onsale_payments::signature::standard::{Key, sign};
use serde_json::Value;
use ureq::Agent;
use ureq::http::Uri;

use crate::guard::Guard;
use crate::http::{self, Reply};
use crate::{Adapter, Cause, DeliveryError, DestinationConfig, Notification, PayloadKind, Receipt, envelope, text};

const REFERENCE_BYTES_MAX: usize = 128;

pub struct Webhook {
    agent: Agent,
    uri: Uri,
    key: Key,
    carries: PayloadKind,
}

impl Webhook {
    pub fn open(config: &DestinationConfig, uri: Uri, guard: Guard) -> Result<Self, String> {
        Ok(Self { agent: http::agent(config, guard)?, uri, key: Key::read(&config.secret), carries: config.carries })
    }
}

impl Adapter for Webhook {
    fn deliver(&self, notification: &Notification) -> Result<Receipt, DeliveryError> {
        let Signed { headers, body } = Signed::new(notification, self.carries, std::slice::from_ref(&self.key))?;
        let mut request = self.agent.post(&self.uri);
        for (name, value) in headers {
            request = request.header(name, value);
        }
        let response = request.send(&body).map_err(DeliveryError::retryable)?;
        interpret(response.into())
    }
}

pub(crate) struct Signed {
    pub headers: [(&'static str, String); 4],
    pub body: Vec<u8>,
}

impl Signed {
    pub(crate) fn new(notification: &Notification, carries: PayloadKind, keys: &[Key]) -> Result<Self, DeliveryError> {
        if !notification.id.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(DeliveryError::refused("the notification's ID is not visible ASCII"));
        }
        let body = envelope::encode(notification, carries)?;
        let now_s = Timestamp::now().as_second().to_string();
        let sign = |key: &Key| sign(key.secret(), &notification.id, &now_s, &body);
        let signature = Vec::from_iter(keys.iter().map(sign)).join(" ");
        let headers = [
            ("content-type", "application/cloudevents+json; charset=utf-8".to_owned()),
            ("webhook-id", notification.id.clone()),
            ("webhook-timestamp", now_s),
            ("webhook-signature", signature),
        ];
        Ok(Signed { headers, body })
    }
}

pub(crate) fn interpret(reply: Reply) -> Result<Receipt, DeliveryError> {
    if reply.status.is_success() {
        // A truncated body may have lost the reference, so retry to get it.
        reply.read.map_err(DeliveryError::retryable)?;
        return Ok(Receipt { reference: reference(&reply.body).unwrap_or_default() });
    }
    let body = String::from_utf8_lossy(&reply.body);
    let (status, after) = (reply.status.as_u16(), reply.retry_after);
    let why = Cause::Http { status, text: text::excerpt(&format!("HTTP {status} {body}")) };
    // With 423, the receiver has locked the record that this message is about.
    if http::is_rejection(status) || status == 423 {
        return Err(DeliveryError::Deferred { why, after });
    }
    Err(DeliveryError::Later { why, after })
}

fn reference(body: &[u8]) -> Option<String> {
    let reply: Value = serde_json::from_slice(body).ok()?;
    let reference = reply["reference"].as_str()?;
    (reference.len() <= REFERENCE_BYTES_MAX).then(|| text::single_line(reference))
}
