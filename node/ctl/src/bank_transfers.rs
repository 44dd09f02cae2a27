//! `onsale ctl bank-transfers …`: matches bank statements with orders that await a transfer. An organiser's *bank book*
//! stores the lines (*bookings*) of its statements.

use std::collections::{BTreeMap, HashSet};
use std::path::PathBuf;

use anyhow::{Context as _, Result, anyhow, bail};
use clap::{Args, Subcommand};
use onsale_core::ids::SaleId;
use onsale_statements::statement::Reading;
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::client::{Client, parameter};
use crate::ledger::{TestEvents, event_ids};
use crate::reports::{report, rows};
use crate::{Output, api, files};

const FILE_BYTES_MAX: usize = 64 << 20;

#[derive(Subcommand, Debug)]
pub enum BankTransfers {
    /// List awaited transfers by deadline.
    List {
        /// Event ID or unique name.
        event: SaleId,
        /// An order ID, a part of a reference, or the buyer's name or email address. Finds transfers in every state.
        #[arg(long)]
        search: Option<String>,
    },
    /// Pay orders from a bank statement. Bookings that were recorded before are skipped.
    Import(Import),
    /// Add a statement to an organiser's bank book, and pay the orders of all its events.
    Upload {
        #[command(flatten)]
        statement: Statement,
        /// Defaults to the key's organiser, or the only one.
        #[arg(long)]
        organiser: Option<String>,
    },
    /// List the bookings that wait for a decision.
    Bookings {
        /// List bookings in every state, the latest first.
        #[arg(long)]
        all: bool,
        /// The `next_page` of the previous list.
        #[arg(long)]
        page: Option<u32>,
        /// Defaults to the key's organiser, or the first one.
        #[arg(long)]
        organiser: Option<String>,
    },
    /// Decide an open booking.
    Decide(Decide),
    /// Record money that has arrived for one order.
    Record {
        /// Event ID or unique name.
        event: SaleId,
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
    #[command(flatten)]
    statement: Statement,
}

#[derive(Args, Debug)]
pub struct Statement {
    /// The statement, as camt.053, CSV or XLSX.
    file: PathBuf,
    /// Show the matches, but record nothing.
    #[arg(long)]
    dry_run: bool,
    /// Meaning of dates such as 01/09/2026: day-first or month-first.
    #[arg(long)]
    date_order: Option<String>,
    /// The currency of a file that names none.
    #[arg(long)]
    currency: Option<String>,
    /// The IBAN of a file that names none.
    #[arg(long)]
    account: Option<String>,
    #[command(flatten)]
    map: crate::mapping::MapArgs,
}

#[derive(Args, Debug)]
pub struct Decide {
    /// The ID from `bank-transfers bookings`.
    booking_id: String,
    /// What to do with it.
    action: Action,
    /// The event of --order: its ID or unique name.
    #[arg(long, requires = "order")]
    event: Option<SaleId>,
    /// A transfer's reference, or its order ID. Defaults to the suggested order.
    #[arg(long, requires = "event")]
    order: Option<String>,
    /// Count only this decimal amount, such as 12.50.
    #[arg(long, requires = "order")]
    amount: Option<String>,
    /// Defaults to the key's organiser, or the only one.
    #[arg(long)]
    organiser: Option<String>,
}

#[derive(clap::ValueEnum, Clone, Copy, Debug, serde::Serialize)]
#[serde(rename_all = "snake_case")]
enum Action {
    /// Count a credit for an order.
    Assign,
    /// Take a debit off an order. This cancels the tickets that a reversed credit paid for.
    AcceptReversal,
    /// Record that you have transferred a credit back.
    PayBack,
    /// Take it off the list without counting it.
    Dismiss,
    /// Undo `pay-back` or `dismiss`. For a credit that was recorded by mistake, list a reversal to accept.
    Reopen,
}

impl Statement {
    fn options(&self, organiser: Option<String>) -> Result<api::StatementOptions> {
        Ok(api::StatementOptions {
            dry_run: self.dry_run,
            date_order: self.date_order.clone(),
            currency: self.currency.clone(),
            account: self.account.clone(),
            mapping: self.map.json()?,
            organiser,
            all_events: false,
        })
    }
}

pub fn run(client: &Client, verb: BankTransfers, as_json: bool) -> Result<Output> {
    match verb {
        BankTransfers::List { event, search } => {
            let columns = "reference order_id hold_id state amount received deadline";
            let response = list(client, event, search.as_deref())?;
            Ok(report(response, "awaited", &[("transfers", columns)]))
        }
        BankTransfers::Import(args) => import(client, &args, as_json),
        BankTransfers::Upload { statement, organiser } => {
            let file = files::read_bytes(&statement.file, FILE_BYTES_MAX)?;
            let upload = api::UploadBankStatement { query: statement.options(organiser)?, file: file.into() };
            let response = client.with_election_retries().json(&upload)?;
            let unread = rows(&response["unread_events"]);
            let mut failures =
                Vec::from_iter(unread.map(|it| format!("event {it} did not answer. Upload the file again")));
            let missing = rows(&response["mapping"]["missing"]);
            failures.extend(missing.map(|it| format!("no column has the field {it}. Assign one with --map")));
            finish(response, "line booked_on amount outcome reference text detail", failures, as_json)
        }
        BankTransfers::Bookings { all, page, organiser } => {
            let query = api::BookingQuery { organiser, all, page: page.unwrap_or_default() };
            let mut response = client.json(&api::ListBankBookings { query })?;
            for booking in response["bookings"].as_array_mut().into_iter().flatten() {
                let orders = rows(&booking["orders"]);
                booking["references"] =
                    Vec::from_iter(orders.filter_map(|it| it["reference"].as_str())).join(" ").into();
            }
            let columns = "booking_id booked_on amount unassigned state reason references text";
            Ok(report(response, "organiser open next_page", &[("bookings", columns)]))
        }
        BankTransfers::Decide(args) => {
            let (mut order_id, mut amount) = (None, None);
            if let Some((event, reference)) = args.event.zip(args.order) {
                let (id, minor_units) = find(client, event, &reference, args.amount)?;
                (order_id, amount) = (Some(id), minor_units);
            }
            let action = serde_json::from_value(json!(args.action))?;
            let body = api::BookingDecision {
                action,
                organiser: args.organiser,
                event_id: args.event.map(|id| id.0),
                order_id,
                amount,
            };
            let decision = api::DecideBankBooking { booking_id: parameter("booking_id", &args.booking_id)?, body };
            Ok(report(client.json(&decision)?, "booked_on amount unassigned state", &[]))
        }
        BankTransfers::Record { event, reference, amount, booked_on } => {
            let (order, amount) = find(client, event, &reference, amount)?;
            let record = api::RecordBankReceipt {
                event_id: event,
                order_id: parameter("order_id", &order)?,
                body: api::BankReceipt { amount, booked_on },
            };
            let fields = "reference state amount received refund_due";
            Ok(report(client.json(&record)?, fields, &[]))
        }
    }
}

/// Returns the order ID of a transfer, and a decimal amount in the minor units of its currency.
fn find(client: &Client, event: SaleId, reference: &str, amount: Option<String>) -> Result<(String, Option<i64>)> {
    let response = list(client, event, Some(reference))?;
    let transfer = &response["transfers"][0];
    let text = |field: &str| transfer[field].as_str().unwrap_or_default();
    let is_named = |field| onsale_units::text::fold(text(field)) == onsale_units::text::fold(reference);
    if transfer.is_null() || !(is_named("reference") || is_named("order_id")) {
        bail!("the event has no transfer {reference:?}. Find it with `bank-transfers list --search`");
    }
    let currency = onsale_prices::Currency::from_code(text("currency")).context("the order's currency is unknown")?;
    let amount = amount.map(|amount| onsale_prices::amount(&amount, &currency));
    let amount = amount.transpose().map_err(|error| anyhow!("--amount: {error}"))?;
    Ok((text("order_id").into(), amount))
}

fn list(client: &Client, event: SaleId, search: Option<&str>) -> Result<Value> {
    client.json(&api::ListBankTransfers {
        event_id: event,
        query: api::BankTransferSearch { search: search.map(str::to_owned) },
    })
}

/// Sends the whole statement to each event, and merges their results. A line is unmatched only if no event matched it.
fn import(client: &Client, args: &Import, as_json: bool) -> Result<Output> {
    let file = files::read_bytes(&args.statement.file, FILE_BYTES_MAX)?;
    let mut upload =
        api::UploadEventStatement { event_id: SaleId(0), query: args.statement.options(None)?, file: file.into() };
    let mut summary = json!({});
    let (mut lines, mut unmatched, mut failures) = (Vec::new(), None::<Vec<Value>>, Vec::new());
    for event in event_ids(client, &args.events, TestEvents::Included)? {
        upload.event_id = event;
        let mut response = match client.with_election_retries().json(&upload) {
            Ok(response) => response,
            Err(error) => {
                failures.push(format!("event {event}: {error:#}"));
                continue;
            }
        };
        let results: Vec<Value> = serde_json::from_value(response["lines"].take())?;
        // Prefer the summary of an event with orders in the file, because it has read the right currency.
        if summary["notes"].is_null() || results.iter().any(|it| !it["order_id"].is_null()) {
            for field in ["skipped", "balances", "notes", "other_debits"] {
                summary[field] = response[field].take();
            }
        }
        let (unmatched_here, matches): (Vec<_>, Vec<_>) =
            results.into_iter().partition(|it| it["order_id"].is_null() && it["outcome"] != "ambiguous");
        lines.extend(matches.into_iter().map(|mut line| {
            line["event_id"] = event.0.into();
            line
        }));
        // An event in another currency may be unable to read the amounts, so keep the unmatched lines of the event with
        // the fewest unreadable ones.
        let unreadable = |lines: &Vec<Value>| lines.iter().filter(|line| line["outcome"] == "unreadable").count();
        unmatched = unmatched.into_iter().chain([unmatched_here]).min_by_key(unreadable);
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
    summary["counts"] = json!(counts);
    summary["lines"] = lines.into();
    finish(summary, columns, failures, as_json)
}

fn finish(summary: Value, columns: &str, mut failures: Vec<String>, as_json: bool) -> Result<Output> {
    let mut output = report(summary, "other_debits open", &[("lines", columns)]);
    for line in Reading::deserialize(&output.json).iter().flat_map(Reading::lines) {
        output.table += &format!("\n{line}");
    }
    if let Some(count) = output.json["counts"].get("unreadable") {
        failures.push(format!("lines that could not be used: {count}"));
    }
    if failures.is_empty() {
        return Ok(output);
    }
    // Some lines may have been recorded despite the failures, so print the results before failing.
    if !output.json["lines"][0].is_null() {
        let json = as_json.then(|| output.json.to_string());
        crate::terminal::print(&json.unwrap_or(output.table), as_json)?;
    }
    bail!("{}", failures.join("\n"))
}
