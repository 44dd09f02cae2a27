//! A cluster with one payment account and as many large events as nodes. Buyers take turns at the nodes.

use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex};

use cluster::components::Net;
use futures::StreamExt as _;
use onsale::config::Config;
use payments::account::wire::Message;
use proto::channel::v1::Payment;
use serde_json::Value;
use tools::load::connect::{Bearer, Tcp};
use tools::load::keys::Keys;
use tools::load::{Answer, Client, Line, Payments};
use tools::local::Local;

use crate::providers::browser;
use crate::providers::server::Reply;
use crate::providers::stage::{PATIENCE, Stage, until};
use crate::providers::twins::FRONT;
use crate::support::partner::{hold_call, new_keys};
use crate::support::program::ONSALE;

const PLAN: &str = "name = 'Hall'\n[[section]]\nname = 'Floor'\nplaces = 20000\n";
const PRICES: &str = "currency = 'CNY'\n[[type]]\nid = 'adult'\n[prices]\nFloor = 25\n";

pub struct Venue {
    pub local: Local,
    pub stage: Stage,
    pub events: Vec<u64>,
    pub partner_key: String,
    keys: Mutex<Keys>,
    visits: AtomicUsize,
}

impl Venue {
    /// Starts the nodes and announces the events. Each node leads one, if they are in different groups.
    pub fn announce(provider: &str, nodes: usize) -> Venue {
        let (stage, mut config) = (Stage::new(provider), Config::default());
        config.payment.providers = vec![stage.config.clone()];
        std::fs::write(stage.folder.path().join("plan.toml"), PLAN).unwrap();
        let local = crate::support::nodes::start(nodes, config);
        let api = local.api();
        let mut venue = Venue {
            local,
            stage,
            events: Vec::new(),
            partner_key: api.partner("A shop").unwrap().key,
            keys: Mutex::new(new_keys(7)),
            visits: AtomicUsize::new(0),
        };
        for node in 1..=nodes as u64 {
            let created: Value = serde_json::from_slice(
                &venue.ctl("--json events create --name Concert --plan plan.toml"),
            )
            .unwrap();
            let event = api.event(created["event_id"].as_u64().unwrap()).unwrap();
            api.set_prices(event.event_id, PRICES).unwrap();
            if nodes > 1 {
                until("the node leads", || api.transfer(event.group, node).ok());
            }
            venue.events.push(event.event_id);
        }
        venue
    }

    pub fn open(provider: &str, nodes: usize) -> Venue {
        let venue = Venue::announce(provider, nodes);
        for event in &venue.events {
            venue.local.api().command(*event, "open").unwrap();
        }
        venue
    }

    pub fn ctl(&self, words: &str) -> Vec<u8> {
        let output = Command::new(ONSALE)
            .arg("ctl")
            .args(words.split(' '))
            .current_dir(self.stage.folder.path())
            .env("ONSALE_URL", self.url())
            .env("ONSALE_KEY", self.local.operator_key())
            .output()
            .unwrap();
        assert!(output.status.success(), "{words}: {output:?}");
        output.stdout
    }

    /// Holds a place and starts its payment for each buyer, going through the events in turn.
    pub fn start_payments(&self, buyers: usize) -> Vec<Payment> {
        let (net, nodes, bearer) = self.partner();
        self.stage.runtime.block_on(async {
            let payments = Payments::new(&net, &nodes, &bearer).unwrap();
            let sales = Client::unary(&net, &nodes, bearer).unwrap();
            let (payments, sales) = (&payments, &sales);
            let started = self
                .events
                .iter()
                .cycle()
                .take(buyers)
                .map(|&event| async move {
                    let [hold, order] = [(); 2].map(|()| {
                        let mut keys = self.keys.lock().unwrap();
                        keys.tick(tokio::time::Instant::now());
                        keys.make()
                    });
                    let lines = vec![Line::General {
                        section: 0,
                        quantity: 1,
                    }];
                    let place = hold_call(hold, 0, lines);
                    let held = sales.call(event, hold, place, PATIENCE).await;
                    assert!(matches!(held, Ok(Answer::Done { .. })), "{held:?}");
                    payments
                        .start(event, &order, (&hold, &order))
                        .await
                        .unwrap()
                        .unwrap()
                });
            futures::stream::iter(started).buffered(25).collect().await
        })
    }

    /// Reads a payment of the first event again.
    pub fn reload(&self, payment: &Payment) -> Payment {
        let (net, nodes, bearer) = self.partner();
        let order = payment.order_id[..].try_into().unwrap();
        self.stage.runtime.block_on(async {
            let payments = Payments::new(&net, &nodes, &bearer).unwrap();
            payments
                .stands(self.events[0], &order)
                .await
                .unwrap()
                .unwrap()
        })
    }

    pub fn visit(&self, payment: &Payment, message: &Message) -> Reply {
        browser::send("GET", &payment.url.replacen(FRONT, &self.url(), 1), message)
    }

    pub fn deliver(&self, webhook: &Message) -> u16 {
        let url = format!("{}/payments/{}/news", self.url(), self.stage.config.name);
        browser::send("POST", &url, webhook).status
    }

    /// Sums one series over all nodes.
    pub fn metric(&self, series: &str) -> u64 {
        let values = self.local.nodes().iter().map(|node| {
            let text = tools::local::api::metrics(&node.http_address).unwrap();
            let value = text.lines().find_map(|line| line.strip_prefix(series));
            value.expect(series).trim().parse::<u64>().unwrap()
        });
        values.sum()
    }

    fn url(&self) -> String {
        let nodes = self.local.nodes();
        format!(
            "http://{}",
            nodes[self.visits.fetch_add(1, Relaxed) % nodes.len()].http_address
        )
    }

    fn partner(&self) -> (Arc<dyn Net>, Vec<String>, Bearer) {
        (
            Arc::new(Tcp),
            self.local.partner_addresses(),
            Bearer::new(&self.partner_key).unwrap(),
        )
    }
}
