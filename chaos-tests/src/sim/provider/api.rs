//! The simulated provider's HTTP API, through which nodes poll, close, refund and list payments.

use bytes::Bytes;
use hyper::Request;
use onsale_payments::PaymentId;
use onsale_payments::sandbox::{CHANGES, ChangesPage, CreateRefund, PAYMENTS, REFUNDS, RefundState};
use rand::RngExt as _;

use super::{Event, Provider, ProviderState, SECRET};
use crate::sim::coverage::Activity;
use crate::sim::http::Reply;

const REFUSED: Reply = (400, Vec::new());
const DOWN: Reply = (503, Vec::new());

impl Provider {
    pub(super) async fn reply(self, request: Request<Bytes>) -> Reply {
        let now_ms = self.inner.now.ms();
        let path = request.uri().path().to_owned();
        let reply = {
            let mut bank = self.bank();
            if bank.is_down {
                bank.count(Activity::ProviderDown);
                // Half of the requests during an outage hang instead of failing.
                bank.rng.random_bool(0.5).then_some(DOWN)
            } else {
                Some(bank.reply(now_ms, &request))
            }
        };
        let status = reply.as_ref().map(|(status, _)| *status);
        self.trace("asked", format_args!("{} {path}: {status:?}", request.method()));
        match reply {
            Some(reply) => reply,
            None => std::future::pending().await,
        }
    }
}

impl ProviderState {
    fn reply(&mut self, now_ms: u64, request: &Request<Bytes>) -> Reply {
        if !self.is_healed && self.rng.random_range(0..8) == 0 {
            self.count(Activity::RateLimit);
            return (429, Vec::new());
        }
        let token = request.headers().get("authorization");
        let token = token.and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
        let path = request.uri().path();
        if path == CHANGES && token == Some(SECRET) {
            // A run is shorter than the margin with which every comparison begins.
            let payments = self.ledger.accounts().map(|(id, _)| self.ledger.status(id)).collect();
            return (200, serde_json::to_vec(&ChangesPage { payments, next: None }).unwrap_or_default());
        }
        let id = match path.strip_prefix(PAYMENTS) {
            _ if token != Some(SECRET) => None,
            Some(rest) => {
                let rest = rest.trim_start_matches('/');
                let closed = rest.strip_suffix("/close");
                let id = closed.unwrap_or(rest).parse::<PaymentId>().ok();
                if let (Some(id), Some(_)) = (id, closed) {
                    self.ledger.close(id);
                }
                id
            }
            None if path == REFUNDS => self.refund(now_ms, request.body()),
            None => None,
        };
        let Some(id) = id else {
            let violation = format!("a node sent an invalid request to {path}");
            self.ledger.violations.push(violation);
            return REFUSED;
        };
        // Sometimes the request takes effect, but the response is an error.
        if !self.is_healed && self.rng.random_range(0..10) == 0 {
            return DOWN;
        }
        let status = self.ledger.status(id);
        (200, serde_json::to_vec(&status).unwrap_or_default())
    }

    /// Starts a refund with a random outcome. Returns `None` if the request is invalid or the charge is unknown.
    fn refund(&mut self, now_ms: u64, body: &[u8]) -> Option<PaymentId> {
        use RefundState::{Done, Failed, Pending};
        let request: CreateRefund = serde_json::from_slice(body).ok()?;
        let id = request.payment.parse().ok()?;
        // The state that is reported now, and the one to which the refund changes later, if any.
        let (state, later_state) = match self.rng.random_range(0..10) {
            // A third failure would wait for staff, whom the simulation lacks.
            _ if self.is_healed || request.number >= 2 => (Done, None),
            0 => (Failed, None),
            1 => (Pending, Some(Done)),
            2 => (Pending, Some(Failed)),
            3 | 4 => (Done, Some(Failed)),
            _ => (Done, None),
        };
        let is_new = self.ledger.refund(id, &request, state)?;
        // If a charge was also reversed outside the sale, the sale may have replaced this refund and stopped polling
        // for it. Only a webhook that is sure to arrive then reports it.
        if is_new && self.ledger.is_changed_outside(id) {
            self.notify_reliably(now_ms, id);
        }
        if let (true, Some(state)) = (is_new, later_state) {
            self.schedule(now_ms, 1_000..15_000, Event::Refund { id, request, state });
        }
        Some(id)
    }
}
