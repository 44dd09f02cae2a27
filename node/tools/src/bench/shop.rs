//! The `shop` workload: runs one `onsale shop` in front of the nodes. Visitors join a queue through it and wait, and
//! its cached pages are compared with nginx serving the same bytes.

mod overload;
mod servers;
pub(super) mod slots;

use std::cell::RefCell;
use std::fmt::Write as _;
use std::net::Ipv4Addr;
use std::time::Duration;

use anyhow::ensure;
use futures::future::try_join_all;
use onsale_api::requests::MoveQueue;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, sleep_until};

use self::servers::Server;
use super::setup::test_event;
use super::{Args, Output};
use crate::load::http::{self, Connection};
use crate::local::api::{self, time_in};
use crate::local::{LocalCluster, metrics};

const PRICES: &str = include_str!("../../assets/config/prices/theatre.toml");
/// The shop batches the joins that arrive together.
const JOIN_CONNECTIONS: usize = 512;
/// The load on the engine is compared for these two numbers of visitors, who are far from the head of the queue.
const FEW: usize = 100;
const MANY: usize = 100_000;
/// The shop and nginx are measured alternately, and each one's median is reported.
const ROUNDS: usize = 3;

pub async fn run(args: &Args) -> anyhow::Result<Output> {
    if let Some(overloaded) = args.overloaded() {
        return overload::run(args, &overloaded).await;
    }
    let settings = args.settings()?;
    let executable = settings.executable.clone();
    eprintln!("starting {} nodes, workload shop", args.nodes);
    let local = LocalCluster::start_async(settings).await?;
    let operator = local.api();
    let (key, event) = api::run_blocking(move || {
        let event = operator.open_event(&test_event("First night", onsale_plan::THEATRE))?;
        operator.set_prices(event.event_id, PRICES)?;
        Ok((operator.create_partner("bench shop")?.key, event.event_id))
    })
    .await?;
    let room = super::queue::open(&local, args.visitors).await?.event;
    let (shop, metrics_address) = Server::shop(&executable, &local, &key).await?;
    let mut stats = json!({
        "workload": "shop", "nodes": args.nodes, "visitors": args.visitors, "concurrency": args.concurrency(), "cores": super::cores(),
    });

    let (pages, joins_per_s) = fill_queue(&local, &shop, room, args.visitors as usize).await?;
    let mut text = format!("shop, {} visitors, {} nodes: {joins_per_s:.0} joins/s\n", args.visitors, args.nodes);
    stats["joins_per_s"] = json!(joins_per_s);
    // Measure whether more waiting visitors cause more calls from the shop to the nodes (the engine).
    for (name, pages) in [("few", &pages[..FEW]), ("many", &pages[..])] {
        let (before, start) = (engine_calls(&metrics_address).await?, Instant::now());
        let reloads = reload(args, &shop, pages).await? as f64;
        let seconds = start.elapsed().as_secs_f64();
        let reloads = reloads / seconds;
        let calls = (engine_calls(&metrics_address).await? - before) / seconds;
        writeln!(text, "  {} distant visitors: {reloads:.0} reloads/s cause {calls:.1} engine calls/s", pages.len())?;
        stats[format!("{name}_reloads_per_s")] = json!(reloads);
        stats[format!("{name}_calls_per_s")] = json!(calls);
    }

    // Compare the cached resources with nginx, then measure page sizes and memory.
    for (name, path) in [("page", format!("/en/e/{event}")), ("room", format!("/en/e/{room}/room.json"))] {
        text += &compare(args, &shop, name, &path, &mut stats).await?;
    }
    for (name, path) in [
        ("home", "/en".to_owned()),
        ("event", format!("/en/e/{event}")),
        ("picker", format!("/en/e/{event}/tickets")),
        ("queue", pages[0].clone()),
    ] {
        let bytes = page_size(&shop, &path).await?;
        writeln!(text, "  {name} page: {bytes} bytes of HTML and CSS with gzip")?;
        stats[format!("{name}_bytes")] = json!(bytes);
    }
    let peak_mb = shop.peak_bytes()?.div_ceil(1_000_000);
    writeln!(text, "  the instance used at most {peak_mb} MB")?;
    stats["shop_mb"] = json!(peak_mb);
    Output::new(text, &stats)
}

/// Adds half of the visitors before the draw and half after it. Returns the latter's queue pages, and the join rate.
async fn fill_queue(
    local: &LocalCluster,
    shop: &Server,
    event: u64,
    visitors: usize,
) -> anyhow::Result<(Vec<String>, f64)> {
    let (_, early) = join(shop, event, 0..visitors / 2).await?;
    let operator = local.api();
    let times = MoveQueue { lobby_at: time_in(Duration::ZERO), opens_at: time_in(Duration::from_secs(2)) };
    api::run_blocking(move || operator.move_queue(event, &times)).await?;
    sleep(Duration::from_secs(4)).await;
    let (pages, late) = join(shop, event, visitors / 2..visitors).await?;
    Ok((pages, visitors as f64 / (early + late).as_secs_f64()))
}

