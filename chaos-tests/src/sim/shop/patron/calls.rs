//! A patron's calls to the partners' gRPC and to the nodes' door for gates. Each attempt goes to the next node.

use std::sync::Arc;

use cluster::types::NodeId;
use onsale_engine::forward::{Forward, Hop};
use proto::channel::v1 as pb;
use proto::channel::v1::after_sale_service_client::AfterSaleServiceClient;
use proto::channel::v1::payments_service_client::PaymentsServiceClient;
use proto::channel::v1::sales_service_client::SalesServiceClient;
use serde::de::DeserializeOwned;
use tokio::time::timeout;
use tonic::transport::Channel;
use tonic::{Request, Response, Status};

use super::Patron;
use crate::sim::components::Links;
use crate::sim::node::gate::{Ask, address};
use crate::sim::plan::THEATRE;
use crate::sim::shop::call::{Attempt, judge};
use crate::sim::shop::ledger::{Basket, Line};
use crate::sim::shop::request::{id, line};
use crate::sim::world::SHOP;

const ATTEMPTS_MAX: usize = 8;

impl Patron<'_> {
    pub(super) async fn hold(&mut self, adults: u32, children: u32) -> Option<u128> {
        let hold = self.shop.key();
        let basket = Basket {
            adults,
            children,
            code: None,
        };
        let asked = pb::PlaceHoldRequest {
            event_id: THEATRE,
            idempotency_key: id(hold),
            hold_id: id(hold),
            buyer: id(hold),
            ttl_s: self.shop.inner.plan.hold_ttl_s,
            lines: vec![line(&Line::Best(adults + children), Some(&basket))],
            ..Default::default()
        };
        let told = self.call("place_hold", asked, |node, asked| async {
            SalesServiceClient::new(node).place_hold(asked).await
        });
        told.await.map(|_| hold)
    }

    /// Returns the address of the provider's page.
    pub(super) async fn start_payment(&mut self, hold: u128, order: u128) -> Option<String> {
        let told = self.call("start_payment", payment(hold, order), |node, asked| async {
            PaymentsServiceClient::new(node).start_payment(asked).await
        });
        Some(told.await?.payment?.url).filter(|url| !url.is_empty())
    }

    /// Returns whether the return was acknowledged.
    pub(super) async fn return_ticket(&mut self, order: u128, place: u16) -> bool {
        let asked = pb::ReturnTicketsRequest {
            event_id: THEATRE,
            idempotency_key: id(self.shop.key()),
            order_id: id(order),
            places: vec![u32::from(place) + 1],
            refund_least: 0,
        };
        let told = self.call("return_tickets", asked, |node, asked| async {
            AfterSaleServiceClient::new(node)
                .return_tickets(asked)
                .await
        });
        told.await.is_some()
    }

    pub(super) async fn make_deal(
        &mut self,
        (old, place): (u128, u16),
        hold: u128,
        new: u128,
    ) -> Option<pb::MakeDealResponse> {
        let exchange = pb::Exchange {
            order_id: id(old),
            places: vec![u32::from(place) + 1],
            seats: Vec::new(),
        };
        let asked = pb::MakeDealRequest {
            order: Some(payment(hold, new)),
            deal: Some(pb::make_deal_request::Deal::Exchange(exchange)),
            ..Default::default()
        };
        let told = self.call("make_deal", asked, |node, asked| async {
            AfterSaleServiceClient::new(node).make_deal(asked).await
        });
        told.await
    }

    /// Returns `None` if the call is refused or stays unanswered.
    async fn call<M: Clone, T, F>(
        &mut self,
        what: &str,
        message: M,
        send: fn(Channel, Request<M>) -> F,
    ) -> Option<T>
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        let shop = self.shop;
        let (wires, trace) = (&shop.inner.wires, &shop.inner.trace);
        for _ in 0..ATTEMPTS_MAX {
            let node = self.next_node();
            let request = wires.request(message.clone(), shop.inner.plan.call_timeout);
            let told = shop
                .bounded(what, node, send(wires.to(node), request))
                .await;
            let said = told.as_ref().map_or_else(Status::message, |_| "done");
            trace.event(SHOP, "patron", format_args!("n{node} {what}: {said}"));
            match told {
                Ok(told) => return Some(told.into_inner()),
                Err(status) if matches!(judge(&status), Attempt::Rejected(_)) => return None,
                Err(_) => self.rest(400).await,
            }
        }
        None
    }

    /// Asks at the door until a node has decided.
    pub(super) async fn insist(&mut self, ask: impl Fn() -> Ask) -> bool {
        loop {
            if let Some(is_done) = self.ask(ask()).await {
                return is_done;
            }
            self.rest(400).await;
        }
    }

    /// Asks at the door of one node.
    pub(super) async fn ask<T: DeserializeOwned>(&mut self, ask: Ask) -> Option<T> {
        let node = self.next_node();
        let (plan, trace) = (&self.shop.inner.plan, &self.shop.inner.trace);
        let forward = Forward::new(Arc::new(Links {
            trace: trace.clone(),
            host: SHOP.to_owned(),
            computer: None,
        }));
        let hop = Hop {
            method: "POST".into(),
            path_and_query: "/".into(),
            headers: Vec::new(),
            body: serde_json::to_vec(&ask).ok()?.into(),
        };
        // An answer has a few bytes and comes in one part. A failure has none.
        let answer = async {
            forward
                .send(&address(node), hop)
                .await
                .ok()?
                .body
                .recv()
                .await
        };
        let body = timeout(plan.call_timeout, answer).await.ok().flatten();
        trace.event(SHOP, "gate", format_args!("n{node} {ask:?}: {body:?}"));
        serde_json::from_slice(&body?).ok()
    }

    fn next_node(&mut self) -> NodeId {
        let nodes = self.shop.nodes();
        self.turn += 1;
        nodes[self.turn % nodes.len()]
    }
}

fn payment(hold: u128, order: u128) -> pb::StartPaymentRequest {
    pb::StartPaymentRequest {
        event_id: THEATRE,
        idempotency_key: id(order),
        hold_id: id(hold),
        order_id: id(order),
        ..Default::default()
    }
}
