//! `RecordDelivery`: advances a destination's position in the outbox, before log level 3. It is ignored unless the
//! position is still `from`, so a deposed leader's report cannot undo a rewind.

use onsale_core::stored;

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

/// The most refused messages that are listed. The oldest are kept, because rewinding to them also resends the rest.
const SET_ASIDE_MAX: usize = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Delivery {
    pub destination: String,
    /// How often the sale had been reset in test mode. A report from before a reset is ignored.
    pub resets: u32,
    pub from: u32,
    /// The new values of the destination's `OutboxCursor`.
    pub next: u32,
    pub previous: u32,
    /// The sequence numbers of the messages that the destination refused.
    pub set_aside: Vec<u32>,
}

stored!(Delivery: destination resets from next previous set_aside);

impl Sale {
    pub(crate) fn record_delivery(&mut self, delivery: &Delivery) -> CommandResult {
        let is_valid =
            delivery.resets == self.reset_count() && (delivery.from..=self.outbox_len()).contains(&delivery.next);
        let position = self.after_sale.header.position_mut(&delivery.destination)?;
        if is_valid && position.next == delivery.from {
            (position.next, position.previous) = (delivery.next, delivery.previous);
            position.set_aside.extend(&delivery.set_aside);
            position.set_aside.truncate(SET_ASIDE_MAX);
        }
        success()
    }
}