async fn join(shop: &Server, event: u64, visitors: std::ops::Range<usize>) -> anyhow::Result<(Vec<String>, Duration)> {
    let (pages, visitors, start) = (&RefCell::new(Vec::new()), &visitors, Instant::now());
    try_join_all((0..JOIN_CONNECTIONS).map(|first| async move {
        let mut connection = Connection::open(&shop.address).await?;
        for visitor in visitors.clone().skip(first).step_by(JOIN_CONNECTIONS) {
            let request = format!(
                "POST /en/e/{event}/queue/join HTTP/1.1\r\nhost: shop\r\n{}content-length: 7\r\n\r\nparty=1",
                forwarded_for(visitor)
            );
            let response = connection.send(&request, "303").await?;
            if pages.borrow().len() < MANY {
                pages.borrow_mut().push(response.header("location").to_owned());
            }
        }
        anyhow::Ok(())
    }))
    .await?;
    Ok((pages.take(), start.elapsed()))
}

/// Reloads each visitor's page once a second, if the machine keeps up. Returns the number of reloads.
async fn reload(args: &Args, shop: &Server, pages: &[String]) -> anyhow::Result<u64> {
    let (end, connections) = (Instant::now() + args.seconds(), args.concurrency() as usize);
    let counts = try_join_all((0..connections).map(|first| async move {
        let mut connection = Connection::open(&shop.address).await?;
        let mut count = 0_u64;
        while Instant::now() < end {
            let next = end.min(Instant::now() + Duration::from_secs(1));
            for visitor in (first..pages.len()).step_by(connections).take_while(|_| Instant::now() < end) {
                let request = http::get(&pages[visitor], &(forwarded_for(visitor) + http::GZIP));
                connection.send(&request, "200").await?;
                count += 1;
            }
            sleep_until(next).await;
        }
        anyhow::Ok(count)
    }));
    Ok(counts.await?.iter().sum())
}

/// Returns the header with which a proxy would name this visitor's address.
fn forwarded_for(visitor: usize) -> String {
    format!("x-forwarded-for: {}\r\n", Ipv4Addr::from_bits((10 << 24) + visitor as u32))
}

async fn engine_calls(address: &str) -> anyhow::Result<f64> {
    let address = address.to_owned();
    let text = api::run_blocking(move || api::metrics(&address)).await?;
    Ok(metrics::sum(&text, "onsale_shop_engine_calls_total"))
}

/// Measures one cached resource on the shop and on nginx, in turn.
async fn compare(args: &Args, shop: &Server, name: &str, path: &str, stats: &mut Value) -> anyhow::Result<String> {
    let request = http::get(path, http::GZIP);
    let mut connection = Connection::open(&shop.address).await?;
    let nginx = Server::nginx(path, &connection.send(&request, "200").await?).await?;
    let mut runs = vec![("shop", shop, Vec::new())];
    runs.extend(nginx.as_ref().map(|nginx| ("nginx", nginx, Vec::new())));
    for _ in 0..ROUNDS {
        for (_, server, results) in &mut runs {
            rate(args, server, &request, args.warmup() / ROUNDS as u32).await?;
            results.push(rate(args, server, &request, args.seconds() / ROUNDS as u32).await?);
        }
    }
    let (mut text, mut rates) = (format!("  {path}\n"), Vec::new());
    for (server, _, mut results) in runs {
        results.sort_by(|a, b| a.per_s.total_cmp(&b.per_s));
        let Rate { per_s, cpu_us } = results[ROUNDS / 2];
        writeln!(text, "    {server}: {per_s:.0} requests/s, {cpu_us:.1} µs of CPU time each")?;
        stats[format!("{name}_{server}_per_s")] = json!(per_s);
        stats[format!("{name}_{server}_cpu_us")] = json!(cpu_us);
        rates.push(per_s);
    }
    if let [shop, nginx] = rates[..] {
        writeln!(text, "    the shop has {:.2} times the rate of nginx", shop / nginx)?;
        stats[format!("{name}_ratio")] = json!(shop / nginx);
    } else {
        text += "    not compared: install nginx to measure it too\n";
    }
    Ok(text)
}

#[derive(Clone, Copy)]
struct Rate {
    per_s: f64,
    /// The server's CPU time for each request.
    cpu_us: f64,
}

async fn rate(args: &Args, server: &Server, request: &str, duration: Duration) -> anyhow::Result<Rate> {
    let (before, start) = (server.cpu()?, Instant::now());
    let counts = try_join_all((0..args.concurrency()).map(|_| async move {
        let mut connection = Connection::open(&server.address).await?;
        let mut count = 0_u64;
        while count == 0 || start.elapsed() < duration {
            connection.send(request, "200").await?;
            count += 1;
        }
        anyhow::Ok(count)
    }));
    let count = counts.await?.iter().sum::<u64>() as f64;
    let cpu = server.cpu()?.saturating_sub(before);
    Ok(Rate { per_s: count / start.elapsed().as_secs_f64(), cpu_us: cpu.as_secs_f64() * 1e6 / count })
}

/// Returns the compressed size of a page and its stylesheets.
async fn page_size(shop: &Server, path: &str) -> anyhow::Result<usize> {
    let mut connection = Connection::open(&shop.address).await?;
    let request = http::get(path, "");
    let html = String::from_utf8(connection.send(&request, "200").await?.body.to_vec())?;
    let mut files: Vec<&str> =
        html.split('"').filter(|value| value.starts_with("/a/") && value.ends_with(".css")).collect();
    ensure!(!files.is_empty(), "the page has no stylesheet");
    files.push(path);
    let mut bytes = 0;
    for file in files {
        let request = http::get(file, http::GZIP);
        bytes += connection.send(&request, "200").await?.body.len();
    }
    Ok(bytes)
}
