//! The services around a node that plays a script: a payment provider, a webhook receiver and a backup directory.
//!
//! The receiver also answers the requests with which a node tests a Stripe account or an OpenID Connect provider.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::sync::{Arc, Mutex};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use cluster::components::WallClock as _;
use onsale::config::Config;
use ring::hmac;
use serde_json::{Value, json};
use tools::load::connect::MachineClock;
use tools::local::provider::Provider;

/// One webhook destination for each kind of notification, named after that kind.
const DESTINATIONS: [&str; 6] = ["orders", "mail", "sms", "paper", "invoices", "accounting"];
const SIGNING_KEY: [u8; 32] = [7; 32];
const ISSUER_KEY: &str = "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo";
const STRIPE_AUTHORIZATION: &str = "Bearer sk_test_recorded";
/// The age in seconds at which the Standard Webhooks libraries reject a request.
const TIMESTAMP_TOLERANCE_S: u64 = 300;

pub struct Services {
    pub provider: Provider,
    pub receiver: SocketAddr,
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
        let services = Services {
            provider: Provider::new().expect("a port is free"),
            receiver: listener.local_addr().expect("is bound"),
            inbox: Arc::default(),
        };
        let inbox = Arc::downgrade(&services.inbox);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let Some(inbox) = inbox.upgrade() else { break };
                // A node repeats a request that broke off.
                if let Some(webhook) = receive(&stream) {
                    inbox.lock().expect("is not poisoned").push(webhook);
                }
            }
        });
        services
    }

    pub fn configure(&self, config: &mut Config, backup: &Path) {
        self.provider.configure(config);
        config.backup.to = backup.to_str().expect("UTF-8").to_owned();
        self.configure_notifications(config);
    }

    pub fn configure_notifications(&self, config: &mut Config) {
        let (receiver, secret) = (self.receiver, STANDARD.encode(SIGNING_KEY));
        let destinations = DESTINATIONS.map(|name| {
            format!(
                "{{ name = '{name}', carries = '{name}', to = 'http://{receiver}/{name}', secret = 'whsec_{secret}' }}"
            )
        });
        let post = format!(
            "inside = ['127.0.0.1']\ndestinations = [{}]",
            destinations.join(", ")
        );
        config.post = toml::from_str(&post).expect("is valid");
    }

    /// Removes and returns the oldest webhook of a type that a destination has received.
    pub fn take_webhook(&self, destination: &str, kind: &str) -> Option<Webhook> {
        let mut inbox = self.inbox.lock().expect("is not poisoned");
        let fits = |one: &Webhook| one.destination == destination && one.payload["type"] == kind;
        let at = inbox.iter().position(fits)?;
        Some(inbox.remove(at))
    }
}

impl Drop for Services {
    /// Wakes the receiver's thread, which then ends.
    fn drop(&mut self) {
        self.inbox = Arc::default();
        let _ = TcpStream::connect(self.receiver);
    }
}

fn respond(mut stream: &TcpStream, body: &Value) -> Option<()> {
    let length = body.to_string().len();
    let response =
        format!("HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}");
    stream.write_all(response.as_bytes()).ok()
}

fn receive(stream: &TcpStream) -> Option<Webhook> {
    let mut reader = BufReader::new(stream);
    let lines = reader.by_ref().lines().map_while(Result::ok);
    let mut head = lines.take_while(|line| !line.is_empty());
    let request_line = head.next()?;
    let (method, target) = request_line.split_once(" /")?;
    let header = |line: String| {
        let (name, value) = line.split_once(": ")?;
        Some((name.to_lowercase(), value.to_owned()))
    };
    let headers: BTreeMap<String, String> = head.filter_map(header).collect();
    let header = |name: &str| headers.get(name).map_or("", String::as_str);
    if method == "GET" {
        let url = format!("http://{}", stream.local_addr().ok()?);
        if !target.starts_with("v1/") {
            let key = json!({ "kty": "OKP", "crv": "Ed25519", "kid": "one", "x": ISSUER_KEY });
            let issuer = json!({
                "issuer": url, "authorization_endpoint": url, "token_endpoint": url, "jwks_uri": url, "keys": [key],
            });
            respond(stream, &issuer);
        } else if header("authorization") == STRIPE_AUTHORIZATION {
            respond(stream, &json!({ "object": "list", "data": [] }));
        }
        return None;
    }
    let mut body = vec![0; header("content-length").parse().ok()?];
    reader.read_exact(&mut body).ok()?;
    respond(stream, &json!({ "reference": "R-1" }))?;

    let payload: Value = serde_json::from_slice(&body).unwrap_or_default();
    let (id, timestamp) = (header("webhook-id"), header("webhook-timestamp"));
    let signed = [format!("{id}.{timestamp}.").as_bytes(), &body].concat();
    let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &SIGNING_KEY), &signed);
    let signature = format!("v1,{}", STANDARD.encode(signature));
    let age_s = (MachineClock.now_ms() / 1000).abs_diff(timestamp.parse().unwrap_or(0));
    Some(Webhook {
        destination: target.split(' ').next()?.to_owned(),
        is_authentic: method == "POST"
            && payload["id"] == id
            && age_s < TIMESTAMP_TOLERANCE_S
            && (header("webhook-signature").split(' ')).any(|one| one == signature),
        content_type: header("content-type").to_owned(),
        payload,
    })
}
