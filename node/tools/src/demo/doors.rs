//! The evening after the sell-out: some tickets come back or are exchanged, and a sample is shown at two gates at once.

use std::collections::BTreeMap;

use anyhow::{Context as _, ensure};
use serde::Serialize;
use serde_json::{Value, json};
use tickets::Verdict;

use super::audit::{Held, Replica};
use super::evening::Kept;
use super::planted;
use crate::load::Counter;
use crate::local::api::{self, Api};
use crate::local::provider::{self, Running};
use crate::local::{Local, Node};

/// The orders that are looked at. Of every ten, one returns a ticket and the next moves to that seat.
const SAMPLE: usize = 100;

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Doors {
    pub entered: u64,
    /// Second showings, and the codes of tickets that had gone back.
    pub refused_entries: u64,
    /// Good tickets that did not enter exactly once, and dead ones that entered.
    pub wrong_entries: u64,
    pub returned_tickets: u64,
    pub exchanged: u64,
    /// The places that returns and exchanges have freed, less those that they have taken.
    #[serde(skip)]
    pub freed_places: i64,
    pub recon_mismatches: u64,
    /// The number of faults planted in a copy of the statement.
    pub recon_planted: u64,
    pub recon_overlooked: u64,
}

/// With `kinds` of tickets, a ticket may be refused because it cannot leave its order alone or has no equal.
pub async fn open(kept: &Kept, orders: &[Held], kinds: bool) -> anyhow::Result<Doors> {
    let nodes = kept.local.partner_addresses();
    let counters = kept
        .partners
        .iter()
        .map(|partner| Counter::new(&nodes, &partner.key, kept.event, partner.partner_id.into()));
    let counters: Vec<Counter> = counters.collect::<Result<_, _>>()?;
    let (mut doors, mut free, mut codes) = (Doors::default(), Vec::new(), Vec::new());
    for (turn, held) in orders.iter().step_by(orders.len() / SAMPLE + 1).enumerate() {
        let (counter, tickets) = match counters[0].tickets(&held.order).await {
            Ok(tickets) => (&counters[0], tickets),
            Err(_of_the_other) => (&counters[1], counters[1].tickets(&held.order).await?),
        };
        let places = 1 + tickets.first().map_or(0, |first| first.also.len()) as i64;
        let mut is_gone = false;
        if turn % 10 == 0 {
            let returned = unless_bound(counter.give_back(&held.order, &[1]).await, kinds);
            free = returned
                .context("a refund was rejected")?
                .unwrap_or_default();
            is_gone = !free.is_empty();
            doors.returned_tickets += u64::from(is_gone);
        } else if turn % 10 == 1 && !free.is_empty() {
            let seats = std::mem::take(&mut free);
            let taken: i64 = seats.iter().map(|run| i64::from(run.count)).sum();
            let deal = unless_bound(counter.exchange(&held.order, &[1], seats).await, kinds);
            if let Some(deal) = deal.context("an exchange was rejected")? {
                if let Some(payment) = deal.payment {
                    api::off(move || provider::press(&payment.url)).await?;
                }
                (is_gone, doors.freed_places) = (true, doors.freed_places - taken);
                doors.exchanged += 1;
            }
        }
        doors.freed_places += if is_gone { places } else { 0 };
        let is_good = |place: usize| place > 0 || !is_gone;
        codes.extend(
            tickets
                .into_iter()
                .enumerate()
                .map(|(place, ticket)| (ticket.code, is_good(place))),
        );
    }
    super::evening::settle(&kept.local.api(), kept.event).await?;
    show(&kept.local, kept.event, codes, &mut doors).await?;
    Ok(doors)
}

