//! What a summary of an event is, and how one finds out what has changed since it was made.
//!
//! A summary is derived from its sale, and is in no log or snapshot. A node keeps it between reports, so that a report
//! reads only what is new.

use std::sync::Arc;

use onsale_core::orders::OrderCursor;
use onsale_core::stored::Stored;
use onsale_domain::Sale;
use onsale_domain::event::clock_offsets::ClockOffsets;
use onsale_domain::money::ledger::{Cause, Posting};

/// An update calls `begin` once, and then `step` until it returns true. The sale keeps selling between the steps.
pub trait Summary: Clone + Send + Sync + 'static {
    /// Finds out what has to be read.
    fn begin(&mut self, sale: &Sale);

    /// Reads about `size` orders, and returns whether the update is over.
    fn step(&mut self, sale: &Sale, size: u32) -> bool;

    /// Estimates the memory that the summary occupies.
    fn size_bytes(&self) -> usize;

    /// Returns whether this summary was made with the same settings as an empty one, and so can be used in its place.
    fn has_settings_of(&self, _empty: &Self) -> bool {
        true
    }
}

/// A summary that is stored with an archived event, because a report needs it for many events at once. Only the
/// build that wrote it reads it, so its encoding may change freely.
pub trait LastingSummary: Summary {
    /// One word, which no other summary has.
    const NAME: &'static str;

    /// Encodes a summary whose update is over.
    fn encode(&self) -> Vec<u8>;

    /// Returns `None` unless the bytes are a summary with the settings of `empty`.
    fn decode(bytes: &[u8], empty: &Self) -> Option<Self>;
}

/// How far a sale's orders and ledger had come at some time.
#[derive(Clone, Default)]
pub(crate) struct Position {
    pub orders: OrderCursor,
    pub postings: u32,
    cancelled: usize,
    /// These two apply to all earlier orders.
    clock_offsets: Arc<ClockOffsets>,
    currency: Option<String>,
}

impl Stored for Position {
    fn put(&self, out: &mut Vec<u8>) {
        let Position { orders: OrderCursor { epoch, placed, changed }, postings, cancelled, clock_offsets, currency } =
            self;
        for number in [epoch, placed, changed, postings] {
            number.put(out);
        }
        (*cancelled as u64).put(out);
        clock_offsets.put(out);
        currency.put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Position> {
        Some(Position {
            orders: OrderCursor { epoch: u32::take(bytes)?, placed: u32::take(bytes)?, changed: u32::take(bytes)? },
            postings: Stored::take(bytes)?,
            cancelled: usize::try_from(u64::take(bytes)?).ok()?,
            clock_offsets: Stored::take(bytes)?,
            currency: Stored::take(bytes)?,
        })
    }
}

impl Position {
    pub fn of(sale: &Sale) -> Position {
        Position {
            orders: sale.feed_end(),
            postings: sale.ledger().postings_len() as u32,
            cancelled: sale.counts().orders_cancelled,
            clock_offsets: Arc::clone(&sale.extensions().clock_offsets),
            currency: sale.price_list().map(|(_, prices)| prices.list.currency.clone()),
        }
    }

    /// Returns whether the sale has only gained orders, postings and check-ins since, and left the earlier orders as
    /// they were. Any sign of another change counts, because a refund or an exchange also changes orders that it does
    /// not name.
    pub fn is_only_extended_in(&self, sale: &Sale) -> bool {
        let now = Position::of(sale);
        let leaves_earlier_orders = |posting: &Posting| match posting.cause {
            Cause::Transfer => true,
            // A printed number counts from 1.
            Cause::Sale | Cause::Referral => sale.printed_number(posting.order) > Some(self.orders.placed),
            _ => false,
        };
        let mut new_postings = (self.postings..now.postings).filter_map(|number| sale.ledger().posting(number));
        now.orders.epoch == self.orders.epoch
            && now.orders.changed >= self.orders.changed
            && sale.has_only_scans_after(self.orders)
            && now.orders.placed >= self.orders.placed
            && now.postings >= self.postings
            && now.cancelled == self.cancelled
            && now.clock_offsets == self.clock_offsets
            && now.currency == self.currency
            && (self.orders.placed == 0 || new_postings.all(leaves_earlier_orders))
    }
}
