//! A partner's calls about tickets, and their errors as sentences: for programs that stop at the first refusal.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use bytes::Bytes;
use cluster::components::{Net, WallClock};
use proto::channel::v1 as pb;
use proto::channel::v1::after_sale_service_client::AfterSaleServiceClient;
use proto::channel::v1::tickets_service_client::TicketsServiceClient;
use tonic::{Response, Status};

use super::connect::{Bearer, MachineClock, Tcp};
use super::keys::Keys;
use super::nodes::{Keyed, Nodes};

const LIMIT: Duration = Duration::from_secs(60);

pub struct Counter {
    event_id: u64,
    nodes: Nodes<Keyed>,
    keys: Mutex<Keys>,
}

impl Counter {
    /// Counters of one event need different seeds.
    pub fn new(nodes: &[String], key: &str, event_id: u64, seed: u64) -> anyhow::Result<Counter> {
        let (net, wall): (Arc<dyn Net>, Arc<dyn WallClock>) =
            (Arc::new(Tcp), Arc::new(MachineClock));
        let nodes = Nodes::new(&net, nodes, &Bearer::new(key)?, |channel| channel)?;
        Ok(Counter {
            event_id,
            nodes,
            keys: Mutex::new(Keys::new(seed, &wall)),
        })
    }

    pub fn key(&self) -> Bytes {
        Bytes::copy_from_slice(
            &self
                .keys
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .make(),
        )
    }

    /// Sends a message to one node after the other until one has decided.
    pub async fn call<M: Clone, T, F>(
        &self,
        message: M,
        send: fn(Keyed, M) -> F,
    ) -> anyhow::Result<T>
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        let told = tokio::time::timeout(
            LIMIT,
            self.nodes.persist(|channel| send(channel, message.clone())),
        );
        told.await.context("no node is reachable")??.map_err(|why| {
            let reason = pb::RejectionReason::try_from(i32::from(why.reason)).unwrap_or_default();
            anyhow!("{}", reason.as_str_name())
        })
    }

    /// Buys the best seats, for money that the partner has.
    pub async fn buy(&self, quantity: u32) -> anyhow::Result<pb::BuyTicketsResponse> {
        let best = pb::BestAvailable {
            quantity,
            ..Default::default()
        };
        let line = pb::HoldLine {
            line: Some(pb::hold_line::Line::BestAvailable(best)),
            tickets: Vec::new(),
        };
        let hold = pb::PlaceHoldRequest {
            event_id: self.event_id,
            idempotency_key: self.key(),
            lines: vec![line],
            ..Default::default()
        };
        let ask = pb::BuyTicketsRequest {
            hold: Some(hold),
            payment_reference: "cash".into(),
            draw: false,
        };
        self.call(ask, |node, ask| async {
            TicketsServiceClient::new(node).buy_tickets(ask).await
        })
        .await
    }

    pub async fn tickets(&self, order: &[u8]) -> anyhow::Result<Vec<pb::Ticket>> {
        let ask = pb::GetTicketsRequest {
            event_id: self.event_id,
            order_id: Bytes::copy_from_slice(order),
            ..Default::default()
        };
        let told = self.call(ask, |node, ask| async {
            TicketsServiceClient::new(node).get_tickets(ask).await
        });
        Ok(told.await?.tickets)
    }

    /// Returns tickets by their places; none: all. Answers with the seats that are free now.
    pub async fn give_back(
        &self,
        order: &[u8],
        places: &[u32],
    ) -> anyhow::Result<Vec<pb::SeatRun>> {
        let ask = pb::ReturnTicketsRequest {
            event_id: self.event_id,
            idempotency_key: self.key(),
            order_id: Bytes::copy_from_slice(order),
            places: places.to_vec(),
            refund_least: 0,
        };
        let told = self.call(ask, |node, ask| async {
            AfterSaleServiceClient::new(node).return_tickets(ask).await
        });
        Ok(told.await?.seats)
    }

    /// Exchanges tickets for other seats. The provider takes what they cost more.
    pub async fn exchange(
        &self,
        order: &[u8],
        places: &[u32],
        seats: Vec<pb::SeatRun>,
    ) -> anyhow::Result<pb::MakeDealResponse> {
        let old = pb::Exchange {
            order_id: Bytes::copy_from_slice(order),
            places: places.to_vec(),
            seats,
        };
        self.deal(pb::make_deal_request::Deal::Exchange(old)).await
    }

    /// Makes a deal that needs no hold.
    pub async fn deal(
        &self,
        deal: pb::make_deal_request::Deal,
    ) -> anyhow::Result<pb::MakeDealResponse> {
        let order = pb::StartPaymentRequest {
            event_id: self.event_id,
            idempotency_key: self.key(),
            ..Default::default()
        };
        let ask = pb::MakeDealRequest {
            order: Some(order),
            deal: Some(deal),
            ..Default::default()
        };
        self.call(ask, |node, ask| async {
            AfterSaleServiceClient::new(node).make_deal(ask).await
        })
        .await
    }
}
