//! A simple ticket counter: a partner's client that buys, returns and exchanges tickets. Rejections become errors,
//! which suits programs that stop at the first one.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use bytes::Bytes;
use onsale_cluster::components::{Net, WallClock};
use onsale_proto::Rpc;
use onsale_proto::channel::v1 as pb;
use onsale_units::lock;
use tonic::service::interceptor::InterceptedService;
use tonic::{Response, Status};

use super::adapter::Adapter;
use super::call::Rejected;
use super::client::GaveUp;
use super::connect::{self, AuthenticatedChannel, Bearer, MachineClock, Tcp};
use super::keys::IdGenerator;
use super::unary::{Verdict, classify};

const TIMEOUT: Duration = Duration::from_secs(60);

pub struct TicketClient {
    event_id: u64,
    adapter: Adapter,
    /// The channel of each of the adapter's nodes, for generated clients.
    channels: Vec<AuthenticatedChannel>,
    keys: Mutex<IdGenerator>,
}

impl TicketClient {
    /// Clients for the same event need different seeds, or their idempotency keys could collide.
    pub fn new(nodes: &[String], key: &str, event_id: u64, seed: u64) -> anyhow::Result<TicketClient> {
        let (net, wall): (Arc<dyn Net>, Arc<dyn WallClock>) = (Arc::new(Tcp), Arc::new(MachineClock));
        let (key, channels) = (Bearer::new(key)?, connect::channels(&net, nodes)?);
        let adapter = Adapter::unary(channels.clone(), &key);
        let channels = channels.into_iter().map(|it| InterceptedService::new(it, key.clone())).collect();
        Ok(TicketClient { event_id, adapter, channels, keys: Mutex::new(IdGenerator::new(seed, &wall)) })
    }

    pub fn next_key(&self) -> Bytes {
        Bytes::copy_from_slice(&lock(&self.keys).next_id())
    }

    /// Sends a request, and tries the nodes in turn until the outcome is certain.
    pub async fn call<M: Clone, T, F>(&self, message: M, send: fn(AuthenticatedChannel, M) -> F) -> anyhow::Result<T>
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        let attempt = |node: usize| send(self.channels[node].clone(), message.clone());
        finish(async {
            match self.adapter.client()?.retry(attempt).await {
                Ok(response) => Ok(Ok(response.into_inner())),
                Err(status) => match classify(&status) {
                    Verdict::Rejected { why, .. } => Ok(Err(why)),
                    _ => Err(GaveUp::Status(status.to_string())),
                },
            }
        })
        .await
    }

    async fn send<R: Rpc>(&self, request: R) -> anyhow::Result<R::Response> {
        finish(self.adapter.call(request)).await
    }

    /// Buys the best available seats. The partner collects the payment itself.
    pub async fn buy(&self, quantity: u32) -> anyhow::Result<pb::BuyTicketsResponse> {
        let best = pb::BestAvailable { quantity, ..Default::default() };
        let line = pb::HoldLine { line: Some(pb::hold_line::Line::BestAvailable(best)), tickets: Vec::new() };
        let hold = pb::PlaceHoldRequest {
            event_id: self.event_id,
            idempotency_key: self.next_key(),
            lines: vec![line],
            ..Default::default()
        };
        let req = pb::BuyTicketsRequest { hold: Some(hold), payment_reference: "cash".into(), draw: false };
        self.send(req).await
    }

    pub async fn tickets(&self, order: &[u8]) -> anyhow::Result<Vec<pb::Ticket>> {
        let req = pb::GetTicketsRequest {
            event_id: self.event_id,
            order_id: Bytes::copy_from_slice(order),
            ..Default::default()
        };
        Ok(self.send(req).await?.tickets)
    }

    /// Refunds the tickets at positions `places` in the order, or all if it is empty. Returns the released seats.
    pub async fn return_tickets(&self, order: &[u8], places: &[u32]) -> anyhow::Result<Vec<pb::SeatRun>> {
        let req = pb::ReturnTicketsRequest {
            event_id: self.event_id,
            idempotency_key: self.next_key(),
            order_id: Bytes::copy_from_slice(order),
            places: places.to_vec(),
            ..Default::default()
        };
        Ok(self.send(req).await?.seats)
    }

    /// Exchanges tickets for other seats. Any extra cost is paid at the provider.
    pub async fn exchange(
        &self,
        order: &[u8],
        places: &[u32],
        seats: Vec<pb::SeatRun>,
    ) -> anyhow::Result<pb::MakeDealResponse> {
        let swap = pb::Exchange { order_id: Bytes::copy_from_slice(order), places: places.to_vec(), seats };
        self.deal(pb::make_deal_request::Deal::Exchange(swap)).await
    }

    /// Makes an after-sale transaction that needs no hold, such as an exchange.
    pub async fn deal(&self, deal: pb::make_deal_request::Deal) -> anyhow::Result<pb::MakeDealResponse> {
        let order =
            pb::StartPaymentRequest { event_id: self.event_id, idempotency_key: self.next_key(), ..Default::default() };
        let req = pb::MakeDealRequest { order: Some(order), deal: Some(deal), ..Default::default() };
        self.send(req).await
    }
}

/// Limits the time of a call, and turns its rejection into an error.
async fn finish<T>(call: impl Future<Output = Result<Result<T, Rejected>, GaveUp>>) -> anyhow::Result<T> {
    let result = tokio::time::timeout(TIMEOUT, call).await;
    result.context("no node is reachable")??.map_err(|it| {
        let reason = pb::RejectionReason::try_from(i32::from(it.reason)).unwrap_or_default();
        anyhow!("{}", reason.as_str_name())
    })
}
