//! Reads an uploaded bank statement into its bookings, and accounts for every other row.

use std::collections::BTreeMap;
use std::io::{self, Cursor};

use jiff::tz::TimeZone;
use onsale_sheets::mapping::{Mappings, Proposal};
use onsale_units::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::formats::Context;
use crate::{Item, Options, Row, source};

pub(crate) const LINES_MAX: usize = 50_000;
const UNPACKED_BYTES_MAX: u64 = 64 << 20;

#[derive(Clone, Debug, Default)]
pub struct Statement {
    /// Credits and debits, in the file's order.
    pub bookings: Vec<Booking>,
    pub unreadable: Vec<Unreadable>,
    pub reading: Reading,
}

#[derive(Clone, Debug, Default)]
pub struct Booking {
    pub row: Row,
    /// The bank's ID, or empty. A fee or a reversal may have the ID of its transfer.
    pub id: String,
    /// The IBAN of the statement's account, or empty.
    pub account: String,
    /// The kind of camt message: 52, 53 or 54. It is 0 for a table.
    pub camt: u8,
    /// The running balance in its row, if any.
    pub balance: Option<i64>,
}

/// A row that is damaged or doubtful, or a balance that the bookings do not lead to.
#[derive(Clone, Debug)]
pub struct Unreadable {
    pub line: u64,
    pub cause: Message,
    pub text: String,
}

/// How a statement was read.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Reading {
    /// The number of rows that are not bookings, by reason. Blank rows and the first header are not counted.
    pub skipped: BTreeMap<Skip, u32>,
    pub balances: BalanceCheck,
    /// What was assumed.
    pub notes: Vec<Message>,
    /// Null for a camt file, which needs no mapping.
    pub mapping: Option<Proposal>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "SkippedRow")]
pub enum Skip {
    NotBooked,
    Balance,
    Remark,
    Continuation,
    Zero,
    Repeated,
}

/// Whether the bookings lead to the file's own balances. They are `unchecked` if a row is unreadable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum BalanceCheck {
    // A later variant outranks an earlier one.
    #[default]
    None,
    Match,
    Unchecked,
    Differ,
}

impl Reading {
    /// Returns the check of the balances, the skipped rows and the notes, as lines for a terminal.
    pub fn lines(&self) -> Vec<String> {
        let balances = match self.balances {
            BalanceCheck::None => None,
            BalanceCheck::Match => Some("The bookings match the file's balances."),
            BalanceCheck::Unchecked => Some("The balances were not checked, because rows are unreadable."),
            BalanceCheck::Differ => Some("The bookings do not match the file's balances."),
        };
        let skipped = self.skipped.iter().map(|(reason, count)| {
            let rows = match reason {
                Skip::NotBooked => "Rows that are not booked",
                Skip::Balance => "Balances and totals",
                Skip::Remark => "Titles and remarks",
                Skip::Continuation => "Rows that continue a booking",
                Skip::Zero => "Rows without an amount",
                Skip::Repeated => "Bookings that the archive repeats",
            };
            format!("{rows}: {count}")
        });
        balances.map(String::from).into_iter().chain(skipped).chain(self.notes.iter().map(Message::to_string)).collect()
    }

    /// Returns why nothing was read, if a required column is missing.
    pub fn refusal(&self) -> Option<Message> {
        let proposal = self.mapping.as_ref().filter(|it| !it.missing.is_empty())?;
        let columns = proposal.columns.iter().take(30).map(|it| {
            let example = it.examples.first().filter(|_| it.heading.is_empty());
            format!("{} {:?}", it.number, example.unwrap_or(&it.heading))
        });
        let (fields, columns) = (proposal.missing.join(", "), Vec::from_iter(columns).join(", "));
        Some(onsale_units::message!("statement.missing", fields, columns))
    }
}

/// Reads a bank's file. A table that lacks a required column gives a proposal and a [`Reading::refusal`].
pub fn read(file: &[u8], options: &Options, mappings: &Mappings) -> io::Result<Statement> {
    let (mut unreadable, mut is_from_provider) = (Vec::new(), false);
    let mut emit = |item| {
        let (line, cause, text) = match item {
            Item::Broken { line, cause, text } => (line, cause, text),
            Item::WrongTotal { line, cause } => (line, cause.into(), String::new()),
            Item::Row(_) | Item::Period { .. } => {
                is_from_provider = true;
                return;
            }
        };
        if unreadable.len() <= LINES_MAX {
            let cause = Message::quoting(format!("{cause:.300}"), cause.ids());
            let text = format!("{text:.1000}");
            unreadable.push(Unreadable { line, cause, text });
        }
    };
    let mut context = Context::new(TimeZone::UTC, options, mappings, &mut emit);
    context.bytes_left = UNPACKED_BYTES_MAX;
    context.bookings = Some(Vec::new());
    let is_read = source::unpack(Cursor::new(file), &mut context)?;
    let (bookings, reading) = (context.bookings.unwrap_or_default(), context.reading);
    if !is_read && reading.refusal().is_none() {
        return Err(io::Error::other(onsale_units::message!("statement.unknown")));
    }
    if is_from_provider {
        return Err(io::Error::other("it is from a payment provider. Use the statement of the bank account"));
    }
    if bookings.len() + unreadable.len() > LINES_MAX {
        return Err(io::Error::other(format!("it has more than {LINES_MAX} bookings. Export a shorter period")));
    }
    Ok(Statement { bookings, unreadable, reading })
}
