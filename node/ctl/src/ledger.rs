//! `onsale ctl money`: the ledger, settlement and reconciliation.

mod debts;
mod settlement;

use std::collections::BTreeSet;
use std::io::{self, BufRead as _};
use std::path::PathBuf;

use anyhow::Result;
use clap::{Args, Subcommand};
use onsale_api::ledger::SetAccountHolder;
use onsale_api::requests::{BookTransfer, Collected, Period};
use onsale_core::ids::SaleId;
use serde_json::{Value, json};

use crate::client::Client;
use crate::reports::{report, rows};
use crate::{Output, api, event_names};

#[derive(Subcommand, Debug)]
pub enum Money {
    /// Show the balance of each account. Debits are positive and credits are negative.
    Balances {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// List ledger postings, up to 1,000 at a time.
    Postings {
        /// Event ID or unique name.
        event: SaleId,
        /// Start after this posting number.
        #[arg(long, default_value_t = 0)]
        after: u32,
    },
    /// Show every account, and what organisers, partners and the tax office are owed. Defaults to the open period.
    Settle {
        /// Event IDs or unique names, separated by commas, or `all` for every event not in test mode.
        events: String,
        #[command(flatten)]
        period: Period,
    },
    /// Close a settlement period. Later postings belong to the next period.
    Close {
        /// Event IDs or unique names, separated by commas, or `all` for every event not in test mode.
        events: String,
        /// End of the period. Defaults to now.
        #[arg(long)]
        until: Option<String>,
    },
    /// Record a transfer that is not part of an order, such as a payout, fee or voucher.
    Record {
        /// Event ID or unique name.
        event: SaleId,
        #[command(flatten)]
        transfer: BookTransfer,
    },
    /// State whether the platform or the organiser holds a payment account or an IBAN, for past and future payments.
    SetHolder {
        /// Event IDs or unique names, separated by commas, or `all`.
        events: String,
        #[command(flatten)]
        request: SetAccountHolder,
    },
    /// Reconcile a provider's statements with orders and tickets. Fails if there are differences.
    Reconcile(Reconcile),
    #[command(flatten)]
    Debts(debts::Debts),
}

#[derive(Args, Debug)]
pub struct Reconcile {
    /// Event IDs or unique names, separated by commas, or `all`. With --partner, `all` skips events in test mode.
    events: String,
    /// Statements from Stripe, PayPal, Alipay, WeChat Pay, UnionPay, a bank or the sandbox.
    #[arg(required = true)]
    files: Vec<PathBuf>,
    #[command(flatten)]
    by: Collected,
    #[command(flatten)]
    period: Period,
    /// Time zone for timestamps without an offset, such as Europe/Berlin. Defaults to UTC.
    #[arg(long)]
    time_zone: Option<String>,
    /// Column of a Stripe report that contains the payment reference.
    #[arg(long)]
    reference_column: Option<String>,
    /// Meaning of dates such as 01/09/2026: day-first or month-first.
    #[arg(long)]
    date_order: Option<onsale_statements::DateOrder>,
    /// Currency of a bank's CSV statement that names none.
    #[arg(long)]
    currency: Option<String>,
    #[command(flatten)]
    map: crate::mapping::MapArgs,
}

pub fn run(client: &Client, verb: Money, as_json: bool) -> Result<Output> {
    Ok(match verb {
        Money::Balances { event } => report(
            client.json(&api::GetBalances { event_id: event })?,
            "imbalance closed",
            &[("balances", "account amount")],
        ),
        Money::Postings { event, after } => {
            let json = client.json(&api::ListPostings { event_id: event, query: api::Page { after } })?;
            // A posting has one *leg* for each account. Each leg gets a row, and only the first shows the posting.
            let mut legs = Vec::new();
            for posting in rows(&json["postings"]) {
                for (at, leg) in rows(&posting["legs"]).enumerate() {
                    let mut row = if at == 0 { posting.clone() } else { json!({}) };
                    for field in ["account", "currency", "amount"] {
                        row[field] = leg[field].clone();
                    }
                    legs.push(row);
                }
            }
            let columns = ("postings", "number at cause order_id account amount");
            Output { json, ..report(json!({ "postings": legs }), "", &[columns]) }
        }
        Money::Settle { events, period } => {
            let mut ids = event_ids(client, &events, TestEvents::Skipped)?;
            if events.eq_ignore_ascii_case("all") {
                match former_events(client, &ids) {
                    Ok(former) => ids.extend(former),
                    Err(error) => eprintln!("note: events that moved to another organiser are left out: {error:#}"),
                }
            }
            settle(client, &ids, &period)?
        }
        Money::Close { events, until } => {
            let mut closed = Vec::new();
            for event in event_ids(client, &events, TestEvents::Skipped)? {
                client.execute(&api::ClosePeriod {
                    event_id: event,
                    body: Period { from: None, until: until.clone() },
                })?;
                let ledger = client.json(&api::GetBalances { event_id: event })?;
                closed.push(json!({ "event_id": event.0, "closed_until": rows(&ledger["closed"]).last() }));
            }
            let lists = [("events", "event_id closed_until")];
            report(json!({ "events": closed }), "", &lists)
                .unchanged_if(closed.is_empty(), "there are no events outside test mode")
        }
        Money::Record { event, transfer } => {
            client.execute(&api::RecordTransfer { event_id: event, body: transfer })?;
            run(client, Money::Balances { event }, as_json)?
        }
        Money::SetHolder { events, request } => {
            let mut changed = Vec::new();
            for event in event_ids(client, &events, TestEvents::Included)? {
                let result = client.json(&api::SetHolder { event_id: event, body: request.clone() })?;
                changed.extend((result["is_used"] == true).then_some(event.0));
            }
            anyhow::ensure!(
                !changed.is_empty(),
                "none of these events uses the account {:?}. Check its name or IBAN",
                request.account
            );
            let mut output = report(json!({ "events": changed }), "events", &[]);
            output.table += "\nThis includes all earlier payments. Check `money settle`.";
            output
        }
        Money::Debts(verb) => debts::run(client, verb)?,
        Money::Reconcile(args) => reconcile(client, args, as_json)?,
    })
}

/// Whether `all` means the events in test mode too.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum TestEvents {
    Included,
    Skipped,
}

