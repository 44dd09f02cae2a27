//! Prefetches the memory that a batch of commands will need, so that their CPU cache misses overlap. This affects only
//! speed, and never changes the sale.

use onsale_core::collections::prefetch::CacheLines;
use onsale_core::ids::{BuyerId, HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef};

use crate::sale::Sale;
use crate::sale::parts::OrderBook;

/// Shorter batches skip the second pass: they have few cache misses to overlap.
const SECOND_PASS_MIN: usize = 16;

/// The header of a command that is about to be applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PrefetchHint {
    pub partner: PartnerId,
    pub key: IdempotencyKey,
    pub touches: PrefetchIds,
}

/// The IDs that a command will look up, besides its idempotency key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PrefetchIds {
    Unknown,
    NewHold(HoldId, BuyerId),
    NewOrder(HoldId, OrderId),
}

impl Sale {
    /// Prefetches the state that every command needs. Calling it once per batch helps a sale with little traffic.
    pub fn prefetch(&self) {
        self.idempotency.prefetch();
        self.seating.prefetch();
        self.orders.prefetch();
    }

    /// Prefetches the table slots that these commands will read. This helps a large sale, whose tables do not fit in
    /// the CPU caches.
    pub fn prefetch_for(&self, commands: &[Option<PrefetchHint>]) {
        CacheLines::prefetch(|lines| self.collect_lines(commands, lines));
        if commands.len() >= SECOND_PASS_MIN {
            self.order_book().prefetch_hold_records(commands);
        }
    }

    /// Prefetches the rows of up to 32 chosen seats, ignoring seats that do not exist.
    pub fn prefetch_seats(&self, seats: &[SeatRef]) {
        self.seating.prefetch_seats(seats);
    }

    fn collect_lines<'a>(&'a self, commands: &[Option<PrefetchHint>], lines: &mut CacheLines<'a>) {
        for command in commands.iter().flatten() {
            self.idempotency.prefetch_key(command.partner, command.key, lines);
            if let Some(prices) = self.orders.prices()
                && let PrefetchIds::NewHold(hold, _) | PrefetchIds::NewOrder(hold, _) = command.touches
            {
                prices.prefetch_hold(hold, lines);
            }
            match command.touches {
                PrefetchIds::Unknown => {}
                PrefetchIds::NewHold(hold, buyer) => {
                    self.seating.prefetch_hold(hold, lines);
                    self.seating.prefetch_buyer(command.partner, buyer, lines);
                }
                PrefetchIds::NewOrder(hold, order) => {
                    self.seating.prefetch_hold(hold, lines);
                    self.orders.prefetch_order(order, lines);
                }
            }
        }
    }
}

impl OrderBook<'_> {
    /// Prefetches the holds themselves. This is a second pass, because finding them needs the index slots from the
    /// first.
    fn prefetch_hold_records(self, commands: &[Option<PrefetchHint>]) {
        let touches = commands.iter().flatten().map(|command| command.touches);
        let new_holds = touches.clone().filter(|it| matches!(it, PrefetchIds::NewHold(..))).count();
        self.seating.prefetch_holds_to_sell(touches.filter_map(|it| match it {
            PrefetchIds::NewOrder(hold, _) => Some(hold),
            PrefetchIds::Unknown | PrefetchIds::NewHold(..) => None,
        }));
        self.seating.prefetch_new_holds(new_holds);
        if let Some(prices) = self.orders.prices() {
            prices.prefetch_new_holds(new_holds);
        }
    }
}
