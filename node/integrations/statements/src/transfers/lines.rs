//! Turns each line of a bank statement into a new booking, and finds the orders whose references its text quotes.
//! `book` then compares the lines with what is already recorded.

use std::collections::{BTreeSet, HashMap};

use onsale_core::ids::SaleId;
use onsale_core::orders::Money;
use onsale_domain::reconciliation::bank::{Booking, EventOrder, Key, Reason, Source, Status};
use onsale_units::text::fold;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::book::Transfers;
use super::references::{Index, Text};
use super::{date_of, day_of, days_of};
use crate::statement::Statement;
use crate::{Row, RowKind};

/// Parts of the words with which banks describe a reversal, folded.
const REVERSAL_WORDS: &str = "revers return recall storn ruckbuch rueckbuch ruckuberw rueckueberw ruckruf retour \
    annul extourne terugboek devoluc 冲正 退汇";

pub struct Line {
    pub row: Row,
    /// The line as a new booking, without shares. It is open unless it certainly pays for its `parts`.
    pub booking: Booking,
    /// How its amount divides between orders, if that is clear.
    pub parts: Vec<Part>,
    /// A debit without a sign that it concerns tickets.
    pub(super) is_expense: bool,
}

#[derive(Clone, Copy)]
pub struct Part {
    pub order: EventOrder,
    pub amount: i64,
}

impl Part {
    pub(super) fn sum(parts: &[Part]) -> i64 {
        parts.iter().map(|it| it.amount).sum()
    }
}

impl Line {
    pub(super) fn source(&self) -> &Source {
        &self.booking.sources[0]
    }

    /// Returns the debit that a table implies by marking a credit as reversed.
    pub(super) fn reversal(&self) -> Option<Booking> {
        let is_marked = self.row.kind == RowKind::Returned && self.row.amount > 0 && !is_camt(self.source());
        let mut debit = is_marked.then(|| self.booking.clone())?;
        debit.money.amount = -self.row.amount;
        // The inverted digest gives the debit a row of its own.
        debit.sources[0].row = !self.source().row;
        Some(debit)
    }

    /// Returns whether it names orders, but none of this event.
    pub fn is_for_other_events(&self, event: SaleId) -> bool {
        let orders = &self.booking.orders;
        !orders.is_empty() && orders.iter().all(|(sale, _)| *sale != event)
    }
}

/// Returns the keys of all bookings that the lines have to be compared with.
pub fn keys(lines: &[Line]) -> BTreeSet<u64> {
    let mut keys = BTreeSet::new();
    for line in lines {
        let Booking { day, money, .. } = line.booking;
        let mut own = line.booking.keys();
        if line.booking.orders.is_empty() {
            own.insert(Key::Text { day: swap_day_month(day), money, text: line.source().text }.digest());
        } else {
            // Thousands of orders can have the same price.
            own.remove(&Key::Day { day, money }.digest());
        }
        keys.extend(line.reversal().iter().flat_map(Booking::keys));
        keys.extend(own);
    }
    keys
}

/// The layout of a camt file is its number, such as 53, and that of a table is a digest.
pub(super) fn is_camt(source: &Source) -> bool {
    source.layout < 100
}

/// Swaps the day and the month, if that gives a date.
pub(super) fn swap_day_month(day: i64) -> i64 {
    let date = date_of(day);
    jiff::civil::Date::new(date.year(), date.day(), date.month()).map_or(day, days_of)
}