/// Resolves `1,Aida` or `all` to event IDs. If `all` skips events in test mode, it prints how many.
pub(crate) fn event_ids(client: &Client, events: &str, tests: TestEvents) -> Result<Vec<SaleId>> {
    if events.eq_ignore_ascii_case("all") {
        // A `reserved` event was never fully created, so it has no ledger.
        let all = client.send(&api::list_events())?.events.into_iter();
        let (chosen, skipped): (Vec<_>, Vec<_>) = all
            .filter(|event| event.state != "reserved")
            .partition(|event| tests == TestEvents::Included || !event.test_mode);
        if !skipped.is_empty() {
            eprintln!("note: events in test mode skipped: {}. Name an event to include it", skipped.len());
        }
        return Ok(chosen.iter().map(|event| SaleId(event.event_id)).collect());
    }
    let parts = || events.split(',').map(str::trim);
    let has_names = parts().any(|part| part.parse::<SaleId>().is_err());
    let all = if has_names { event_names::list(client, events)? } else { Vec::new() };
    // A name may have a comma in it.
    let whole = event_names::folded(events);
    if all.iter().any(|it| event_names::folded(&it.name) == whole) {
        return Ok(vec![event_names::find(&all, events)?]);
    }
    let mut ids = BTreeSet::new();
    for part in parts() {
        ids.insert(event_names::find(&all, part)?);
    }
    Ok(Vec::from_iter(ids))
}

/// Returns the events in which the caller has money, although they have moved to another organiser.
fn former_events(client: &Client, current: &[SaleId]) -> Result<BTreeSet<SaleId>> {
    let table = client.json(&api::GetAccountingReport { query: Default::default() })?;
    let column = rows(&table["columns"]).position(|it| it["name"] == "event_id");
    let ids = rows(&table["rows"]).filter_map(|row| row[column?].as_str()?.parse::<SaleId>().ok());
    Ok(ids.filter(|id| !current.contains(id)).collect())
}

/// Adds up the settlements of events by party.
fn settle(client: &Client, events: &[SaleId], period: &Period) -> Result<Output> {
    let responses = events.iter().map(|&event_id| client.json(&api::GetSettlement { event_id, query: period.clone() }));
    let settlements: Vec<Value> = responses.collect::<Result<_, _>>()?;
    let catalogue = crate::catalogue::Catalogue::read(client);
    Ok(settlement::combine(&settlements, &catalogue))
}

/// Prints each difference as it is found: there may be millions.
fn reconcile(client: &Client, args: Reconcile, as_json: bool) -> Result<Output> {
    // A provider's statement has every payment that it took, in test mode too.
    let tests = if args.by.partner_id.is_none() { TestEvents::Included } else { TestEvents::Skipped };
    let events = event_ids(client, &args.events, tests)?;
    let (from_ms, until_ms) = args.period.bounds()?;
    // A provider's statement has the payments of other events too, so filter by the references' event prefix.
    let is_subset = args.by.partner_id.is_none() && !args.events.eq_ignore_ascii_case("all");
    let options = onsale_statements::Options {
        from_ms,
        until_ms,
        prefixes: events.iter().filter(|_| is_subset).map(|event| format!("{event}-")).collect(),
        time_zone: args.time_zone,
        reference_column: args.reference_column,
        date_order: args.date_order,
        currency: args.currency,
        ..onsale_statements::Options::default()
    };

    // Fetch one event's JSON lines at a time. A failed request becomes an error item in the stream.
    let lines = events.iter().flat_map(|event| {
        let (lines, failure) = match client.bytes(&api::ExportMovements { event_id: *event, query: args.by.clone() }) {
            Ok(lines) => (lines, None),
            Err(error) => (Vec::new(), Some(Err(io::Error::other(error)))),
        };
        io::Cursor::new(lines).lines().chain(failure)
    });
    let orders = lines.map(|line| Ok(serde_json::from_str(&line?)?));
    // Write errors are ignored, because the reader may have closed the pipe on purpose.
    let print = |json: Value, text: String| {
        let line = if as_json { json.to_string() } else { text };
        drop(crate::terminal::print(&line, as_json))
    };
    let mappings = onsale_sheets::mapping::Mappings { given: args.map.mapping()?, ..Default::default() };
    let (summary, readings) = onsale_statements::reconcile(&args.files, orders, &options, &mappings, |difference| {
        print(json!(difference), difference.to_string())
    })?;
    for (file, reading) in args.files.iter().zip(readings).filter(|_| !as_json) {
        for line in reading.lines() {
            print(Value::Null, format!("{}: {line}", file.display()));
        }
    }
    match summary.differences.values().sum::<u64>() {
        0 => Output::new(&summary, summary.to_string()),
        differences => {
            print(json!(summary), summary.to_string());
            anyhow::bail!("differences between the statements and the ledger: {differences}")
        }
    }
}
