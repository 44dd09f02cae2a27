//! The *book* of an organiser's bank accounts: every statement line (*booking*) that concerns tickets, and its orders.
//!
//! Recognising a booking takes heuristics, which stay out of the log. A node reads the bookings that could be the same,
//! decides, and writes its result on condition that the book's version is unchanged.

mod debits;
mod event;
mod reopen_transfer;
mod texts;
mod write_bookings;

use std::collections::BTreeSet;
use std::sync::Arc;

pub use event::GetTransfers;
use onsale_core::collections::{ChunkedSet, ChunkedVec};
use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::Money;
use onsale_core::price::sum;
use onsale_core::rejection::Rejection;
use onsale_core::stored;
use onsale_core::stored::Stored;
use onsale_core::violation::InvariantReporter;
pub use texts::Texts;

use crate::command::Message;
use crate::orders::vault::Vault;
use crate::sale::Sale;
use crate::sale::organiser::{Organiser, Query};

/// The book has changed since the command was prepared.
pub const CHANGED: Rejection = Rejection::ReferenceInUse;
pub const AMOUNT_MAX: i64 = 1_000_000_000_000;
const BOOKING_BYTES_MAX: usize = 16_000;

pub type EventOrder = (SaleId, OrderId);

#[derive(Clone, Debug, Default)]
pub struct Book {
    version: u64,
    /// By number, each with the log time of its last change.
    pub(crate) bookings: ChunkedVec<(u64, Arc<Booking>)>,
    /// This and the following fields are derived.
    by_key: ChunkedSet<(u64, u32)>,
    /// The open bookings, with debits first.
    open: ChunkedSet<(bool, u32)>,
    open_count: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Booking {
    pub number: u32,
    /// Identifies it to staff. Unlike the number, it cannot mean another booking after a restore.
    pub id: u128,
    /// The organiser's IBAN, if it is known.
    pub account: String,
    /// Days since 1970.
    pub day: i64,
    /// Negative for a debit.
    pub money: Money,
    /// One for each layout in which it was seen. A manual entry has none.
    pub sources: Vec<Source>,
    /// The orders that its text names or resembles.
    pub orders: Vec<EventOrder>,
    pub shares: Vec<Share>,
    pub status: Status,
    /// The idempotency key of the last decision about it.
    pub decision: u128,
}

/// A booking as one file shows it. IDs and texts are comparable only within a layout.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Source {
    pub layout: u64,
    /// A digest of the file and the position in it.
    pub row: u64,
    pub bank_id: String,
    /// A digest of the text.
    pub text: u32,
    /// A Bloom filter of its words.
    pub words: u64,
}

/// The part of a booking that belongs to one order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Share {
    pub order: EventOrder,
    /// The order counts each name once.
    pub name: String,
    pub amount: i64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Status {
    /// The money beyond its shares waits for a decision.
    Open {
        reason: Reason,
    },
    #[default]
    Recorded,
    /// A debit for refunds that the event has already recorded.
    Refund,
    /// A credit that never counted, or its reversal.
    Cancelled,
    /// A manual entry whose share has passed to the bank's own booking.
    Replaced,
    PaidBack,
    Dismissed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    NoMatch,
    Similar,
    Ambiguous,
    /// It may be money that is already in the book.
    Duplicate,
    /// The bank marked it as reversed or returned.
    Returned,
    /// An unmarked debit, which is a reversal or a refund.
    Debit,
    /// The upload was limited to another event.
    OtherEvent,
    /// The order could not take it.
    Refused,
}

/// What bookings are looked up by.
pub enum Key {
    Id { id: u128 },
    Row { row: u64 },
    BankId { id: String },
    Order { order: EventOrder },
    Day { day: i64, money: Money },
    Text { day: i64, money: Money, text: u32 },
}

stored!(Booking: number id account day money sources orders shares status decision);
stored!(Source: layout row bank_id text words);
stored!(Share: order name amount);
stored!(Status: 1 Open { reason }, 2 Recorded, 3 Refund, 4 Cancelled, 5 Replaced, 6 PaidBack, 7 Dismissed);
stored!(Reason: 1 NoMatch, 2 Similar, 3 Ambiguous, 4 Duplicate, 5 Returned, 6 Debit, 7 OtherEvent, 8 Refused);
stored!(Key: 1 Id { id }, 2 Row { row }, 3 BankId { id }, 4 Order { order }, 5 Day { day money },
    6 Text { day money text });

impl Key {
    pub fn digest(&self) -> u64 {
        xxhash_rust::xxh3::xxh3_64(&self.to_bytes())
    }
}

