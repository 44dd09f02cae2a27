//! The random walk's fixture: one node, the sandbox provider, and the calls that the walk makes as a shop and as staff.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::ensure;
use bytes::Bytes;
use onsale_proto::channel::v1 as pb;
use onsale_server::config::Config;
use onsale_tools::load::{TicketClient, venue};
use onsale_tools::local::LocalCluster;
use onsale_tools::local::api::time_in;
use onsale_tools::local::provider::{Provider, RunningProvider, pay_on_page};
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use super::Order;
use crate::admin::client::ApiCall;
use crate::support::partner::rpc;
use crate::support::program::ONSALE;

pub const EVENT_NAME: &str = "Walk";
pub const BANK: &str = "bank_transfer";

pub struct Site {
    pub local: LocalCluster,
    pub provider: RunningProvider,
    /// The partner's gRPC clients.
    pub shop: TicketClient,
    pub runtime: Runtime,
}

/// Repeats a check while refunds and webhooks may be in flight, and then fails with its last error.
#[track_caller]
pub fn eventually<T>(mut check: impl FnMut() -> anyhow::Result<T>) -> T {
    let start = Instant::now();
    loop {
        match check() {
            Ok(value) => return value,
            Err(error) => assert!(start.elapsed() < Duration::from_secs(45), "{error:#}"),
        }
        std::thread::sleep(Duration::from_millis(5) + start.elapsed() / 4);
    }
}

pub fn decimal(cents: i64) -> String {
    format!("{}.{:02}", cents / 100, cents % 100)
}

impl Site {
    pub fn start() -> Site {
        let (mut config, provider) = (Config::default(), Provider::new().unwrap());
        provider.configure(&mut config);
        let local = crate::support::nodes::start(1, config);
        let provider = provider.start(Path::new(ONSALE), &local, 0.0).unwrap();
        let [key, _] = ["Shop", "Radio"].map(|name| local.api().create_partner(name).unwrap().key);
        let runtime = Runtime::new().unwrap();
        let shop = runtime.block_on(async { TicketClient::new(&local.partner_addresses(), &key, 0, 1).unwrap() });
        Site { local, provider, shop, runtime }
    }

    pub fn open_event(&self, prices: &str, policy: &str) -> u64 {
        let event = json!({
            "name": EVENT_NAME,
            "starts_at": time_in(Duration::from_secs(30 * 86_400)),
            "rules": { "buyer_limit": 0, "hold_seats_max": 20 },
            "plan": serde_json::from_slice::<Value>(&venue::plan("Hall", 2, 600)).unwrap(),
        });
        let create = ApiCall::new(&self.local, "POST", "/v1/events").body(&event.to_string());
        let created = create.send_to(&self.local.nodes()[0].http_address);
        assert_eq!(created.status, 201, "{}", created.text());
        let event = created.json()["event_id"].as_u64().unwrap();
        let api = self.local.api();
        api.set_prices(event, prices).unwrap();
        api.set_policy(event, policy).unwrap();
        api.command(event, "open").unwrap();
        event
    }

    pub fn get(&self, event: u64, route: &str) -> Value {
        serde_json::from_slice(&self.local.api().read(event, route).unwrap()).unwrap()
    }

    pub fn post(&self, event: u64, route: &str, body: Value) -> anyhow::Result<Value> {
        self.local.api().post(event, route, &body)
    }

    /// Pays on the provider's page, waits for the order, and returns the amount.
    pub fn pay(&self, event_id: u64, payment: pb::Payment) -> i64 {
        if payment.state() != pb::PaymentState::Paid {
            pay_on_page(&payment.url).unwrap();
        }
        self.await_payment(event_id, &payment.order_id, pb::PaymentState::Paid).amount
    }

    pub fn await_payment(&self, event_id: u64, order: &Bytes, state: pb::PaymentState) -> pb::Payment {
        let request = pb::GetPaymentRequest { event_id, order_id: order.clone() };
        eventually(|| {
            let payment = rpc!(self, Payments.get_payment, request.clone())?.payment.unwrap();
            ensure!(payment.state() == state, "{payment:?}");
            Ok(payment)
        })
    }

    /// Returns an order's after-sale record, which includes the amounts refunded so far.
    pub fn case(&self, order: &Order) -> pb::GetCaseResponse {
        let request = pb::GetCaseRequest { event_id: order.event, order_id: order.id.clone() };
        rpc!(self, AfterSale.get_case, request).unwrap()
    }

    /// Returns the price of an order, which is zero once it is cancelled.
    pub fn price(&self, order: &Order) -> pb::Price {
        let request = pb::GetOrderRequest { event_id: order.event, order_id: order.id.clone(), name_seats: false };
        let response = rpc!(self, Sales.get_order, request).unwrap();
        let is_paid = response.state() == pb::OrderState::Paid;
        response.price.filter(|_| is_paid).unwrap_or_default()
    }

    /// Returns each valid ticket's position in the order, and its ticket number.
    pub fn tickets(&self, order: &Order) -> Vec<(u32, String)> {
        let request = pb::GetTicketsRequest { event_id: order.event, order_id: order.id.clone(), ..Default::default() };
        let tickets = rpc!(self, Tickets.get_tickets, request).unwrap_or_default().tickets;
        let position = |number: &str| number.split_once('-').unwrap().1.parse().unwrap();
        tickets.into_iter().map(|ticket| (position(&ticket.number), ticket.number)).collect()
    }

    pub fn refundable(&self, order: &Order) -> i64 {
        self.get(order.event, &order.route())["refundable"].as_i64().unwrap()
    }

    /// Refunds an amount without cancelling any ticket.
    pub fn goodwill(&self, order: &Order, amount: i64) -> anyhow::Result<Value> {
        let body = json!({ "amount": decimal(amount), "reason": "complaint", "repeat": true });
        self.post(order.event, &format!("{}/goodwill", order.route()), body)
    }
}
