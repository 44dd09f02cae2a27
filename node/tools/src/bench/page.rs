//! The workload `page`: each buyer pays on the page of a provider, which is a process of its own and tells the nodes by
//! signed news. One operation is a hold with its price, its order and the payment; it is done when the feed of orders tells
//! of it.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context as _, bail};
use bytes::Bytes;
use cluster::components::{Net, WallClock};
use hdrhistogram::Histogram;
use proto::channel::v1::WatchOrdersRequest;
use proto::channel::v1::sales_service_client::SalesServiceClient;
use serde::Serialize;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::{Args, Workload};
use crate::load::call::Id;
use crate::load::connect::{self, Bearer, MachineClock, Tcp};
use crate::load::http::Connection;
use crate::load::keys::Keys;
use crate::load::{Answer, Call, Client, Line, PaymentStream, venue};
use crate::local::api::{self, NewEvent};
use crate::local::provider::{Provider, Running};
use crate::local::{self, Local};

const SECTIONS: u32 = 8;
const SEATS: u32 = 20_000;
/// The measurement ends early once this many seats are taken, so that no hold is rejected.
const TAKEN_MAX: u64 = 150_000;
/// A purchase that takes longer has failed.
const LIMIT: Duration = Duration::from_secs(30);

/// The JSON object's keys are its fields.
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
    pub fn json(&self) -> String {
        // Numbers of our own: nothing that JSON cannot say.
        serde_json::to_string_pretty(self).unwrap_or_default()
    }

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

/// Buyers who wait for their order.
type Waiting = Arc<Mutex<HashMap<Bytes, oneshot::Sender<()>>>>;

/// What all buyers share.
struct Shop {
    event: u64,
    holds: Client,
    payments: PaymentStream,
    waiting: Waiting,
    provider: String,
    paid: AtomicU64,
    is_over: AtomicBool,
    latency_us: Mutex<Histogram<u64>>,
}

