//! Drafts changes to a bank book: from a `statement`, or by `staff`. The caller writes them.
//!
//! An order can count money that no statement in the book has shown: staff entered it, or it was recorded before the
//! book existed. The bank's booking takes over the name of such an *unconfirmed* entry, and so does not count again.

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
    /// A booking stays under its former keys too.
    by_key: HashMap<u64, BTreeSet<u32>>,
    with_shares: HashMap<EventOrder, BTreeSet<u32>>,
    changed: BTreeSet<u32>,
    count: u32,
}

struct Unconfirmed {
    share: Share,
    day: i64,
    /// Its manual entry in the book.
    booking: Option<u32>,
}

pub fn is_manual(name: &str) -> bool {
    name.starts_with(MANUAL_PREFIX)
}

pub(super) fn lacks(booking: &Booking, order: EventOrder) -> bool {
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
            with_shares: HashMap::new(),
            changed: BTreeSet::new(),
            count: excerpt.count,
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
    pub(crate) fn manual_amount(&self, booking: &Booking) -> Option<i64> {
        let mut entries = booking.orders.iter().flat_map(|it| self.unconfirmed(*it, booking.money));
        entries.find(|it| is_manual(&it.share.name)).map(|it| it.share.amount)
    }

    fn put(&mut self, booking: Arc<Booking>) {
        for key in booking.keys() {
            self.by_key.entry(key).or_default().insert(booking.number);
        }
        for share in &booking.shares {
            self.with_shares.entry(share.order).or_default().insert(booking.number);
        }
        self.bookings.insert(booking.number, booking);
    }

    fn add(&mut self, mut booking: Booking) -> u32 {
        let number = self.count;
        self.count += 1;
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
        let bookings = self.with_shares.get(&order).into_iter().flatten().map(|it| self.get(*it));
        let all = bookings.flat_map(|booking| booking.shares.iter().map(move |share| (booking, share)));
        all.filter(move |(_, share)| share.order == order)
    }

    fn is_in_event(&self, order: EventOrder, name: &str) -> bool {
        self.transfers.get(&order).is_some_and(|it| it.has(name))
    }

    /// Returns the event's entries in this currency and direction that the book lacks.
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
        let manual = self.shares(order).filter(|(it, _)| it.sources.is_empty() && it.money.currency == like.currency);
        let manual =
            manual.map(|(it, share)| Unconfirmed { share: share.clone(), day: it.day, booking: Some(it.number) });
        let earlier = self.only_in_event(order, like).map(|(name, money)| Unconfirmed {
            share: Share { order, name: name.clone(), amount: money.amount },
            day: day_of_name(name).map_or(0, days_of),
            booking: None,
        });
        earlier.chain(manual).collect()
    }

    /// Gives a booking an unconfirmed entry of its day, or a manual one up to `days` away. Returns whether there is one.
    fn confirm(&mut self, number: u32, (order, amount): (EventOrder, i64), days: u64) -> bool {
        let Booking { day, money, .. } = *self.get(number);
        let entries = self.unconfirmed(order, money).into_iter().filter(|it| {
            it.share.amount == amount && (it.day == day || is_manual(&it.share.name) && it.day.abs_diff(day) <= days)
        });
        let Some(entry) = entries.min_by_key(|it| it.day.abs_diff(day)) else {
            return false;
        };
        if let Some(manual) = entry.booking {
            self.close(manual, Status::Replaced);
        }
        self.add_share(number, entry.share);
        true
    }

    fn close(&mut self, number: u32, status: Status) {
        self.change(number, |it| (it.status, it.shares) = (status, Vec::new()));
    }

    fn add_share(&mut self, number: u32, share: Share) {
        self.change(number, |it| {
            it.shares.push(share);
            if it.unassigned() == 0 {
                it.status = Status::Recorded;
            }
        });
    }

    /// Counts money under a new name. Two credits of 50 euros on one day are `2026-09-01/5000EUR/1` and `…/2`.
    fn count(&mut self, number: u32, (order, amount): (EventOrder, i64)) {
        let Booking { day, money, .. } = *self.get(number);
        let mut names = (1..u32::MAX).map(|rank| format!("{}/{amount}{}/{rank}", date_of(day), money.currency()));
        let is_unused =
            |name: &String| !self.is_in_event(order, name) && self.shares(order).all(|it| it.1.name != *name);
        let name = names.find(is_unused).unwrap_or_default();
        self.add_share(number, Share { order, name, amount });
    }

    /// Explains a whole debit by refunds that staff have recorded. Returns false if other debits account for them.
    fn match_refunds(&mut self, number: u32, parts: &[(EventOrder, i64)]) -> bool {
        let money = self.get(number).money;
        let is_covered = |&(order, amount): &(EventOrder, i64)| {
            let recorded: i64 = self.only_in_event(order, money).map(|it| it.1.amount).sum();
            let matched =
                self.shares(order).filter(|(it, _)| it.status == Status::Refund && it.money.currency == money.currency);
            recorded <= matched.map(|it| it.1.amount).sum::<i64>() + amount
        };
        if money.amount > 0 || parts.iter().map(|it| it.1).sum::<i64>() != money.amount || !parts.iter().all(is_covered)
        {
            return false;
        }
        for part in parts {
            self.count(number, *part);
        }
        self.change(number, |it| it.status = Status::Refund);
        true
    }
}