/// Shows each code at two gates at once, on two nodes. One that is good has to enter exactly once, and no other.
pub async fn show(
    local: &Local,
    event: u64,
    codes: Vec<(String, bool)>,
    doors: &mut Doors,
) -> anyhow::Result<()> {
    let at_node = |node: &Node| Api::new(vec![node.http_address.clone()], local.operator_key());
    let gates: Vec<(&str, Api)> = ["north", "south"]
        .into_iter()
        .zip(local.nodes().iter().map(at_node))
        .collect();
    for (code, is_good) in codes {
        let scans = gates.iter().map(|(gate, node)| {
            let (node, body) = (node.clone(), json!({ "gate": gate, "code": code }));
            api::off(move || node.post::<Verdict>(event, "gate/redeem", &body))
        });
        let verdicts = futures::future::try_join_all(scans).await?;
        let entered = verdicts.iter().filter(|verdict| verdict.passes).count() as u64;
        doors.entered += entered;
        doors.refused_entries += verdicts.len() as u64 - entered;
        doors.wrong_entries += u64::from(entered != u64::from(is_good));
    }
    Ok(())
}

/// Returns `None` where such a refusal is allowed.
fn unless_bound<T>(told: anyhow::Result<T>, kinds: bool) -> anyhow::Result<Option<T>> {
    const BOUND: [&str; 2] = ["NOT_WHOLE", "ADDITION_ALONE"];
    match told {
        Err(why) if kinds && BOUND.iter().any(|name| why.to_string().ends_with(name)) => Ok(None),
        told => told.map(Some),
    }
}

/// Reconciles the night, and returns by how much the provider's statement and the books differ from `revenue`, which the
/// demo has worked out for the seats that the replica holds as sold.
pub fn audit(
    kept: &Kept,
    doors: &mut Doors,
    (before, now): (&Replica, &Replica),
    revenue: i64,
) -> anyhow::Result<i64> {
    let gone = before.sold_in_planes as i64 - now.sold_in_planes as i64;
    ensure!(
        gone == doors.freed_places,
        "{gone} seats were released for {} refunded tickets",
        doors.returned_tickets
    );
    reconcile(&kept.local, &kept.provider, kept.event, doors)?;
    let balances = balances(&kept.local.api(), kept.event)?;
    let at_provider: i64 = kept
        .provider
        .statement()?
        .iter()
        .map(|row| row.amount)
        .sum();
    let booked = balances.get("provider:sandbox").copied().unwrap_or(0);
    Ok(balances.values().sum::<i64>().abs()
        + (at_provider - revenue).abs()
        + (booked - revenue).abs())
}

/// Compares the provider's statement with the payments of an event, as it is and with planted faults.
pub fn reconcile(
    local: &Local,
    provider: &Running,
    event: u64,
    doors: &mut Doors,
) -> anyhow::Result<()> {
    let (api, statement) = (local.api(), provider.statement_file()?);
    let ours = api.read(event, "books/movements")?;
    let reconcile = |name: &str, statement: &str| {
        let file = local.folder().join(name);
        std::fs::write(&file, statement)?;
        let orders = serde_json::Deserializer::from_slice(&ours)
            .into_iter()
            .map(|order| Ok(order?));
        let options = statements::Options {
            grace_ms: 0,
            ..Default::default()
        };
        let mut found = Vec::new();
        statements::reconcile(&[file], orders, &options, |one| {
            found.push((one.kind, one.reference))
        })?;
        anyhow::Ok(found)
    };
    doors.recon_mismatches = reconcile("statement.csv", &statement)?.len() as u64;
    let (spoiled, faults) = planted::plant(&statement);
    let found = reconcile("statement-with-faults.csv", &spoiled)?;
    let named = faults.iter().filter(|fault| found.contains(fault)).count();
    doors.recon_planted = faults.len() as u64;
    doors.recon_overlooked = (faults.len().max(found.len()) - named) as u64;
    Ok(())
}

/// Returns the balances of an event's books by account.
pub fn balances(api: &Api, event: u64) -> anyhow::Result<BTreeMap<String, i64>> {
    let books: Value = serde_json::from_slice(&api.read(event, "books")?)?;
    let rows = books["balances"].as_array().into_iter().flatten();
    let balance =
        |row: &Value| Some((row["account"].as_str()?.to_owned(), row["amount"].as_i64()?));
    Ok(rows.filter_map(balance).collect())
}
