//! `NoteShare`: records that a season ticket's first event, which holds the payment, has executed this event's
//! `RefundShare`. `left` is the part of this event's share that remains unrefunded.

use onsale_core::ids::OrderId;

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn note_share(&mut self, order: OrderId, left: i64) -> CommandResult {
        self.change_share(order, |share| share.reported = share.reported.min(left).max(share.left));
        success()
    }
}
