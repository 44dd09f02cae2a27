//! Prefetches the memory that the next commands need. See `Sale::warm`.

use std::collections::VecDeque;
use std::hint::black_box;

use domain::Sale;

use super::message::{Delivery, DeliveryBody, Message};
use super::owner::{Owner, State};
use crate::codec::record::{self, Records};

/// Commands that are prefetched together. A longer delivery is prefetched while it is applied.
pub(super) const WARMED_AT_ONCE: u32 = 32;
const CACHE_LINE_BYTES: usize = 64;

impl Owner {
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
    let mut count = 0;
    for (place, bytes) in upcoming.iter_mut().zip(ahead) {
        *place = record::upcoming(bytes);
        count += 1;
    }
    sale.warm_for(&upcoming[..count]);
}
