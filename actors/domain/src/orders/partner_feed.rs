//! Records and reads an event's part of a partner's *feed*: the stream of new and changed orders, refunds and scans.
//!
//! The feed stores only references. Each is a tagged word with an order's number, followed by `FeedTag::Argument`
//! words.

use onsale_core::check_in::Scan;
use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::orders::{FeedTag, OrderCursor};
use onsale_core::ticket::TicketNumber;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::event::schedule::Schedule;
use crate::sale::Sale;
use crate::sale::after_sale::Reversal;
use crate::sale::parts::{OrderBook, OrderEditor, OrderTerms};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Update<'a> {
    Order(OrderId, OrderUpdate<'a>),
    DateChange(Schedule),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OrderUpdate<'a> {
    Placed,
    Changed,
    Refund { index: u32, reversal: &'a Reversal },
    Scan { place: u16, scan: &'a Scan },
    ScanUndone { place: u16, id: u64, gate: &'a str },
}

/// Returns 28 bits that identify a scan among its ticket's. An index would shift when an offline scan is inserted.
fn scan_hash(id: u64, gate: &str) -> u32 {
    (xxh3_64_with_seed(gate.as_bytes(), id) >> 36) as u32
}

impl Sale {
    /// Returns the cursor after everything that has happened.
    #[inline]
    pub fn feed_end(&self) -> OrderCursor {
        self.orders.feed_end()
    }

    /// Returns whether the feed has no change after a cursor, other than new orders and check-ins.
    pub fn has_only_scans_after(&self, cursor: OrderCursor) -> bool {
        self.orders.feed().has_only_scans_from(cursor.changed)
    }

    /// Takes one step towards `end`, through new orders first. Returns the next cursor, and the update if it concerns
    /// the partner. Returns `None` at the end.
    pub fn step_feed(
        &self,
        partner: PartnerId,
        cursor: OrderCursor,
        end: OrderCursor,
    ) -> Option<(OrderCursor, Option<Update<'_>>)> {
        let mut next = cursor;
        let update = if cursor.placed < end.placed {
            next.placed = cursor.placed.saturating_add(1);
            self.order_book()
                .nth_order_of(partner, cursor.placed)
                .map(|order| Update::Order(order, OrderUpdate::Placed))
        } else if cursor.changed < end.changed {
            next.changed = cursor.changed.saturating_add(1);
            self.order_terms().feed_update_at(partner, cursor.changed)
        } else {
            return None;
        };
        Some((next, update))
    }

    /// Announces the refunds and scans of a reinstated order. Those that the feed already has keep their IDs.
    pub fn feed_reinstated(&mut self, id: OrderId, places: impl Iterator<Item = u16>) {
        let Some(order) = self.orders.number_of(id) else {
            return;
        };
        for reversal in 0..self.reversals(id).len() as u32 {
            self.edit_orders().feed_refund(id, reversal);
        }
        for place in places {
            let ticket = TicketNumber { order, place };
            let record = self.ticket_record(ticket).cloned().unwrap_or_default();
            for (scan, gate) in &record.undone {
                self.edit_orders().feed_scan(FeedTag::ScanUndone, ticket, *scan, gate);
            }
            for scan in &record.scans {
                self.edit_orders().feed_scan(FeedTag::Scan, ticket, scan.id, &scan.gate);
            }
        }
    }

    pub fn feed_date_change(&mut self, moves: u32) {
        if let Some(newest) = self.orders_placed().checked_sub(1) {
            self.edit_orders().feed_words(FeedTag::DateChange, newest, &[moves]);
        }
    }
}

impl OrderBook<'_> {
    fn nth_order_of(self, partner: PartnerId, number: u32) -> Option<OrderId> {
        let order = self.orders.nth(number)?;
        (self.orders.get(order)?.partner == partner).then_some(order)
    }
}

impl<'a> OrderTerms<'a> {
    /// A scan that was undone and a date that has changed again give `None`, because a later update replaces them.
    fn feed_update_at(self, partner: PartnerId, at: u32) -> Option<Update<'a>> {
        let feed = self.book.orders.feed();
        let (tag, number) = feed.word(at)?;
        let argument = |offset| feed.word(at.checked_add(offset)?).map(|(_, value)| value);
        let ticket = || {
            let place = u16::try_from(argument(1)?).ok()?;
            let record = self.book.ticket_records.get(TicketNumber { order: number, place })?;
            Some((place, record, argument(2)?))
        };
        let update = match tag {
            FeedTag::Argument => return None,
            FeedTag::DateChange => {
                let schedule = self.calendar.header.schedule?;
                let is_relevant = argument(1)? == schedule.moves
                    && (0..=number).any(|it| self.book.nth_order_of(partner, it).is_some());
                return is_relevant.then_some(Update::DateChange(schedule));
            }
            FeedTag::Changed => OrderUpdate::Changed,
            FeedTag::Refund => {
                let index = argument(1)?;
                let reversal = self.book.reversals(self.book.orders.nth(number)?).get(index as usize)?;
                OrderUpdate::Refund { index, reversal }
            }
            FeedTag::Scan => {
                let (place, record, hash) = ticket()?;
                let scan = record.scans.iter().find(|it| scan_hash(it.id, &it.gate) == hash);
                let scan = scan.filter(|it| it.used_valid_code())?;
                OrderUpdate::Scan { place, scan }
            }
            FeedTag::ScanUndone => {
                let (place, record, hash) = ticket()?;
                let (id, gate) = record.undone.iter().find(|(id, gate)| scan_hash(*id, gate) == hash)?;
                OrderUpdate::ScanUndone { place, id: *id, gate }
            }
        };
        Some(Update::Order(self.book.nth_order_of(partner, number)?, update))
    }
}

impl OrderEditor<'_> {
    pub(crate) fn feed_refund(&mut self, order: OrderId, reversal: u32) {
        if let Some(number) = self.orders.number_of(order) {
            self.feed_words(FeedTag::Refund, number, &[reversal]);
        }
    }

    pub(crate) fn feed_scan(&mut self, tag: FeedTag, ticket: TicketNumber, id: u64, gate: &str) {
        self.feed_words(tag, ticket.order, &[ticket.place.into(), scan_hash(id, gate)]);
    }

    fn feed_words(&mut self, tag: FeedTag, order: u32, arguments: &[u32]) {
        if Feature::PartnerFeed.is_active_at(self.level) {
            self.orders.note_word(tag, order);
            for argument in arguments {
                self.orders.note_word(FeedTag::Argument, *argument);
            }
        }
    }
}
