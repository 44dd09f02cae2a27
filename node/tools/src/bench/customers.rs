//! `--customers`: measures an organiser with many customers, each of whom has one order.
//!
//! A node imports the orders, and is searched over HTTP. Its memory is mostly that of the orders, so the size of the
//! customers is measured on an organiser in this process.

use std::collections::BTreeMap;
use std::time::Instant;

use anyhow::{Context as _, ensure};
use futures::{StreamExt as _, TryStreamExt as _};
use onsale_core::digest::hash_key;
use onsale_core::ids::{ChannelId, IdempotencyKey, PartnerId, SaleId};
use onsale_core::outcome::Outcome;
use onsale_domain::Sale;
use onsale_domain::command::Request;
use onsale_domain::customers::{BLOCK_BITS, Block, Mirror, updates};
use serde_json::json;

use super::setup::live_event;
use super::{Args, Output};
use crate::load::venue;
use crate::local::LocalCluster;
use crate::local::api::{self, Api};

const EVENT_ORDERS: u32 = 20_000;
const SAMPLES: u32 = 200;
const PRICES: &str = "currency = 'EUR'\ntax = 7\ntype = { id = 'adult' }\nprices = { Any = 50 }";

pub async fn run(args: &Args, customers: u32) -> anyhow::Result<Output> {
    let (bytes, update_ms) = measure_organiser(customers)?;
    let local = LocalCluster::start_async(args.settings()?).await?;
    let start = Instant::now();
    let imports = (0..customers).step_by(EVENT_ORDERS as usize).map(|first| {
        let api = local.api();
        api::run_blocking(move || import(&api, first, EVENT_ORDERS.min(customers - first)))
    });
    futures::stream::iter(imports).buffered(2).try_collect::<()>().await?;
    let (api, import_s) = (local.api(), start.elapsed().as_secs_f64());
    let times = api::run_blocking(move || search(&api, customers)).await?;

    let mut text = format!(
        "{customers} customers, imported in {import_s:.0} s\n  memory: {bytes} bytes each\n  image and a full batch: {update_ms:.1} ms\n"
    );
    let mut json =
        json!({ "workload": "customers", "customers": customers, "bytes_each": bytes, "update_ms": update_ms });
    for (name, mut times_ms) in times {
        times_ms.sort_by(f64::total_cmp);
        let [p50, p99] = [50, 99].map(|percent| times_ms[times_ms.len() * percent / 100]);
        text += &format!("  {name}: p50 {p50:.1} ms, p99 {p99:.1} ms\n");
        json[name] = json!({ "p50_ms": p50, "p99_ms": p99 });
    }
    Output::new(text, &json)
}

/// Returns the resident bytes per customer, and the longest time to take an image and then apply a batch.
fn measure_organiser(customers: u32) -> anyhow::Result<(u64, f64)> {
    let before = resident_bytes()?;
    let mut organiser = Sale::named_organiser("Stadium", 1).ok().context("cannot create an organiser")?;
    let mut longest_ms = 0.0_f64;
    for first in (0..customers).step_by(EVENT_ORDERS as usize) {
        let numbers = 0..EVENT_ORDERS.min(customers - first);
        let contacts = Vec::from_iter(numbers.map(|number| (number, hash_key((first + number).to_le_bytes()))));
        let blocks = (0..).zip(contacts.chunks(1 << BLOCK_BITS)).map(|(index, contacts)| Block {
            index,
            checksum: contacts[0].1 as u64,
            contacts: contacts.to_vec(),
            replaced: Vec::new(),
        });
        let (commands, _) = updates(SaleId(first.into()), Mirror::default(), &BTreeMap::new(), blocks.collect(), 0);
        for command in commands {
            let request = Request {
                partner: PartnerId(0),
                channel: ChannelId(0),
                key: IdempotencyKey::NONE,
                hash: 0,
                command: command.into(),
            };
            let start = Instant::now();
            let _checkpoint = organiser.image();
            let outcome = organiser.apply(1, &request, &mut Vec::new());
            longest_ms = longest_ms.max(start.elapsed().as_secs_f64() * 1e3);
            ensure!(matches!(outcome, Outcome::Done(_)), "a batch was refused: {outcome:?}");
        }
    }
    Ok((resident_bytes()?.saturating_sub(before) / u64::from(customers), longest_ms))
}

fn resident_bytes() -> anyhow::Result<u64> {
    let status = std::fs::read_to_string("/proc/self/status").context("cannot measure memory without /proc")?;
    let kib = status.split_whitespace().skip_while(|word| *word != "RssAnon:").nth(1);
    Ok(kib.context("/proc/self/status has no RssAnon")?.parse::<u64>()? << 10)
}

fn import(api: &Api, first: u32, orders: u32) -> anyhow::Result<()> {
    let plan = venue::plan("Stadium", orders.div_ceil(1_000), 1_000);
    let event = api.create_event(&live_event(&format!("Match {}", first / EVENT_ORDERS), &plan))?.event_id;
    api.set_prices(event, PRICES)?;
    let mut file = String::from("Order;Barcode;Section;Row;Seat;Price;Name;Email\n");
    for at in 0..orders {
        let (n, section, row, seat) = (first + at, at / 1_000, at / 50 % 20, at % 50);
        file += &format!("K{n};B{n:012};Section {section};{row};{seat};50;Ada Fan{n};fan{n}@example.org\n");
    }
    api.import_orders(event, &file)
}

/// Returns the milliseconds of each kind of request.
fn search(api: &Api, customers: u32) -> anyhow::Result<BTreeMap<&'static str, Vec<f64>>> {
    let mut list = api.get_json("/v1/customers")?;
    for _ in 0..20 {
        if list["is_complete"] == false {
            list = api.get_json("/v1/customers")?;
        }
    }
    ensure!(list["total"] == customers, "the organiser has {} customers", list["total"]);
    let mut times = BTreeMap::<_, Vec<f64>>::new();
    for n in (0..SAMPLES).map(|sample| sample * (customers / SAMPLES)) {
        let mut start = Instant::now();
        let mut lap = |name| {
            let elapsed = std::mem::replace(&mut start, Instant::now()).elapsed();
            times.entry(name).or_default().push(elapsed.as_secs_f64() * 1e3);
        };
        let found = api.get_json(&format!("/v1/customers?q=fan{n}%40example.org"))?;
        lap("find_by_email");
        let by_name = api.get_json(&format!("/v1/customers?q=ada+fan{n}"))?;
        lap("find_by_name");
        let id = found["customers"][0]["customer_id"].as_str().context("a customer was not found")?;
        let item = api.get_json(&format!("/v1/customers/{id}"))?["history"][0].take();
        let order = item["order_id"].as_str().context("a customer has no order")?;
        let order = api.get_json(&format!("/v1/events/{}/orders/{order}", item["event_id"]))?;
        lap("list_tickets");
        ensure!(by_name == found && order["tickets"][0].is_object(), "the results for customer {n} are wrong");
    }
    Ok(times)
}
