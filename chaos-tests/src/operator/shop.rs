//! A partner's client for two test events. It retries each call with the same idempotency key, on the next machine,
//! until the outcome is certain.
//!
//! Commands return whether the event accepted them. A closure for `retry_until` returns a nested result: an outer error
//! is fatal, and an inner one causes another attempt.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use bytes::Bytes;
use onsale_cluster::components::Net;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::account_service_client::AccountServiceClient;
use onsale_proto::channel::v1::after_sale_service_client::AfterSaleServiceClient;
use onsale_proto::channel::v1::payments_service_client::PaymentsServiceClient;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::season_service_client::SeasonServiceClient;
use onsale_proto::channel::v1::seats_service_client::SeatsServiceClient;
use onsale_proto::channel::v1::tickets_service_client::TicketsServiceClient;
use onsale_proto::channel::v1::webhook_service_client::WebhookServiceClient;
use onsale_tools::load::connect::{Bearer, Tcp, connect_lazily};
use onsale_tools::load::keys::SharedIds;
use onsale_tools::load::unary::{self, Verdict};
use onsale_tools::load::{Line, venue};
use onsale_tools::local::api::{Api, NewEvent};
use serde_json::{Value, json};
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;
use tonic::{Response, Status};

use super::fleet::Fleet;
use super::network::{KEY, MACHINES, Network};
use super::purchase::{Fact, Purchase, Ticket};
use super::{TIMEOUT, retry_until};

pub(crate) const SEATS_PER_SECTION: u32 = 100;
pub(crate) const FULL_PRICE: i64 = 3_000;
pub(crate) const PROMO_PRICE: i64 = 2_400;
const PRICES: &str = r#"
currency = "EUR"
[[type]]
id = "adult"
[prices]
Any = 30
[[rule]]
id = "friends"
kind = "percent"
off = 20
codes = ["FRIENDS"]
"#;

type Node = InterceptedService<Channel, Bearer>;

pub struct Shop {
    pub events: Vec<u64>,
    /// While this is set, calls fail with an unknown outcome.
    pub is_cut_off: AtomicBool,
    network: Arc<Network>,
    nodes: BTreeMap<u64, Node>,
    counter: AtomicUsize,
    ids: SharedIds,
    runtime: tokio::runtime::Runtime,
}

/// Makes a call and returns its answer, or `None` if the event rejects it.
macro_rules! call {
    ($shop:expr, $client:ident::$method:ident, $request:expr) => {
        $shop
            .call(stringify!($method), $request, |node, request| async { $client::new(node).$method(request).await })?
    };
}

impl Shop {
    pub fn open(fleet: &Fleet) -> Result<Shop> {
        let network = Arc::clone(&fleet.network);
        let api = Api::new(vec![network.http_address(fleet.members[0])], KEY);
        let mut events = Vec::new();
        for name in ["Haydn", "Mahler"] {
            let event = api.open_event(&NewEvent {
                name,
                venue: "Hall",
                test_mode: false,
                hold_ttl_s: 1_800,
                plan: &venue::plan("Hall", 2, SEATS_PER_SECTION),
                dedupe: false,
            })?;
            api.set_prices(event.event_id, PRICES)?;
            events.push(event.event_id);
        }
        let key = Bearer::new(&api.create_partner("Shop")?.key)?;
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let net: Arc<dyn Net> = Arc::new(Tcp);
        let nodes = MACHINES.map(|node| {
            let _entered = runtime.enter();
            let channel = connect_lazily(&net, &network.partner_address(node))?;
            Ok((node, InterceptedService::new(channel, key.clone())))
        });
        Ok(Shop {
            nodes: nodes.collect::<Result<_>>()?,
            events,
            is_cut_off: AtomicBool::new(false),
            network,
            counter: AtomicUsize::new(0),
            ids: SharedIds::new(0),
            runtime,
        })
    }

    pub(crate) fn new_id(&self) -> u128 {
        u128::from_be_bytes(self.ids.next_id())
    }

    fn new_key(&self) -> Bytes {
        Bytes::copy_from_slice(&self.new_id().to_be_bytes())
    }

    pub fn hold(&self, purchase: &Purchase, line: &Line) -> Result<bool> {
        let hold = pb::PlaceHoldRequest {
            event_id: purchase.events[0],
            idempotency_key: purchase.id_bytes(),
            buyer: purchase.id_bytes(),
            lines: vec![unary::line(line)],
            codes: Vec::from_iter((purchase.price == PROMO_PRICE).then(|| "FRIENDS".into())),
            ..Default::default()
        };
        if !purchase.is_season() {
            return Ok(call!(self, SalesServiceClient::place_hold, hold).is_some());
        }
        let request = pb::HoldSeasonRequest {
            renewal_code: Default::default(),
            hold: Some(hold),
            other_event_ids: purchase.events[1..].into(),
        };
        Ok(call!(self, SeasonServiceClient::hold_season, request).is_some())
    }

