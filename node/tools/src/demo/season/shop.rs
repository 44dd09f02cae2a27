//! A partner's client for season tickets. It retries each call on the next node, with the same idempotency key, until
//! the outcome is certain.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{anyhow, bail};
use bytes::Bytes;
use cluster::components::WallClock;
use proto::channel::v1 as pb;
use proto::channel::v1::payments_service_client::PaymentsServiceClient;
use proto::channel::v1::sales_service_client::SalesServiceClient;
use proto::channel::v1::season_service_client::SeasonServiceClient;
use proto::channel::v1::tickets_service_client::TicketsServiceClient;
use tokio::time::{Instant, sleep, timeout};
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;
use tonic::{Response, Status};

use crate::demo::queue::Admitted;
use crate::load::call::Id;
use crate::load::connect::{self, Bearer, MachineClock};
use crate::load::keys::IdGenerator;
use crate::load::unary::{Verdict, classify};
use crate::local::LocalCluster;

/// The payment reference for money that the shop has collected itself.
pub const COLLECTED: &str = "collected";

const ATTEMPT_MAX: Duration = Duration::from_secs(6);
const CALL_MAX: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(20);

type Node = InterceptedService<Channel, Bearer>;

/// A response or the number of a `RejectionReason`. The outer error aborts the demo.
pub type Outcome<T> = anyhow::Result<Result<T, u16>>;

pub struct Shop {
    pub events: Vec<u64>,
    nodes: Vec<Node>,
    next_node: AtomicUsize,
    keys: Mutex<IdGenerator>,
}

fn bytes(id: Id) -> Bytes {
    Bytes::copy_from_slice(&id)
}

impl Shop {
    pub fn new(
        local: &LocalCluster,
        key: &str,
        events: Vec<u64>,
        seed: u64,
    ) -> anyhow::Result<Shop> {
        let (net, bearer) = (local.net()?, Bearer::new(key)?);
        let nodes = local.partner_addresses().into_iter().map(|address| {
            let channel = connect::connect_lazily(&net, &address)?;
            Ok(InterceptedService::new(channel, bearer.clone()))
        });
        let wall: Arc<dyn WallClock> = Arc::new(MachineClock);
        Ok(Shop {
            events,
            nodes: nodes.collect::<anyhow::Result<_>>()?,
            next_node: AtomicUsize::new(0),
            keys: Mutex::new(IdGenerator::new(seed, &wall)),
        })
    }

    pub fn id(&self) -> Id {
        let mut keys = self.keys.lock().unwrap_or_else(PoisonError::into_inner);
        keys.tick(Instant::now());
        keys.next_id()
    }

    /// `hold` is both the hold ID and the idempotency key.
    pub async fn hold(
        &self,
        hold: Id,
        visitor: &Admitted,
        line: pb::hold_line::Line,
        ttl_s: u32,
    ) -> Outcome<pb::HoldSeasonResponse> {
        let request = pb::HoldSeasonRequest {
            renewal_code: Default::default(),
            hold: Some(pb::PlaceHoldRequest {
                event_id: self.events[0],
                idempotency_key: bytes(hold),
                buyer: bytes(visitor.visitor),
                pass_token: visitor.pass.text.clone(),
                ttl_s,
                lines: vec![pb::HoldLine {
                    line: Some(line),
                    tickets: Vec::new(),
                }],
                member: "season".into(),
                ..Default::default()
            }),
            other_event_ids: self.events[1..].to_vec(),
        };
        self.call(request, |node, request| async {
            SeasonServiceClient::new(node).hold_season(request).await
        })
        .await
    }

    pub async fn release(&self, hold: Id) -> Outcome<pb::ReleaseSeasonResponse> {
        let request = pb::ReleaseSeasonRequest {
            event_id: self.events[0],
            idempotency_key: bytes(self.id()),
            hold_id: bytes(hold),
            other_event_ids: self.events[1..].to_vec(),
        };
        self.call(request, |node, request| async {
            SeasonServiceClient::new(node).release_season(request).await
        })
        .await
    }

    /// Releases the hold in one event alone.
    pub async fn release_in(&self, event_id: u64, hold: Id) -> Outcome<pb::ReleaseHoldResponse> {
        let request = pb::ReleaseHoldRequest {
            event_id,
            idempotency_key: bytes(self.id()),
            hold_id: bytes(hold),
        };
        self.call(request, |node, request| async {
            SalesServiceClient::new(node).release_hold(request).await
        })
        .await
    }

