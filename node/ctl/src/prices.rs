//! `onsale ctl prices …`: what a price list says, and what tickets cost by it.

use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::anyhow;
use onsale_api::price_preview::{self, Question};
use onsale_api::responses::{self, Applied, Earnings};
use onsale_api::timestamp;
use plan::Options;
use prices::{BYTES_MAX, PriceList};
use proto::channel::v1::SeatMap;

use super::args::{Explain, Prices};
use super::{Shown, plans, tables};
use crate::client::Client;

pub fn run(client: &Client, verb: Prices) -> anyhow::Result<Shown> {
    match verb {
        Prices::Put { event, file } => put(client, event, &file),
        Prices::Earned { event } => {
            let earnings: Earnings = client.get(&format!("/v1/events/{event}/earnings"))?;
            Shown::new(&earnings, tables::earnings(&earnings))
        }
        Prices::Show { event, version } => {
            let prices = get_prices(client, event, version)?;
            if prices.outdated && version.is_none() {
                eprintln!(
                    "note: this list calculates fees and discounts as onsale 0.2 did. To use the \
                     current calculation, run `onsale ctl prices set {event} FILE`"
                );
            }
            Shown::new(&prices, prices.file.trim_end().to_owned())
        }
        Prices::Check { file, plan } => check(&file, plan.as_deref()),
        Prices::Explain(explain) => explained(client, explain),
    }
}

/// Sells an event by a list, and says what was made of it.
fn put(client: &Client, event: u64, file: &Path) -> anyhow::Result<Shown> {
    read(file)?;
    let path = format!("/v1/events/{event}/prices");
    let before = get_prices(client, event, None).ok().map(|it| it.version);
    let applied: Applied = client.put_text(&path, bytes(file)?)?;
    crate::terminal::warn(&applied.warnings);
    let prices = get_prices(client, event, None)?;
    let mut table = format!("event {event} uses price list version {}", prices.version);
    if !prices.not_in_plan.is_empty() {
        let names = prices.not_in_plan.join(", ");
        table += &format!("\npriced, but not in the seating plan: {names}");
    }
    let is_same = before == Some(prices.version) && !client.has_idempotency_key();
    let why = format!(
        "the event already uses this price list (version {})",
        prices.version
    );
    Ok(Shown::new(&applied, table)?.unchanged_if(is_same, &why))
}

fn get_prices(
    client: &Client,
    event: u64,
    version: Option<u32>,
) -> anyhow::Result<responses::Prices> {
    let query = version.map_or(String::new(), |version| format!("?version={version}"));
    client.get(&format!("/v1/events/{event}/prices{query}"))
}

fn bytes(file: &Path) -> anyhow::Result<Vec<u8>> {
    crate::files::bytes(file, BYTES_MAX)
}

fn read(file: &Path) -> anyhow::Result<PriceList> {
    let name = file.display();
    let text = crate::files::text(file, BYTES_MAX)?;
    PriceList::read(&text, timestamp::read).map_err(|faults| {
        let faults = faults.to_string().replace('\n', "; ");
        anyhow!("{name} is not a valid price list: {faults}")
    })
}

fn check(file: &Path, plan: Option<&Path>) -> anyhow::Result<Shown> {
    let list = read(file)?;
    let map = plan.map(seat_map).transpose()?;
    let report = price_preview::report(list, map.as_ref());
    crate::terminal::warn(&report.warnings);
    Shown::new(&report, tables::prices(&report))
}

fn seat_map(plan: &Path) -> anyhow::Result<SeatMap> {
    let options = Options {
        dedupe: true,
        ..Options::default()
    };
    let read = plan::read(&plans::read(plan)?, &options);
    let map = read.map_err(|fault| anyhow!("{}: {fault}", plan.display()))?;
    Ok(map.seat_map)
}

fn explained(client: &Client, explain: Explain) -> anyhow::Result<Shown> {
    let Explain {
        file,
        event,
        tickets,
        at,
        starts_at,
        channel,
        member,
        codes,
        sold,
        used,
    } = explain;
    let list = read(&file)?;
    let question = Question {
        tickets,
        at,
        starts_at,
        channel,
        member,
        codes,
        sold,
        used,
    };
    let now_ms = SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis() as i64;
    let quote = match event {
        Some(event) => client.post_text(
            &format!("/v1/events/{event}/prices/explain?{}", query(question)?),
            bytes(&file)?,
        )?,
        None => price_preview::explain(&list, question, now_ms)?,
    };
    Shown::new(&quote, tables::quote(&quote, &list.currency()))
}

fn query(question: Question) -> anyhow::Result<String> {
    let Question {
        tickets,
        at,
        starts_at,
        channel,
        member,
        codes,
        sold,
        used,
    } = question;
    let mut pairs = vec![
        ("at", at),
        ("starts_at", starts_at),
        ("channel", channel.map(|channel| channel.to_string())),
        ("member", member),
        ("sold", Some(sold.to_string())),
        ("used", Some(used.to_string())),
    ];
    pairs.extend(tickets.into_iter().map(|ticket| ("ticket", Some(ticket))));
    pairs.extend(codes.into_iter().map(|code| ("code", Some(code))));
    Ok(serde_urlencoded::to_string(pairs)?)
}
