//! Drafts changes to an organiser's *bank book*: the bookings on its accounts that concern tickets. They come from an
//! uploaded `statement` or from `staff`, and the caller writes them.
//!
//! A booking pays for orders through its *shares*. An order's event records each share as an *entry* with a unique
//! name, so that it counts once. An entry is *unconfirmed* if no statement in the book shows it: staff entered it, or
//! it predates the book. The bank's booking then takes over the entry's name instead of paying a second time.

mod identity;
mod staff;
mod statement;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use onsale_core::orders::Money;
use onsale_core::stored::Stored as _;
use onsale_domain::payments::slow::transfer::Transfer;
use onsale_domain::reconciliation::bank::{Booking, EventOrder, Excerpt, Key, Share, Status};

pub use self::staff::{Decision, ManualEntry};
use super::lines::Part;
use super::{MANUAL_PREFIX, date_of, day_of_name, days_of};

/// The booking date, the value date and the day on which staff see the money can be this many days apart.
const NEAR_DAYS: u64 = 3;
/// The most bookings with one key that a line is compared with.
const CANDIDATES_MAX: usize = 256;
/// An event refuses further credits for an order.
const SHARES_MAX: usize = 60;

pub type Transfers = BTreeMap<EventOrder, Transfer>;

pub struct Draft<'a> {
    transfers: &'a Transfers,
    bookings: HashMap<u32, Arc<Booking>>,
    /// Booking numbers by the digest of a `Key`. A booking stays under its former keys too.
    by_key: HashMap<u64, BTreeSet<u32>>,
    by_order: HashMap<EventOrder, BTreeSet<u32>>,
    changed: BTreeSet<u32>,
    next_number: u32,
}

struct Unconfirmed {
    share: Share,
    day: i64,
    manual_booking: Option<u32>,
}

pub fn is_manual(name: &str) -> bool {
    name.starts_with(MANUAL_PREFIX)
}

pub fn lacks_share(booking: &Booking, order: EventOrder) -> bool {
    booking.shares.iter().all(|it| it.order != order)
}

fn is_near(a: i64, b: i64) -> bool {
    a.abs_diff(b) <= NEAR_DAYS
}

impl<'a> Draft<'a> {
    pub fn new(excerpt: Excerpt, transfers: &'a Transfers) -> Self {
        let mut draft = Draft {
            transfers,
            bookings: HashMap::new(),
            by_key: HashMap::new(),
            by_order: HashMap::new(),
            changed: BTreeSet::new(),
            next_number: excerpt.count,
        };
        for booking in excerpt.bookings {
            draft.put(booking);
        }
        draft
    }

    pub fn get(&self, number: u32) -> &Booking {
        &self.bookings[&number]
    }

    /// Returns the bookings to write, in order.
    pub fn changes(&self) -> Vec<Arc<Booking>> {
        self.changed.iter().map(|it| Arc::clone(&self.bookings[it])).collect()
    }

    /// Returns the amount of a manual entry that a booking may repeat.
    pub fn manual_amount(&self, booking: &Booking) -> Option<i64> {
        let mut entries = booking.orders.iter().flat_map(|it| self.unconfirmed(*it, booking.money));
        entries.find(|it| is_manual(&it.share.name)).map(|it| it.share.amount)
    }

    fn put(&mut self, booking: Arc<Booking>) {
        for key in booking.keys() {
            self.by_key.entry(key).or_default().insert(booking.number);
        }
        for share in &booking.shares {
            self.by_order.entry(share.order).or_default().insert(booking.number);
        }
        self.bookings.insert(booking.number, booking);
    }

    fn add(&mut self, mut booking: Booking) -> u32 {
        let number = self.next_number;
        self.next_number += 1;
        booking.number = number;
        booking.id = xxhash_rust::xxh3::xxh3_128(&booking.to_bytes());
        self.changed.insert(number);
        self.put(booking.into());
        number
    }

    fn change(&mut self, number: u32, change: impl FnOnce(&mut Booking)) {
        let mut booking = self.get(number).clone();
        change(&mut booking);
        if booking != *self.get(number) {
            self.changed.insert(number);
            self.put(booking.into());
        }
    }

    fn find(&self, key: u64) -> impl DoubleEndedIterator<Item = &Booking> {
        self.by_key.get(&key).into_iter().flatten().map(|it| self.get(*it))
    }

    /// Returns the latest bookings that have a key.
    fn latest(&self, key: Key) -> impl Iterator<Item = &Booking> {
        self.find(key.digest()).rev().take(CANDIDATES_MAX)
    }

