//! A node's test endpoint for ticket scans and organiser commands on the `THEATRE` event. It proposes the same commands
//! as the HTTP API, but without checking them first, so that the log decides every race.

use bytes::Bytes;
use hyper::Request;
use onsale_core::check_in::Scan;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_map::NodeId;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::sim::components::SimNet;
use crate::sim::computer::{NodeHandle, host_name};
use crate::sim::http;
use crate::sim::plan::THEATRE;
use crate::sim::setup::{Decision, submit};

const PORT: u16 = 7402;
/// Scans are deduplicated by their ID, so they need no idempotency key.
const NO_KEY: u128 = 0;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum GateCall {
    /// Returns the order's number, if it is paid on this node's replica.
    Find { order: u128 },
    /// Returns whether the scan was recorded.
    Scan { order: u32, place: u16, id: u64, offline_at_ms: Option<u64> },
    /// Cancels the event, and returns `true`.
    Cancel { key: u128 },
    /// Returns whether the amount was refunded.
    Goodwill { key: u128, order: u128, cents: i64 },
}

pub fn address(id: NodeId) -> String {
    format!("{}:{PORT}", host_name(id))
}

pub(crate) async fn listen(net: SimNet, handle: NodeHandle) {
    let local = address(handle.cluster.node_id());
    let handler = move |request: Request<Bytes>| {
        let handle = handle.clone();
        async move {
            match execute(&handle, request.body()).await {
                Some(answer) => (200, answer.to_string().into_bytes()),
                None => (503, Vec::new()),
            }
        }
    };
    // If the listener fails, gates use other nodes.
    let _ = http::serve(&net, &local, handler).await;
}

/// Returns the call's result, or `None` if this node cannot give one, which becomes a 503.
async fn execute(handle: &NodeHandle, body: &[u8]) -> Option<Value> {
    let (key, service) = match serde_json::from_slice(body).ok()? {
        GateCall::Find { order } => {
            let number = move |sale: &Sale| Some(sale.tickets(OrderId(order)).ok()?.first()?.number.order);
            let replica = handle.sales.get(SaleId(THEATRE))?;
            return replica.read(number).await.ok()?.map(Value::from);
        }
        GateCall::Scan { order, place, id, offline_at_ms } => {
            let scan = Scan {
                id,
                at_ms: offline_at_ms.unwrap_or(0),
                gate: format!("gate-{id}"),
                is_exit: false,
                is_offline: offline_at_ms.is_some(),
                fault: None,
            };
            let record = Service::RecordScan { ticket: TicketNumber { order, place }, generation: 0, scan };
            (NO_KEY, record)
        }
        GateCall::Cancel { key } => (key, Service::CancelEvent),
        GateCall::Goodwill { key, order, cents } => {
            (key, Service::RefundAmount { order: OrderId(order), amount: cents, refuses_repeat: false })
        }
    };
    match submit(handle, THEATRE, key, service.into()).await? {
        Decision::Done { .. } => Some(json!(true)),
        Decision::Rejected(Rejection::EntryRefused | Rejection::UnknownTicket | Rejection::AmountNotAllowed { .. }) => {
            Some(json!(false))
        }
        Decision::Rejected(_) => None,
    }
}
