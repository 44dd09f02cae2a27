//! Decides which lines of a bank statement pay for which orders. It records nothing.
//!
//! A booking (one credit to the account) is named by its day, its amount and its rank among the order's equal bookings.
//! Banks' own IDs and texts differ between formats, but this name does not, so repeated and overlapping statements
//! count once.

pub(crate) mod references;

use std::collections::HashMap;
use std::io;

use jiff::civil::Date;

use self::references::{Index, Text};
use crate::{Item, Options, Row, RowKind, source, time};

#[doc(hidden)] // Former names, kept for compatibility.
pub use self::manual_booking_name as manual_name;

const LINES_MAX: usize = 50_000;
/// Staff may see money before the day on which the bank books it.
const BOOKING_DELAY: jiff::SignedDuration = jiff::SignedDuration::from_hours(3 * 24);
const MANUAL_PREFIX: &str = "manual/";

/// An order whose buyer was asked to transfer money.
#[derive(Clone, Debug)]
pub struct Expected {
    pub reference: String,
    pub amount: i64,
    pub currency: String,
    /// Whether the order is still waiting for its money.
    pub is_awaited: bool,
    /// The name and amount of each recorded booking.
    pub bookings: Vec<(String, i64)>,
}

/// A line of the statement, or one order's share of it.
#[derive(Clone, Debug)]
pub struct Finding {
    pub row: Row,
    /// The position among the expected transfers.
    pub order: Option<usize>,
    pub verdict: Verdict,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The money is to be recorded under this name.
    New(String),
    /// The booking is already recorded.
    Known,
    /// Staff have recorded this amount for it.
    RecordedByHand(i64),
    /// The money was reversed or refunded.
    Returned,
    /// A person must confirm the order.
    Similar,
    /// A person must divide the money between orders.
    Ambiguous,
    NoMatch,
    Unreadable(String),
}

/// Names a booking that staff record. Equal arguments mean the same booking.
pub fn manual_booking_name(day: Date, id: &str) -> String {
    format!("{MANUAL_PREFIX}{day}/{id}")
}

/// Returns the day in a booking's name.
fn day_of_name(name: &str) -> Option<Date> {
    name.split('/').find_map(|part| part.parse().ok())
}

/// Returns noon in UTC of the day in a booking's name.
pub fn booked_at_ms(name: &str) -> Option<u64> {
    let noon = day_of_name(name)?.at(12, 0, 0, 0);
    let timestamp = jiff::tz::Offset::UTC.to_timestamp(noon).ok()?;
    timestamp.as_millisecond().try_into().ok()
}

/// Returns the day on which the bank booked a row.
pub fn day_of(row: &Row) -> Date {
    let days = time::local_day(row.at_ms, row.offset_s);
    jiff::civil::date(1970, 1, 1).saturating_add(jiff::SignedDuration::from_hours(days as i64 * 24))
}

/// Matches a statement's incoming and returned transfers with orders, oldest first.
pub fn match_statement(
    file: &[u8],
    options: &Options,
    expected: &[Expected],
) -> io::Result<Vec<Finding>> {
    let mut findings = read(file, options)?;
    // Within a day, credits come first, so that a reversal follows the credit that it cancels.
    findings.sort_by_key(|it| (day_of(&it.row), it.row.amount < 0));
    let index = Index::new(expected.iter().map(|it| it.reference.as_str()));
    let assign = |finding| assign(finding, &index, expected);
    let mut findings: Vec<_> = findings.into_iter().flat_map(assign).collect();
    let mut by_order = HashMap::<_, Vec<_>>::new();
    for finding in &mut findings {
        if let Some(order) = finding.order {
            by_order.entry(order).or_default().push(finding);
        }
    }
    for (order, mut group) in by_order {
        name_bookings(&mut group, &expected[order]);
        find_manual_bookings(&mut group, &expected[order]);
        drop_returned_bookings(&mut group);
    }
    Ok(findings)
}

/// Reads the lines of a bank statement. Each starts as `NoMatch` or `Unreadable`.
fn read(file: &[u8], options: &Options) -> io::Result<Vec<Finding>> {
    let (mut findings, mut is_from_bank) = (Vec::new(), true);
    source::read_upload(file, options, |item| {
        let unreadable = |line, cause: String, hints| {
            let row = Row {
                line,
                hints,
                ..Row::default()
            };
            (row, Verdict::Unreadable(format!("{cause:.300}")))
        };
        let (mut row, verdict) = match item {
            Item::Row(row) if row.amount != 0 || row.kind != RowKind::Bank => {
                is_from_bank &= row.is_bank();
                (row, Verdict::NoMatch)
            }
            Item::Broken { line, cause, text } => unreadable(line, cause, text),
            Item::WrongTotal { line, cause } => unreadable(line, cause, String::new()),
            Item::Row(_) | Item::Period { .. } => return,
        };
        // Keep one line beyond the limit, so that the check below can tell that it was exceeded.
        if findings.len() <= LINES_MAX {
            // Limit memory: shorten the free text (`hints`), and drop the bank's own ID (`theirs`).
            (row.hints, row.theirs) = (format!("{:.1000}", row.hints), String::new());
            findings.push(Finding {
                row,
                order: None,
                verdict,
            });
        }
    })?;
    if !is_from_bank {
        return Err(io::Error::other(
            "it is from a payment provider. Use the statement of the bank account",
        ));
    }
    if findings.len() > LINES_MAX {
        return Err(io::Error::other(format!(
            "it has more than {LINES_MAX} bookings. Export a shorter period"
        )));
    }
    Ok(findings)
}

