//! A partner's client for season tickets.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::anyhow;
use bytes::Bytes;
use onsale_client::{Client, Rpc};
use onsale_cluster::components::WallClock;
use onsale_proto::channel::v1 as pb;
use onsale_units::lock;
use tokio::time::Instant;

use crate::demo::queue::Admitted;
use crate::load::call::Id;
use crate::load::connect::MachineClock;
use crate::load::keys::IdGenerator;
use crate::load::rejection;
use crate::local::LocalCluster;

/// The payment reference for money that the shop has collected itself.
pub(crate) const COLLECTED: &str = "collected";

const ATTEMPT_MAX: Duration = Duration::from_secs(6);
const CALL_MAX: Duration = Duration::from_secs(60);

/// A response or the number of a `RejectionReason`. The outer error aborts the demo.
pub type Outcome<T> = anyhow::Result<Result<T, u16>>;

pub struct Shop {
    pub events: Vec<u64>,
    client: Client,
    keys: Mutex<IdGenerator>,
}

fn bytes(id: Id) -> Bytes {
    Bytes::copy_from_slice(&id)
}

impl Shop {
    pub fn new(local: &LocalCluster, key: &str, events: Vec<u64>, seed: u64) -> anyhow::Result<Shop> {
        let client = local.partner_client(key)?.round_robin(true).timeout(CALL_MAX);
        let wall: Arc<dyn WallClock> = Arc::new(MachineClock);
        Ok(Shop {
            events,
            client: client.attempt_timeout(ATTEMPT_MAX).build()?,
            keys: Mutex::new(IdGenerator::new(seed, &wall)),
        })
    }

    pub fn id(&self) -> Id {
        let mut keys = lock(&self.keys);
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
                lines: vec![pb::HoldLine { line: Some(line), tickets: Vec::new() }],
                member: "season".into(),
                ..Default::default()
            }),
            other_event_ids: self.events[1..].to_vec(),
        };
        self.call(request).await
    }

    pub async fn release(&self, hold: Id) -> Outcome<pb::ReleaseSeasonResponse> {
        let request = pb::ReleaseSeasonRequest {
            event_id: self.events[0],
            idempotency_key: bytes(self.id()),
            hold_id: bytes(hold),
            other_event_ids: self.events[1..].to_vec(),
            ..Default::default()
        };
        self.call(request).await
    }

    /// Releases the hold in one event alone.
    pub(crate) async fn release_in(&self, event_id: u64, hold: Id) -> Outcome<pb::ReleaseHoldResponse> {
        let request = pb::ReleaseHoldRequest {
            event_id,
            idempotency_key: bytes(self.id()),
            hold_id: bytes(hold),
            ..Default::default()
        };
        self.call(request).await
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
        self.call(request).await
    }

    /// Starts the payment at the provider. `order` is both the order ID and the idempotency key.
    pub async fn start_payment(&self, held: &pb::HoldSeasonResponse, order: Id) -> Outcome<pb::Payment> {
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
        Ok(self.call(request).await?.map(|reply| reply.payment.unwrap_or_default()))
    }

    pub async fn payment(&self, order: Id) -> anyhow::Result<pb::Payment> {
        let request = pb::GetPaymentRequest { event_id: self.events[0], order_id: bytes(order) };
        let reply = self.call(request).await?.map_err(|reason| anyhow!("cannot read a payment: {reason}"))?;
        Ok(reply.payment.unwrap_or_default())
    }

    /// Returns a season ticket's codes for one event.
    pub async fn codes(&self, event_id: u64, order: Id) -> anyhow::Result<Vec<String>> {
        let request = pb::GetTicketsRequest { event_id, order_id: bytes(order), ..Default::default() };
        let reply = self.call(request).await?.map_err(|reason| anyhow!("cannot read an order's tickets: {reason}"))?;
        Ok(reply.tickets.into_iter().map(|it| it.code).collect())
    }

    pub async fn cancel(&self, order: Id) -> Outcome<pb::CancelSeasonResponse> {
        let request = pb::CancelSeasonRequest {
            event_id: self.events[0],
            idempotency_key: bytes(self.id()),
            order_id: bytes(order),
            ..Default::default()
        };
        self.call(request).await
    }

    async fn call<R: Rpc>(&self, request: R) -> Outcome<R::Response> {
        self.client.call(request).await.map(Ok).or_else(|error| {
            let rejection = rejection::parse(&error.reason, &error.metadata);
            Ok(Err(rejection.ok_or(error)?.reason))
        })
    }
}
