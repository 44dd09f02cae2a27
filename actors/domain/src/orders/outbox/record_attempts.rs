//! `RecordAttempts`: records the results of a leader's delivery attempts to one destination. It replaces
//! `RecordDelivery` from log level 3 on. Both are ignored unless the destination's outbox position is still `from`.

use onsale_core::stored;

use crate::command::service::{CommandResult, check_len, success};
use crate::orders::outbox::{CAUSE_MAX, OutboxEntry, UndeliveredMessage};
use crate::sale::Sale;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Attempts {
    pub destination: String,
    /// How often the sale had been reset in test mode. A report from before a reset is ignored.
    pub resets: u32,
    pub from: u32,
    /// The new values of the destination's `OutboxCursor`. Messages before `next` are finished unless listed here.
    pub next: u32,
    pub previous: u32,
    /// The sequence numbers of listed messages that were delivered or are no longer needed.
    pub finished: Vec<u32>,
    pub retrying: Vec<UndeliveredMessage>,
    pub failed: Vec<UndeliveredMessage>,
    /// The sequence numbers of the messages that the destination accepted, and its bit in `OutboxEntry::delivered`.
    pub delivered: Vec<u32>,
    pub channel: u8,
}

stored!(Attempts: destination resets from next previous finished retrying failed; added 62: delivered channel);

impl Sale {
    pub(crate) fn record_attempts(&mut self, attempts: &Attempts) -> CommandResult {
        let retrying = attempts.retrying.iter().map(|message| (message, false));
        let messages = retrying.chain(attempts.failed.iter().map(|message| (message, true)));
        for (message, _) in messages.clone() {
            check_len(message.cause.len(), CAUSE_MAX)?;
        }
        let is_valid =
            attempts.resets == self.reset_count() && (attempts.from..=self.outbox_len()).contains(&attempts.next);
        let position = self.after_sale.header.position_mut(&attempts.destination)?;
        if !is_valid || position.next != attempts.from {
            return success();
        }

        (position.next, position.previous) = (attempts.next, attempts.previous);
        for (message, has_failed) in messages {
            let is_new = attempts.from < message.sequence && message.sequence <= attempts.next;
            // Staff may have dismissed the message during the attempt.
            if !position.end_retries(message.sequence) && !is_new {
                continue;
            }
            if has_failed {
                position.fail(message.clone());
            } else {
                position.retry(message.clone());
            }
        }
        for sequence in &attempts.finished {
            position.forget(*sequence);
        }
        for index in attempts.delivered.iter().filter_map(|it| it.checked_sub(1)) {
            if let Some(entry) = self.after_sale.outbox.get_mut(index as usize) {
                entry.delivered |= attempts.channel & OutboxEntry::CHANNELS;
            }
        }
        success()
    }
}
