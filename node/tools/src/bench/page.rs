//! The `page` workload: each buyer pays on the page of a sandbox provider, which runs as a separate process and sends
//! signed webhooks. One operation is a priced hold and its payment. It ends when the order appears in the order feed.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Context as _, bail};
use bytes::Bytes;
use onsale_cluster::components::Net;
use onsale_proto::channel::v1::WatchOrdersRequest;
use onsale_units::lock;
use serde::Serialize;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::setup::{leader_first, test_event};
use super::{Args, Output, Workload};
use crate::buyer::{Buyer, DEFAULT_TTL, LibraryShop};
use crate::load::connect::{self, Bearer, Tcp};
use crate::load::http::Connection;
use crate::load::keys::SharedIds;
use crate::load::latencies::Latencies;
use crate::load::{Line, PaymentStream, adapter, venue};
use crate::local::api;
use crate::local::provider::RunningProvider;
use crate::local::{LocalCluster, process};

const SECTIONS: u32 = 8;
const SEATS: u32 = 20_000;
/// The measurement ends early once this many seats are taken, so that no hold is rejected.
const TAKEN_MAX: u64 = 150_000;
/// A purchase that takes longer has failed.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The results. The field names are the JSON keys.
#[derive(Clone, Debug, Serialize)]
pub struct PageReport {
    pub workload: &'static str,
    pub nodes: u32,
    pub concurrency: u32,
    pub orders: u64,
    pub orders_per_s: f64,
    pub p50_ms: f64,
    pub p99_ms: f64,
    pub server_cpu_us_per_order: f64,
    pub provider_cpu_us_per_order: f64,
    pub client_cpu_us_per_order: f64,
    pub cores: usize,
}

impl PageReport {
    pub fn text(&self) -> String {
        format!(
            "page, {} concurrent buyers, {} nodes: {:.0} paid orders/s\n  from hold to order p50 {:.0} ms, p99 {:.0} ms\n  CPU per order: nodes {:.0} us, provider {:.0} us, load {:.0} us\n",
            self.concurrency,
            self.nodes,
            self.orders_per_s,
            self.p50_ms,
            self.p99_ms,
            self.server_cpu_us_per_order,
            self.provider_cpu_us_per_order,
            self.client_cpu_us_per_order,
        )
    }
}

/// The buyers that are waiting for their order, by order ID.
type Waiting = Arc<Mutex<HashMap<Bytes, oneshot::Sender<()>>>>;

/// State that all buyers share.
struct Shop {
    event: u64,
    holds: LibraryShop,
    payments: PaymentStream,
    waiting: Waiting,
    provider: String,
    paid: AtomicU64,
    is_over: AtomicBool,
    latencies: Mutex<Latencies>,
}

