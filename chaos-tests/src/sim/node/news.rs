//! Where a node takes news of payment providers, as its HTTP API does: read by the provider's signature, and answered with
//! success once they are in the log.

use bytes::Bytes;
use cluster::types::NodeId;
use domain::rejection::Rejection;
use hyper::Request;
use onsale_engine::providers::Provider;
use payments::signature::standard::Headers;

use crate::sim::components::Links;
use crate::sim::computer::{Computer, Hands, name};
use crate::sim::http::{self, Answer};
use crate::sim::setup::{Decided, decide};

/// As in the HTTP API.
pub const PATH: &str = "/payments/{provider}/news";
const PORT: u16 = 7401;
/// What was told before changes nothing, so it needs no key.
const NO_KEY: u128 = 0;

pub fn address(id: NodeId) -> String {
    format!("{}:{PORT}", name(id))
}

/// Takes news for as long as the process runs.
pub async fn listen(
    links: Links,
    computer: std::sync::Arc<Computer>,
    hands: Hands,
    from: std::sync::Arc<Provider>,
) {
    let here = address(computer.id);
    let take = move |request| {
        let (computer, hands, from) = (computer.clone(), hands.clone(), from.clone());
        async move { take(&from, computer.wall_ms(), &hands, request).await }
    };
    // Without it the node hears of payments when it asks.
    let _ = http::serve(&links, &here, take).await;
}

async fn take(from: &Provider, now_ms: u64, hands: &Hands, request: Request<Bytes>) -> Answer {
    let header = |name| {
        let value = request.headers().get(name);
        value.and_then(|value| value.to_str().ok()).unwrap_or("")
    };
    let headers = Headers {
        id: header("webhook-id"),
        timestamp: header("webhook-timestamp"),
        signature: header("webhook-signature"),
    };
    let Ok((payment, commands)) = from.read(headers, request.body(), now_ms) else {
        return (401, Vec::new());
    };
    for command in commands {
        match decide(hands, payment.event, NO_KEY, command).await {
            Some(Decided::Done { .. } | Decided::Rejected(Rejection::UnknownPayment)) => {}
            Some(Decided::Rejected(_)) | None => return (503, Vec::new()),
        }
    }
    (204, Vec::new())
}
