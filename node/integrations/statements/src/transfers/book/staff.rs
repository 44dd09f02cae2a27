//! Adds manual entries to the book, and decides open bookings.

use std::collections::BTreeSet;

use jiff::civil::Date;
use onsale_core::orders::Money;
use onsale_domain::reconciliation::bank::{Booking, EventOrder, Key, Reason, Share, Status};
use onsale_units::{Message, message};

use super::{Draft, NEAR_DAYS, is_manual, is_near};
use crate::money::format_amount;
use crate::transfers::days_of;

/// Money that staff have seen on the account.
pub struct ManualEntry {
    pub order: EventOrder,
    pub name: String,
    pub date: Date,
    /// Whether `date` is the bank's, and not just today.
    pub is_dated: bool,
    /// Whether it counts even though the order got the same amount within the last days.
    pub is_additional: bool,
    pub money: Money,
}

#[derive(Clone, Copy, Debug)]
pub enum Decision {
    /// Counts a credit for an order, or a debit against it. The defaults are the booking's own orders and amount.
    Count {
        order: Option<EventOrder>,
        amount: Option<i64>,
    },
    PayBack,
    Dismiss,
    /// Undoes one of the last two. For a credit that counts, it lists the debit that takes it back.
    Reopen,
}

impl ManualEntry {
    /// Returns the keys of all bookings that it has to be compared with.
    pub fn keys(&self) -> BTreeSet<u64> {
        [Key::Order { order: self.order }.digest(), self.day_key().digest()].into()
    }

    fn day_key(&self) -> Key {
        Key::Day { day: days_of(self.date), money: self.money }
    }
}

