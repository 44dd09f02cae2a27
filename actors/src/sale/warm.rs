//! Prefetches the memory that the next commands need. See `Sale::warm`.

use std::collections::VecDeque;
use std::hint::black_box;
use std::sync::atomic::Ordering::Relaxed;

use domain::Sale;
use domain::ids::SeatRef;

use super::answering::Piece;
use super::handle::Shared;
use super::message::{Delivery, DeliveryBody, Message};
use super::owner::{Owner, State};
use crate::codec::record::{self, Records};

/// Commands that are prefetched together. A longer delivery is prefetched while it is applied.
pub(super) const WARMED_AT_ONCE: u32 = 32;
const CACHE_LINE_BYTES: usize = 64;

impl Shared {
    /// Prefetches what a delivery updates. Its atomic operations would otherwise take their cache misses one by one.
    pub fn warm(&self) {
        self.mailbox.warm();
        black_box((self.handed_over.load(Relaxed), self.watchers.load(Relaxed)));
        black_box(self.is_listed.load(Relaxed));
    }
}

impl Owner {
    /// Prefetches what every round reads.
    pub(super) fn warm(&self) {
        black_box((
            self.term,
            self.is_fenced,
            self.applied_index,
            self.around.proposer,
        ));
        black_box((
            self.stalled.is_some(),
            self.waiting.len(),
            self.changes.len(),
        ));
        black_box(self.in_flight.next_callers().len());
        if let State::Live { sale, .. } = &self.state {
            black_box((sale.level(), sale.next_deadline_ms(), sale.free_to_admit()));
            black_box((sale.vault().ledger().erasures, sale.sale_closes_ms()));
            black_box(sale.policy().entry.ways.is_empty());
        }
    }

    /// Prefetches for the short deliveries at the front of the queue, and returns how many messages that covers.
    pub(super) fn warm_for(&self, queue: &VecDeque<Message>) -> usize {
        let State::Live { sale, journal } = &self.state else {
            return 0;
        };
        let (mut messages, mut commands) = (0, 0_u32);
        for (count, records) in queue.iter().map_while(commands_of) {
            commands = commands.saturating_add(count);
            if commands > WARMED_AT_ONCE {
                break;
            }
            messages += 1;
            for byte in records.iter().step_by(CACHE_LINE_BYTES) {
                black_box(*byte);
            }
        }
        if messages > 0 {
            self.in_flight.next_callers().iter().for_each(Piece::warm);
            sale.warm();
            journal.warm();
            self.change_log.warm();
            let deliveries = queue.range(..messages).filter_map(commands_of);
            warm_next(
                sale,
                deliveries.flat_map(|(_, records)| Records::new(records)),
            );
        }
        messages
    }
}

fn commands_of(message: &Message) -> Option<(u32, &[u8])> {
    match message {
        Message::Deliver(Delivery {
            body: DeliveryBody::Commands { count, records },
            ..
        }) => Some((*count, &records[..])),
        _ => None,
    }
}

/// Reads the next records first and touches the sale afterwards, so that nothing stands between the cache misses.
pub(super) fn warm_next<'a>(sale: &Sale, ahead: impl Iterator<Item = &'a [u8]>) {
    let mut upcoming = [None; WARMED_AT_ONCE as usize];
    let mut seats = [SeatRef {
        section: 0,
        seat: 0,
    }; WARMED_AT_ONCE as usize];
    let (mut count, mut chosen) = (0, 0);
    for (place, bytes) in upcoming.iter_mut().zip(ahead) {
        *place = record::upcoming(bytes);
        count += 1;
        if let Some(seat) = record::chosen_seat(bytes) {
            seats[chosen] = seat;
            chosen += 1;
        }
    }
    sale.warm_for(&upcoming[..count]);
    sale.warm_seats(&seats[..chosen]);
}
