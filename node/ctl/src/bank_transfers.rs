//! `onsale ctl bank-transfers …`: awaited transfers, and the statements that pay them.

use std::collections::{BTreeMap, HashSet};
use std::path::PathBuf;

use anyhow::{Context as _, anyhow, bail};
use clap::{Args, Subcommand};
use serde_json::{Value, json};

use crate::client::Client;
use crate::reports::report;
use crate::{Output, files, ledger};

const FILE_BYTES_MAX: usize = 64 << 20;

#[derive(Subcommand, Debug)]
pub enum BankTransfers {
    /// List awaited transfers by deadline.
    List {
        /// Event ID or unique name.
        event: u64,
        /// An order ID, a part of a reference, or the buyer's name or email address. Finds transfers in every state.
        #[arg(long)]
        search: Option<String>,
    },
    /// Pay orders from a bank statement. Bookings that were recorded before are skipped.
    Import(Import),
    /// Record money that has arrived for one order.
    Record {
        /// Event ID or unique name.
        event: u64,
        /// The transfer's reference, or the order ID.
        reference: String,
        /// A decimal amount, such as 12.50. Defaults to what is still to be paid.
        #[arg(long)]
        amount: Option<String>,
        /// The bank's booking date, such as 2026-09-04.
        #[arg(long)]
        booked_on: Option<String>,
    },
}

#[derive(Args, Debug)]
pub struct Import {
    /// Event IDs or unique names, separated by commas, or `all`.
    events: String,
    /// The statement, as camt.053, CSV or XLSX.
    file: PathBuf,
    /// Show the matches, but record nothing.
    #[arg(long)]
    dry_run: bool,
    /// Meaning of dates such as 01/09/2026: day-first or month-first.
    #[arg(long)]
    date_order: Option<String>,
}

pub fn run(client: &Client, verb: BankTransfers, as_json: bool) -> anyhow::Result<Output> {
    match verb {
        BankTransfers::List { event, search } => {
            let columns = "reference order_id hold_id state amount received deadline";
            let response = list(client, event, search.as_deref())?;
            Ok(report(response, "awaited", &[("transfers", columns)]))
        }
        BankTransfers::Import(args) => import(client, &args, as_json),
        BankTransfers::Record {
            event,
            reference,
            amount,
            booked_on,
        } => {
            let response = list(client, event, Some(&reference))?;
            let transfer = &response["transfers"][0];
            let text = |field: &str| transfer[field].as_str().unwrap_or_default();
            let is_named = |field| units::text::fold(text(field)) == units::text::fold(&reference);
            if transfer.is_null() || !(is_named("reference") || is_named("order_id")) {
                bail!(
                    "the event has no transfer {reference:?}. Find it with `bank-transfers list --search`"
                );
            }
            let currency = prices::Currency::from_code(text("currency"))
                .context("the order's currency is unknown")?;
            let amount = amount.map(|amount| prices::amount(&amount, &currency));
            let amount = amount
                .transpose()
                .map_err(|error| anyhow!("--amount: {error}"))?;
            let order = text("order_id");
            let path = format!("/v1/events/{event}/bank-transfers/{order}/receipts");
            let body = json!({ "amount": amount, "booked_on": booked_on });
            let fields = "reference state amount received refund_due";
            Ok(report(client.post(&path, &body)?, fields, &[]))
        }
    }
}

fn list(client: &Client, event: u64, search: Option<&str>) -> anyhow::Result<Value> {
    let query = serde_urlencoded::to_string([("search", search)])?;
    client.get(&format!("/v1/events/{event}/bank-transfers?{query}"))
}

/// Sends the whole statement to each event, and merges their results. A line is unmatched only if no event matched it.
fn import(client: &Client, args: &Import, as_json: bool) -> anyhow::Result<Output> {
    let file = files::read_bytes(&args.file, FILE_BYTES_MAX)?;
    let query =
        serde_urlencoded::to_string((("dry_run", args.dry_run), ("date_order", &args.date_order)))?;
    let (mut lines, mut unmatched, mut failures) = (Vec::new(), None::<Vec<Value>>, Vec::new());
    for event in ledger::event_ids(client, &args.events, true)? {
        let path = format!("/v1/events/{event}/bank-transfers/statement?{query}");
        let mut response: Value = match client
            .with_election_retries()
            .post_text(&path, file.clone())
        {
            Ok(response) => response,
            Err(error) => {
                failures.push(format!("event {event}: {error:#}"));
                continue;
            }
        };
        let results: Vec<Value> = serde_json::from_value(response["lines"].take())?;
        let (unmatched_here, matches): (Vec<_>, Vec<_>) = results
            .into_iter()
            .partition(|it| it["order_id"].is_null() && it["outcome"] != "ambiguous");
        lines.extend(matches.into_iter().map(|mut line| {
            line["event_id"] = event.into();
            line
        }));
        // An event in another currency may be unable to read the amounts, so keep the unmatched lines of the event with
        // the fewest unreadable ones.
        let unreadable = |lines: &Vec<Value>| {
            let is_unreadable = |line: &&Value| line["outcome"] == "unreadable";
            lines.iter().filter(is_unreadable).count()
        };
        unmatched = unmatched
            .into_iter()
            .chain([unmatched_here])
            .min_by_key(unreadable);
    }

    // Add the lines that no event has matched, and count the outcomes.
    let line_key = |line: &Value| format!("{} {}", line["line"], line["text"]);
    let matched: HashSet<_> = lines.iter().map(line_key).collect();
    let unmatched = unmatched.into_iter().flatten();
    lines.extend(unmatched.filter(|line| !matched.contains(&line_key(line))));
    lines.sort_by_key(|line| line["line"].as_u64());
    let mut counts = BTreeMap::<_, u32>::new();
    for outcome in lines.iter().filter_map(|line| line["outcome"].as_str()) {
        *counts.entry(outcome).or_default() += 1;
    }
    let columns = "line booked_on amount outcome event_id reference text detail";
    let summary = json!({ "counts": counts, "lines": lines });
    let output = report(summary, "", &[("lines", columns)]);
    if let Some(count) = counts.get("unreadable") {
        failures.push(format!("lines that could not be used: {count}"));
    }
    if failures.is_empty() {
        return Ok(output);
    }
    // Some lines may have been recorded despite the failures, so print the results before failing.
    if !lines.is_empty() {
        let json = as_json.then(|| output.json.to_string());
        crate::terminal::print(&json.unwrap_or(output.table), as_json)?;
    }
    bail!("{}", failures.join("\n"))
}
