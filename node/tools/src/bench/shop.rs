//! The workload `shop`: one `onsale shop` in front of the nodes. Visitors join a queue through it and wait, and its cached
//! pages are compared with nginx serving the same bytes.

mod servers;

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
use super::Args;
use crate::load::http::{self, Connection};
use crate::local::api::{self, NewEvent, moment_in};
use crate::local::{Local, metrics};

const PRICES: &str = include_str!("../../assets/config/prices/theatre.toml");
/// The shop batches the joins that arrive together.
const JOIN_CONNECTIONS: usize = 512;
/// The numbers of distant visitors whose calls to the engine are compared.
const FEW: usize = 100;
const MANY: usize = 100_000;
/// The shop and nginx take turns, and each one's median counts.
const ROUNDS: usize = 3;

/// Returns the results as text and as JSON.
pub async fn measured(args: &Args) -> anyhow::Result<(String, String)> {
    let mut settings = args.settings()?;
    settings.data.clone_from(&args.data);
    let executable = settings.executable.clone();
    eprintln!("starting {} nodes, workload shop", args.nodes);
    let local = Local::started(settings).await?;
    let operator = local.api();
    let (key, event) = api::off(move || {
        let event = operator.open_event(&NewEvent {
            name: "First night",
            venue: "Benchmark",
            test_mode: true,
            hold_ttl_s: 1800,
            plan: plan::THEATRE,
            dedupe: false,
        })?;
        operator.set_prices(event.event_id, PRICES)?;
        Ok((operator.partner("bench shop")?.key, event.event_id))
    })
    .await?;
    let room = super::queue::open(&local, args.visitors).await?.event;
    let (shop, metrics_address) = Server::shop(&executable, &local, &key).await?;
    let mut figures = json!({
        "workload": "shop", "nodes": args.nodes, "visitors": args.visitors, "concurrency": args.concurrency(), "cores": servers::cores(),
    });

    let (places, joins_per_s) = fill_queue(&local, &shop, room, args.visitors as usize).await?;
    let mut text = format!(
        "shop, {} visitors, {} nodes: {joins_per_s:.0} joins/s\n",
        args.visitors, args.nodes
    );
    figures["joins_per_s"] = json!(joins_per_s);
    for (name, places) in [("few", &places[..FEW]), ("many", &places[..])] {
        let (before, began) = (engine_calls(&metrics_address).await?, Instant::now());
        let reloads = reload(args, &shop, places).await? as f64;
        let seconds = began.elapsed().as_secs_f64();
        let (reloads, calls) = (
            reloads / seconds,
            (engine_calls(&metrics_address).await? - before) / seconds,
        );
        writeln!(
            text,
            "  {} distant visitors: {reloads:.0} reloads/s cause {calls:.1} engine calls/s",
            places.len()
        )?;
        figures[format!("{name}_reloads_per_s")] = json!(reloads);
        figures[format!("{name}_calls_per_s")] = json!(calls);
    }

    for (name, path) in [
        ("page", format!("/en/e/{event}")),
        ("room", format!("/en/e/{room}/room.json")),
    ] {
        text += &compare(args, &shop, name, &path, &mut figures).await?;
    }
    for (name, path) in [
        ("home", "/en".to_owned()),
        ("event", format!("/en/e/{event}")),
        ("picker", format!("/en/e/{event}/tickets")),
        ("queue", places[0].clone()),
    ] {
        let bytes = weigh(&shop, &path).await?;
        writeln!(
            text,
            "  {name} page: {bytes} bytes of HTML and CSS with gzip"
        )?;
        figures[format!("{name}_bytes")] = json!(bytes);
    }
    let peak_mb = shop.peak_bytes()?.div_ceil(1_000_000);
    writeln!(text, "  the instance used at most {peak_mb} MB")?;
    figures["shop_mb"] = json!(peak_mb);
    Ok((text, serde_json::to_string_pretty(&figures)?))
}

/// Half of the visitors join before the draw. Returns pages of the others, who are far from the head, and the join rate.
async fn fill_queue(
    local: &Local,
    shop: &Server,
    event: u64,
    visitors: usize,
) -> anyhow::Result<(Vec<String>, f64)> {
    let (_, early) = join(shop, event, 0..visitors / 2).await?;
    let operator = local.api();
    let times = MoveQueue {
        lobby_at: moment_in(Duration::ZERO),
        opens_at: moment_in(Duration::from_secs(2)),
    };
    api::off(move || operator.move_queue(event, &times)).await?;
    sleep(Duration::from_secs(4)).await;
    let (places, late) = join(shop, event, visitors / 2..visitors).await?;
    Ok((places, visitors as f64 / (early + late).as_secs_f64()))
}

