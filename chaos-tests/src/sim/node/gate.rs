//! A node's door for the theatre's gates and its organiser. It proposes the commands that the HTTP API would, without
//! judging them first, so the log decides every race.

use bytes::Bytes;
use cluster::types::NodeId;
use domain::check_in::Scan;
use domain::command::Service;
use domain::ids::{OrderId, SaleId};
use domain::rejection::Rejection;
use domain::{Feature, Sale, TicketNumber};
use hyper::Request;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::sim::components::Links;
use crate::sim::computer::{Hands, name};
use crate::sim::http;
use crate::sim::plan::THEATRE;
use crate::sim::setup::{Decided, decide};

const PORT: u16 = 7402;
/// A scan is known by its id.
const NO_KEY: u128 = 0;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum Ask {
    /// Answered with the order's number, if it is paid on this node's replica.
    Find { order: u128 },
    /// Answered with whether the scan was kept.
    Scan {
        order: u32,
        place: u16,
        id: u64,
        offline_at_ms: Option<u64>,
    },
    /// Answered with `true`.
    Cancel { key: u128 },
    /// Answered with whether the amount was refunded.
    Goodwill { key: u128, order: u128, cents: i64 },
}

pub fn address(id: NodeId) -> String {
    format!("{}:{PORT}", name(id))
}

/// Answers for as long as the process runs.
pub async fn listen(links: Links, hands: Hands) {
    let here = address(hands.cluster.node_id());
    let take = move |request: Request<Bytes>| {
        let hands = hands.clone();
        async move {
            match answer(&hands, request.body()).await {
                Some(answer) => (200, answer.to_string().into_bytes()),
                None => (503, Vec::new()),
            }
        }
    };
    // Without it gates turn to other nodes.
    let _ = http::serve(&links, &here, take).await;
}

async fn answer(hands: &Hands, body: &[u8]) -> Option<Value> {
    let (key, service) = match serde_json::from_slice(body).ok()? {
        Ask::Find { order } => {
            let number =
                move |sale: &Sale| Some(sale.tickets(OrderId(order)).ok()?.first()?.number.order);
            let replica = hands.sales.get(SaleId(THEATRE))?;
            return replica.read(number).await.ok()?.map(Value::from);
        }
        Ask::Scan {
            order,
            place,
            id,
            offline_at_ms,
        } => {
            let scan = Scan {
                id,
                at_ms: offline_at_ms.unwrap_or(0),
                gate: format!("gate-{id}"),
                is_exit: false,
                is_offline: offline_at_ms.is_some(),
                fault: None,
            };
            let record = Service::RecordScan {
                ticket: TicketNumber { order, place },
                generation: 0,
                scan,
            };
            (NO_KEY, record)
        }
        Ask::Cancel { key } => (key, Service::CancelEvent),
        Ask::Goodwill { .. }
            if !Feature::GoodwillRefunds.is_active_at(hands.cluster.map().log_level()) =>
        {
            return None;
        }
        Ask::Goodwill { key, order, cents } => (
            key,
            Service::RefundAmount {
                order: OrderId(order),
                amount: cents,
            },
        ),
    };
    match decide(hands, THEATRE, key, service.into()).await? {
        Decided::Done { .. } => Some(json!(true)),
        Decided::Rejected(
            Rejection::EntryRefused | Rejection::UnknownTicket | Rejection::AmountNotAllowed { .. },
        ) => Some(json!(false)),
        Decided::Rejected(_) => None,
    }
}
