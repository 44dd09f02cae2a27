//! What nodes ask of the provider: how a payment stands, that it takes no more, that money goes back.

use bytes::Bytes;
use hyper::Request;
use payments::PaymentId;
use payments::sandbox::{AskRefund, PAYMENTS, REFUNDS, RefundState};
use rand::RngExt as _;

use super::books::is_taken_back;
use super::{Desk, Event, Provider, SECRET};
use crate::sim::deed::Deed;
use crate::sim::http::Answer;

const REFUSED: Answer = (400, Vec::new());
const DOWN: Answer = (503, Vec::new());

impl Provider {
    pub(super) async fn answer(self, request: Request<Bytes>) -> Answer {
        let now_ms = self.inner.now.ms();
        let path = request.uri().path().to_owned();
        let answer = {
            let mut desk = self.desk();
            match desk.is_down {
                true => {
                    desk.count(Deed::ProviderDown);
                    // Some of the time it is not even there to say so.
                    desk.rng.random_bool(0.5).then_some(DOWN)
                }
                false => Some(desk.answer(now_ms, &request)),
            }
        };
        let status = answer.as_ref().map(|(status, _)| *status);
        self.note(
            "asked",
            format_args!("{} {path}: {status:?}", request.method()),
        );
        match answer {
            Some(answer) => answer,
            None => std::future::pending().await,
        }
    }
}

impl Desk {
    fn answer(&mut self, now_ms: u64, request: &Request<Bytes>) -> Answer {
        if !self.is_calm && self.rng.random_range(0..8) == 0 {
            self.count(Deed::RateLimit);
            return (429, Vec::new());
        }
        let token = request.headers().get("authorization");
        let token = token.and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
        let path = request.uri().path();
        let id = match path.strip_prefix(PAYMENTS) {
            _ if token != Some(SECRET) => None,
            Some(rest) => {
                let rest = rest.trim_start_matches('/');
                let closed = rest.strip_suffix("/close");
                let id = closed.unwrap_or(rest).parse::<PaymentId>().ok();
                if let (Some(id), Some(_)) = (id, closed) {
                    self.books.close(id);
                }
                id
            }
            None if path == REFUNDS => self.refund(now_ms, request.body()),
            None => None,
        };
        let Some(id) = id else {
            let found = format!("a node asks for {path}, which makes no sense");
            self.books.wrong.push(found);
            return REFUSED;
        };
        // It has done what it was asked for, and says nothing.
        if !self.is_calm && self.rng.random_range(0..10) == 0 {
            return DOWN;
        }
        let standing = self.books.standing(id);
        (200, serde_json::to_vec(&standing).unwrap_or_default())
    }

    /// Sends money back, or fails to; `None`: it has taken no such money.
    fn refund(&mut self, now_ms: u64, body: &[u8]) -> Option<PaymentId> {
        use RefundState::{Done, Failed, Pending};
        let ask: AskRefund = serde_json::from_slice(body).ok()?;
        let id = ask.payment.parse().ok()?;
        let (state, end) = match self.rng.random_range(0..10) {
            // A third failure would wait for staff, and this world has none.
            _ if self.is_calm || ask.number >= 2 => (Done, None),
            0 => (Failed, None),
            1 => (Pending, Some(Done)),
            2 => (Pending, Some(Failed)),
            3 | 4 => (Done, Some(Failed)),
            _ => (Done, None),
        };
        let is_new = self.books.refund(id, &ask, state)?;
        // The sale may have replaced this refund meanwhile, and then never asks about it again.
        if is_new && self.books.standing(id).charges.iter().any(is_taken_back) {
            self.insist(now_ms, id);
        }
        if let (true, Some(state)) = (is_new, end) {
            self.plan(now_ms, 1_000..15_000, Event::Refund { id, ask, state });
        }
        Some(id)
    }
}
