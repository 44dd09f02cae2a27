//! Tracks the outbox messages that a destination has not received: those to retry, and those that failed for good.
//!
//! `OutboxCursor::set_aside` is the list of failed messages that older releases (log level 2) wrote.

use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_core::stored;

use super::{OutboxCursor, OutboxTopic};
use crate::sale::Sale;

/// A leader takes no further entries from the outbox while a destination has this many messages to retry.
pub const RETRYING_MAX: usize = 5_000;
/// The most failed messages that a destination lists. Further ones are only counted.
pub(crate) const FAILED_MAX: usize = 10_000;
/// The longest cause, in bytes.
pub const CAUSE_MAX: usize = 160;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UndeliveredMessage {
    /// The position of its outbox entry, counted from 1.
    pub sequence: u32,
    /// The sequence number of the destination's preceding message. Every attempt repeats it.
    pub previous: u32,
    pub order: Option<OrderId>,
    pub attempts: u32,
    /// The earliest time of the next attempt, Unix milliseconds.
    pub due_ms: u64,
    /// The last error, without personal data.
    pub cause: Arc<String>,
}

stored!(UndeliveredMessage: sequence previous order attempts due_ms cause);

impl OutboxCursor {
    /// Returns the number of messages that have failed permanently.
    pub fn failed_count(&self) -> u32 {
        let listed = self.set_aside.len().saturating_add(self.failed.len());
        self.failed_unlisted.saturating_add(listed as u32)
    }

    /// Returns the number of the oldest outbox entry that may still be sent, counted from 0.
    pub fn oldest_waiting(&self) -> u32 {
        self.retrying.first().map_or(self.next, |message| message.sequence.saturating_sub(1))
    }

    pub(crate) fn retry(&mut self, message: UndeliveredMessage) {
        // Allow twice the limit, because staff may fill the list while the leader still has messages in flight.
        if self.retrying.len() < 2 * RETRYING_MAX {
            insert(&mut self.retrying, message);
        } else {
            self.fail(message);
        }
    }

    pub(crate) fn fail(&mut self, message: UndeliveredMessage) {
        if self.failed.len() < FAILED_MAX {
            insert(&mut self.failed, message);
        } else {
            self.failed_unlisted = self.failed_unlisted.saturating_add(1);
        }
    }

    /// Removes a message from the retry list, and returns whether it was there.
    pub(crate) fn end_retries(&mut self, sequence: u32) -> bool {
        remove(&mut self.retrying, sequence)
    }

    /// Removes a message from every list.
    pub(crate) fn forget(&mut self, sequence: u32) {
        self.end_retries(sequence);
        remove(&mut self.failed, sequence);
        self.set_aside.retain(|listed| *listed != sequence);
    }

    pub(crate) fn forget_failed(&mut self) {
        (self.set_aside, self.failed, self.failed_unlisted) = Default::default();
    }
}

fn insert(list: &mut Vec<UndeliveredMessage>, message: UndeliveredMessage) {
    remove(list, message.sequence);
    let at = list.partition_point(|listed| listed.sequence < message.sequence);
    list.insert(at, message);
}

fn remove(list: &mut Vec<UndeliveredMessage>, sequence: u32) -> bool {
    list.binary_search_by_key(&sequence, |listed| listed.sequence).map(|at| list.remove(at)).is_ok()
}

impl Sale {
    pub fn position(&self, destination: &str) -> Option<&OutboxCursor> {
        self.after_sale_header().positions.iter().find(|it| it.destination == destination)
    }

    /// Returns a destination's failed messages. Those from log level 2 have no cause.
    pub fn failed_messages(&self, position: &OutboxCursor) -> Vec<UndeliveredMessage> {
        let order = |sequence: u32| {
            let entry = self.outbox_entry(sequence.checked_sub(1)?)?;
            match entry.topic {
                OutboxTopic::Reminder | OutboxTopic::Posting => None,
                _ => self.nth_order(entry.subject),
            }
        };
        let legacy = position.set_aside.iter().map(|sequence| UndeliveredMessage {
            sequence: *sequence,
            order: order(*sequence),
            attempts: 1,
            ..UndeliveredMessage::default()
        });
        legacy.chain(position.failed.iter().cloned()).collect()
    }

    /// Returns a message that has failed or is being retried.
    pub fn undelivered(&self, position: &OutboxCursor, sequence: u32) -> Option<UndeliveredMessage> {
        let failed = self.failed_messages(position);
        position.retrying.iter().chain(&failed).find(|message| message.sequence == sequence).cloned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overflowing_messages_are_counted_as_failed() {
        let mut position = OutboxCursor::default();
        // 10,000 messages fill the retry list, 10,000 fill the failed list, and 7 are only counted.
        for sequence in 1..=20_007 {
            position.retry(UndeliveredMessage { sequence, ..UndeliveredMessage::default() });
        }
        assert_eq!((position.failed.len(), position.failed_count()), (FAILED_MAX, 10_007));
    }
}
