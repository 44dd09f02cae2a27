//! A venue's test cluster, with one payment account and one large event per node. Requests go to the nodes in
//! round-robin order.

use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex};

use futures::StreamExt as _;
use onsale_cluster::components::Net;
use onsale_payments::account::wire::Message;
use onsale_proto::channel::v1::Payment;
use onsale_server::config::Config;
use onsale_tools::load::connect::{Bearer, Tcp};
use onsale_tools::load::keys::IdGenerator;
use onsale_tools::load::{Answer, Client, Line, Payments};
use onsale_tools::local::LocalCluster;
use serde_json::Value;

use crate::providers::browser;
use crate::providers::mock_apis::PUBLIC_URL;
use crate::providers::server::Reply;
use crate::providers::test_env::{TIMEOUT, TestEnv, wait_for};
use crate::support::partner::{hold_call, new_keys};
use crate::support::program::ONSALE;

const PLAN: &str = "name = 'Hall'\n[[section]]\nname = 'Floor'\nplaces = 20000\n";
const PRICES: &str = "currency = 'CNY'\n[[type]]\nid = 'adult'\n[prices]\nFloor = 25\n";

pub struct Venue {
    pub local: LocalCluster,
    pub env: TestEnv,
    pub events: Vec<u64>,
    pub partner_key: String,
    keys: Mutex<IdGenerator>,
    next_node: AtomicUsize,
}

impl Venue {
    /// Starts the nodes and creates the events without opening them. Each node leads one, if they are in different
    /// groups.
    pub fn start(provider: &str, nodes: usize) -> Venue {
        Venue::start_with(TestEnv::new(provider), nodes, Config::default())
    }

    pub fn start_with(env: TestEnv, nodes: usize, mut config: Config) -> Venue {
        config.payment.providers = vec![env.config.clone()];
        std::fs::write(env.dir.path().join("plan.toml"), PLAN).unwrap();
        let local = crate::support::nodes::start(nodes, config);
        let api = local.api();
        let mut venue = Venue {
            local,
            env,
            events: Vec::new(),
            partner_key: api.create_partner("A shop").unwrap().key,
            keys: Mutex::new(new_keys(7)),
            next_node: AtomicUsize::new(0),
        };
        for node in 1..=nodes as u64 {
            let created = venue.ctl("--json events create --name Concert --plan plan.toml");
            let created: Value = serde_json::from_slice(&created).unwrap();
            let event = api.event(created["event_id"].as_u64().unwrap()).unwrap();
            api.set_prices(event.event_id, PRICES).unwrap();
            if nodes > 1 {
                wait_for("the node leads", || api.transfer(event.group, node).ok());
            }
            venue.events.push(event.event_id);
        }
        venue
    }

    pub fn open(provider: &str, nodes: usize) -> Venue {
        let venue = Venue::start(provider, nodes);
        for event in &venue.events {
            venue.local.api().command(*event, "open").unwrap();
        }
        venue
    }

    pub fn ctl(&self, args: &str) -> Vec<u8> {
        let output = Command::new(ONSALE)
            .arg("ctl")
            .args(args.split(' '))
            .current_dir(self.env.dir.path())
            .env("ONSALE_URL", self.next_url())
            .env("ONSALE_KEY", self.local.operator_key())
            .output()
            .unwrap();
        assert!(output.status.success(), "{args}: {output:?}");
        output.stdout
    }

    /// Holds a place and starts its payment for each buyer, going through the events in turn.
    pub fn start_payments(&self, buyers: usize) -> Vec<Payment> {
        let (net, nodes): (Arc<dyn Net>, _) = (Arc::new(Tcp), self.local.partner_addresses());
        let bearer = Bearer::new(&self.partner_key).unwrap();
        self.env.runtime.block_on(async {
            let payments = Payments::new(&net, &nodes, &bearer).unwrap();
            let sales = Client::unary(&net, &nodes, bearer).unwrap();
            let (payments, sales) = (&payments, &sales);
            let events = self.events.iter().cycle().take(buyers);
            let started = events.map(|&event| async move {
                let [hold, order] = [(); 2].map(|()| {
                    let mut keys = self.keys.lock().unwrap();
                    keys.tick(tokio::time::Instant::now());
                    keys.next_id()
                });
                let lines = vec![Line::General { section: 0, quantity: 1 }];
                let call = hold_call(hold, 0, lines);
                let held = sales.call(event, hold, call, TIMEOUT).await;
                assert!(matches!(held, Ok(Answer::Done { .. })), "{held:?}");
                let payment = payments.start(event, &order, &hold, &order).await;
                payment.unwrap().unwrap()
            });
            futures::stream::iter(started).buffered(25).collect().await
        })
    }

    /// Fetches the current state of a payment for the first event.
    pub fn reload(&self, payment: &Payment) -> Payment {
        let (net, nodes): (Arc<dyn Net>, _) = (Arc::new(Tcp), self.local.partner_addresses());
        let bearer = Bearer::new(&self.partner_key).unwrap();
        let order = payment.order_id[..].try_into().unwrap();
        self.env.runtime.block_on(async {
            let payments = Payments::new(&net, &nodes, &bearer).unwrap();
            let payment = payments.status(self.events[0], &order).await;
            payment.unwrap().unwrap()
        })
    }

    pub fn visit(&self, payment: &Payment, message: &Message) -> Reply {
        let url = payment.url.replacen(PUBLIC_URL, &self.next_url(), 1);
        browser::send("GET", &url, message)
    }

    pub fn deliver(&self, webhook: &Message) -> u16 {
        let url = format!("{}/payments/{}/news", self.next_url(), self.env.config.name);
        browser::send("POST", &url, webhook).status
    }

    /// Sums one series over all nodes.
    pub fn metric(&self, series: &str) -> u64 {
        let values = self.local.nodes().iter().map(|node| {
            let text = onsale_tools::local::api::metrics(&node.http_address).unwrap();
            let value = text.lines().find_map(|line| line.strip_prefix(series));
            value.expect(series).trim().parse::<u64>().unwrap()
        });
        values.sum()
    }

    pub fn next_url(&self) -> String {
        let nodes = self.local.nodes();
        let node = &nodes[self.next_node.fetch_add(1, Relaxed) % nodes.len()];
        format!("http://{}", node.http_address)
    }
}
