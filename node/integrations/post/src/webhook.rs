//! Delivers a letter as a signed HTTP request and judges the answer.

use jiff::Timestamp;
use payments::signature::standard::{Key, sign};
use serde_json::Value;
use ureq::Agent;
use ureq::http::Uri;

use crate::guard::Guard;
use crate::http::{self, Answer};
use crate::{Adapter, Carries, DestinationConfig, Letter, Receipt, Undelivered, envelope, text};

const REFERENCE_BYTES_MAX: usize = 128;

pub struct Webhook {
    agent: Agent,
    uri: Uri,
    key: Key,
    carries: Carries,
}

impl Webhook {
    pub fn open(config: &DestinationConfig, uri: Uri, guard: Guard) -> Result<Self, String> {
        Ok(Self {
            agent: http::agent(config, guard)?,
            uri,
            key: Key::read(&config.secret),
            carries: config.carries,
        })
    }
}

impl Adapter for Webhook {
    fn deliver(&self, letter: &Letter) -> Result<Receipt, Undelivered> {
        if !letter.id.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(Undelivered::refused(
                "the notification's ID is not visible ASCII",
            ));
        }
        let body = envelope::encode(letter, self.carries)?;
        let now_s = Timestamp::now().as_second().to_string();
        let signature = sign(self.key.secret(), &letter.id, &now_s, &body);
        let request = self
            .agent
            .post(&self.uri)
            .header(
                "content-type",
                "application/cloudevents+json; charset=utf-8",
            )
            .header("webhook-id", &letter.id)
            .header("webhook-timestamp", now_s)
            .header("webhook-signature", signature);
        judge(request.send(&body).map_err(Undelivered::later)?.into())
    }
}

fn judge(answer: Answer) -> Result<Receipt, Undelivered> {
    if answer.status.is_success() {
        // The lost part may have held a reference, which the next attempt fetches.
        answer.read.map_err(Undelivered::later)?;
        return Ok(Receipt {
            reference: reference(&answer.body).unwrap_or_default(),
        });
    }
    let why = text::excerpt(&format!(
        "HTTP {} {}",
        answer.status.as_u16(),
        String::from_utf8_lossy(&answer.body)
    ));
    let failure = answer.failure(answer.blames_the_letter(), why);
    // The receiver has locked the record that this message is about.
    if answer.status == 423 {
        return Err(failure.into_deferred());
    }
    Err(failure)
}

fn reference(body: &[u8]) -> Option<String> {
    let answer: Value = serde_json::from_slice(body).ok()?;
    let reference = answer["reference"].as_str()?;
    (reference.len() <= REFERENCE_BYTES_MAX).then(|| text::line(reference))
}
