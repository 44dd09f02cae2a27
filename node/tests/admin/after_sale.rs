//! Tests of check-in, refunds, notifications and privacy, and their fixture: three nodes and a sandbox payment
//! provider.

mod buyers;
mod contacts;
mod delivery;
mod door_list;
mod email_texts;
mod emails;
mod gates;
mod invoices;
mod mistakes;
mod money;
mod partner_webhooks;
mod privacy;
mod questions;
mod resale;
mod reschedule;
mod sms;
mod spelling;
mod wallets;
mod webhooks;

use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use onsale_proto::channel::v1 as pb;
use onsale_server::config::Config;
use onsale_tools::load::{TicketClient, venue};
use onsale_tools::local::LocalCluster;
use onsale_tools::local::provider::{Provider, RunningProvider, pay_on_page};
use serde_json::Value;
use tokio::runtime::Runtime;

use crate::admin::client::until;
use crate::support::nodes::new_event;
use crate::support::partner::rpc;
use crate::support::program::{ONSALE, as_operator};

const PRICES: &str = "currency = \"EUR\"\ntype = { id = \"adult\" }\nprices = { Any = 50 }\n";

/// A cluster with one event on sale. `shop` is the gRPC client of partner 1.
struct TestSale {
    event: u64,
    local: LocalCluster,
    provider: RunningProvider,
    shop: TicketClient,
    runtime: Runtime,
}

impl TestSale {
    fn open(mut base: Config, policy: &str) -> TestSale {
        let provider = Provider::new().unwrap();
        provider.configure(&mut base);
        let local = crate::support::nodes::start(3, base);
        let provider = provider.start(Path::new(ONSALE), &local, 0.0).unwrap();
        let (api, runtime) = (local.api(), Runtime::new().unwrap());
        let plan = venue::plan("Hall", 1, 500);
        let event = new_event("Aida", "Hall", 600, &plan);
        let event = api.open_event(&event).unwrap().event_id;
        let key = api.create_partner("Shop").unwrap().key;
        api.set_prices(event, PRICES).unwrap();
        if !policy.is_empty() {
            until("the leader knows the partner", || api.set_policy(event, policy).ok());
        }
        let shop = runtime.block_on(async { TicketClient::new(&local.partner_addresses(), &key, event, 1) }).unwrap();
        TestSale { event, local, provider, shop, runtime }
    }

    #[track_caller]
    fn block_on<T>(&self, call: impl Future<Output = anyhow::Result<T>>) -> T {
        self.runtime.block_on(call).unwrap()
    }

    /// Runs `onsale` against a node. `EVENT` in `args` stands for the event's ID.
    fn run(&self, node: usize, args: &str, input: &str) -> Output {
        let args = args.replace("EVENT", &self.event.to_string());
        let mut child = as_operator(&self.local, node, &args)
            .current_dir(self.local.directory())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let stdin = child.stdin.as_mut().unwrap();
        stdin.write_all(input.as_bytes()).unwrap();
        child.wait_with_output().unwrap()
    }

    fn fails(&self, node: usize, args: &str) -> bool {
        !self.run(node, args, "").status.success()
    }

    /// Posts to one of the event's routes and expects success.
    #[track_caller]
    fn post(&self, route: &str, body: Value) -> Value {
        self.local.api().post(self.event, route, &body).unwrap()
    }

    /// Runs `onsale ctl`, and retries with the same idempotency key while the leader changes.
    #[track_caller]
    fn ctl(&self, args: &str) -> Value {
        let key = uuid::Uuid::from_slice(&self.shop.next_key()).unwrap();
        let command = format!("ctl --json --idempotency-key {key} {args}");
        until(args, || {
            let output = self.run(0, &command, "");
            let stderr = String::from_utf8_lossy(&output.stderr);
            let is_transient =
                ["No leader at the moment", "Node unreachable", "The node is not ready", "idempotency_key"]
                    .iter()
                    .any(|word| stderr.contains(word));
            assert!(
                output.status.success() || is_transient,
                "{args}: {stderr}{}",
                String::from_utf8_lossy(&output.stdout)
            );
            serde_json::from_slice(&output.stdout).ok()
        })
    }

    /// Buys `count` seats starting at `first`, pays at the provider, and returns the order's ID.
    fn buy_by_card(&self, first: u32, count: u32) -> bytes::Bytes {
        let hold_id = self.shop.next_key();
        let seats = (first..first + count).map(|seat| pb::SeatRef { section: 0, seat }).collect();
        let line = pb::HoldLine {
            line: Some(pb::hold_line::Line::Seats(pb::ChosenSeats { seats, ..Default::default() })),
            tickets: Vec::new(),
        };
        let hold = pb::PlaceHoldRequest {
            event_id: self.event,
            idempotency_key: hold_id.clone(),
            lines: vec![line],
            ..Default::default()
        };
        rpc!(self, Sales.place_hold, hold).unwrap();
        let start = pb::StartPaymentRequest {
            event_id: self.event,
            idempotency_key: self.shop.next_key(),
            hold_id,
            ..Default::default()
        };
        self.pay(rpc!(self, Payments.start_payment, start).unwrap().payment)
    }

    /// Pays on the sandbox provider's page, waits for the tickets, and returns the order's ID.
    fn pay(&self, payment: Option<pb::Payment>) -> bytes::Bytes {
        let payment = payment.unwrap();
        pay_on_page(&payment.url).unwrap();
        until("the order is paid", || self.runtime.block_on(self.shop.tickets(&payment.order_id)).ok());
        payment.order_id
    }

    /// Sets the contact details of an order.
    #[track_caller]
    fn set_contact(&self, order_id: bytes::Bytes, contact: Option<pb::Contact>) {
        let request = pb::DescribeOrderRequest {
            event_id: self.event,
            idempotency_key: self.shop.next_key(),
            order_id,
            contact,
            referral: String::new(),
            ..Default::default()
        };
        rpc!(self, AfterSale.describe_order, request).unwrap();
    }

    fn restart_leader(&mut self) {
        let leader = until("a leader is elected", || self.local.api().event(self.event).ok()?.leader);
        let node = self.local.index_of(leader).unwrap();
        self.local.kill(node);
        self.restart(node);
    }

    fn restart(&mut self, node: usize) {
        self.local.restart(node).unwrap();
        self.local.wait_ready(node, std::time::Duration::from_secs(60)).unwrap();
    }

    /// Scans a ticket at the north gate. Returns the reason for refusing entry, or "" if it is admitted.
    fn redeem(&self, field: &str, text: &str) -> String {
        let scan = serde_json::json!({ "gate": "north", field: text });
        let verdict = self.post("gate/redeem", scan);
        verdict["reason"].as_str().unwrap().to_owned()
    }
}

/// Reads the messages that a `file:` destination has written so far.
fn read_messages(directory: &Path) -> impl Iterator<Item = Value> {
    let files = directory.read_dir().into_iter().flatten().flatten();
    files.filter_map(|file| serde_json::from_slice(&std::fs::read(file.path()).ok()?).ok())
}
