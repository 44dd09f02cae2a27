//! The demo's after-sale phase: refunds and exchanges some tickets, scans a sample at two gates at once, and reconciles
//! the payments with the provider's statement.

use std::collections::BTreeMap;

use anyhow::{Context as _, ensure};
use onsale_tickets::Verdict;
use serde::Serialize;
use serde_json::{Value, json};

use super::scenario::DemoCluster;
use super::statement_faults;
use crate::audit::{Replica, StoredOrder};
use crate::load::TicketClient;
use crate::local::api::{self, Api};
use crate::local::provider::{self, RunningProvider};
use crate::local::{LocalCluster, Node};

/// The number of orders to sample. In every ten, one returns a ticket and the next exchanges into that seat.
const SAMPLE: usize = 100;

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct AfterSale {
    pub entered: u64,
    /// Duplicate scans, and scans of tickets that were returned.
    pub refused_entries: u64,
    /// Valid tickets that were not admitted exactly once, and void tickets that were admitted.
    pub wrong_entries: u64,
    pub returned_tickets: u64,
    pub exchanged: u64,
    /// The places that returns and exchanges have freed, less those that they have taken.
    #[serde(skip)]
    pub freed_places: i64,
    pub recon_mismatches: u64,
    /// The number of errors injected into a copy of the statement.
    pub recon_planted: u64,
    /// Injected errors that reconciliation missed, or mismatches that it reported wrongly.
    pub recon_overlooked: u64,
}

/// Runs the refunds, exchanges and scans. With special ticket kinds, a refund or exchange may be rejected because the
/// ticket cannot be separated from its order or has no equivalent.
pub async fn run(cluster: &DemoCluster, orders: &[StoredOrder], has_special_kinds: bool) -> anyhow::Result<AfterSale> {
    let nodes = cluster.local.partner_addresses();
    let shops = cluster.partners.iter().map(|partner| {
        let seed = partner.partner_id.into();
        TicketClient::new(&nodes, &partner.key, cluster.event, seed)
    });
    let shops: Vec<TicketClient> = shops.collect::<Result<_, _>>()?;
    let (mut results, mut returned_seats, mut codes) = (AfterSale::default(), Vec::new(), Vec::new());
    for (index, order) in orders.iter().step_by(orders.len() / SAMPLE + 1).enumerate() {
        let (shop, tickets) = match shops[0].tickets(&order.order).await {
            Ok(tickets) => (&shops[0], tickets),
            Err(_wrong_partner) => (&shops[1], shops[1].tickets(&order.order).await?),
        };
        // Only an order's first ticket (number 1) is returned or exchanged. `also` lists further places that it covers.
        let places = 1 + tickets.first().map_or(0, |first| first.also.len()) as i64;
        let mut is_void = false;
        if index % 10 == 0 {
            let returned = allow_rejection(shop.return_tickets(&order.order, &[1]).await, has_special_kinds);
            returned_seats = returned.context("a refund was rejected")?.unwrap_or_default();
            is_void = !returned_seats.is_empty();
            results.returned_tickets += u64::from(is_void);
        } else if index % 10 == 1 && !returned_seats.is_empty() {
            let seats = std::mem::take(&mut returned_seats);
            let taken: i64 = seats.iter().map(|run| i64::from(run.count)).sum();
            let exchange = allow_rejection(shop.exchange(&order.order, &[1], seats).await, has_special_kinds);
            if let Some(exchange) = exchange.context("an exchange was rejected")? {
                if let Some(payment) = exchange.payment {
                    api::run_blocking(move || provider::pay_on_page(&payment.url)).await?;
                }
                is_void = true;
                results.freed_places -= taken;
                results.exchanged += 1;
            }
        }
        results.freed_places += if is_void { places } else { 0 };
        for (position, ticket) in tickets.into_iter().enumerate() {
            codes.push(TicketCode { code: ticket.code, is_valid: position > 0 || !is_void });
        }
    }
    super::scenario::settle(&cluster.local.api(), cluster.event).await?;
    scan_twice(&cluster.local, cluster.event, codes, &mut results).await?;
    Ok(results)
}

pub struct TicketCode {
    pub code: String,
    pub is_valid: bool,
}

