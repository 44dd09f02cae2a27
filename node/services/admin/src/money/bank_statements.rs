//! Matches an uploaded bank statement with awaited transfers, and records their payments. The file is not stored, and
//! no payer's name or text enters the log.

use std::collections::BTreeMap;

use domain::ids::OrderId;
use domain::{Money, Payment, Stage};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use onsale_api::ledger::format_amount;
use onsale_api::operation::{Answer, Refusal};
use onsale_api::problem::Problem;
use onsale_api::text::id_text;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use statements::Options;
use statements::transfers::{Expected, Finding, Verdict, day_of, match_statement};
use tokio::sync::Semaphore;

use crate::Admin;
use crate::money::bank_transfers::{bookings, record, reference};
use crate::refusals::internal;

const ORDERS_AT_ONCE: usize = 64;
/// Bounds the memory for unpacked statements.
static READERS: Semaphore = Semaphore::const_new(2);

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StatementQuery {
    /// Matches the lines, but records nothing.
    #[serde(default)]
    pub dry_run: bool,
    /// The meaning of dates such as 01/09/2026: `day-first` or `month-first`.
    pub date_order: Option<String>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct StatementReport {
    pub counts: BTreeMap<LineOutcome, u32>,
    /// Incoming and returned money. A line that pays for several orders appears once for each.
    pub lines: Vec<StatementLine>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct StatementLine {
    pub line: u64,
    /// Empty if the line is unreadable, as is the currency.
    pub booked_on: String,
    /// Minor units.
    pub amount: i64,
    pub currency: String,
    pub text: String,
    pub outcome: LineOutcome,
    pub order_id: Option<String>,
    pub reference: Option<String>,
    pub detail: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LineOutcome {
    Paid,
    Underpaid,
    Overpaid,
    RefundDue,
    WrongCurrency,
    Matched,
    AlreadyRecorded,
    RecordedByHand,
    Similar,
    Ambiguous,
    Returned,
    NoMatch,
    Unreadable,
}

/// Records each booking that quotes a reference of the event. After an interruption, the same file records the rest.
pub async fn import(
    admin: &Admin,
    event_id: u64,
    query: StatementQuery,
    file: impl AsRef<[u8]> + Send + 'static,
) -> Answer<StatementReport> {
    let date_order = query.date_order.filter(|it| !it.is_empty());
    let date_order = date_order.map(|it| it.parse::<statements::DateOrder>());
    let date_order = date_order.transpose().map_err(Problem::bad_request)?;
    let permit = READERS.acquire().await;
    let transfers = admin.query(event_id, |sale, _| {
        sale.bank_transfers()
            .map(|it| (it.order, expected(it)))
            .unzip()
    });
    let (orders, expected): (Vec<OrderId>, Vec<Expected>) = transfers.await?;
    let options = Options {
        date_order,
        // `XXX` is the code for no currency.
        currency: Some(expected.first().map_or("XXX", |it| &it.currency).into()),
        ..Options::default()
    };
    let matched = crate::type_erased::spawn_blocking(move || {
        let _permit = permit;
        let findings = match_statement(file.as_ref(), &options, &expected);
        (findings, expected)
    });
    let panicked = "reading the statement failed unexpectedly: check the node's log";
    let (findings, expected) = matched.await.map_err(|_| internal(panicked))?;
    let findings =
        findings.map_err(|it| Problem::bad_request(units::message!("payments.statement", it)))?;

    // Group the new bookings by order. Orders are recorded concurrently, and each order's bookings one at a time.
    let (mut lines, mut new_bookings) = (Vec::new(), BTreeMap::<usize, Vec<_>>::new());
    for finding in findings {
        let order = finding.order.map(|at| (orders[at], &expected[at]));
        let line = line(&finding, order);
        match (finding.order, finding.verdict) {
            (Some(at), Verdict::New(name)) if !query.dry_run => {
                new_bookings.entry(at).or_default().push((name, line))
            }
            _ => lines.push(line),
        }
    }
    let work = Vec::from_iter(new_bookings.into_iter().map(|(at, lines)| {
        let order = (event_id, orders[at]);
        record_lines(admin, order, expected[at].is_awaited, lines)
    }));
    let recorded = stream::iter(work).buffered(ORDERS_AT_ONCE).try_concat();
    lines.extend(recorded.await?);
    lines.sort_by_key(|line| line.line);
    let mut counts = BTreeMap::new();
    for line in &lines {
        *counts.entry(line.outcome).or_default() += 1;
    }
    Ok(StatementReport { counts, lines })
}

fn expected(payment: &Payment) -> Expected {
    Expected {
        reference: reference(payment).into(),
        amount: payment.money.amount,
        currency: payment.money.currency().into(),
        is_awaited: payment.is_processing(),
        bookings: bookings(payment),
    }
}

/// Records the bookings of one order. Each has a unique name, which prevents it from being recorded twice.
async fn record_lines(
    admin: &Admin,
    order: (u64, OrderId),
    mut was_awaited: bool,
    bookings: Vec<(String, StatementLine)>,
) -> Answer<Vec<StatementLine>> {
    let mut lines = Vec::new();
    for (name, mut line) in bookings {
        let money = Money::new(&line.currency, line.amount);
        match record(admin, order, &name, money).await {
            Ok(payment) => {
                (line.outcome, line.detail) = outcome(&payment, money, was_awaited);
                was_awaited = payment.is_processing();
            }
            // An order that takes no more bookings must not block the others.
            Err(Refusal::Problem(problem)) if problem.status < 500 => {
                line.outcome = LineOutcome::Unreadable;
                line.detail = format!("not recorded: {}", problem.detail);
            }
            Err(refusal) => return Err(refusal),
        }
        lines.push(line);
    }
    Ok(lines)
}

fn outcome(payment: &Payment, money: Money, was_awaited: bool) -> (LineOutcome, String) {
    let currency = payment.money.currency();
    let owed: i64 = payment.charges.iter().map(|it| it.owed()).sum();
    if money.currency != payment.money.currency {
        let detail = format!("the order is in {currency}, so the money is unmatched");
        (LineOutcome::WrongCurrency, detail)
    } else if payment.is_processing() {
        let rest = format_amount(payment.money.amount - payment.received(), currency);
        let detail = format!("{rest} is still to be paid");
        (LineOutcome::Underpaid, detail)
    } else if payment.stage != Stage::Paid || !was_awaited {
        let detail =
            "the order was already paid, has ended or can no longer be fulfilled. Refund the money";
        (LineOutcome::RefundDue, detail.into())
    } else if owed > 0 {
        let detail = format!(
            "the order is paid. Refund {}",
            format_amount(owed, currency)
        );
        (LineOutcome::Overpaid, detail)
    } else {
        (LineOutcome::Paid, String::new())
    }
}

fn line(finding: &Finding, order: Option<(OrderId, &Expected)>) -> StatementLine {
    let row = &finding.row;
    let (outcome, detail) = match &finding.verdict {
        Verdict::New(_) => (LineOutcome::Matched, String::new()),
        Verdict::Known => (LineOutcome::AlreadyRecorded, String::new()),
        Verdict::RecordedByHand(amount) => {
            let amount = format_amount(*amount, order.map_or("", |(_, it)| &it.currency));
            let detail = format!("staff recorded {amount}. Check that this is the same money");
            (LineOutcome::RecordedByHand, detail)
        }
        Verdict::Returned => (
            LineOutcome::Returned,
            "money went back. If the order still counts it, record it as a refund".into(),
        ),
        Verdict::Similar => (
            LineOutcome::Similar,
            "the reference is not exact. If the order is right, record the money by hand".into(),
        ),
        Verdict::Ambiguous => (
            LineOutcome::Ambiguous,
            "several orders may be meant. Record each share by hand".into(),
        ),
        Verdict::NoMatch => (LineOutcome::NoMatch, String::new()),
        Verdict::Unreadable(cause) => (LineOutcome::Unreadable, cause.clone()),
    };
    let text = format!("{} {}", row.hints, row.reference);
    StatementLine {
        line: row.line,
        booked_on: if row.currency.is_empty() {
            String::new()
        } else {
            day_of(row).to_string()
        },
        amount: row.amount,
        currency: row.currency.clone(),
        text: format!("{:.200}", Vec::from_iter(text.split_whitespace()).join(" ")),
        outcome,
        order_id: order.map(|(id, _)| id_text(id.0)),
        reference: order.map(|(_, it)| it.reference.clone()),
        detail,
    }
}
