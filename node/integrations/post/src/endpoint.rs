//! A webhook receiver that a partner has chosen, and that the operator therefore has no reason to trust.

use std::time::Duration;

use onsale_payments::signature::standard::Key;

use crate::guard::Allowlist;
use crate::route::Route;
use crate::webhook::Webhook;
use crate::{Adapter as _, Cause, DeliveryError, DestinationConfig, Notification};

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(4);

pub struct Endpoint(Webhook);

impl Endpoint {
    /// Checks the URL and the addresses of its host, without connecting. This blocks.
    pub fn open(url: &str, secrets: &[String], allow_private: &[String]) -> Result<Endpoint, String> {
        let config = DestinationConfig {
            to: url.to_owned(),
            secret: secrets.first().cloned().unwrap_or_default(),
            ..Default::default()
        };
        let invalid = || "must be a valid URL that begins with https://".to_owned();
        let uri: ureq::http::Uri = url.parse().map_err(|_| invalid())?;
        if !matches!(uri.scheme_str(), Some("https" | "http")) {
            return Err(invalid());
        }
        let route = Route::parse(&config, &Allowlist::parse(allow_private)?);
        let route = route.map_err(|reason| reason.trim_start_matches("to: ").to_owned())?;
        let Route::Webhook(uri, guard) = route else {
            return Err(invalid());
        };
        guard.addresses(LOOKUP_TIMEOUT).map_err(|error| error.to_string())?;
        let mut webhook = Webhook::open(&config, uri, guard)?;
        webhook.keys = secrets.iter().map(|it| Key::read(it)).collect();
        Ok(Endpoint(webhook))
    }

    /// Makes one blocking attempt. An error omits the response's body, which may come from an allowed private host.
    pub fn deliver(&self, message: &Notification) -> Result<(), DeliveryError> {
        self.0.deliver(message).map(drop).map_err(|mut error| {
            if let Cause::Http { status, text } = error.cause_mut() {
                *text = format!("HTTP {status}");
            }
            error
        })
    }
}
