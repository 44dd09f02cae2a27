//! Prefetches the memory that the next commands need, by reading it early so that the cache misses overlap.
//!
//! The values are discarded; `black_box` only stops the compiler from removing the reads. The sale's `prefetch*`
//! methods do the same for its own tables. `Owner` is the sale actor's state, and a *delivery* is the sale's share of a
//! committed log entry.

use std::collections::VecDeque;
use std::hint::black_box;
use std::sync::atomic::Ordering::Relaxed;

use onsale_core::ids::SeatRef;
use onsale_domain::Sale;

use super::handle::Shared;
use super::message::{Delivery, DeliveryBody, Message};
use super::owner::{Owner, State};
use super::responder::Caller;
use crate::codec::record::{self, Records};

/// Commands that are prefetched together. A longer delivery is prefetched while it is applied.
pub(super) const PREFETCH_BATCH: u32 = 32;
const CACHE_LINE_BYTES: usize = 64;

impl Shared {
    /// Prefetches what a delivery updates. Its atomic operations would otherwise take their cache misses one by one.
    pub(crate) fn prefetch(&self) {
        self.mailbox.prefetch();
        black_box((self.delivered.load(Relaxed), self.watchers.load(Relaxed)));
        black_box((self.is_listed.load(Relaxed), self.delivered_index.load(Relaxed)));
    }
}

impl Owner {
    /// Prefetches the fields that the actor reads each time it wakes.
    pub(super) fn prefetch(&self) {
        black_box((self.term, self.is_fenced, self.applied_index, self.context.proposer));
        black_box((self.stalled.is_some(), self.waiting.len(), self.changes.len()));
        black_box(self.in_flight.next_callers().len());
        if let State::Live { sale, .. } = &self.state {
            black_box((sale.level(), sale.feed_end(), sale.next_deadline_ms(), sale.available_admissions()));
            black_box((sale.vault().header().erasures, sale.sale_closes_ms()));
            black_box(sale.policy().entry.rules.is_empty());
        }
    }

    /// Prefetches for the short deliveries at the front of the queue, and returns how many messages that covers.
    pub(super) fn prefetch_for(&self, queue: &VecDeque<Message>) -> usize {
        let State::Live { sale, journal } = &self.state else {
            return 0;
        };
        let (mut messages, mut commands) = (0, 0_u32);
        for (count, records) in queue.iter().map_while(commands_of) {
            commands = commands.saturating_add(count);
            if commands > PREFETCH_BATCH {
                break;
            }
            messages += 1;
            for byte in records.iter().step_by(CACHE_LINE_BYTES) {
                black_box(*byte);
            }
        }
        if messages > 0 {
            let callers = self.in_flight.next_callers();
            callers.iter().for_each(Caller::prefetch);
            sale.prefetch();
            journal.prefetch();
            self.change_log.prefetch();
            let deliveries = queue.range(..messages).filter_map(commands_of);
            let records = deliveries.flat_map(|(_, records)| Records::new(records));
            prefetch_next(sale, records);
        }
        messages
    }
}

fn commands_of(message: &Message) -> Option<(u32, &[u8])> {
    match message {
        Message::Deliver(Delivery { body: DeliveryBody::Commands { count, records }, .. }) => {
            Some((*count, &records[..]))
        }
        _ => None,
    }
}

/// Reads the next records first and touches the sale afterwards, so that nothing stands between the cache misses.
pub(super) fn prefetch_next<'a>(sale: &Sale, records: impl Iterator<Item = &'a [u8]>) {
    let mut upcoming = [None; PREFETCH_BATCH as usize];
    let mut seats = [SeatRef::default(); PREFETCH_BATCH as usize];
    let (mut count, mut chosen) = (0, 0);
    for (slot, bytes) in upcoming.iter_mut().zip(records) {
        *slot = record::prefetch_hint(bytes);
        count += 1;
        if let Some(seat) = record::chosen_seat(bytes) {
            seats[chosen] = seat;
            chosen += 1;
        }
    }
    sale.prefetch_for(&upcoming[..count]);
    sale.prefetch_seats(&seats[..chosen]);
}
