//! `--slots`: compares the size and time of the shop's and the counter's pages for a long and a short calendar.

use std::fmt::Write as _;
use std::time::Duration;

use serde_json::json;
use tokio::time::{Instant, sleep};

use super::servers::Server;
use crate::bench::setup::test_event;
use crate::bench::{Args, Output};
use crate::load::http::{self, Connection};
use crate::local::LocalCluster;
use crate::local::api::{self, Api, NewEvent, time_in};

const FEW: u32 = 100;
const SLOTS_A_DAY: u32 = 50;
const PRICES: &str =
    "currency = 'EUR'\ntype = [{ id = 'adult' }, { id = 'child' }]\nprices.Entry = { adult = 16, child = 8 }";
const POLICY: &str = "time_zone = 'UTC'\nslots.lasts = '30 min'";
/// Longer than the shop caches an offer or a page, so that every request reaches the engine.
const PAUSE: Duration = Duration::from_millis(2_500);
const ROUNDS: usize = 15;
const PAGES: [&str; 4] = ["event", "calendar", "day", "counter"];

pub async fn run(args: &Args, slots: u32) -> anyhow::Result<Output> {
    let settings = args.settings()?;
    let executable = settings.executable.clone();
    let local = LocalCluster::start_async(settings).await?;
    let operator = local.api();
    let (key, events) = api::run_blocking(move || {
        Ok((operator.create_partner("bench shop")?.key, [create(&operator, FEW)?, create(&operator, slots)?]))
    })
    .await?;
    let (shop, _) = Server::shop(&executable, &local, &key).await?;
    // The time and bytes of each round, by page and event.
    let mut samples = PAGES.map(|_| [Vec::new(), Vec::new()]);
    for round in 0..ROUNDS {
        sleep(PAUSE).await;
        let mut connection = Connection::open(&shop.address).await?;
        // The first request after the pause wakes the processes up, so it is not measured.
        connection.send(&http::get("/en", ""), "200").await?;
        // The two events take turns to go first.
        for at in [round % 2, 1 - round % 2] {
            let (event, operator) = (events[at], local.api());
            let paths = [String::new(), "/tickets".into(), format!("/places?day={}", day(2))];
            for (path, page) in paths.iter().zip(&mut samples) {
                let (request, start) = (http::get(&format!("/en/e/{event}{path}"), ""), Instant::now());
                let bytes = connection.send(&request, "200").await?.body.len();
                page[at].push((start.elapsed(), bytes));
            }
            let [.., counter] = &mut samples;
            counter[at].push(api::run_blocking(move || open_counter(&operator, event)).await?);
        }
    }
    let mut text = format!("pages with {FEW} and with {slots} time slots, median of {ROUNDS}\n");
    let mut stats = json!({ "workload": "slots", "slots": slots });
    for (name, page) in PAGES.into_iter().zip(samples) {
        let [(few_ms, few_bytes), (many_ms, many_bytes)] = page.map(|mut rounds| {
            rounds.sort_unstable();
            let (time, bytes) = rounds[ROUNDS / 2];
            (time.as_secs_f64() * 1e3, bytes as f64)
        });
        let (time, size) = (many_ms / few_ms, many_bytes / few_bytes);
        writeln!(
            text,
            "  {name}: {few_ms:.2} and {many_ms:.2} ms ({time:.2}), {few_bytes} and {many_bytes} bytes ({size:.2})"
        )?;
        stats[name] = json!({ "ms": [few_ms, many_ms], "bytes": [few_bytes, many_bytes] });
    }
    Output::new(text, &stats)
}

/// Reads what the counter's page needs of an event.
fn open_counter(operator: &Api, event: u64) -> anyhow::Result<(Duration, usize)> {
    let start = Instant::now();
    let mut bytes = operator.get_json(&format!("/v1/events/{event}"))?.to_string().len();
    for route in ["tariff", "products", "slots", "questions"] {
        bytes += operator.read(event, route)?.len();
    }
    Ok((start.elapsed(), bytes))
}

fn day(ahead: u32) -> String {
    format!("{:.10}", time_in(Duration::from_secs(86_400) * ahead))
}

fn create(operator: &Api, slots: u32) -> anyhow::Result<u64> {
    let days = Vec::from_iter((1..=slots / SLOTS_A_DAY).map(day));
    let times = Vec::from_iter((0..SLOTS_A_DAY).map(|at| format!("{}:{:02}", 8 + at / 4, at % 4 * 15)));
    let sketch = format!("[[section]]\nname = 'Entry'\nplaces = 60\ndays = {days:?}\ntimes = {times:?}");
    let plan = onsale_plan::to_plan_json(sketch.into())?;
    let event = operator.open_event(&NewEvent { hold_ttl_s: 600, ..test_event("Museum", &plan) })?;
    operator.set_prices(event.event_id, PRICES)?;
    operator.set_policy(event.event_id, POLICY)?;
    Ok(event.event_id)
}