async fn join(
    shop: &Server,
    event: u64,
    visitors: std::ops::Range<usize>,
) -> anyhow::Result<(Vec<String>, Duration)> {
    let (places, visitors, began) = (&RefCell::new(Vec::new()), &visitors, Instant::now());
    try_join_all((0..JOIN_CONNECTIONS).map(|first| async move {
        let mut connection = Connection::open(&shop.address).await?;
        for visitor in visitors.clone().skip(first).step_by(JOIN_CONNECTIONS) {
            let request = format!(
                "POST /en/e/{event}/queue/join HTTP/1.1\r\nhost: shop\r\n{}content-length: 7\r\n\r\nparty=1",
                forwarded(visitor)
            );
            let response = connection.send(&request, "303").await?;
            if places.borrow().len() < MANY {
                places.borrow_mut().push(response.header("location").to_owned());
            }
        }
        anyhow::Ok(())
    }))
    .await?;
    Ok((places.take(), began.elapsed()))
}

/// Has each visitor reload their page once a second, as far as the machine keeps up. Returns the number of reloads.
async fn reload(args: &Args, shop: &Server, places: &[String]) -> anyhow::Result<u64> {
    let (end, connections) = (Instant::now() + args.seconds(), args.concurrency() as usize);
    let counts = try_join_all((0..connections).map(|first| async move {
        let mut connection = Connection::open(&shop.address).await?;
        let mut count = 0_u64;
        while Instant::now() < end {
            let next = end.min(Instant::now() + Duration::from_secs(1));
            for visitor in (first..places.len())
                .step_by(connections)
                .take_while(|_| Instant::now() < end)
            {
                connection
                    .send(
                        &http::get(&places[visitor], &(forwarded(visitor) + http::GZIP)),
                        "200",
                    )
                    .await?;
                count += 1;
            }
            sleep_until(next).await;
        }
        anyhow::Ok(count)
    }));
    Ok(counts.await?.iter().sum())
}

/// Returns the header with which a proxy would name this visitor's address.
fn forwarded(visitor: usize) -> String {
    format!(
        "x-forwarded-for: {}\r\n",
        Ipv4Addr::from_bits((10 << 24) + visitor as u32)
    )
}

async fn engine_calls(address: &str) -> anyhow::Result<f64> {
    let address = address.to_owned();
    let text = api::off(move || api::metrics(&address)).await?;
    Ok(metrics::sum(&text, "onsale_shop_engine_calls_total"))
}

/// Measures one cached resource on the shop and on nginx, in turn.
async fn compare(
    args: &Args,
    shop: &Server,
    name: &str,
    path: &str,
    figures: &mut Value,
) -> anyhow::Result<String> {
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
        results.sort_by(|a, b| a.0.total_cmp(&b.0));
        let (per_s, cpu_us) = results[ROUNDS / 2];
        writeln!(
            text,
            "    {server}: {per_s:.0} requests/s, {cpu_us:.1} µs of CPU time each"
        )?;
        figures[format!("{name}_{server}_per_s")] = json!(per_s);
        figures[format!("{name}_{server}_cpu_us")] = json!(cpu_us);
        rates.push(per_s);
    }
    if let [shop, nginx] = rates[..] {
        writeln!(
            text,
            "    the shop has {:.2} times the rate of nginx",
            shop / nginx
        )?;
        figures[format!("{name}_ratio")] = json!(shop / nginx);
    } else {
        text += "    not compared: install nginx to measure it too\n";
    }
    Ok(text)
}

/// Returns the requests per second, and the server's CPU time per request in microseconds.
async fn rate(
    args: &Args,
    server: &Server,
    request: &str,
    duration: Duration,
) -> anyhow::Result<(f64, f64)> {
    let (before, began) = (server.cpu()?, Instant::now());
    let counts = try_join_all((0..args.concurrency()).map(|_| async move {
        let mut connection = Connection::open(&server.address).await?;
        let mut count = 0_u64;
        while count == 0 || began.elapsed() < duration {
            connection.send(request, "200").await?;
            count += 1;
        }
        anyhow::Ok(count)
    }));
    let count = counts.await?.iter().sum::<u64>() as f64;
    let cpu = server.cpu()?.saturating_sub(before);
    Ok((
        count / began.elapsed().as_secs_f64(),
        cpu.as_secs_f64() * 1e6 / count,
    ))
}

/// Returns the compressed size of a page and its stylesheets.
async fn weigh(shop: &Server, path: &str) -> anyhow::Result<usize> {
    let mut connection = Connection::open(&shop.address).await?;
    let html = String::from_utf8(
        connection
            .send(&http::get(path, ""), "200")
            .await?
            .body
            .to_vec(),
    )?;
    let mut files: Vec<&str> = html
        .split('"')
        .filter(|value| value.starts_with("/a/") && value.ends_with(".css"))
        .collect();
    ensure!(!files.is_empty(), "the page has no stylesheet");
    files.push(path);
    let mut bytes = 0;
    for file in files {
        bytes += connection
            .send(&http::get(file, http::GZIP), "200")
            .await?
            .body
            .len();
    }
    Ok(bytes)
}
