//! Gates, returns, money and post on three real nodes beside the sandbox's provider, through the commands that people use.

mod buyers;
mod contacts;
mod delivery;
mod door_list;
mod email_texts;
mod emails;
mod gates;
mod invoices;
mod letters;
mod mistakes;
mod money;
mod privacy;
mod resale;
mod reschedule;
mod sms;
mod spelling;
mod wallets;

use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use onsale::config::Config;
use proto::channel::v1 as pb;
use serde_json::Value;
use tokio::runtime::Runtime;
use tools::load::{Counter, venue};
use tools::local::Local;
use tools::local::provider::{Provider, Running, press};

use crate::admin::ask::until;
use crate::support::nodes::new_event;
use crate::support::partner::rpc;
use crate::support::program::{ONSALE, as_operator};

const PRICES: &str = "currency = \"EUR\"\ntype = { id = \"adult\" }\nprices = { Any = 50 }\n";

/// An event that is on sale at partner 1.
struct Night {
    event: u64,
    local: Local,
    provider: Running,
    shop: Counter,
    runtime: Runtime,
}

impl Night {
    fn open(mut base: Config, policy: &str) -> Night {
        let provider = Provider::new().unwrap();
        provider.configure(&mut base);
        let local = crate::support::nodes::start(3, base);
        let provider = provider.start(Path::new(ONSALE), &local, 0.0).unwrap();
        let (api, runtime, plan) = (
            local.api(),
            Runtime::new().unwrap(),
            venue::plan("Hall", 1, 500),
        );
        let event = new_event("Aida", "Hall", 600, &plan);
        let event = api.open_event(&event).unwrap().event_id;
        let key = api.partner("Shop").unwrap().key;
        api.set_prices(event, PRICES).unwrap();
        if !policy.is_empty() {
            until("the leader knows the partner", || {
                api.set_policy(event, policy).ok()
            });
        }
        let shop = runtime
            .block_on(async { Counter::new(&local.partner_addresses(), &key, event, 1) })
            .unwrap();
        Night {
            event,
            local,
            provider,
            shop,
            runtime,
        }
    }

    #[track_caller]
    fn wait<T>(&self, call: impl Future<Output = anyhow::Result<T>>) -> T {
        self.runtime.block_on(call).unwrap()
    }

    /// Runs the program at a node.
    fn run(&self, node: usize, words: &str, input: &str) -> Output {
        let words = words.replace("EVENT", &self.event.to_string());
        let mut child = as_operator(&self.local, node, &words)
            .current_dir(self.local.folder())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        child
            .stdin
            .take()
            .unwrap()
            .write_all(input.as_bytes())
            .unwrap();
        child.wait_with_output().unwrap()
    }

    /// Repeats a command under one key while leadership moves, as its user would.
    #[track_caller]
    fn ctl(&self, words: &str) -> Value {
        let key = uuid::Uuid::from_slice(&self.shop.key()).unwrap();
        until(words, || {
            let output = self.run(
                0,
                &format!("ctl --json --idempotency-key {key} {words}"),
                "",
            );
            let said = String::from_utf8_lossy(&output.stderr);
            let passes = [
                "No leader at the moment",
                "Node unreachable",
                "The node is not ready",
                "idempotency_key",
            ]
            .iter()
            .any(|word| said.contains(word));
            assert!(
                output.status.success() || passes,
                "{words}: {said}{}",
                String::from_utf8_lossy(&output.stdout)
            );
            serde_json::from_slice(&output.stdout).ok()
        })
    }

    /// Buys seats from `first` on through the provider, and returns the order's id.
    fn buy_by_card(&self, first: u32, count: u32) -> bytes::Bytes {
        let hold_id = self.shop.key();
        let seats = (first..first + count)
            .map(|seat| pb::SeatRef { section: 0, seat })
            .collect();
        let line = pb::HoldLine {
            line: Some(pb::hold_line::Line::Seats(pb::ChosenSeats { seats })),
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
            idempotency_key: self.shop.key(),
            hold_id,
            ..Default::default()
        };
        self.pay(rpc!(self, Payments.start_payment, start).unwrap().payment)
    }

    fn pay(&self, payment: Option<pb::Payment>) -> bytes::Bytes {
        let payment = payment.unwrap();
        press(&payment.url).unwrap();
        until("the order is paid", || {
            self.runtime
                .block_on(self.shop.tickets(&payment.order_id))
                .ok()
        });
        payment.order_id
    }

    /// Sets the contact details of an order.
    #[track_caller]
    fn set_contact(&self, order_id: bytes::Bytes, contact: Option<pb::Contact>) {
        let request = pb::DescribeOrderRequest {
            event_id: self.event,
            idempotency_key: self.shop.key(),
            order_id,
            contact,
            referral: String::new(),
        };
        rpc!(self, AfterSale.describe_order, request).unwrap();
    }

    fn kill_leader(&mut self) {
        let leader = until("somebody leads", || {
            self.local.api().event(self.event).ok()?.leader
        });
        let at = self.local.index_of(leader).unwrap();
        self.local.kill(at);
        self.revive(at);
    }

    fn revive(&mut self, at: usize) {
        self.local.restart(at).unwrap();
        self.local
            .wait_ready(at, std::time::Duration::from_secs(60))
            .unwrap();
    }

    /// Returns the reason of a refusal, or nothing.
    fn redeem(&self, by: &str, text: &str) -> String {
        let told: Value = self
            .local
            .api()
            .post(
                self.event,
                "gate/redeem",
                &serde_json::json!({ "gate": "north", by: text }),
            )
            .unwrap();
        told["reason"].as_str().unwrap().to_owned()
    }
}