/// Returns the lines by day. Within a day, credits come first, so that a reversal follows its credit.
pub fn lines(file: &[u8], statement: &Statement, transfers: &Transfers) -> Vec<Line> {
    let index = Index::new(transfers.values().map(|it| it.reference.as_str()));
    let all_orders = Vec::from_iter(transfers.keys().copied());
    let mapping = statement.reading.mapping.as_ref();
    let layout = mapping.map(|it| xxh3_64(it.layout.as_bytes()));
    let (file_digest, mut ranks) = (xxh3_64(file), HashMap::<u64, u64>::new());
    let mut lines = Vec::new();
    for entry in &statement.bookings {
        let (row, text) = (&entry.row, Text::from_row(&entry.row));
        // An XML file may have all its bookings on one line.
        let rank = ranks.entry(row.line).or_default();
        *rank += 1;
        let position = (row.line << 32) | *rank;
        let folded = fold(&row.hints);
        let word_bit = |word| 1_u64 << (xxh3_64(fold(word).as_bytes()) % 64);
        // The time of day and the balance tell equal rows of a table apart.
        let time_of_day_ms = (row.at_ms as i64 + i64::from(row.offset_s) * 1_000) % 86_400_000;
        let seed = layout.map_or(0, |_| (time_of_day_ms << 32) ^ entry.balance.unwrap_or(0));
        let source = Source {
            layout: layout.unwrap_or(entry.camt.into()),
            row: xxh3_64_with_seed(&position.to_le_bytes(), file_digest),
            bank_id: format!("{:.100}", entry.id),
            text: xxh3_64_with_seed(folded.as_bytes(), seed as u64) as u32,
            words: row.hints.split_whitespace().fold(0, |bits, word| bits | word_bit(word)),
        };
        let (exact, similar) = index.find(&text);
        let [exact, similar] = [exact, similar].map(|found| Vec::from_iter(found.into_iter().map(|at| all_orders[at])));
        let (parts, mut reason) = divide(row, &text, &exact, &similar, transfers);
        if row.kind == RowKind::Returned {
            reason = Some(Reason::Returned);
        } else if row.amount < 0 {
            reason = Some(Reason::Debit);
        }
        let orders = Vec::from_iter(exact.into_iter().chain(similar).take(100));
        let is_expense = reason == Some(Reason::Debit)
            && orders.is_empty()
            && text.references().next().is_none()
            && !REVERSAL_WORDS.split(' ').any(|word| folded.contains(word));
        let booking = Booking {
            account: format!("{:.34}", entry.account),
            day: days_of(day_of(row)),
            money: Money::new(&row.currency, row.amount),
            sources: vec![source],
            orders,
            status: reason.map_or(Status::Recorded, |reason| Status::Open { reason }),
            ..Booking::default()
        };
        lines.push(Line { row: row.clone(), booking, parts, is_expense });
    }
    lines.sort_by_key(|it| (it.booking.day, it.row.amount < 0));
    lines
}

/// Divides a line between the orders that it quotes exactly or with a typo. Also returns why staff must check it.
fn divide(
    row: &Row,
    text: &Text,
    exact: &[EventOrder],
    similar: &[EventOrder],
    transfers: &Transfers,
) -> (Vec<Part>, Option<Reason>) {
    let named = || exact.iter().map(|it| &transfers[it]);
    let equals_total = named().all(|it| it.price.currency() == row.currency)
        && named().map(|it| i128::from(it.price.amount)).sum::<i128>() == i128::from(row.amount).abs();
    let has_others = !similar.is_empty() || text.references().any(|other| named().all(|it| it.reference != other));
    match (exact, similar) {
        ([], []) => (Vec::new(), Some(Reason::NoMatch)),
        ([], &[order]) => (vec![Part { order, amount: row.amount }], Some(Reason::Similar)),
        _ if has_others => (Vec::new(), Some(Reason::Ambiguous)),
        _ if equals_total => {
            let part =
                |&order: &EventOrder| Part { order, amount: transfers[&order].price.amount * row.amount.signum() };
            (exact.iter().map(part).collect(), None)
        }
        (&[order], _) => {
            // If the payer shortens references, the excess may be for an order that was not recognised.
            let is_doubtful = row.amount > transfers[&order].price.amount && text.references().next().is_none();
            (vec![Part { order, amount: row.amount }], is_doubtful.then_some(Reason::Similar))
        }
        _ => (Vec::new(), Some(Reason::Ambiguous)),
    }
}
