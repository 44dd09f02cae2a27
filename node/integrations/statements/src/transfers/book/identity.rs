//! Recognises a statement's line as a booking that the bank book already has, so that overlapping uploads count once.
//!
//! The bank's ID decides where both have one. It is not enough alone, because some banks count from 1 every day, and a
//! bank's CSV and camt files can have different IDs. A *layout* is one such file format.

use onsale_domain::reconciliation::bank::{Booking, Key, Source};

use super::is_near;
use crate::transfers::lines::{Line, is_camt, swap_day_month};

pub(super) struct Rule {
    /// Where to look for candidates.
    pub key: fn(&Line) -> Option<Key>,
    pub fits: fn(&Line, &Booking) -> bool,
}

/// Rules that prove identity, the strongest first.
pub(super) const SAME: [Rule; 5] = [
    // The same file, perhaps with another date order or mapping.
    Rule {
        key: row_key,
        fits: |line, old| {
            is_same_account(line, old)
                && (line.booking.money == old.money || old.reason().is_some() && old.shares.is_empty())
        },
    },
    // The same bank ID. On a nearby day, or with day and month swapped, the order or the text must agree too.
    Rule {
        key: bank_id_key,
        fits: |line, old| {
            let day = line.booking.day;
            let is_close = is_near(day, old.day) || swap_day_month(day) == old.day;
            is_compatible(line, old)
                && (day == old.day || is_close && (shares_order(line, old) || resembles(line, old)))
        },
    },
    Rule { key: |line| text_key(line, line.booking.day), fits: is_on_day },
    Rule {
        key: order_key,
        fits: |line, old| {
            // A camt.053 may add to the text of its camt.054. Within another layout, a booking keeps its text.
            let new = line.source();
            // One text must have all words of the other.
            let extends = |it: &Source| is_camt(it) && [it.words, new.words].contains(&(it.words & new.words));
            is_on_day(line, old) && in_layout(line, old).is_none_or(extends)
        },
    },
    Rule {
        key: day_key,
        fits: |line, old| {
            is_on_day(line, old) && old.orders.is_empty() && in_layout(line, old).is_none() && resembles(line, old)
        },
    },
];

/// Rules that find possible duplicates, which staff must decide.
pub(super) const DOUBTFUL: [Rule; 5] = [
    Rule { key: row_key, fits: |_, _| true },
    // The same payment on another account. A buyer is given only one, so a file's IBAN may be mistyped.
    Rule { key: order_key, fits: |line, old| has_day_and_amount(line, old) && !is_same_account(line, old) },
    Rule {
        key: order_key,
        fits: |line, old| {
            let day = line.booking.day;
            // Another layout may give the value date.
            let is_shifted = is_near(day, old.day) && in_layout(line, old).is_none();
            is_compatible(line, old) && ([day, swap_day_month(day)].contains(&old.day) || is_shifted)
        },
    },
    Rule { key: |line| text_key(line, swap_day_month(line.booking.day)), fits: is_compatible },
    Rule {
        key: day_key,
        fits: |line, old| {
            has_day_and_amount(line, old)
                && is_same_account(line, old)
                && in_layout(line, old).is_none()
                && !old.shares.is_empty()
        },
    },
];

fn has_day_and_amount(line: &Line, old: &Booking) -> bool {
    (old.day, old.money) == (line.booking.day, line.booking.money)
}

fn row_key(line: &Line) -> Option<Key> {
    Some(Key::Row { row: line.source().row })
}

pub(super) fn bank_id_key(line: &Line) -> Option<Key> {
    let id = line.source().bank_id.clone();
    (!id.is_empty()).then_some(Key::BankId { id })
}

pub(super) fn order_key(line: &Line) -> Option<Key> {
    line.booking.orders.first().map(|&order| Key::Order { order })
}

fn text_key(line: &Line, day: i64) -> Option<Key> {
    Some(Key::Text { day, money: line.booking.money, text: line.source().text })
}

fn day_key(line: &Line) -> Option<Key> {
    let Booking { day, money, .. } = line.booking;
    line.booking.orders.is_empty().then_some(Key::Day { day, money })
}

/// Returns how a file of the line's layout showed the booking, if any did. All camt files count as one layout.
fn in_layout<'a>(line: &Line, old: &'a Booking) -> Option<&'a Source> {
    let (new, mut all) = (line.source(), old.sources.iter());
    all.clone().find(|it| it.layout == new.layout).or_else(|| all.find(|it| is_camt(it) && is_camt(new)))
}

fn agree(a: &str, b: &str) -> bool {
    a.is_empty() || b.is_empty() || a == b
}

pub(super) fn is_same_account(line: &Line, old: &Booking) -> bool {
    agree(&line.booking.account, &old.account)
}

pub(super) fn shares_order(line: &Line, old: &Booking) -> bool {
    old.all_orders().any(|it| line.booking.orders.contains(&it))
}

/// Returns whether most words of the shorter text are in the other. `words` has one bit for each word.
fn resembles(line: &Line, old: &Booking) -> bool {
    let new = line.source().words;
    old.sources.iter().any(|it| 2 * (it.words & new).count_ones() > it.words.count_ones().min(new.count_ones()))
}

/// Returns whether nothing but the date and the text can tell them apart.
fn is_compatible(line: &Line, old: &Booking) -> bool {
    line.booking.money == old.money
        && !old.sources.is_empty()
        && is_same_account(line, old)
        && in_layout(line, old).is_none_or(|it| agree(&it.bank_id, &line.source().bank_id))
        && (line.booking.orders.is_empty() || old.orders.is_empty() || shares_order(line, old))
}

fn is_on_day(line: &Line, old: &Booking) -> bool {
    line.booking.day == old.day && is_compatible(line, old)
}