/// Finds the orders that a line pays for. A certain match becomes `New`; `name_bookings` names it later.
fn assign(finding: Finding, index: &Index<'_>, expected: &[Expected]) -> Vec<Finding> {
    if finding.verdict != Verdict::NoMatch {
        return vec![finding];
    }
    let (row, text) = (&finding.row, Text::from_row(&finding.row));
    // The orders whose reference the text contains exactly, and those whose reference it contains with a typo.
    let (exact, similar) = index.find(&text);
    let exact_orders = || exact.iter().map(|at| &expected[*at]);
    let share = |order, amount, verdict| Finding {
        row: Row {
            amount,
            ..row.clone()
        },
        order,
        verdict,
    };
    let whole_line = |order, verdict| vec![share(order, row.amount, verdict)];
    let equals_orders_total = exact_orders().all(|it| it.currency == row.currency)
        && exact_orders().map(|it| i128::from(it.amount)).sum::<i128>()
            == i128::from(row.amount.abs());
    let has_other_references = !similar.is_empty()
        || text
            .references()
            .any(|other| exact_orders().all(|it| it.reference != other));
    let certain_verdict = || {
        if row.kind == RowKind::Returned || row.amount < 0 {
            Verdict::Returned
        } else {
            Verdict::New(String::new())
        }
    };
    match (&exact[..], &similar[..]) {
        // An ordinary debit that names no order has nothing to do with tickets.
        ([], _) if row.kind == RowKind::Bank && row.amount < 0 => Vec::new(),
        ([], []) => whole_line(None, Verdict::NoMatch),
        ([], &[order]) if row.kind == RowKind::Bank => whole_line(Some(order), Verdict::Similar),
        // The amount is exactly what the named orders cost, so each gets its share.
        ([_, ..], _) if equals_orders_total && !has_other_references => {
            let shares = exact.iter().map(|at| {
                let amount = expected[*at].amount * row.amount.signum();
                share(Some(*at), amount, certain_verdict())
            });
            shares.collect()
        }
        // The excess may be for an order of another event, whose shortened reference cannot be recognised.
        (&[order], [])
            if row.kind == RowKind::Bank
                && row.amount > expected[order].amount
                && text.references().next().is_none() =>
        {
            whole_line(Some(order), Verdict::Similar)
        }
        // Only one order is named, so the money belongs to it even though the amount differs.
        (&[order], _) if !has_other_references => whole_line(Some(order), certain_verdict()),
        _ if row.amount < 0 => whole_line(None, Verdict::Returned),
        _ => whole_line(None, Verdict::Ambiguous),
    }
}

/// Names one order's `New` bookings, and marks those that are already recorded as `Known`.
fn name_bookings(findings: &mut [&mut Finding], order: &Expected) {
    let mut ranks = HashMap::<String, u32>::new();
    for finding in findings
        .iter_mut()
        .filter(|it| matches!(it.verdict, Verdict::New(_)))
    {
        let row = &finding.row;
        // Two credits of 50 euros on one day are `2026-09-01/5000EUR/1` and `2026-09-01/5000EUR/2`.
        let stem = format!("{}/{}{}", day_of(row), row.amount, row.currency);
        let rank = ranks.entry(stem.clone()).or_default();
        *rank += 1;
        let name = format!("{stem}/{rank}");
        let is_known = order.bookings.iter().any(|(it, _)| *it == name);
        finding.verdict = if is_known {
            Verdict::Known
        } else {
            Verdict::New(name)
        };
    }
}

/// Keeps money that staff have recorded from counting again, which would make it look like a second payment to refund.
fn find_manual_bookings(findings: &mut [&mut Finding], order: &Expected) {
    struct ManualBooking {
        day: Option<Date>,
        amount: i64,
        /// The part of `amount` that no line of the statement has matched yet.
        unmatched: i64,
    }
    let entries = (order.bookings.iter()).filter(|(name, _)| name.starts_with(MANUAL_PREFIX));
    let mut manual = Vec::from_iter(entries.map(|(name, amount)| ManualBooking {
        day: day_of_name(name),
        amount: *amount,
        unmatched: *amount,
    }));
    // The first pass matches equal amounts. While the order is awaited, a line booked long after the manual entry is a
    // further instalment, so it does not match. The second pass accepts any amount, but only for an order that awaits
    // no more money.
    for needs_same_amount in [true, false] {
        for finding in findings
            .iter_mut()
            .filter(|it| matches!(it.verdict, Verdict::New(_) | Verdict::Similar))
        {
            let row = &finding.row;
            let earliest = day_of(row).saturating_sub(BOOKING_DELAY);
            let booking = manual.iter_mut().find(|it| {
                if needs_same_amount {
                    it.unmatched == row.amount && (!order.is_awaited || it.day >= Some(earliest))
                } else {
                    it.unmatched > 0 && !order.is_awaited
                }
            });
            if let Some(booking) = booking {
                booking.unmatched -= row.amount;
                finding.verdict = Verdict::RecordedByHand(booking.amount);
            }
        }
    }
}

/// Keeps money from being recorded if the same statement shows that the bank took it back.
fn drop_returned_bookings(findings: &mut [&mut Finding]) {
    // The new credits so far, by amount. A later line of -50 cancels the most recent credit of 50.
    let mut unrecorded = HashMap::<i64, Vec<_>>::new();
    for finding in findings {
        let amount = finding.row.amount;
        if matches!(finding.verdict, Verdict::New(_)) {
            unrecorded.entry(amount).or_default().push(finding);
        } else if let Some(credit) = unrecorded.get_mut(&-amount).and_then(Vec::pop) {
            credit.verdict = Verdict::Returned;
        }
    }
}
