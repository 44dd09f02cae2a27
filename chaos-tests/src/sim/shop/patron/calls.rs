//! Makes the calls of a *patron*, a simulated customer who buys, returns, exchanges and uses tickets, to the gRPC API
//! and to the nodes' check-in (*gate*) endpoint. Each attempt goes to the next node.

use std::sync::Arc;

use onsale_engine::forward::{ForwardedRequest, HttpForwarder};
use onsale_map::NodeId;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::after_sale_service_client::AfterSaleServiceClient;
use onsale_proto::channel::v1::payments_service_client::PaymentsServiceClient;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use serde::de::DeserializeOwned;
use tokio::time::timeout;
use tonic::transport::Channel;
use tonic::{Request, Response, Status};

use super::Patron;
use crate::response::{Failure, classify};
use crate::sim::components::SimNet;
use crate::sim::node::gate::{GateCall, address};
use crate::sim::plan::THEATRE;
use crate::sim::shop::history::{Basket, Line};
use crate::sim::shop::request::{id, line};
use crate::sim::simulator::SHOP;

const ATTEMPTS_MAX: usize = 8;

impl Patron<'_> {
    pub(super) async fn hold(&mut self, adults: u32, children: u32) -> Option<u128> {
        let hold = self.shop.key();
        let basket = Basket { adults, children, code: None };
        let body = pb::PlaceHoldRequest {
            event_id: THEATRE,
            idempotency_key: id(hold),
            hold_id: id(hold),
            buyer: id(hold),
            ttl_s: self.shop.inner.plan.hold_ttl_s,
            lines: vec![line(&Line::Best(adults + children), Some(&basket))],
            ..Default::default()
        };
        let reply =
            self.call("place_hold", body, |node, body| async { SalesServiceClient::new(node).place_hold(body).await });
        reply.await.map(|_| hold)
    }

    /// Returns the address of the provider's page.
    pub(super) async fn start_payment(&mut self, hold: u128, order: u128) -> Option<String> {
        let reply = self.call("start_payment", payment(hold, order), |node, body| async {
            PaymentsServiceClient::new(node).start_payment(body).await
        });
        Some(reply.await?.payment?.url).filter(|url| !url.is_empty())
    }

    /// Gives back the ticket at index `place`, which the API counts from 1. Returns whether that was acknowledged.
    pub(super) async fn return_ticket(&mut self, order: u128, place: u16) -> bool {
        let body = pb::ReturnTicketsRequest {
            event_id: THEATRE,
            idempotency_key: id(self.shop.key()),
            order_id: id(order),
            places: vec![u32::from(place) + 1],
            refund_least: 0,
            ..Default::default()
        };
        let reply = self.call("return_tickets", body, |node, body| async {
            AfterSaleServiceClient::new(node).return_tickets(body).await
        });
        reply.await.is_some()
    }

    /// Exchanges the ticket at index `place` of the order `old` for the held seat, which becomes the order `new`.
    pub(super) async fn request_exchange(
        &mut self,
        old: u128,
        place: u16,
        hold: u128,
        new: u128,
    ) -> Option<pb::MakeDealResponse> {
        let exchange = pb::Exchange { order_id: id(old), places: vec![u32::from(place) + 1], seats: Vec::new() };
        let body = pb::MakeDealRequest {
            order: Some(payment(hold, new)),
            deal: Some(pb::make_deal_request::Deal::Exchange(exchange)),
            ..Default::default()
        };
        let reply = self
            .call("make_deal", body, |node, body| async { AfterSaleServiceClient::new(node).make_deal(body).await });
        reply.await
    }

    /// Returns `None` if the call is refused or stays unanswered.
    async fn call<M: Clone, T, F>(&mut self, label: &str, message: M, send: fn(Channel, Request<M>) -> F) -> Option<T>
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        let shop = self.shop;
        let (connections, trace) = (&shop.inner.connections, &shop.inner.trace);
        for _ in 0..ATTEMPTS_MAX {
            let node = self.next_node();
            let request = connections.request(message.clone(), shop.inner.plan.call_timeout);
            let reply = shop.call_with_timeout(label, node, send(connections.get(node), request)).await;
            let status = reply.as_ref().map_or_else(Status::message, |_| "done");
            trace.event(SHOP, "patron", format_args!("n{node} {label}: {status}"));
            match reply {
                Ok(reply) => return Some(reply.into_inner()),
                Err(status) if matches!(classify(&status), Failure::Rejected(_)) => return None,
                Err(_) => self.pause(400).await,
            }
        }
        None
    }

    /// Calls the gate endpoint until a node returns a definite result.
    pub(super) async fn retry_gate(&mut self, call: impl Fn() -> GateCall) -> bool {
        loop {
            if let Some(is_done) = self.call_gate(call()).await {
                return is_done;
            }
            self.pause(400).await;
        }
    }

    /// Calls the gate endpoint of one node.
    pub(super) async fn call_gate<T: DeserializeOwned>(&mut self, call: GateCall) -> Option<T> {
        let node = self.next_node();
        let (plan, trace) = (&self.shop.inner.plan, &self.shop.inner.trace);
        let forward =
            HttpForwarder::new(Arc::new(SimNet { trace: trace.clone(), host: SHOP.to_owned(), computer: None }));
        let request = ForwardedRequest {
            method: "POST".into(),
            path_and_query: "/".into(),
            headers: Vec::new(),
            body: serde_json::to_vec(&call).ok()?.into(),
        };
        // A successful body is short enough to arrive in one chunk. An error has no body.
        let answer = async {
            let mut response = forward.send(&address(node), request).await.ok()?;
            response.body.recv().await
        };
        let body = timeout(plan.call_timeout, answer).await.ok().flatten();
        trace.event(SHOP, "gate", format_args!("n{node} {call:?}: {body:?}"));
        serde_json::from_slice(&body?).ok()
    }

    fn next_node(&mut self) -> NodeId {
        let nodes = self.shop.nodes();
        self.node_cursor += 1;
        nodes[self.node_cursor % nodes.len()]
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