pub async fn run(args: &Args) -> anyhow::Result<Output> {
    eprintln!("starting {} nodes and a payment provider, workload page", args.nodes);
    let fault_rate = 0.0;
    let (local, provider) = LocalCluster::start_with_provider(args.settings()?, fault_rate).await?;
    let shop = Arc::new(open_shop(&local, &provider).await?);
    let ids = SharedIds::new(args.seed);
    let mut buyers = JoinSet::new();
    for _ in 0..args.concurrency() {
        buyers.spawn(buy(Arc::clone(&shop), Buyer::new(shop.holds.clone(), ids.clone())));
    }
    // Warm up, then measure. `usage` returns the CPU times of the nodes, the provider and this process, in that order.
    sleep(args.warmup()).await;
    *lock(&shop.latencies) = Latencies::default();
    let usage = || anyhow::Ok([local.cpu(), provider.cpu()?, process::own_cpu()?]);
    let (before, start, paid) = (usage()?, Instant::now(), shop.paid.load(Ordering::Relaxed));
    let nearly_sold_out = async {
        while shop.paid.load(Ordering::Relaxed) + u64::from(args.concurrency()) < TAKEN_MAX {
            sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::select! {
        () = sleep(args.seconds()) => {}
        () = nearly_sold_out => eprintln!("nearly sold out: measured only {:.1?}", start.elapsed()),
        Some(result) = buyers.join_next() => match result? {
            Err(error) => return Err(error),
            Ok(()) => bail!("a simulated buyer stopped unexpectedly"),
        },
    }
    let orders = shop.paid.load(Ordering::Relaxed) - paid;
    let (after, seconds) = (usage()?, start.elapsed().as_secs_f64());
    // With --cancel-at, keep selling up to that many orders. Stop if a buyer fails.
    while shop.paid.load(Ordering::Relaxed) < args.cancel_at.unwrap_or(0) {
        buyers.try_join_next().transpose()?.transpose()?;
        sleep(Duration::from_millis(20)).await;
    }
    shop.is_over.store(true, Ordering::Relaxed);
    if args.cancel_at.is_some() {
        buyers.join_all().await;
        cancel(&local, &provider, shop.event).await?;
    }
    let [server_cpu_us_per_order, provider_cpu_us_per_order, client_cpu_us_per_order] =
        std::array::from_fn(|at| after[at].saturating_sub(before[at]).as_secs_f64() * 1e6 / orders.max(1) as f64);
    let latencies = lock(&shop.latencies);
    let report = PageReport {
        workload: "page",
        nodes: args.nodes,
        concurrency: args.concurrency(),
        orders,
        orders_per_s: orders as f64 / seconds,
        p50_ms: latencies.quantile_ms(0.5),
        p99_ms: latencies.quantile_ms(0.99),
        server_cpu_us_per_order,
        provider_cpu_us_per_order,
        client_cpu_us_per_order,
        cores: super::cores(),
    };
    Output::new(report.text(), &report)
}

/// Cancels the event, and waits until the provider has refunded every order.
async fn cancel(local: &LocalCluster, provider: &RunningProvider, event: u64) -> anyhow::Result<()> {
    let (api, start) = (local.api(), Instant::now());
    let orders = api::run_blocking(move || {
        let mut status: serde_json::Value = api.post(event, "cancel", &serde_json::json!({ "name": "Page" }))?;
        while status["orders_to_go"] != 0 || status["refunds_under_way"] != 0 {
            std::thread::sleep(Duration::from_millis(200));
            status = serde_json::from_slice(&api.read(event, "returns")?)?;
        }
        Ok(status["orders"].take())
    });
    let (orders, seconds) = (orders.await?, start.elapsed().as_secs_f64());
    let balance: i64 = provider.statement()?.iter().map(|row| row.amount).sum();
    anyhow::ensure!(balance == 0, "the provider still has {balance} after the cancellation");
    eprintln!("cancelled: {orders} orders were refunded in {seconds:.1} s");
    Ok(())
}

/// Puts a new event on sale, and connects to its leader.
async fn open_shop(local: &LocalCluster, provider: &RunningProvider) -> anyhow::Result<Shop> {
    let api = local.api();
    let (key, event) = api::run_blocking(move || {
        let key = api.create_partner("bench")?.key;
        let event = api.create_event(&test_event("Page", &venue::plan("Benchmark page", SECTIONS, SEATS)))?;
        api.set_prices(event.event_id, Workload::Page.prices().unwrap_or_default())?;
        api.command(event.event_id, "open")?;
        Ok((key, api.event(event.event_id)?))
    })
    .await?;
    let nodes = leader_first(local, &event)?;
    let net: Arc<dyn Net> = Arc::new(Tcp);
    let key = Bearer::new(&key).context("the node returned a malformed API key")?;
    let waiting = Waiting::default();
    let client = connect::builder(connect::channels(&net, &nodes)?, &key).build()?;
    let request = WatchOrdersRequest { event_id: event.event_id, position: String::new(), heartbeats: false };
    // Wake each buyer when their order appears in the feed.
    let mut feed = client.watch(request).await?;
    let waiters = Arc::clone(&waiting);
    tokio::spawn(async move {
        while let Ok(Some(update)) = feed.next().await {
            let mut waiters = lock(&waiters);
            for order in update.orders {
                if let Some(buyer) = waiters.remove(&order.order_id) {
                    // The buyer may have timed out.
                    let _ = buyer.send(());
                }
            }
        }
    });
    Ok(Shop {
        event: event.event_id,
        holds: LibraryShop::new(adapter::builder(connect::channels(&net, &nodes)?, &key).build()?),
        payments: PaymentStream::open(&net, &nodes[0], key.clone()).await?,
        waiting,
        provider: provider.address().to_owned(),
        paid: AtomicU64::new(0),
        is_over: AtomicBool::new(false),
        latencies: Mutex::default(),
    })
}

/// Buys one ticket at a time until the run ends.
async fn buy(shop: Arc<Shop>, mut buyer: Buyer<LibraryShop>) -> anyhow::Result<()> {
    let mut browser = Connection::open(&shop.provider).await?;
    while !shop.is_over.load(Ordering::Relaxed) {
        let start = Instant::now();
        timeout(TIMEOUT, buy_one(&shop, &mut browser, &mut buyer)).await.context("a purchase timed out")??;
        shop.paid.fetch_add(1, Ordering::Relaxed);
        let took = start.elapsed();
        lock(&shop.latencies).record(took);
    }
    Ok(())
}

async fn buy_one(shop: &Shop, browser: &mut Connection, buyer: &mut Buyer<LibraryShop>) -> anyhow::Result<()> {
    let held = buyer.hold(shop.event, vec![Line::best(1)], DEFAULT_TTL).await;
    let (held, order) = (held.context("a hold failed, possibly because the event is sold out")?, buyer.new_id());
    let (paid_tx, paid_rx) = oneshot::channel();
    lock(&shop.waiting).insert(Bytes::copy_from_slice(&order), paid_tx);
    let page = shop.payments.begin(shop.event, &order, &held.hold, &order).await?.url;
    let (_, path) = page.split_at(page.find("/pay").context("the payment page URL has no path")?);
    let host = &shop.provider;
    let request = format!("POST {path} HTTP/1.1\r\nhost: {host}\r\ncontent-length: 6\r\n\r\ndo=pay");
    browser.send(&request, "200").await?;
    paid_rx.await.context("the order feed closed unexpectedly")
}
