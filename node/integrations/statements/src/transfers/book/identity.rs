//! The rules by which a line is, or may be, a booking that the book already has.
//!
//! The bank's ID decides where both have one. It is not enough alone, because some banks count from 1 every day, and a
//! bank's CSV and camt files can have different IDs.

use onsale_domain::reconciliation::bank::{Booking, Key, Source};

use super::is_near;
use crate::transfers::lines::{Line, is_camt, swapped};

/// Where to look for a line's booking, and whether one that is found there fits.
pub(super) type Rule = (fn(&Line) -> Option<Key>, fn(&Line, &Booking) -> bool);

/// The strongest evidence comes first.
pub(super) const SAME: [Rule; 5] = [
    // The same file, perhaps with another date order or mapping.
    (row, |line, old| {
        is_same_account(line, old)
            && (line.booking.money == old.money || old.reason().is_some() && old.shares.is_empty())
    }),
    (bank_id, |line, old| {
        let day = line.booking.day;
        let is_in_time = day == old.day
            || (is_near(day, old.day) || swapped(day) == old.day) && (shares_order(line, old) || resembles(line, old));
        may_be(line, old) && is_in_time
    }),
    (|line| text(line, line.booking.day), is_on_day),
    (order, |line, old| {
        // A camt.053 may add to the text of its camt.054. Within another layout, a booking keeps its text.
        let new = line.source();
        let extends = |it: &Source| is_camt(it) && [it.words, new.words].contains(&(it.words & new.words));
        is_on_day(line, old) && in_layout(line, old).is_none_or(extends)
    }),
    (day, |line, old| {
        is_on_day(line, old) && old.orders.is_empty() && in_layout(line, old).is_none() && resembles(line, old)
    }),
];

pub(super) const DOUBTFUL: [Rule; 5] = [
    (row, |_, _| true),
    // A buyer is given one account, so one of the two may be mistyped.
    (order, |line, old| (old.day, old.money) == (line.booking.day, line.booking.money) && !is_same_account(line, old)),
    (order, |line, old| {
        let day = line.booking.day;
        // Another layout may give the value date.
        let is_shifted = is_near(day, old.day) && in_layout(line, old).is_none();
        may_be(line, old) && ([day, swapped(day)].contains(&old.day) || is_shifted)
    }),
    (|line| text(line, swapped(line.booking.day)), may_be),
    (day, |line, old| {
        (old.day, old.money) == (line.booking.day, line.booking.money)
            && is_same_account(line, old)
            && in_layout(line, old).is_none()
            && !old.shares.is_empty()
    }),
];

fn row(line: &Line) -> Option<Key> {
    Some(Key::Row { row: line.source().row })
}

pub(super) fn bank_id(line: &Line) -> Option<Key> {
    let id = line.source().bank_id.clone();
    (!id.is_empty()).then_some(Key::BankId { id })
}

pub(super) fn order(line: &Line) -> Option<Key> {
    line.booking.orders.first().map(|&order| Key::Order { order })
}

fn text(line: &Line, day: i64) -> Option<Key> {
    Some(Key::Text { day, money: line.booking.money, text: line.source().text })
}

fn day(line: &Line) -> Option<Key> {
    let Booking { day, money, .. } = line.booking;
    line.booking.orders.is_empty().then_some(Key::Day { day, money })
}

fn in_layout<'a>(line: &Line, old: &'a Booking) -> Option<&'a Source> {
    let (new, mut all) = (line.source(), old.sources.iter());
    let same = all.clone().find(|it| it.layout == new.layout);
    same.or_else(|| all.find(|it| is_camt(it) && is_camt(new)))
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

/// Returns whether most words of the shorter text are in the other.
fn resembles(line: &Line, old: &Booking) -> bool {
    let new = line.source().words;
    old.sources.iter().any(|it| 2 * (it.words & new).count_ones() > it.words.count_ones().min(new.count_ones()))
}

/// Returns whether nothing but the date and the text can tell them apart.
fn may_be(line: &Line, old: &Booking) -> bool {
    line.booking.money == old.money
        && !old.sources.is_empty()
        && is_same_account(line, old)
        && in_layout(line, old).is_none_or(|it| agree(&it.bank_id, &line.source().bank_id))
        && (line.booking.orders.is_empty() || old.orders.is_empty() || shares_order(line, old))
}

fn is_on_day(line: &Line, old: &Booking) -> bool {
    line.booking.day == old.day && may_be(line, old)
}
