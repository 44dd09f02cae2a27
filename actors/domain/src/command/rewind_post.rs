//! `RewindPost`: redelivers notifications to a destination from outbox position `next` on, with the same message IDs.
//! If `next` is not behind the current position, the destination's failed messages are dismissed instead.

use super::service::{SeatsResult, no_seats};
use crate::after_sale::Position;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(super) fn rewind_post(&mut self, destination: &str, next: u32) -> SeatsResult {
        let position = self.position_mut(destination)?;
        if next < position.next {
            (position.next, position.previous) = (next, 0);
            position.set_aside.retain(|sequence| *sequence <= next);
            position.retrying.retain(|message| message.sequence <= next);
            let listed = position.failed.len();
            position.failed.retain(|message| message.sequence <= next);
            if position.failed.len() < listed || next == 0 {
                position.failed_unlisted = 0;
            }
        } else {
            position.forget_failed();
        }
        no_seats()
    }

    pub(super) fn position_mut(&mut self, destination: &str) -> Result<&mut Position, Rejection> {
        let mut positions = self.after_sale.header.positions.iter_mut();
        let found = positions.find(|it| it.destination == destination);
        found.ok_or(Rejection::UnknownDestination)
    }
}
