//! `onsale ctl prices`: checks, sets and shows price lists, and previews the price of a cart.

use std::path::Path;

use anyhow::{Result, anyhow};
use onsale_api::operation::ClientOperation;
use onsale_api::price_preview::{self, Question};
use onsale_api::{responses, timestamp};
use onsale_core::ids::SaleId;
use onsale_plan::Options;
use onsale_prices::{BYTES_MAX, PriceList};
use onsale_proto::channel::v1::SeatMap;

use crate::args::{Explain, Prices};
use crate::client::Client;
use crate::{Output, api, files, plans, tables, terminal};

pub fn run(client: &Client, verb: Prices) -> Result<Output> {
    match verb {
        Prices::Set { event, file } => set(client, event, &file),
        Prices::Earned { event } => {
            Output::rendered(&client.send(&api::GetEarnings { event_id: event })?, tables::earnings)
        }
        Prices::Show { event, version } => {
            let prices = get_prices(client, event, version)?;
            if prices.outdated && version.is_none() {
                eprintln!(
                    "note: this list calculates fees and discounts as onsale 0.2 did. To use the \
                     current calculation, run `onsale ctl prices set {event} FILE`"
                );
            }
            Output::new(&prices, prices.file.trim_end().to_owned())
        }
        Prices::Check { file, plan } => check(&file, plan.as_deref()),
        Prices::Explain(explain) => preview(client, explain),
    }
}

/// Sets an event's price list, and reports the resulting version.
fn set(client: &Client, event: SaleId, file: &Path) -> Result<Output> {
    // Validate locally first, so that an error names the file.
    read(file)?;
    let before = get_prices(client, event, None).ok().map(|it| it.version);
    let applied = client.send(&api::SetPrices { event_id: event, file: read_bytes(file)?.into() })?;
    terminal::warn(&applied.warnings);
    let prices = get_prices(client, event, None)?;
    let mut table = format!("event {event} uses price list version {}", prices.version);
    if !prices.not_in_plan.is_empty() {
        let names = prices.not_in_plan.join(", ");
        table += &format!("\npriced, but not in the seating plan: {names}");
    }
    // With an explicit key, this may be a retry of the request that made the change.
    let is_same = before == Some(prices.version) && !client.has_idempotency_key();
    let reason = format!("the event already uses this price list (version {})", prices.version);
    Ok(Output::new(&applied, table)?.unchanged_if(is_same, &reason))
}

fn get_prices(client: &Client, event: SaleId, version: Option<u32>) -> Result<responses::Prices> {
    client.send(&api::GetPrices { event_id: event, query: api::PricesQuery { version } })
}

fn read_bytes(file: &Path) -> Result<Vec<u8>> {
    files::read_bytes(file, BYTES_MAX)
}

fn read(file: &Path) -> Result<PriceList> {
    let name = file.display();
    let text = files::read_text(file, BYTES_MAX)?;
    PriceList::read(&text, timestamp::parse).map_err(|errors| {
        let errors = errors.to_string().replace('\n', "; ");
        anyhow!("{name} is not a valid price list: {errors}")
    })
}

fn check(file: &Path, plan: Option<&Path>) -> Result<Output> {
    let list = read(file)?;
    let map = plan.map(seat_map).transpose()?;
    let report = price_preview::report(list, map.as_ref());
    terminal::warn(&report.warnings);
    Output::new(&report, tables::prices(&report))
}

fn seat_map(plan: &Path) -> Result<SeatMap> {
    let options = Options { dedupe: true, ..Options::default() };
    let parsed = onsale_plan::read(&plans::read(plan)?, &options);
    let map = parsed.map_err(|error| anyhow!("{}: {error}", plan.display()))?;
    Ok(map.seat_map)
}

fn preview(client: &Client, args: Explain) -> Result<Output> {
    let list = read(&args.file)?;
    let question = Question {
        tickets: args.tickets,
        at: args.at,
        starts_at: args.starts_at,
        channel: args.channel,
        member: args.member,
        codes: args.codes,
        sold: args.sold,
        used: args.used,
    };
    let quote = match args.event {
        Some(event) => {
            let explain = api::ExplainEventPrices { event_id: event, file: read_bytes(&args.file)?.into() };
            client.send_request(&explain.write()?.with_query(&query(question))?)?
        }
        None => price_preview::explain(&list, question, files::now_ms() as i64)?,
    };
    Output::new(&quote, tables::quote(&quote, &list.currency()))
}

fn query(question: Question) -> Vec<(&'static str, Option<String>)> {
    let mut pairs = vec![
        ("at", question.at),
        ("starts_at", question.starts_at),
        ("channel", question.channel.map(|it| it.to_string())),
        ("member", question.member),
        ("sold", Some(question.sold.to_string())),
        ("used", Some(question.used.to_string())),
    ];
    pairs.extend(question.tickets.into_iter().map(|it| ("ticket", Some(it))));
    pairs.extend(question.codes.into_iter().map(|it| ("code", Some(it))));
    pairs
}