pub async fn measured(args: &Args) -> anyhow::Result<PageReport> {
    let mut settings = args.settings()?;
    settings.data.clone_from(&args.data);
    let provider = Provider::new()?;
    provider.configure(&mut settings.base);
    let executable = settings.executable.clone();
    eprintln!(
        "starting {} nodes and a payment provider, workload page",
        args.nodes
    );
    let local = Local::started(settings).await?;
    let provider = provider.start(&executable, &local, 0.0)?;
    let shop = Arc::new(open(&local, &provider).await?);
    let wall: Arc<dyn WallClock> = Arc::new(MachineClock);
    let mut buyers = JoinSet::new();
    for buyer in 0..u64::from(args.concurrency()) {
        let keys = Keys::new(args.seed.wrapping_mul(65_537).wrapping_add(buyer), &wall);
        buyers.spawn(buy(Arc::clone(&shop), keys));
    }
    sleep(args.warmup()).await;
    shop.latency_us
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .reset();
    let used = || anyhow::Ok([cpu(&local), provider.cpu()?, local::own_cpu()?]);
    let (before, began, paid) = (used()?, Instant::now(), shop.paid.load(Ordering::Relaxed));
    let nearly_sold_out = async {
        while shop.paid.load(Ordering::Relaxed) + u64::from(args.concurrency()) < TAKEN_MAX {
            sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::select! {
        () = sleep(args.seconds()) => {}
        () = nearly_sold_out => eprintln!("nearly sold out: measured only {:.1?}", began.elapsed()),
        Some(ended) = buyers.join_next() => match ended? {
            Err(error) => return Err(error),
            Ok(()) => bail!("a simulated buyer stopped unexpectedly"),
        },
    }
    let orders = shop.paid.load(Ordering::Relaxed) - paid;
    let (after, seconds) = (used()?, began.elapsed().as_secs_f64());
    while shop.paid.load(Ordering::Relaxed) < args.cancel_at.unwrap_or(0) {
        buyers.try_join_next().transpose()?.transpose()?;
        sleep(Duration::from_millis(20)).await;
    }
    shop.is_over.store(true, Ordering::Relaxed);
    if args.cancel_at.is_some() {
        buyers.join_all().await;
        cancel(&local, &provider, shop.event).await?;
    }
    let per_order = |at: usize| {
        let cpu = after[at].saturating_sub(before[at]);
        cpu.as_secs_f64() * 1e6 / orders.max(1) as f64
    };
    let latency_us = shop
        .latency_us
        .lock()
        .unwrap_or_else(PoisonError::into_inner);
    let ms = |quantile| latency_us.value_at_quantile(quantile) as f64 / 1000.0;
    Ok(PageReport {
        workload: Workload::Page.name(),
        nodes: args.nodes,
        concurrency: args.concurrency(),
        orders,
        orders_per_s: orders as f64 / seconds,
        p50_ms: ms(0.5),
        p99_ms: ms(0.99),
        server_cpu_us_per_order: per_order(0),
        provider_cpu_us_per_order: per_order(1),
        client_cpu_us_per_order: per_order(2),
        cores: std::thread::available_parallelism().map_or(0, usize::from),
    })
}

/// Cancels the event, and waits until the provider has sent all money back.
async fn cancel(local: &Local, provider: &Running, event: u64) -> anyhow::Result<()> {
    let (api, began) = (local.api(), Instant::now());
    let orders = api::off(move || {
        let mut told: serde_json::Value =
            api.post(event, "cancel", &serde_json::json!({ "name": "Page" }))?;
        while told["orders_to_go"] != 0 || told["refunds_under_way"] != 0 {
            std::thread::sleep(Duration::from_millis(200));
            told = serde_json::from_slice(&api.read(event, "returns")?)?;
        }
        Ok(told["orders"].take())
    });
    let (orders, seconds) = (orders.await?, began.elapsed().as_secs_f64());
    let kept: i64 = provider.statement()?.iter().map(|row| row.amount).sum();
    anyhow::ensure!(
        kept == 0,
        "the provider still has {kept} after the cancellation"
    );
    eprintln!("cancelled: {orders} orders were refunded in {seconds:.1} s");
    Ok(())
}

fn cpu(local: &Local) -> Duration {
    local.usage().iter().map(|usage| usage.cpu).sum()
}

async fn open(local: &Local, provider: &Running) -> anyhow::Result<Shop> {
    let api = local.api();
    let (key, event) = api::off(move || {
        let key = api.partner("bench")?.key;
        let event = api.create_event(&NewEvent {
            name: "Page",
            venue: "Benchmark",
            test_mode: true,
            hold_ttl_s: 1800,
            plan: &venue::plan("Benchmark page", SECTIONS, SEATS),
            dedupe: false,
        })?;
        let prices = Workload::Page.prices().unwrap_or_default();
        api.set_prices(event.event_id, &prices)?;
        api.command(event.event_id, "open")?;
        Ok((key, api.event(event.event_id)?))
    })
    .await?;
    let leader = event.leader.and_then(|id| local.index_of(id));
    let mut nodes = local.partner_addresses();
    nodes.swap(0, leader.context("the event has no leader")?);
    let net: Arc<dyn Net> = Arc::new(Tcp);
    let key = Bearer::new(&key).context("the node returned a malformed API key")?;
    let waiting = Waiting::default();
    let channel = connect::connect(&net, &nodes[0]).await?;
    let mut sales = SalesServiceClient::with_interceptor(channel, key.clone());
    let follow = WatchOrdersRequest {
        event_id: event.event_id,
        position: String::new(),
        heartbeats: false,
    };
    let mut feed = sales.watch_orders(follow).await?.into_inner();
    let told = Arc::clone(&waiting);
    tokio::spawn(async move {
        while let Ok(Some(news)) = feed.message().await {
            let mut told = told.lock().unwrap_or_else(PoisonError::into_inner);
            for order in news.orders {
                if let Some(buyer) = told.remove(&order.order_id) {
                    // A buyer who has given up does not listen.
                    let _ = buyer.send(());
                }
            }
        }
    });
    Ok(Shop {
        event: event.event_id,
        holds: Client::session(Arc::clone(&net), nodes.clone(), key.clone()),
        payments: PaymentStream::open(&net, &nodes[0], key.clone()).await?,
        waiting,
        provider: provider.address().to_owned(),
        paid: AtomicU64::new(0),
        is_over: AtomicBool::new(false),
        latency_us: Mutex::new(Histogram::new_with_bounds(1, 60_000_000, 3)?),
    })
}

/// Buys one ticket after the other.
async fn buy(shop: Arc<Shop>, mut keys: Keys) -> anyhow::Result<()> {
    let mut browser = Connection::open(&shop.provider).await?;
    while !shop.is_over.load(Ordering::Relaxed) {
        let began = Instant::now();
        keys.tick(began);
        let (hold, key, order) = (keys.make(), keys.make(), keys.make());
        let bought = buy_one(&shop, &mut browser, (&hold, &key, &order));
        timeout(LIMIT, bought)
            .await
            .context("a purchase timed out")??;
        shop.paid.fetch_add(1, Ordering::Relaxed);
        let took_us = began.elapsed().as_micros() as u64;
        let mut latency_us = shop
            .latency_us
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        latency_us.saturating_record(took_us.max(1));
    }
    Ok(())
}

async fn buy_one(
    shop: &Shop,
    browser: &mut Connection,
    (hold, key, order): (&Id, &Id, &Id),
) -> anyhow::Result<()> {
    let place = Call::PlaceHold {
        pass: String::new(),
        hold: *hold,
        buyer: *hold,
        ttl_s: 0,
        lines: vec![Line::best(1)],
    };
    match shop.holds.call(shop.event, *hold, place, LIMIT).await? {
        Answer::Done { .. } => {}
        Answer::Rejected { why, .. } => {
            bail!("a hold was rejected, possibly because the event is sold out: {why:?}")
        }
    }
    let (paid, is_paid) = oneshot::channel();
    let id = Bytes::copy_from_slice(order);
    (shop.waiting.lock().unwrap_or_else(PoisonError::into_inner)).insert(id, paid);
    let begun = shop.payments.begin(shop.event, key, (hold, order)).await?;
    let page = begun.url;
    let (_, path) = page.split_at(
        page.find("/pay")
            .context("the payment page URL has no path")?,
    );
    let host = &shop.provider;
    let request =
        format!("POST {path} HTTP/1.1\r\nhost: {host}\r\ncontent-length: 6\r\n\r\ndo=pay");
    browser.send(&request, "200").await?;
    is_paid.await.context("the order feed closed unexpectedly")
}