impl Booking {
    /// Returns why it waits for a decision, if it does.
    pub fn reason(&self) -> Option<Reason> {
        match self.status {
            Status::Open { reason } => Some(reason),
            _ => None,
        }
    }

    pub fn unassigned(&self) -> i64 {
        self.money.amount.saturating_sub(sum(self.shares.iter().map(|it| it.amount)))
    }

    pub fn all_orders(&self) -> impl Iterator<Item = EventOrder> {
        self.shares.iter().map(|it| it.order).chain(self.orders.iter().copied())
    }

    pub fn keys(&self) -> BTreeSet<u64> {
        let (day, money) = (self.day, self.money);
        let mut keys = vec![Key::Id { id: self.id }, Key::Day { day, money }];
        keys.extend(self.all_orders().map(|order| Key::Order { order }));
        for source in &self.sources {
            let (row, text, id) = (source.row, source.text, source.bank_id.clone());
            keys.extend([Key::Row { row }, Key::Text { day, money, text }]);
            keys.extend((!id.is_empty()).then_some(Key::BankId { id }));
        }
        keys.iter().map(Key::digest).collect()
    }

    pub fn is_valid(&self) -> bool {
        let sign = self.money.amount.signum();
        let fits = |amount: i64| (1..=AMOUNT_MAX).contains(&amount.saturating_mul(sign));
        let is_event = |id: SaleId| id != crate::protocol::DIRECTORY && !id.is_organiser();
        let adds_up = match self.status {
            Status::Recorded | Status::Refund => self.unassigned() == 0,
            Status::Cancelled | Status::Replaced => self.shares.is_empty(),
            Status::Open { .. } | Status::PaidBack | Status::Dismissed => fits(self.unassigned()),
        };
        adds_up
            && fits(self.money.amount)
            && self.shares.iter().all(|it| fits(it.amount) && is_event(it.order.0))
            && self.to_bytes().len() <= BOOKING_BYTES_MAX
    }

    /// Returns the shares that events have to count.
    pub fn counted_shares(&self) -> &[Share] {
        if self.status == Status::Refund { &[] } else { &self.shares }
    }
}

impl Book {
    pub fn version(&self) -> u64 {
        self.version
    }

    pub fn count(&self) -> u32 {
        self.bookings.len() as u32
    }

    pub fn get(&self, number: u32) -> Option<&Arc<Booking>> {
        self.bookings.get(number as usize).map(|(_, booking)| booking)
    }

    fn numbers_with(&self, key: u64) -> impl Iterator<Item = u32> {
        self.by_key.range((key, 0)..=(key, u32::MAX)).map(|(_, number)| number)
    }

    /// Replaces or appends bookings, as one new version.
    pub(crate) fn write(&mut self, bookings: &[Arc<Booking>], now_ms: u64) {
        self.version = self.version.saturating_add(1);
        for booking in bookings {
            let (number, entry) = (booking.number, (now_ms, Arc::clone(booking)));
            if let Some(slot) = self.bookings.get_mut(number as usize) {
                let (_, old) = core::mem::replace(slot, entry);
                for key in old.keys() {
                    self.by_key.remove(&(key, number));
                }
                self.open.remove(&(old.money.amount > 0, number));
                self.open_count = self.open_count.saturating_sub(old.reason().is_some().into());
            } else {
                self.bookings.push(entry);
            }
            for key in booking.keys() {
                self.by_key.insert((key, number));
            }
            if booking.reason().is_some() {
                self.open.insert((booking.money.amount > 0, number));
                self.open_count = self.open_count.saturating_add(1);
            }
        }
    }

    fn with_indexes(version: u64, bookings: ChunkedVec<(u64, Arc<Booking>)>) -> Book {
        let all = || bookings.iter().map(|(_, booking)| booking);
        let keys = all().flat_map(|it| it.keys().into_iter().map(|key| (key, it.number)));
        let open = || all().filter(|it| it.reason().is_some());
        Book {
            version,
            by_key: keys.collect(),
            open: open().map(|it| (it.money.amount > 0, it.number)).collect(),
            open_count: open().count() as u32,
            bookings,
        }
    }

    fn is_valid(&self) -> bool {
        self.bookings.iter().zip(0..).all(|((_, it), number)| it.number == number && it.is_valid())
    }

    pub(crate) fn check(&self, claim: &mut InvariantReporter<'_>) {
        claim("no bank booking is assigned beyond its amount", self.is_valid(), String::new());
        let fresh = Book::with_indexes(0, self.bookings.clone());
        claim(
            "the indexes of the bank book match its bookings",
            (&fresh.by_key, &fresh.open, fresh.open_count) == (&self.by_key, &self.open, self.open_count),
            String::new(),
        );
    }
}

