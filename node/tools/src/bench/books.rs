//! `--books`: compares the nodes' CPU time for an organiser's records with that for ten times as many.
//!
//! Each measurement has a new cluster, and leaves out the time to prepare its orders.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use onsale_client::Hold;
use onsale_proto::channel::v1::{Contact, StartPaymentRequest};
use serde_json::json;
use tokio::time::Instant;

use super::setup::live_event;
use super::{Args, Output};
use crate::load::venue;
use crate::local::LocalCluster;
use crate::local::api;

const EVENTS: u32 = 10;
const PRICES: &str = "currency = 'EUR'\ntax = 7\ntype = { id = 'adult' }\nprices = { Any = 50 }";
const POLICY: &str = "[bank_transfer]\naccount_holder = 'Stadium'\niban = 'DE89370400440532013000'\npay_within = '1 h'";

pub async fn run(args: &Args, count: u32) -> anyhow::Result<Output> {
    let (mut text, mut json) = (String::new(), json!({ "workload": "books", "count": count }));
    let mut add = |name: &str, small: Duration, large: Duration| {
        let [small, large] = [small, large].map(|it| it.as_secs_f64());
        let ratio = large / small;
        text +=
            &format!("{name}: {small:.2} CPU seconds for {count}, {large:.2} for {}: {ratio:.1} times\n", count * 10);
        json[name] = json!({ "small_cpu_s": small, "large_cpu_s": large, "ratio": ratio });
    };
    add("bookings", bookings(args, count).await?, bookings(args, count * 10).await?);
    add("invoices", invoices(args, count).await?, invoices(args, count * 10).await?);
    Output::new(text, &json)
}

/// Uploads five statements, each of which repeats the earlier ones. A tenth of the bookings match no order.
async fn bookings(args: &Args, count: u32) -> anyhow::Result<Duration> {
    let local = LocalCluster::start_async(args.settings()?).await?;
    let (unmatched, orders) = (count / 10, count - count / 10);
    let mut references = start_transfers(&local, orders, None).await?;
    references.extend((0..unmatched).map(|number| format!("Donation {number}")));
    let (api, before) = (local.api(), local.cpu());
    api::run_blocking(move || {
        let mut file = String::from("Date,Amount,Currency,Reference\n");
        let (mut paid, mut open) = (0, 0);
        for (day, references) in (1..).zip(references.chunks(references.len().div_ceil(5))) {
            file.extend(references.iter().map(|text| format!("2026-09-2{day},50.00,EUR,{text}\n")));
            let report = api.upload_statement(&file)?;
            paid += report["counts"]["paid"].as_u64().unwrap_or(0);
            open = report["open"].as_u64().unwrap_or(0);
        }
        ensure!(
            [paid, open] == [orders, unmatched].map(u64::from),
            "{paid} of {orders} orders were paid, and {open} bookings are open instead of {unmatched}"
        );
        Ok(())
    })
    .await?;
    Ok(local.cpu() - before)
}

/// Issues invoices before payment, lists every page, and exports them. Checkouts issue them, so their time counts too.
async fn invoices(args: &Args, count: u32) -> anyhow::Result<Duration> {
    const SELLER: &str = r#"{"name": "Stadium", "address": "1 Park Road", "vat_number": "DE1"}"#;
    let local = LocalCluster::start_async(args.settings()?).await?;
    let api = local.api();
    api::run_blocking(move || api.set_profile(SELLER)).await?;
    let contact = Contact { name: "Buyer".into(), invoice_to: "Firm, 2 High Street".into(), ..Default::default() };
    let (api, before) = (local.api(), local.cpu());
    start_transfers(&local, count, Some(&contact)).await?;
    api::run_blocking(move || {
        let (last, started) = (format!("INV-{count:05}"), Instant::now());
        let mut page = api.get_json("/v1/invoices")?;
        while page["invoices"][0]["number"] != last {
            ensure!(started.elapsed().as_secs() < 300, "{last} was not issued");
            std::thread::sleep(Duration::from_millis(500));
            page = api.get_json("/v1/invoices")?;
        }
        while let Some(next) = page["next_page"].as_str() {
            page = api.get_json(&format!("/v1/invoices?page={next}"))?;
        }
        let rows = String::from_utf8(api.get_bytes("/v1/invoices/export")?)?.lines().skip(1).count();
        ensure!(rows == count as usize, "the export has {rows} of {count} invoices");
        Ok(())
    })
    .await?;
    Ok(local.cpu() - before)
}

/// Returns the references of new orders that await a transfer.
async fn start_transfers(local: &LocalCluster, orders: u32, contact: Option<&Contact>) -> anyhow::Result<Vec<String>> {
    let api = local.api();
    let (key, events) = api::run_blocking(move || {
        // Only a fifth of an event's seats may await a transfer.
        let plan = venue::plan("Stadium", orders / EVENTS / 200 + 1, 1_000);
        let mut events = Vec::new();
        for number in 0..EVENTS {
            let event = api.create_event(&live_event(&format!("Match {number}"), &plan))?.event_id;
            api.set_prices(event, PRICES)?;
            api.set_policy(event, POLICY)?;
            api.command(event, "open")?;
            events.push(event);
        }
        Ok((api.create_partner("bench")?.key, events))
    })
    .await?;
    let client = &local.partner_client(&key)?.batching(false).build()?;
    let start = |event_id: u64| async move {
        let buyer = client.new_key().await?;
        let held = client.hold(Hold::best(event_id, 1).buyer(buyer)).await?;
        let request = StartPaymentRequest {
            event_id,
            hold_id: held.hold_id,
            provider: onsale_core::orders::Payment::BANK_TRANSFER.into(),
            contact: contact.cloned().map(Box::new),
            ..Default::default()
        };
        let transfer = client.call(request).await?.payment.and_then(|it| it.transfer);
        anyhow::Ok(transfer.context("the payment has no reference")?.reference)
    };
    let events = events.into_iter().cycle().take(orders as usize);
    stream::iter(events).map(start).buffered(64).try_collect().await
}
