//! `RewindPost`: redelivers notifications to a destination from outbox position `next` on, with the same message IDs.
//! If `next` is not behind the current position, the destination's failed messages are dismissed instead.

use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::orders::outbox::OutboxCursor;
use crate::sale::Sale;
use crate::sale::after_sale::AfterSaleHeader;

impl Sale {
    pub(crate) fn rewind_post(&mut self, destination: &str, next: u32) -> CommandResult {
        let position = self.after_sale.header.position_mut(destination)?;
        if next < position.next {
            // The later messages will be sent again, so drop them from the failure and retry lists. `set_aside` is the
            // failure list of older releases.
            (position.next, position.previous) = (next, 0);
            position.set_aside.retain(|sequence| *sequence <= next);
            position.retrying.retain(|message| message.sequence <= next);
            let listed = position.failed.len();
            position.failed.retain(|message| message.sequence <= next);
            // Failures that overflowed the list are newer than the listed ones, so they are resent too.
            if position.failed.len() < listed || next == 0 {
                position.failed_unlisted = 0;
            }
        } else {
            position.forget_failed();
        }
        success()
    }
}

impl AfterSaleHeader {
    pub(crate) fn position_mut(&mut self, destination: &str) -> Result<&mut OutboxCursor, Rejection> {
        let found = self.positions.iter_mut().find(|it| it.destination == destination);
        found.ok_or(Rejection::UnknownDestination)
    }
}