    pub(crate) fn confirm(&self, purchase: &Purchase) -> Result<bool> {
        let (event_id, idempotency_key) = (purchase.events[0], self.new_key());
        let (hold_id, order_id) = (purchase.id_bytes(), purchase.id_bytes());
        let payment_reference = purchase.reference();
        if !purchase.is_season() {
            let request = pb::ConfirmHoldRequest {
                event_id,
                idempotency_key,
                hold_id,
                order_id,
                payment_reference,
                ..Default::default()
            };
            return Ok(call!(self, SalesServiceClient::confirm_hold, request).is_some());
        }
        let other_event_ids = purchase.events[1..].into();
        let request = pb::ConfirmSeasonRequest {
            event_id,
            idempotency_key,
            hold_id,
            other_event_ids,
            order_id,
            payment_reference,
            ..Default::default()
        };
        Ok(call!(self, SeasonServiceClient::confirm_season, request).is_some())
    }

    /// Returns the page on which the buyer pays.
    pub(crate) fn start_payment(&self, purchase: &Purchase) -> Result<String> {
        let start = pb::StartPaymentRequest {
            event_id: purchase.events[0],
            idempotency_key: self.new_key(),
            hold_id: purchase.id_bytes(),
            order_id: purchase.id_bytes(),
            ..Default::default()
        };
        let payment = if purchase.is_season() {
            let request = pb::StartSeasonPaymentRequest {
                payment: Some(start),
                other_event_ids: purchase.events[1..].into(),
                totals: vec![purchase.price * purchase.seats as i64; purchase.events.len()],
            };
            call!(self, SeasonServiceClient::start_season_payment, request).and_then(|it| it.payment)
        } else {
            call!(self, PaymentsServiceClient::start_payment, start).and_then(|it| it.payment)
        };
        Ok(payment.with_context(|| format!("an acknowledged hold cannot be paid: {purchase:?}"))?.url)
    }

    /// Returns the state of a payment. If the buyer has paid, waits until it is final.
    pub fn payment(&self, purchase: &Purchase) -> Result<Option<pb::PaymentState>> {
        use pb::PaymentState::{Awaiting, Closing};
        retry_until("the payment is decided", || {
            let request = pb::GetPaymentRequest { event_id: purchase.events[0], order_id: purchase.id_bytes() };
            let answer = call!(self, PaymentsServiceClient::get_payment, request);
            let state = answer.and_then(|it| it.payment).map(|it| it.state());
            // `Fact::No` means that the buyer certainly has no order, so there is nothing to wait for.
            let is_final = purchase.order == Fact::No || !matches!(state, Some(Awaiting | Closing));
            Ok(is_final.then_some(state).with_context(|| format!("{state:?}: {purchase:?}")))
        })
    }

    /// Waits until every event has carried out the last decision about a season ticket.
    pub(crate) fn await_season(&self, purchase: &Purchase) -> Result<()> {
        if !purchase.is_season() {
            return Ok(());
        }
        retry_until("the season ticket is settled", || {
            let request = pb::GetSeasonRequest {
                event_id: purchase.events[0],
                order_id: purchase.id_bytes(),
                with_orders: false,
            };
            let season = call!(self, SeasonServiceClient::get_season, request);
            let must_exist = purchase.order.is_certain();
            ensure!(season.is_some() || !must_exist, "an acknowledged season ticket is unknown: {purchase:?}");
            let is_settled = season.as_ref().is_none_or(|it| it.settled);
            Ok(is_settled.then_some(()).with_context(|| format!("{season:?}: {purchase:?}")))
        })
    }

    /// Returns the tickets that the cluster has for an order now, in all its events.
    pub fn tickets(&self, purchase: &Purchase) -> Result<Vec<Ticket>> {
        self.await_season(purchase)?;
        let mut tickets = Vec::new();
        for &event in &purchase.events {
            let request =
                pb::GetTicketsRequest { event_id: event, order_id: purchase.id_bytes(), ..Default::default() };
            let answer = call!(self, TicketsServiceClient::get_tickets, request);
            for ticket in answer.unwrap_or_default().tickets {
                let seat = ticket.seat.context("a ticket has no seat")?;
                tickets.push(Ticket {
                    event,
                    number: ticket.number,
                    seat: [seat.section, seat.row, seat.first].join("/"),
                    code: ticket.code,
                });
            }
        }
        Ok(tickets)
    }

    pub fn refund(&self, purchase: &Purchase) -> Result<bool> {
        let (event_id, idempotency_key, order_id) = (purchase.events[0], self.new_key(), purchase.id_bytes());
        Ok(if purchase.is_season() {
            let request = pb::CancelSeasonRequest { event_id, idempotency_key, order_id, ..Default::default() };
            call!(self, SeasonServiceClient::cancel_season, request).is_some()
        } else if purchase.is_refund_partial {
            let request = pb::ReturnTicketsRequest {
                event_id,
                idempotency_key,
                order_id,
                places: vec![1],
                refund_least: 0,
                ..Default::default()
            };
            call!(self, AfterSaleServiceClient::return_tickets, request).is_some()
        } else {
            let request = pb::CancelOrderRequest { event_id, idempotency_key, order_id, ..Default::default() };
            call!(self, SalesServiceClient::cancel_order, request).is_some()
        })
    }

