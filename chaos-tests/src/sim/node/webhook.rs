//! A node's endpoint for payment webhooks. Like the HTTP API, it verifies the provider's signature, and responds with
//! success only after the commands are committed.

use std::sync::Arc;

use bytes::Bytes;
use hyper::Request;
use onsale_core::rejection::Rejection;
use onsale_engine::providers::Provider;
use onsale_map::NodeId;
use onsale_payments::signature::standard::Headers;
use onsale_platform::Subjects;

use crate::sim::components::SimNet;
use crate::sim::computer::{Computer, NodeHandle, host_name};
use crate::sim::http::{self, Reply};
use crate::sim::setup::{Decision, submit};

/// The same route as in the HTTP API.
pub(crate) const PATH: &str = "/payments/{provider}/webhook";
const PORT: u16 = 7401;
/// A repeated webhook changes nothing, so it needs no idempotency key.
const NO_KEY: u128 = 0;

pub fn address(id: NodeId) -> String {
    format!("{}:{PORT}", host_name(id))
}

pub(crate) async fn listen(
    net: SimNet,
    computer: Arc<Computer>,
    handle: NodeHandle,
    provider: Arc<Provider>,
    admin: Option<Arc<Subjects>>,
) {
    let local = address(computer.id);
    let handler = move |request| {
        let (computer, handle, provider, admin) = (computer.clone(), handle.clone(), provider.clone(), admin.clone());
        async move { receive(&provider, computer.wall_ms(), &handle, admin.as_deref(), request).await }
    };
    // If the listener fails, the node still learns of payments by polling.
    let _ = http::serve(&net, &local, handler).await;
}

async fn receive(
    provider: &Provider,
    now_ms: u64,
    handle: &NodeHandle,
    admin: Option<&Subjects>,
    request: Request<Bytes>,
) -> Reply {
    let header = |name| {
        let value = request.headers().get(name);
        value.and_then(|value| value.to_str().ok()).unwrap_or("")
    };
    let headers = Headers {
        id: header("webhook-id"),
        timestamp: header("webhook-timestamp"),
        signature: header("webhook-signature"),
    };
    // After a loss of data, the amounts of refunds must be checked too.
    if let Some(admin) = admin {
        let Ok((provider, status)) = admin.money.verify_webhook(provider.name.as_str(), headers, request.body()) else {
            return (401, Vec::new());
        };
        let is_recorded =
            !handle.cluster.is_recovering() && Box::pin(admin.money.record_status(&provider, status)).await.is_ok();
        return (if is_recorded { 204 } else { 503 }, Vec::new());
    }
    let Ok((payment, commands)) = provider.read_sandbox_webhook(headers, request.body(), now_ms) else {
        return (401, Vec::new());
    };
    for command in commands {
        match submit(handle, payment.event, NO_KEY, command).await {
            Some(Decision::Done { .. } | Decision::Rejected(Rejection::UnknownPayment)) => {}
            Some(Decision::Rejected(_)) | None => return (503, Vec::new()),
        }
    }
    (204, Vec::new())
}
