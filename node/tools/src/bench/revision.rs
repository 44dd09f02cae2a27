//! `--revise`: measures how long revisions of a half-sold plan interrupt its sale.
//!
//! One buyer orders a seat every few milliseconds, so the slowest order bounds the longest pause. Each revision adds a
//! row to every section.

use std::time::Duration;

use anyhow::ensure;
use futures::{StreamExt as _, TryStreamExt as _};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::setup::live_event;
use super::{Args, Output};
use crate::buyer::{Buyer, LibraryShop};
use crate::load::keys::SharedIds;
use crate::load::{Line, venue};
use crate::local::LocalCluster;
use crate::local::api::{self, NewEvent};

const REVISIONS: u32 = 3;
const SECTION_SEATS: u32 = 1_000;
const ROW_SEATS: u32 = 50;
const BUYER_PAUSE: Duration = Duration::from_millis(5);

pub async fn run(args: &Args, seats: u32) -> anyhow::Result<Output> {
    let sections = seats / SECTION_SEATS;
    let seats = sections * SECTION_SEATS;
    let plan = move |rows: u32| venue::plan("Stadium", sections, SECTION_SEATS + rows * ROW_SEATS);
    let local = LocalCluster::start_async(args.settings()?).await?;
    let api = local.api();
    let (key, event) = api::run_blocking(move || {
        let key = api.create_partner("bench")?.key;
        let first_plan = plan(0);
        let event = NewEvent { test_mode: true, ..live_event("Final", &first_plan) };
        Ok((key, api.open_event(&event)?.event_id))
    })
    .await?;
    let (shop, ids) =
        (LibraryShop::new(local.partner_client(&key)?.batching(false).build()?), SharedIds::new(args.seed));
    let order = |quantity: u16| {
        let mut buyer = Buyer::new(shop.clone(), ids.clone());
        async move { buyer.buy(event, Line::best(quantity)).await.map(drop) }
    };
    let orders = futures::stream::iter(0..seats / 4).map(|_| order(2));
    orders.buffer_unordered(64).try_collect::<()>().await?;

    let api = local.api();
    let revising = tokio::task::spawn_blocking(move || {
        let mut slowest = Duration::ZERO;
        for rows in 1..=REVISIONS {
            let (plan, start) = (plan(rows), std::time::Instant::now());
            ensure!(api.revise_plan(event, &plan)?["applied"] == true, "the plan did not change");
            slowest = slowest.max(start.elapsed());
            std::thread::sleep(Duration::from_millis(300));
        }
        Ok(slowest)
    });
    let mut times = Vec::new();
    while times.is_empty() || !revising.is_finished() {
        let start = Instant::now();
        order(1).await?;
        times.push(start.elapsed());
        sleep(BUYER_PAUSE).await;
    }
    times.sort_unstable();
    let count = times.len();
    let [revision_ms, p50_ms, pause_ms] =
        [revising.await??, times[count / 2], times[count - 1]].map(|it| it.as_secs_f64() * 1e3);
    let text = format!(
        "{REVISIONS} revisions of {seats} seats, half of them sold\n  slowest revision: {revision_ms:.0} ms\n  \
         {count} orders meanwhile: p50 {p50_ms:.1} ms\n  longest pause: {pause_ms:.0} ms\n"
    );
    let json = json!({ "workload": "revise", "seats": seats, "revision_ms": revision_ms, "p50_ms": p50_ms, "pause_ms": pause_ms });
    Output::new(text, &json)
}