    pub(crate) fn set_email(&self, purchase: &Purchase, email: &str) -> Result<bool> {
        let request = pb::DescribeOrderRequest {
            event_id: purchase.events[0],
            idempotency_key: self.new_key(),
            order_id: purchase.id_bytes(),
            contact: Some(pb::Contact { mail: email.into(), ..Default::default() }),
            ..Default::default()
        };
        Ok(call!(self, AfterSaleServiceClient::describe_order, request).is_some())
    }

    pub(crate) fn read_feed(&self, position: &str) -> Result<pb::ReadFeedResponse> {
        let request = pb::ReadFeedRequest { position: position.into(), limit: 0 };
        let page = call!(self, AccountServiceClient::read_feed, request);
        page.context("the feed is refused")
    }

    /// Creates a webhook that is paused, so that sales do not change its state.
    pub(crate) fn create_webhook(&self, url: String) -> Result<()> {
        let request =
            pb::CreateWebhookRequest { idempotency_key: self.new_key(), url, paused: true, ..Default::default() };
        let created = call!(self, WebhookServiceClient::create_webhook, request);
        created.map(drop).context("the webhook is refused")
    }

    /// Scans a ticket at a gate. Returns the reason if it is refused.
    pub fn scan(&self, ticket: &Ticket) -> Result<Option<String>> {
        let scan = json!({ "gate": "north", "code": ticket.code, "scan_id": self.new_id() as u32 });
        let path = format!("/v1/events/{}/gate/redeem", ticket.event);
        let verdict = self.http(&path, Some(&scan))?;
        Ok((verdict["passes"] != true).then(|| verdict["reason"].as_str().unwrap_or_default().into()))
    }

    /// Returns whether one node answers a read with the shop's key.
    pub(crate) fn is_served_by(&self, node: u64) -> bool {
        let request = pb::GetSeatsRequest { event_id: self.events[0], linearizable: false };
        let mut client = SeatsServiceClient::new(self.nodes[&node].clone());
        self.runtime.block_on(client.get_seats(request)).is_ok()
    }

    /// Asks one node for the best seat, once.
    pub(crate) fn hold_at(&self, node: u64) -> Result<()> {
        let request = pb::PlaceHoldRequest {
            event_id: self.events[0],
            idempotency_key: self.new_key(),
            buyer: self.new_key(),
            lines: vec![unary::line(&Line::best(1))],
            ..Default::default()
        };
        let mut client = SalesServiceClient::new(self.nodes[&node].clone());
        self.runtime.block_on(async { tokio::time::timeout(TIMEOUT / 8, client.place_hold(request)).await })??;
        Ok(())
    }

    pub(crate) fn http(&self, path: &str, body: Option<&Value>) -> Result<Value> {
        let text = self.retry(path, |node| self.network.send(node, path, body))?;
        Ok(serde_json::from_str(&text)?)
    }

    fn call<M: Clone, T, F: Future<Output = Result<Response<T>, Status>>>(
        &self,
        name: &str,
        request: M,
        send: fn(Node, M) -> F,
    ) -> Result<Option<T>> {
        self.retry(name, |node| {
            let future = send(self.nodes[&node].clone(), request.clone());
            // A survivor would keep the call for seconds, while it waits for a leader.
            let timed = async {
                tokio::select! {
                    answer = tokio::time::timeout(TIMEOUT / 8, future) => Ok(answer?),
                    () = self.until_cut_off() => Err(anyhow!(CutOff)),
                }
            };
            match self.runtime.block_on(timed)? {
                Ok(answer) => Ok(Some(answer.into_inner())),
                Err(status) if matches!(unary::classify(&status), Verdict::Rejected { .. }) => Ok(None),
                Err(status) => Err(status.into()),
            }
        })
    }

    async fn until_cut_off(&self) {
        while !self.is_cut_off.load(Ordering::Relaxed) {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    fn retry<T>(&self, name: &str, attempt: impl Fn(u64) -> Result<T>) -> Result<T> {
        let mut counter = self.counter.fetch_add(1, Ordering::Relaxed);
        retry_until(&format!("{name} is answered"), || {
            ensure!(!self.is_cut_off.load(Ordering::Relaxed), CutOff);
            counter += 1;
            let node = self.network.round_robin(counter).context("no node is running");
            Ok(node.and_then(&attempt))
        })
    }
}

/// The error of a call whose outcome stays unknown because of a disaster.
#[derive(Debug)]
pub(crate) struct CutOff;

impl std::fmt::Display for CutOff {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("the shop is cut off from the cluster")
    }
}
