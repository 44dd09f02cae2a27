//! `--overload` for the shop workload: compares the rate of holds at two loads, through the shop's form and through the
//! partner port's JSON. Each caller has a connection of its own, and waits after a refusal.

use std::cell::Cell;
use std::fmt::Write as _;
use std::time::Duration;

use anyhow::bail;
use futures::future::try_join_all;
use serde_json::json;
use tokio::time::{Instant, sleep_until};

use super::forwarded_for;
use super::servers::Server;
use crate::bench::setup::{leader_first, test_event};
use crate::bench::{Args, Output};
use crate::load::http::Connection;
use crate::load::venue;
use crate::local::{LocalCluster, api};

const PRICES: &str = "currency = 'EUR'\ntype = [{ id = 'adult' }]\nprices.Any = { adult = 16 }";
/// An event has a section for each caller of the higher load, up to this many.
const SECTIONS_MAX: u32 = 100;
const SECTION_SEATS: u32 = 1_000;

#[derive(Clone, Copy)]
enum Port<'a> {
    Shop,
    Json { key: &'a str },
}

#[derive(Default)]
struct Counts {
    /// A run ends early at this many holds, before its event sells out.
    held_max: u64,
    sent: Cell<u64>,
    held: Cell<u64>,
    busy: Cell<u64>,
    /// For the shop this is an upper bound, because its page does not tell a node's BUSY from an unknown outcome.
    unknown: Cell<u64>,
}

pub async fn run(args: &Args, overloaded: &Args) -> anyhow::Result<Output> {
    let mut settings = args.settings()?;
    settings.base.shedding.automatic = true;
    let executable = settings.executable.clone();
    let local = LocalCluster::start_async(settings).await?;
    let operator = local.api();
    let key = api::run_blocking(move || Ok(operator.create_partner("bench shop")?.key)).await?;
    let (shop, _) = Server::shop(&executable, &local, &key).await?;
    let (mut text, mut stats) = (String::new(), json!({ "workload": "shop" }));
    let sections = overloaded.concurrency().min(SECTIONS_MAX);
    let held_max = u64::from(sections * SECTION_SEATS) * 4 / 5;
    for (name, port) in [("shop", Port::Shop), ("json", Port::Json { key: &key })] {
        let mut rates = Vec::new();
        for load in [args, overloaded] {
            let operator = local.api();
            let event = api::run_blocking(move || {
                let plan = venue::plan("Hall", sections, SECTION_SEATS);
                let event = operator.open_event(&test_event("Overload", &plan))?;
                operator.set_prices(event.event_id, PRICES)?;
                Ok(event)
            })
            .await?;
            let address = match port {
                Port::Shop => shop.address.clone(),
                Port::Json { .. } => leader_first(&local, &event)?.swap_remove(0),
            };
            let (counts, start) = (Counts { held_max, ..Counts::default() }, Instant::now());
            let callers = (0..load.concurrency())
                .map(|_| keep_holding(port, &address, event.event_id, start + load.seconds(), &counts));
            try_join_all(callers).await?;
            let rate = counts.held.get() as f64 / start.elapsed().as_secs_f64();
            let (callers, busy, unknown) = (load.concurrency(), counts.busy.get(), counts.unknown.get());
            writeln!(text, "{name}, {callers} callers: {rate:.0} holds/s, {busy} busy, {unknown} unknown")?;
            stats[format!("{name}_{callers}")] =
                json!({ "holds_per_s": rate, "calls": counts.sent.get(), "busy": busy, "unknown": unknown });
            rates.push(rate);
        }
        let goodput = rates[1] / rates[0];
        writeln!(text, "  goodput {:.0}%", goodput * 100.0)?;
        stats[format!("{name}_goodput")] = json!(goodput);
    }
    Output::new(text, &stats)
}

async fn keep_holding(port: Port<'_>, address: &str, event: u64, end: Instant, counts: &Counts) -> anyhow::Result<()> {
    let mut connection = Connection::open(address).await?;
    while Instant::now() < end && counts.held.get() < counts.held_max {
        counts.sent.update(|count| count + 1);
        let response = connection.exchange(&request(port, event, counts.sent.get())).await?;
        let body = String::from_utf8_lossy(response.body);
        let (counter, wait) = match (port, response.status()) {
            (Port::Shop, "303") | (Port::Json { .. }, "200") => {
                counts.held.update(|count| count + 1);
                continue;
            }
            (Port::Shop, "503") => {
                let counter = if body.contains("The shop is busy") { &counts.busy } else { &counts.unknown };
                (counter, Duration::from_secs(response.header("retry-after").parse()?))
            }
            (Port::Json { .. }, "429") if body.contains("BUSY") => (&counts.busy, Duration::from_millis(250)),
            (Port::Json { .. }, _) if body.contains("UNKNOWN_OUTCOME") => (&counts.unknown, Duration::ZERO),
            // The other failures, such as DEADLINE_PASSED, are definite.
            (Port::Json { .. }, "503" | "504") => (&counts.busy, Duration::from_millis(250)),
            (_, status) => bail!("a hold failed with the status {status}: {body}"),
        };
        counter.update(|count| count + 1);
        sleep_until(end.min(Instant::now() + wait)).await;
    }
    Ok(())
}

/// Formats the request of a new buyer for one seat.
fn request(port: Port<'_>, event: u64, buyer: u64) -> String {
    let (path, headers, body) = match port {
        Port::Shop => (
            format!("/en/e/{event}/tickets"),
            forwarded_for(buyer as usize),
            "view=best&quantity=1&category=0".to_owned(),
        ),
        Port::Json { key } => {
            let (name, lines) = (format!("buyer-{event}-{buyer}"), json!([{ "best_available": { "quantity": 1 } }]));
            (
                "/onsale.channel.v1.SalesService/PlaceHold?style=plain".to_owned(),
                format!("authorization: Bearer {key}\r\ncontent-type: application/json\r\n"),
                json!({ "event_id": event, "reference": name, "buyer": name, "lines": lines }).to_string(),
            )
        }
    };
    format!("POST {path} HTTP/1.1\r\nhost: shop\r\n{headers}content-length: {}\r\n\r\n{body}", body.len())
}
