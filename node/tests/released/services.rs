//! The services around a node that plays a script: a payment provider, a webhook receiver and a backup directory.
//!
//! The receiver also answers the requests with which a node tests a Stripe account or an OpenID Connect provider.

use std::net::TcpListener;
use std::path::Path;
use std::sync::{Arc, Mutex};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use onsale_cluster::components::WallClock as _;
use onsale_mocks::http::{Request, respond};
use onsale_mocks::{Server, accounts};
use onsale_server::config::Config;
use onsale_tools::load::connect::MachineClock;
use onsale_tools::local::provider::Provider;
use ring::hmac;
use serde_json::Value;

/// One webhook destination for each kind of notification, named after that kind.
const DESTINATIONS: [&str; 6] = ["orders", "mail", "sms", "paper", "invoices", "accounting"];
const SIGNING_KEY: [u8; 32] = [7; 32];
const STRIPE_KEY: &str = "sk_test_recorded";
/// The age in seconds at which the Standard Webhooks libraries reject a request.
const TIMESTAMP_TOLERANCE_S: u64 = 300;

pub struct Services {
    pub provider: Provider,
    pub receiver: Server,
    inbox: Arc<Mutex<Vec<Webhook>>>,
}

pub struct Webhook {
    destination: String,
    /// Whether it is a POST that is signed as the Standard Webhooks specification says.
    pub is_authentic: bool,
    pub content_type: String,
    pub payload: Value,
}

impl Services {
    pub fn start(listener: TcpListener) -> Services {
        let inbox = Arc::new(Mutex::new(Vec::new()));
        let shared = Arc::clone(&inbox);
        let receiver = Server::start(listener, move |stream| {
            let request = Request::read(stream)?;
            if request.method == "GET" {
                return accounts::answer(&request, stream, STRIPE_KEY);
            }
            // Locking first keeps the webhooks in order. If the response fails, the node sends the webhook again.
            let mut inbox = shared.lock().unwrap();
            respond(stream, 200, r#"{"reference":"R-1"}"#)?;
            inbox.push(parse_webhook(&request));
            Ok(())
        });
        Services { provider: Provider::new().expect("a port is free"), receiver, inbox }
    }

    pub fn configure(&self, config: &mut Config, backup: &Path) {
        self.provider.configure(config);
        config.backup.to = backup.to_str().expect("UTF-8").to_owned();
        // A recorded backup is verified without a key.
        config.backup.encrypt = false;
        self.configure_notifications(config);
    }

    pub fn configure_notifications(&self, config: &mut Config) {
        let (receiver, secret) = (self.receiver.address, STANDARD.encode(SIGNING_KEY));
        let destinations = DESTINATIONS.map(|name| {
            let carries = if name == "mail" { "email" } else { name };
            format!(
                "{{ name = '{name}', carries = '{carries}', to = 'http://{receiver}/{name}', secret = 'whsec_{secret}' }}"
            )
        });
        let text =
            format!("[notifications]\nallow_private = ['127.0.0.1']\ndestinations = [{}]", destinations.join(", "));
        config.notifications = Config::parse(&text, Path::new("notifications.toml")).unwrap().notifications;
    }

    /// Removes and returns the oldest webhook of a type that a destination has received.
    pub fn take_webhook(&self, destination: &str, kind: &str) -> Option<Webhook> {
        let mut inbox = self.inbox.lock().unwrap();
        let is_match = |it: &Webhook| it.destination == destination && it.payload["type"] == kind;
        let index = inbox.iter().position(is_match)?;
        Some(inbox.remove(index))
    }
}

fn parse_webhook(request: &Request) -> Webhook {
    let header = |name: &str| request.header(name);
    let payload = request.json();
    let (id, timestamp) = (header("webhook-id"), header("webhook-timestamp"));
    let signed = [format!("{id}.{timestamp}.").as_bytes(), &request.body].concat();
    let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &SIGNING_KEY), &signed);
    let signature = format!("v1,{}", STANDARD.encode(signature));
    let age_s = (MachineClock.now_ms() / 1000).abs_diff(timestamp.parse().unwrap_or(0));
    Webhook {
        destination: request.target[1..].to_owned(),
        is_authentic: request.method == "POST"
            && payload["id"] == id
            && age_s < TIMESTAMP_TOLERANCE_S
            && (header("webhook-signature").split(' ')).any(|it| it == signature),
        content_type: header("content-type").to_owned(),
        payload,
    }
}