impl PartialEq for Book {
    fn eq(&self, other: &Self) -> bool {
        self.version == other.version && self.bookings.iter().eq(other.bookings.iter())
    }
}

impl Eq for Book {}

impl Stored for Book {
    fn put(&self, out: &mut Vec<u8>) {
        (self.version, Vec::from_iter(self.bookings.iter().cloned())).put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        let (version, bookings): (u64, Vec<_>) = Stored::take(bytes)?;
        Some(Book::with_indexes(version, bookings.into_iter().collect())).filter(Book::is_valid)
    }
}

impl Sale {
    pub(crate) fn send_booking(&mut self, booking: &Booking) {
        let (id, currency) = (booking.id, booking.money.currency);
        let booked_on = u32::try_from(booking.day).ok().filter(|_| self.has(Feature::BookingDays));
        for share in booking.counted_shares().iter().cloned() {
            self.send(share.order.0, Message::BankShare { id, currency, share, booked_on });
        }
    }

    pub(crate) fn restate_bookings(&mut self, since_ms: u64) {
        if let Some(book) = self.organiser().map(|it| Arc::clone(&it.bank)) {
            let recent = || book.bookings.iter().filter(|(at_ms, _)| *at_ms >= since_ms).map(|(_, booking)| booking);
            for booking in recent() {
                self.send_booking(booking);
            }
            for order in book.debited_orders(recent(), self.level) {
                self.send_open_debits(order);
            }
        }
    }

    /// Puts a booking back on the list, because an event could not count its share.
    pub(crate) fn reopen_booking(&mut self, id: u128, share: &Share) {
        let now_ms = self.now_ms;
        let Ok(Organiser { bank, .. }) = self.organiser_mut() else { return };
        let found = bank
            .numbers_with(Key::Id { id }.digest())
            .filter_map(|number| bank.get(number))
            .find(|it| it.counted_shares().contains(share));
        if let Some(mut booking) = found.map(|it| Booking::clone(it)) {
            booking.shares.retain(|it| it != share);
            booking.status = Status::Open { reason: Reason::Refused };
            Arc::make_mut(bank).write(&[Arc::new(booking)], now_ms);
        }
    }

    pub(crate) fn send_open_debits(&mut self, (event, order): EventOrder) {
        if let Some(debits) = self.organiser().map(|it| it.bank.open_debits((event, order))) {
            self.send(event, Message::OpenDebits { order, debits });
        }
    }
}

/// Some bookings, with the version and the size of their book.
#[derive(Clone, Debug, Default)]
pub struct Excerpt {
    pub version: u64,
    pub count: u32,
    pub open_count: u32,
    pub bookings: Vec<Arc<Booking>>,
    /// Those of the open bookings in a list.
    pub texts: Texts,
}

pub enum ReadBook {
    /// The bookings that have one of these digests of a [`Key`].
    Keys { keys: Vec<u64> },
    /// Debits first, and otherwise in the order of arrival.
    Open { skip: u32, limit: u32 },
    /// The latest first.
    All { skip: u32, limit: u32 },
}

stored!(Excerpt: version count open_count bookings texts);
stored!(ReadBook: 1 Keys { keys }, 2 Open { skip limit }, 3 All { skip limit });

impl Query for ReadBook {
    type Output = Excerpt;

    fn run_with_vault(&self, organiser: &Organiser, vault: &Vault) -> Excerpt {
        let mut excerpt = self.run(organiser);
        if !matches!(self, ReadBook::Keys { .. }) {
            let open = excerpt.bookings.iter().filter(|it| it.reason().is_some());
            excerpt.texts = open.filter_map(|it| Some((it.id, Arc::clone(vault.booking_text(it.id)?)))).collect();
        }
        excerpt
    }

    fn run(&self, Organiser { bank, .. }: &Organiser) -> Excerpt {
        let numbers = match *self {
            ReadBook::Keys { ref keys } => {
                Vec::from_iter(BTreeSet::from_iter(keys.iter().flat_map(|key| bank.numbers_with(*key))))
            }
            ReadBook::Open { skip, limit } => {
                bank.open.iter().map(|(_, number)| number).skip(skip as usize).take(limit as usize).collect()
            }
            ReadBook::All { skip, limit } => {
                (0..bank.count().saturating_sub(skip)).rev().take(limit as usize).collect()
            }
        };
        Excerpt {
            texts: Texts::new(),
            version: bank.version,
            count: bank.count(),
            open_count: bank.open_count,
            bookings: numbers.into_iter().filter_map(|it| bank.get(it).cloned()).collect(),
        }
    }
}
