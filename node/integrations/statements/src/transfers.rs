//! Decides which lines of a bank statement pay for which orders. It records nothing.
//!
//! `lines` finds the orders that each line names. `book` then drafts the changes to the organiser's bank book.

pub mod book;
pub mod lines;
pub(crate) mod references;

use std::io;

use jiff::civil::Date;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::Money;
use onsale_domain::payments::slow::transfer::Transfer;
use onsale_domain::reconciliation::bank::{Excerpt, Reason, Status};

use self::book::{Draft, Transfers};
use crate::{Options, Row, statement, time};

const EPOCH: Date = jiff::civil::date(1970, 1, 1);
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
    date_of(time::local_day(row.at_ms, row.offset_s) as i64)
}

/// Converts days since 1970.
pub fn date_of(day: i64) -> Date {
    EPOCH.saturating_add(jiff::SignedDuration::from_secs(day.saturating_mul(86_400)))
}

fn days_of(date: Date) -> i64 {
    date.duration_since(EPOCH).as_hours() / 24
}

/// Matches a statement's incoming and returned transfers with orders, oldest first. Without a bank book, it recognises
/// a recorded booking only by its day and amount.
pub fn match_statement(file: &[u8], options: &Options, expected: &[Expected]) -> io::Result<Vec<Finding>> {
    let statement = statement::read(file, options, &Default::default())?;
    if let Some(refusal) = statement.refusal() {
        return Err(io::Error::other(refusal));
    }
    let transfers = Transfers::from_iter(expected.iter().zip(0..).map(|(it, at)| {
        let money = |amount| Money::new(&it.currency, amount);
        let transfer = Transfer {
            reference: it.reference.clone(),
            price: money(it.amount),
            is_awaited: it.is_awaited,
            entries: it.bookings.iter().map(|it| (it.0.clone(), money(it.1))).collect(),
            ..Transfer::default()
        };
        ((SaleId(1), OrderId(at)), transfer)
    }));
    let lines = lines::lines(file, &statement, &transfers);
    let mut findings = Vec::from_iter(statement.unreadable.into_iter().map(|it| Finding {
        row: Row { line: it.line, hints: it.text, ..Row::default() },
        order: None,
        verdict: Verdict::Unreadable(it.cause.into_text()),
    }));
    let mut draft = Draft::new(Excerpt::default(), &transfers);
    for (line, booking) in lines.iter().zip(draft.add_statement(&lines)) {
        let Some(booking) = booking.map(|number| draft.get(number)) else {
            continue;
        };
        let mut add = |order: Option<OrderId>, amount, verdict| {
            let row = Row { amount, ..line.row.clone() };
            findings.push(Finding { row, order: order.map(|it| it.0 as usize), verdict });
        };
        for share in &booking.shares {
            let verdict = if book::is_manual(&share.name) {
                Verdict::RecordedByHand(share.amount)
            } else if transfers[&share.order].has(&share.name) {
                Verdict::Known
            } else {
                Verdict::New(share.name.clone())
            };
            add(Some(share.order.1), share.amount, verdict);
        }
        let verdict = match booking.reason() {
            None if booking.status == Status::Recorded => continue,
            None | Some(Reason::Returned | Reason::Debit) => Verdict::Returned,
            Some(Reason::NoMatch | Reason::OtherEvent) => Verdict::NoMatch,
            Some(Reason::Ambiguous) => Verdict::Ambiguous,
            Some(Reason::Similar | Reason::Refused) => Verdict::Similar,
            Some(Reason::Duplicate) => draft.manual_amount(booking).map_or(Verdict::Similar, Verdict::RecordedByHand),
        };
        if line.parts.is_empty() {
            add(None, line.row.amount, verdict.clone());
        }
        for (order, amount) in line.parts.iter().filter(|it| book::lacks(booking, it.0)) {
            add(Some(order.1), *amount, verdict.clone());
        }
    }
    Ok(findings)
}
