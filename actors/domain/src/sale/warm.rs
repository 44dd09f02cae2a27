//! Touches the memory that commands will need, so that cache misses overlap instead of following one another.
//! Only speed depends on it: nothing here changes the sale.

use crate::ids::{BuyerId, HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef};
use crate::sale::Sale;
use crate::warm::Lines;

/// Shorter batches skip the second pass: they have few cache misses to overlap.
const SECOND_PASS_MIN: usize = 16;

/// A command that is about to be applied, as far as its first bytes say.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Upcoming {
    pub partner: PartnerId,
    pub key: IdempotencyKey,
    pub touches: Touches,
}

/// The ids that a command will look up beside its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Touches {
    Unknown,
    NewHold(HoldId, BuyerId),
    NewOrder(HoldId, OrderId),
}

impl Sale {
    /// Touches what every command needs. Pays once a batch for a sale that sells now and then.
    pub fn warm(&self) {
        self.memory.warm();
        self.seating.warm();
        self.orders.warm();
    }

    /// Touches the places in the sale's tables that these commands will look at. Pays for a large sale, whose tables
    /// do not fit into the caches.
    pub fn warm_for(&self, commands: &[Option<Upcoming>]) {
        Lines::warm(|lines| self.name_lines(commands, lines));
        if commands.len() >= SECOND_PASS_MIN {
            self.warm_holds(commands);
        }
    }

    /// Touches the holds themselves, which can be found only once their index is at hand.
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

    /// Touches the rows of up to 32 seats that buyers have chosen. Seats that do not exist are ignored.
    pub fn warm_seats(&self, seats: &[SeatRef]) {
        self.seating.warm_seats(seats);
    }

    fn name_lines<'a>(&'a self, commands: &[Option<Upcoming>], lines: &mut Lines<'a>) {
        for command in commands.iter().flatten() {
            self.memory.warm_key(command.partner, command.key, lines);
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
