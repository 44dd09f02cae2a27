//! A webhook receiver that a partner has chosen, and that the operator therefore has no reason to trust. Its calls are
//! asynchronous, so a slow one costs only its connection.

mod client;

use onsale_payments::signature::standard::Key;

use self::client::Client;
use crate::guard::Allowlist;
use crate::route::Route;
use crate::webhook::{Signed, interpret};
use crate::{Cause, DeliveryError, DestinationConfig, Notification, PayloadKind};

pub struct Endpoint {
    client: Client,
    /// Each one signs every message.
    keys: Vec<Key>,
    carries: PayloadKind,
}

impl Endpoint {
    /// Checks the URL and the addresses of its host, without connecting.
    pub async fn open(url: &str, secrets: &[String], allow_private: &[String]) -> Result<Endpoint, String> {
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
        let client = Client::open(uri, guard, config.timeout()).await.map_err(|error| error.to_string())?;
        Ok(Endpoint { client, keys: secrets.iter().map(|it| Key::read(it)).collect(), carries: config.carries })
    }

    /// Makes one attempt. An error omits the response's body, which may come from an allowed private host.
    pub async fn deliver(&mut self, message: &Notification) -> Result<(), DeliveryError> {
        let request = Signed::new(message, self.carries, &self.keys)?;
        let reply = self.client.post(&request).await.map_err(DeliveryError::retryable)?;
        interpret(reply).map(drop).map_err(|mut error| {
            if let Cause::Http { status, text } = error.cause_mut() {
                *text = format!("HTTP {status}");
            }
            error
        })
    }
}