impl Draft<'_> {
    pub fn add_manual(&mut self, entry: &ManualEntry) {
        let (order, money, day) = (entry.order, entry.money, days_of(entry.date));
        let share = Share { order, name: entry.name.clone(), amount: money.amount };
        let decision = xxhash_rust::xxh3::xxh3_128(share.name.as_bytes());
        if self.shares(order).any(|it| it.1.name == share.name)
            || self.latest(Key::Order { order }).any(|it| it.decision == decision)
        {
            return;
        }
        let is_equal = |it: &Share| it.amount == money.amount;
        let booked = self
            .shares(order)
            .filter(|(it, share)| !it.sources.is_empty() && it.money.currency == money.currency && is_equal(share));
        let mut days = Vec::from_iter(booked.map(|it| it.0.day));
        // Staff who see the first half counted can enter the second by hand, with the same date.
        let earlier = self.unconfirmed(order, money).into_iter();
        let is_awaited = self.transfers[&order].is_awaited;
        days.extend(
            earlier.filter(|it| is_equal(&it.share) && !(is_awaited && is_manual(&it.share.name))).map(|it| it.day),
        );
        let cancelled =
            self.latest(Key::Order { order }).filter(|it| it.status == Status::Cancelled && it.money == money);
        let was_reversed = Vec::from_iter(cancelled.map(|it| it.day)).contains(&day);
        if entry.is_dated && days.contains(&day) {
            return;
        }
        if let Some(number) = self.listed_booking(entry) {
            return self.add_share(number, share);
        }
        let reason = if was_reversed { Reason::Returned } else { Reason::Duplicate };
        let status = Status::Open { reason };
        let number = self.add(Booking { day, money, orders: vec![order], status, decision, ..Booking::default() });
        let may_repeat = !entry.is_additional && days.iter().any(|it| is_near(*it, day));
        if !may_repeat && !was_reversed {
            self.add_share(number, share);
        }
    }

    /// Returns the open booking that a manual entry evidently means.
    fn listed_booking(&self, entry: &ManualEntry) -> Option<u32> {
        let Money { currency, amount } = entry.money;
        let named = self.latest(Key::Order { order: entry.order }).find(|it| {
            let fits = match it.reason() {
                Some(Reason::Ambiguous) => it.unassigned() >= amount,
                Some(Reason::Similar | Reason::OtherEvent) => it.unassigned() == amount,
                _ => false,
            };
            fits && it.money.currency == currency && (!entry.is_dated || is_near(it.day, days_of(entry.date)))
        });
        let is_unmatched = |it: &&Booking| it.reason() == Some(Reason::NoMatch) && it.shares.is_empty();
        let mut unmatched = self.find(entry.day_key().digest()).filter(is_unmatched);
        let only = unmatched.next().filter(|_| entry.is_dated && unmatched.next().is_none());
        named.or(only).map(|it| it.number)
    }

    /// Decides an open booking. A repeated `key` changes nothing. After an error, the draft must be dropped.
    pub fn decide(&mut self, number: u32, decision: Decision, key: u128) -> Result<(), Message> {
        let booking = self.get(number).clone();
        if key != 0 && booking.decision == key {
            return Ok(());
        }
        let reason = match (decision, booking.status) {
            (_, Status::Open { reason }) => reason,
            (Decision::Reopen, Status::Recorded) if booking.money.amount > 0 => {
                self.list_corrections(&booking);
                self.change(number, |it| it.decision = key);
                return Ok(());
            }
            (Decision::Reopen, Status::Dismissed | Status::PaidBack) => {
                if booking.money.amount < 0 {
                    Reason::Debit
                } else if booking.orders.is_empty() {
                    Reason::NoMatch
                } else {
                    Reason::Duplicate
                }
            }
            _ => return Err(message!("bank.decided")),
        };
        let is_from_bank = !booking.sources.is_empty();
        match decision {
            Decision::Reopen => self.change(number, |it| it.status = Status::Open { reason }),
            Decision::PayBack => self.change(number, |it| it.status = Status::PaidBack),
            Decision::Dismiss => {
                self.change(number, |it| it.status = Status::Dismissed);
                // The manual entry that it repeats must not absorb another booking.
                if let (Reason::Duplicate, &[order], true) = (reason, &booking.orders[..], is_from_bank) {
                    self.confirm(number, (order, booking.unassigned()), u64::MAX);
                }
            }
            Decision::Count { order, amount } => {
                let parts = self.divide(&booking, order, amount)?;
                let is_held = parts.iter().all(|(order, amount)| {
                    let pending = self
                        .shares(*order)
                        .filter(|(it, share)| it.status != Status::Refund && !self.is_in_event(*order, &share.name));
                    let pending: i64 = pending.map(|it| it.1.amount).sum();
                    *amount > 0 || self.transfers[order].held_in(booking.money.currency) + pending >= -amount
                });
                let may_be_refund = reason != Reason::Returned || !is_held;
                if !(may_be_refund && self.match_refunds(number, &parts)) {
                    if !is_held {
                        return Err(message!("bank.not_held"));
                    }
                    // Staff who count a possible duplicate or a returned refund say that it is further money.
                    let may_confirm = is_from_bank && !matches!(reason, Reason::Duplicate | Reason::Returned);
                    for part in parts {
                        if !(may_confirm && self.confirm(number, part, NEAR_DAYS)) {
                            self.count(number, part);
                        }
                    }
                }
            }
        }
        self.change(number, |it| it.decision = key);
        Ok(())
    }

    fn list_corrections(&mut self, credit: &Booking) {
        for &Share { order, amount, .. } in &credit.shares {
            let (money, status) =
                (Money { amount: -amount, ..credit.money }, Status::Open { reason: Reason::Returned });
            let is_listed = self.latest(Key::Order { order }).any(|it| it.money == money && it.reason().is_some());
            if !is_listed {
                self.add(Booking { day: credit.day, money, orders: vec![order], status, ..Booking::default() });
            }
        }
    }

    fn divide(
        &self,
        booking: &Booking,
        order: Option<EventOrder>,
        amount: Option<i64>,
    ) -> Result<Vec<(EventOrder, i64)>, Message> {
        let (rest, sign) = (booking.unassigned().abs(), booking.money.amount.signum());
        let amount = amount.unwrap_or(rest);
        if !(1..=rest).contains(&amount) {
            return Err(message!("bank.amount", format_amount(rest, booking.money.currency())));
        }
        let orders = if order.is_some() { order.as_slice() } else { booking.orders.as_slice() };
        let part = |order: &EventOrder| {
            let price = self.transfers.get(order)?.price.amount;
            Some((*order, sign * if orders.len() == 1 { amount } else { price }))
        };
        let parts: Option<Vec<_>> = orders.iter().map(part).collect();
        let parts = parts.filter(|parts| parts.iter().map(|it| it.1).sum::<i64>() == sign * amount);
        parts.ok_or_else(|| message!("bank.order"))
    }
}
