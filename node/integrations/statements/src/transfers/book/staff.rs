//! Applies what staff do to the bank book: they enter money that they have seen on the account, and decide the
//! bookings that a statement has left open. `book` defines shares and entries.

use std::collections::BTreeSet;

use jiff::civil::Date;
use onsale_core::orders::Money;
use onsale_domain::reconciliation::bank::{Booking, EventOrder, Key, Reason, Share, Status};
use onsale_units::{Message, message};

use super::{Draft, NEAR_DAYS, is_manual, is_near};
use crate::money::format_amount;
use crate::transfers::days_of;
use crate::transfers::lines::Part;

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
    /// Undoes `PayBack` or `Dismiss`. For a recorded credit, it adds an open debit that can take it back.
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
    /// Records an entry unless the book has it. One that may repeat other money, or was reversed, stays open.
    pub fn add_manual(&mut self, entry: &ManualEntry) {
        let (order, money, day) = (entry.order, entry.money, days_of(entry.date));
        let share = Share { order, name: entry.name.clone(), amount: money.amount };
        // The entry's name serves as its idempotency key.
        let decision = xxhash_rust::xxh3::xxh3_128(share.name.as_bytes());
        if self.shares(order).any(|(_, old)| old.name == share.name)
            || self.latest(Key::Order { order }).any(|it| it.decision == decision)
        {
            return;
        }
        let is_equal = |it: &Share| it.amount == money.amount;
        // The days on which the order has already got this amount.
        let booked = self
            .shares(order)
            .filter(|(it, share)| !it.sources.is_empty() && it.money.currency == money.currency && is_equal(share));
        let mut days = Vec::from_iter(booked.map(|(booking, _)| booking.day));
        let is_awaited = self.transfers[&order].is_awaited;
        for old in self.unconfirmed(order, money) {
            // While the order is waiting, an equal manual entry may be the first of two halves.
            if is_equal(&old.share) && !(is_awaited && is_manual(&old.share.name)) {
                days.push(old.day);
            }
        }
        let was_reversed = self
            .latest(Key::Order { order })
            .any(|it| (it.status, it.money, it.day) == (Status::Cancelled, money, day));
        if entry.is_dated && days.contains(&day) {
            return;
        }
        if let Some(number) = self.open_booking_for(entry) {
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
    fn open_booking_for(&self, entry: &ManualEntry) -> Option<u32> {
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

    /// Decides an open booking. `key` is an idempotency key, or 0. After an error, the draft must be dropped.
    pub fn decide(&mut self, number: u32, decision: Decision, key: u128) -> Result<(), Message> {
        let booking = self.get(number).clone();
        if key != 0 && booking.decision == key {
            return Ok(());
        }
        let reason = match (decision, booking.status) {
            (_, Status::Open { reason }) => reason,
            (Decision::Reopen, Status::Recorded) if booking.money.amount > 0 => {
                self.add_reversing_debits(&booking);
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
        match decision {
            Decision::Reopen => self.change(number, |it| it.status = Status::Open { reason }),
            Decision::PayBack => self.change(number, |it| it.status = Status::PaidBack),
            Decision::Dismiss => {
                self.change(number, |it| it.status = Status::Dismissed);
                // Take over the manual entry that it repeats, on any day, so that no later booking is matched with it.
                if let (Reason::Duplicate, &[order]) = (reason, &booking.orders[..])
                    && !booking.sources.is_empty()
                {
                    self.confirm(number, Part { order, amount: booking.unassigned() }, u64::MAX);
                }
            }
            Decision::Count { order, amount } => {
                let parts = self.divide(&booking, order, amount)?;
                self.count(&booking, reason, &parts)?;
            }
        }
        self.change(number, |it| it.decision = key);
        Ok(())
    }

    fn count(&mut self, booking: &Booking, reason: Reason, parts: &[Part]) -> Result<(), Message> {
        // A debit can take back only the money that its order holds.
        let is_held = parts.iter().all(|&Part { order, amount }| {
            let pending = self
                .shares(order)
                .filter(|(it, share)| it.status != Status::Refund && !self.is_in_event(order, &share.name));
            let pending: i64 = pending.map(|(_, share)| share.amount).sum();
            amount > 0 || self.transfers[&order].held_in(booking.money.currency) + pending >= -amount
        });
        let may_be_refund = reason != Reason::Returned || !is_held;
        if may_be_refund && self.match_refunds(booking.number, parts) {
            return Ok(());
        }
        if !is_held {
            return Err(message!("bank.not_held"));
        }
        // Staff who count a possible duplicate or a returned refund say that it is further money.
        let may_confirm = !booking.sources.is_empty() && !matches!(reason, Reason::Duplicate | Reason::Returned);
        for &part in parts {
            if !(may_confirm && self.confirm(booking.number, part, NEAR_DAYS)) {
                self.assign(booking.number, part);
            }
        }
        Ok(())
    }

    fn add_reversing_debits(&mut self, credit: &Booking) {
        for &Share { order, amount, .. } in &credit.shares {
            let (money, status) =
                (Money { amount: -amount, ..credit.money }, Status::Open { reason: Reason::Returned });
            let is_listed = self.latest(Key::Order { order }).any(|it| it.money == money && it.reason().is_some());
            if !is_listed {
                self.add(Booking { day: credit.day, money, orders: vec![order], status, ..Booking::default() });
            }
        }
    }

    fn divide(&self, booking: &Booking, order: Option<EventOrder>, amount: Option<i64>) -> Result<Vec<Part>, Message> {
        let (unassigned, sign) = (booking.unassigned().abs(), booking.money.amount.signum());
        let amount = amount.unwrap_or(unassigned);
        if !(1..=unassigned).contains(&amount) {
            return Err(message!("bank.amount", format_amount(unassigned, booking.money.currency())));
        }
        let orders = if order.is_some() { order.as_slice() } else { booking.orders.as_slice() };
        let part = |order: &EventOrder| {
            let price = self.transfers.get(order)?.price.amount;
            Some(Part { order: *order, amount: sign * if orders.len() == 1 { amount } else { price } })
        };
        let parts: Option<Vec<_>> = orders.iter().map(part).collect();
        parts.filter(|parts| Part::sum(parts) == sign * amount).ok_or_else(|| message!("bank.order"))
    }
}