    /// `order` is both the order ID and the idempotency key.
    pub async fn confirm(&self, hold: Id, order: Id) -> Outcome<pb::ConfirmSeasonResponse> {
        let request = pb::ConfirmSeasonRequest {
            event_id: self.events[0],
            idempotency_key: bytes(order),
            hold_id: bytes(hold),
            other_event_ids: self.events[1..].to_vec(),
            order_id: Bytes::new(),
            payment_reference: COLLECTED.into(),
            ..Default::default()
        };
        self.call(request, |node, request| async {
            SeasonServiceClient::new(node).confirm_season(request).await
        })
        .await
    }

    /// Starts the payment at the provider. `order` is both the order ID and the idempotency key.
    pub async fn start_payment(
        &self,
        held: &pb::HoldSeasonResponse,
        order: Id,
    ) -> Outcome<pb::Payment> {
        let prices = held.prices.iter().flat_map(|it| &it.price);
        let request = pb::StartSeasonPaymentRequest {
            payment: Some(pb::StartPaymentRequest {
                event_id: self.events[0],
                idempotency_key: bytes(order),
                hold_id: held.hold_id.clone(),
                ..Default::default()
            }),
            other_event_ids: self.events[1..].to_vec(),
            totals: prices.map(|price| price.total).collect(),
        };
        let reply = self.call(request, |node, request| async {
            SeasonServiceClient::new(node)
                .start_season_payment(request)
                .await
        });
        Ok(reply.await?.map(|reply| reply.payment.unwrap_or_default()))
    }

    pub async fn payment(&self, order: Id) -> anyhow::Result<pb::Payment> {
        let request = pb::GetPaymentRequest {
            event_id: self.events[0],
            order_id: bytes(order),
        };
        let reply = self.call(request, |node, request| async {
            PaymentsServiceClient::new(node).get_payment(request).await
        });
        let reply = reply
            .await?
            .map_err(|reason| anyhow!("cannot read a payment: {reason}"))?;
        Ok(reply.payment.unwrap_or_default())
    }

    /// Returns a season ticket's codes for one event.
    pub async fn codes(&self, event_id: u64, order: Id) -> anyhow::Result<Vec<String>> {
        let request = pb::GetTicketsRequest {
            event_id,
            order_id: bytes(order),
            ..Default::default()
        };
        let reply = self.call(request, |node, request| async {
            TicketsServiceClient::new(node).get_tickets(request).await
        });
        let reply = reply
            .await?
            .map_err(|reason| anyhow!("cannot read an order's tickets: {reason}"))?;
        Ok(reply.tickets.into_iter().map(|it| it.code).collect())
    }

    pub async fn cancel(&self, order: Id) -> Outcome<pb::CancelSeasonResponse> {
        let request = pb::CancelSeasonRequest {
            event_id: self.events[0],
            idempotency_key: bytes(self.id()),
            order_id: bytes(order),
        };
        self.call(request, |node, request| async {
            SeasonServiceClient::new(node).cancel_season(request).await
        })
        .await
    }

    async fn call<M: Clone, T, F: Future<Output = Result<Response<T>, Status>>>(
        &self,
        request: M,
        send: fn(Node, M) -> F,
    ) -> Outcome<T> {
        let deadline = Instant::now() + CALL_MAX;
        let mut index = self.next_node.fetch_add(1, Ordering::Relaxed);
        loop {
            index += 1;
            let node = self.nodes[index % self.nodes.len()].clone();
            let status = match timeout(ATTEMPT_MAX, send(node, request.clone())).await {
                Ok(Ok(answer)) => return Ok(Ok(answer.into_inner())),
                Ok(Err(status)) => status,
                Err(_) => Status::deadline_exceeded("silence"),
            };
            match classify(&status) {
                Verdict::Rejected { why: rejection, .. } => return Ok(Err(rejection.reason)),
                Verdict::Final => bail!("a request was rejected: {status}"),
                _ if Instant::now() > deadline => bail!("a request got no response: {status}"),
                Verdict::Later(delay) => sleep(delay).await,
                Verdict::Unknown | Verdict::Elsewhere => sleep(PAUSE).await,
            }
        }
    }
}