/// Scans each code concurrently on two nodes. A valid code must be admitted exactly once, and a void one never.
pub(crate) async fn scan_twice(
    local: &LocalCluster,
    event: u64,
    codes: Vec<TicketCode>,
    results: &mut AfterSale,
) -> anyhow::Result<()> {
    let at_node = |node: &Node| Api::new(vec![node.http_address.clone()], local.operator_key());
    let gates: Vec<(&str, Api)> = ["north", "south"].into_iter().zip(local.nodes().iter().map(at_node)).collect();
    for TicketCode { code, is_valid } in codes {
        let scans = gates.iter().map(|(gate, node)| {
            let (node, body) = (node.clone(), json!({ "gate": gate, "code": code }));
            api::run_blocking(move || node.post::<Verdict>(event, "gate/redeem", &body))
        });
        let verdicts = futures::future::try_join_all(scans).await?;
        let entered = verdicts.iter().filter(|verdict| verdict.passes).count() as u64;
        results.entered += entered;
        results.refused_entries += verdicts.len() as u64 - entered;
        results.wrong_entries += u64::from(entered != u64::from(is_valid));
    }
    Ok(())
}

/// Turns the rejections that special ticket kinds may cause into `None`.
fn allow_rejection<T>(result: anyhow::Result<T>, has_special_kinds: bool) -> anyhow::Result<Option<T>> {
    const ALLOWED: [&str; 2] = ["NOT_WHOLE", "ADDITION_ALONE"];
    match result {
        Err(error) if has_special_kinds && ALLOWED.iter().any(|name| error.to_string().ends_with(name)) => Ok(None),
        result => result.map(Some),
    }
}

/// Reconciles the sale. Returns how far the provider's statement and the ledger differ from `revenue`, which the demo
/// has calculated from the seats that are sold.
pub fn audit(
    cluster: &DemoCluster,
    results: &mut AfterSale,
    before: &Replica,
    now: &Replica,
    revenue: i64,
) -> anyhow::Result<i64> {
    let freed = before.marked_sold as i64 - now.marked_sold as i64;
    ensure!(
        freed == results.freed_places,
        "{freed} seats were released for {} refunded tickets",
        results.returned_tickets
    );
    reconcile(&cluster.local, &cluster.provider, cluster.event, results)?;
    let balances = balances(&cluster.local.api(), cluster.event)?;
    let statement = cluster.provider.statement()?;
    let at_provider: i64 = statement.iter().map(|row| row.amount).sum();
    let booked = balances.get("provider:sandbox").copied().unwrap_or(0);
    // All three terms must be 0: the ledger balances, and both the provider and the ledger show the revenue.
    Ok(balances.values().sum::<i64>().abs() + (at_provider - revenue).abs() + (booked - revenue).abs())
}

/// Reconciles the provider's statement with an event's payments: first unchanged, then with injected errors.
pub fn reconcile(
    local: &LocalCluster,
    provider: &RunningProvider,
    event: u64,
    results: &mut AfterSale,
) -> anyhow::Result<()> {
    let (api, statement) = (local.api(), provider.statement_file()?);
    let movements = api.read(event, "ledger/movements")?;
    let reconcile = |name: &str, statement: &str| {
        let file = local.directory().join(name);
        std::fs::write(&file, statement)?;
        let orders = serde_json::Deserializer::from_slice(&movements).into_iter().map(|order| Ok(order?));
        let options = onsale_statements::Options { grace_ms: 0, ..Default::default() };
        let mut found = Vec::new();
        onsale_statements::reconcile(&[file], orders, &options, &Default::default(), |it| {
            found.push((it.kind, it.reference))
        })?;
        anyhow::Ok(found)
    };
    results.recon_mismatches = reconcile("statement.csv", &statement)?.len() as u64;
    let (corrupted, faults) = statement_faults::inject(&statement);
    let found = reconcile("statement-with-faults.csv", &corrupted)?;
    let detected = faults.iter().filter(|fault| found.contains(fault)).count();
    results.recon_planted = faults.len() as u64;
    results.recon_overlooked = (faults.len().max(found.len()) - detected) as u64;
    Ok(())
}

/// Returns the balance of each account in an event's ledger.
pub fn balances(api: &Api, event: u64) -> anyhow::Result<BTreeMap<String, i64>> {
    let ledger: Value = serde_json::from_slice(&api.read(event, "ledger")?)?;
    let rows = ledger["balances"].as_array().into_iter().flatten();
    let balance = |row: &Value| Some((row["account"].as_str()?.to_owned(), row["amount"].as_i64()?));
    Ok(rows.filter_map(balance).collect())
}
