//! Prefetches the memory that a batch of commands will need, so that their CPU cache misses overlap. This affects only
//! speed, and never changes the sale.

use crate::ids::{BuyerId, HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef};
use crate::sale::Sale;
use crate::warm::CacheLines;

/// Shorter batches skip the second pass: they have few cache misses to overlap.
const SECOND_PASS_MIN: usize = 16;

/// The header of a command that is about to be applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Upcoming {
    pub partner: PartnerId,
    pub key: IdempotencyKey,
    pub touches: Touches,
}

/// The IDs that a command will look up, besides its idempotency key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Touches {
    Unknown,
    NewHold(HoldId, BuyerId),
    NewOrder(HoldId, OrderId),
}

impl Sale {
    /// Prefetches the state that every command needs. Calling it once per batch helps a sale with little traffic.
    pub fn warm(&self) {
        self.idempotency.warm();
        self.seating.warm();
        self.orders.warm();
    }

    /// Prefetches the table slots that these commands will read. This helps a large sale, whose tables do not fit in
    /// the CPU caches.
    pub fn warm_for(&self, commands: &[Option<Upcoming>]) {
        CacheLines::warm(|lines| self.collect_lines(commands, lines));
        if commands.len() >= SECOND_PASS_MIN {
            self.warm_holds(commands);
        }
    }

    /// Prefetches the holds themselves. This is a second pass, because finding them needs the index slots from the
    /// first.
    fn warm_holds(&self, commands: &[Option<Upcoming>]) {
        let touches = commands.iter().flatten().map(|command| command.touches);
        let new = touches
            .clone()
            .filter(|it| matches!(it, Touches::NewHold(..)))
            .count();
        self.seating.warm_sales(touches.filter_map(|it| match it {
            Touches::NewOrder(hold, _) => Some(hold),
            Touches::Unknown | Touches::NewHold(..) => None,
        }));
        self.seating.warm_new_holds(new);
        if let Some(prices) = self.orders.prices() {
            prices.warm_new_holds(new);
        }
    }

    /// Prefetches the rows of up to 32 chosen seats, ignoring seats that do not exist.
    pub fn warm_seats(&self, seats: &[SeatRef]) {
        self.seating.warm_seats(seats);
    }

    fn collect_lines<'a>(&'a self, commands: &[Option<Upcoming>], lines: &mut CacheLines<'a>) {
        for command in commands.iter().flatten() {
            self.idempotency
                .warm_key(command.partner, command.key, lines);
            if let Some(prices) = self.orders.prices()
                && let Touches::NewHold(hold, _) | Touches::NewOrder(hold, _) = command.touches
            {
                prices.warm_hold(hold, lines);
            }
            match command.touches {
                Touches::Unknown => {}
                Touches::NewHold(hold, buyer) => {
                    self.seating.warm_hold(hold, lines);
                    self.seating.warm_buyer(command.partner, buyer, lines);
                }
                Touches::NewOrder(hold, order) => {
                    self.seating.warm_hold(hold, lines);
                    self.orders.warm_order(order, lines);
                }
            }
        }
    }
}