    fn shares(&self, order: EventOrder) -> impl Iterator<Item = (&Booking, &Share)> {
        let bookings = self.by_order.get(&order).into_iter().flatten().map(|number| self.get(*number));
        let all = bookings.flat_map(|booking| booking.shares.iter().map(move |share| (booking, share)));
        all.filter(move |(_, share)| share.order == order)
    }

    fn is_in_event(&self, order: EventOrder, name: &str) -> bool {
        self.transfers.get(&order).is_some_and(|it| it.has(name))
    }

    /// Returns the event's entries, with the currency and sign of `like`, that the book lacks.
    fn only_in_event(&self, order: EventOrder, like: Money) -> impl Iterator<Item = &(String, Money)> {
        let entries = self.transfers.get(&order).into_iter().flat_map(|it| &it.entries);
        entries.filter(move |(name, money)| {
            (money.currency, money.amount > 0) == (like.currency, like.amount > 0)
                && self.shares(order).all(|(_, share)| share.name != *name)
        })
    }

    fn unconfirmed(&self, order: EventOrder, like: Money) -> Vec<Unconfirmed> {
        if like.amount < 0 {
            return Vec::new();
        }
        let mut entries = Vec::new();
        for (name, money) in self.only_in_event(order, like) {
            let share = Share { order, name: name.clone(), amount: money.amount };
            entries.push(Unconfirmed { share, day: day_of_name(name).map_or(0, days_of), manual_booking: None });
        }
        for (&Booking { day, money, number, ref sources, .. }, share) in self.shares(order) {
            if sources.is_empty() && money.currency == like.currency {
                entries.push(Unconfirmed { share: share.clone(), day, manual_booking: Some(number) });
            }
        }
        entries
    }

    /// Lets a booking take over an unconfirmed entry of its day, or a manual one nearby. Returns whether there is one.
    fn confirm(&mut self, number: u32, Part { order, amount }: Part, days_apart_max: u64) -> bool {
        let Booking { day, money, .. } = *self.get(number);
        let entries = self.unconfirmed(order, money).into_iter().filter(|entry| {
            let days_allowed = if is_manual(&entry.share.name) { days_apart_max } else { 0 };
            entry.share.amount == amount && entry.day.abs_diff(day) <= days_allowed
        });
        let Some(entry) = entries.min_by_key(|it| it.day.abs_diff(day)) else {
            return false;
        };
        if let Some(manual) = entry.manual_booking {
            self.close(manual, Status::Replaced);
        }
        self.add_share(number, entry.share);
        true
    }

    fn close(&mut self, number: u32, status: Status) {
        self.change(number, |it| (it.status, it.shares) = (status, Vec::new()));
    }

    fn add_share(&mut self, number: u32, share: Share) {
        self.change(number, |booking| {
            booking.shares.push(share);
            if booking.unassigned() == 0 {
                booking.status = Status::Recorded;
            }
        });
    }

    /// Adds a share with a new name. Two credits of 50 euros on one day are `2026-09-01/5000EUR/1` and `…/2`.
    fn assign(&mut self, number: u32, Part { order, amount }: Part) {
        let Booking { day, money, .. } = *self.get(number);
        let mut names = (1..u32::MAX).map(|rank| format!("{}/{amount}{}/{rank}", date_of(day), money.currency()));
        let is_unused =
            |name: &String| !self.is_in_event(order, name) && self.shares(order).all(|(_, share)| share.name != *name);
        let name = names.find(is_unused).unwrap_or_default();
        self.add_share(number, Share { order, name, amount });
    }

    /// Matches a whole debit with refunds that staff have recorded. Returns false if other debits account for them.
    fn match_refunds(&mut self, number: u32, parts: &[Part]) -> bool {
        let money = self.get(number).money;
        let is_covered = |&Part { order, amount }: &Part| {
            // Refunds and debits are negative.
            let refunded: i64 = self.only_in_event(order, money).map(|(_, refund)| refund.amount).sum();
            let matched =
                self.shares(order).filter(|(it, _)| it.status == Status::Refund && it.money.currency == money.currency);
            refunded <= matched.map(|(_, share)| share.amount).sum::<i64>() + amount
        };
        if money.amount > 0 || Part::sum(parts) != money.amount || !parts.iter().all(is_covered) {
            return false;
        }
        for part in parts {
            self.assign(number, *part);
        }
        self.change(number, |it| it.status = Status::Refund);
        true
    }
}
