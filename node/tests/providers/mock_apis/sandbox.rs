//! Runs the real `onsale sandbox-pay` behind the fault-injecting server, which proxies requests to it and collects its
//! webhooks.

use std::path::Path;

use onsale_payments::PaymentId;
use onsale_payments::account::AccountConfig;
use onsale_payments::account::wire::Message;
use onsale_payments::sandbox::{PaymentStatus, RefundState};
use onsale_payments::signature::standard::sign;
use onsale_tools::local::ports;
use serde_json::json;

use super::{MockApi, SECRET, Store, Tally};
use crate::providers::browser::send;
use crate::providers::server::{Reply, Request, message_of};
use crate::providers::test_env::wait_for;

/// Holds the sandbox's base URL.
pub struct Sandbox(String);

impl Sandbox {
    pub fn start(api: &str) -> Sandbox {
        let [port, ..] = ports::reserve(|_| false).unwrap();
        let listen = format!("127.0.0.1:{port}");
        let args = onsale_tools::sandbox::Args {
            listen: listen.clone(),
            secret: SECRET.into(),
            webhook_urls: vec![format!("{api}/news")],
            ca_cert: None,
            misbehave: 0.0,
            seed: 1,
        };
        std::thread::spawn(move || onsale_tools::sandbox::run(args).unwrap());
        wait_for("the sandbox listens", || std::net::TcpStream::connect(&listen).ok());
        Sandbox(format!("http://{listen}"))
    }

    fn call(&self, method: &str, path: &str, body: String) -> Reply {
        // `Reply` only serves as a builder for the headers and body. Its status is unused.
        let request = Reply::text(0, body)
            .header("authorization", format!("Bearer {SECRET}"))
            .header("content-type", "application/json");
        send(method, &format!("{}{path}", self.0), &request.message)
    }
}

impl MockApi for Sandbox {
    fn account(&self, _: &str, _: &Path) -> Option<AccountConfig> {
        None
    }

    fn respond(&self, store: &mut Store, request: &Request) -> Reply {
        let mut message = message_of(request);
        message.headers.retain(|(name, _)| !["host", "content-length"].contains(&name.as_str()));
        // The sandbox posts its webhooks here. They are queued for the test to deliver.
        if request.path() == "/news" {
            if store.uses_wrong_key {
                let id = request.header("webhook-id");
                let timestamp = request.header("webhook-timestamp");
                let forged = sign(b"another", id, timestamp, &message.body);
                let headers = &mut message.headers;
                headers.retain(|(name, _)| name != "webhook-signature");
                headers.push(("webhook-signature".into(), forged));
            }
            store.webhooks.push(message);
            return Reply::text(204, "");
        }
        // To simulate a pending refund, make the sandbox accept it and fail it later (`refund_returns`).
        if request.path() == "/v1/refunds" {
            let probability = f64::from(store.new_refunds == RefundState::Pending);
            let switches = json!({ "refund_returns": probability });
            self.call("PUT", "/v1/switches", switches.to_string());
        }
        let url = format!("{}{}", self.0, request.target);
        let mut reply = send(&request.method, &url, &message);
        reply.message.headers.retain(|(name, _)| name == "location");
        reply
    }

    /// The sandbox finishes a pending refund and sends the webhook by itself.
    fn refund_webhook(&self, _: &Store, _: usize) -> Option<Message> {
        None
    }

    fn final_refund_states(&self) -> &'static [RefundState] {
        &[RefundState::Failed]
    }

    fn tally(&self, _: &Store, payment: PaymentId) -> Tally {
        let reply = self.call("GET", &format!("/v1/payments/{payment}"), String::new());
        let PaymentStatus { charges, .. } = serde_json::from_slice(&reply.message.body).unwrap();
        let refunds = charges.iter().flat_map(|charge| &charge.refunds);
        Tally {
            created: charges.len(),
            charges: charges.iter().map(|charge| charge.amount).collect(),
            refunds: refunds.map(|refund| refund.amount).collect(),
        }
    }
}
