//! Sends signed payment webhooks to random nodes, late and out of order. A webhook may be lost if nodes would learn the
//! same by polling.

use std::time::Duration;

use bytes::Bytes;
use onsale_engine::forward::{ForwardedRequest, HttpForwarder};
use onsale_map::NodeId;
use onsale_payments::PaymentId;
use onsale_payments::signature::standard;
use rand::RngExt as _;
use tokio::time::timeout;

use super::{Event, HOST, Provider, ProviderState, SECRET};
use crate::sim::computer::START_MS;
use crate::sim::coverage::Activity;
use crate::sim::node::webhook::{PATH, address};

const TIMEOUT: Duration = Duration::from_secs(3);
/// The delay from which a webhook counts as late.
const LATE_MS: u64 = 5_000;

/// A payment's status at the time when the webhook was created.
pub(super) struct Webhook {
    body: Bytes,
    /// Whether to retry until a node accepts it, because no node would poll for this change.
    must_deliver: bool,
}

impl ProviderState {
    /// Schedules zero to three webhooks with the payment's current status.
    pub(super) fn notify(&mut self, now_ms: u64, id: PaymentId) {
        let times = self.rng.random_range(0..4);
        match times {
            0 => self.count(Activity::WebhookLost),
            1 => {}
            _ => self.count(Activity::WebhookRepeated),
        }
        for _ in 0..times {
            let delay_ms = match self.rng.random_range(0..6) {
                0 => {
                    self.count(Activity::WebhookLate);
                    LATE_MS..LATE_MS * 4
                }
                1 => 500..LATE_MS,
                _ => 0..500,
            };
            let webhook = self.new_webhook(id, false);
            self.schedule(now_ms, delay_ms, webhook);
        }
    }

    /// Schedules a webhook that is retried until a node accepts it.
    pub(super) fn notify_reliably(&mut self, now_ms: u64, id: PaymentId) {
        let webhook = self.new_webhook(id, true);
        self.schedule(now_ms, 0..2_000, webhook);
    }

    fn new_webhook(&self, id: PaymentId, must_deliver: bool) -> Event {
        let status = self.ledger.status(id);
        let body = serde_json::to_vec(&status).unwrap_or_default().into();
        Event::Webhook(Webhook { body, must_deliver })
    }

    pub(super) fn retry_later(&mut self, now_ms: u64, webhook: Webhook) {
        if webhook.must_deliver {
            self.schedule(now_ms, 500..2_000, Event::Webhook(webhook));
        }
    }
}

impl Provider {
    pub(super) async fn send(self, forward: HttpForwarder, node: NodeId, webhook: Webhook) {
        let timestamp = ((START_MS + self.inner.now.ms()) / 1_000).to_string();
        let signature = standard::sign(SECRET.as_bytes(), "news", &timestamp, &webhook.body);
        let headers = [
            ("webhook-id", "news"),
            ("webhook-timestamp", timestamp.as_str()),
            ("webhook-signature", signature.as_str()),
        ];
        let headers = headers.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let request = ForwardedRequest {
            method: "POST".into(),
            path_and_query: PATH.replace("{provider}", HOST),
            headers: headers.to_vec(),
            body: webhook.body.clone(),
        };
        let result = timeout(TIMEOUT, forward.send(&address(node), request)).await;
        let status = match result {
            Ok(Ok(response)) => response.status,
            Ok(Err(_)) | Err(_) => 0,
        };
        self.trace("news", format_args!("to n{node}: {status}"));
        let now_ms = self.inner.now.ms();
        let mut state = self.bank();
        state.in_flight -= 1;
        if !(200..300).contains(&status) {
            state.retry_later(now_ms, webhook);
        }
    }
}
