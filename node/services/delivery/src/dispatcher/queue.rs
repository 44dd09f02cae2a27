//! Decides which of an event's messages a destination gets next, and how to react to a failure. It does no I/O.
//!
//! The sale stores each destination's position in the outbox. Undelivered messages before that position are *listed* in
//! its retry list. Each message names the `previous` one, so that a receiver can detect gaps.
//!
//! An error often does not say whether the message or the destination is at fault. The queue then pauses, and *probes*
//! with messages of other orders. If a probe is accepted, the message was at fault and gets its own backoff.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_domain::orders::outbox::{Attempts, OutboxCursor, RETRYING_MAX, UndeliveredMessage};
use onsale_post::DeliveryError;

/// The most new messages in the queue, and the most listed ones in a progress record. Both together fit into 64 KiB.
pub const BATCH_MAX: usize = 128;
const PAUSE_MS_MIN: u64 = 500;
const RETRY_MS_MIN: u64 = 2_000;
const BACKOFF_MS_MAX: u64 = 300_000;
/// A recipient that is deferred this often, which takes about a day, has failed.
const ATTEMPTS_MAX: u32 = 300;
/// A webhook that its receiver rejects this often, which takes three days, has failed.
const REJECTIONS_MAX: u32 = 872;
const PROBES_MAX: u32 = 4;

/// How readily a message may overtake an earlier one of another order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reordering {
    /// The receiver needs strict order. Only a message that it rejects is overtaken.
    Never,
    /// Only after repeated failures, because the receiver may rely on `previous`.
    LastResort,
    Free,
}

pub enum Outcome {
    Delivered,
    /// There is nothing to send any more, for example after an erasure.
    Obsolete,
    /// This node held the message back, which says nothing about it or the destination.
    Cancelled,
    Undelivered(DeliveryError),
}

/// One attempt to send a message.
#[derive(Clone, Copy, Debug)]
pub struct Job {
    pub sequence: u32,
    pub previous: u32,
    pub is_probe: bool,
    /// The value of `Queue::responses` when the attempt began.
    responses: u64,
}

pub struct Queue {
    reordering: Reordering,
    connections: usize,
    items: BTreeMap<u32, Item>,
    /// The destination's position as recorded in the sale.
    recorded: u32,
    /// The number of outbox entries that have been examined, and the last message among them.
    scanned: u32,
    previous: u32,
    sending: usize,
    /// The number of attempts that have shown the destination to work.
    responses: u64,
    /// The end of a pause that the destination asked for.
    quiet_until_ms: u64,
    outage: Option<Outage>,
}

#[derive(Default)]
struct Item {
    message: UndeliveredMessage,
    state: State,
    /// Whether it has changed since progress was last recorded.
    is_changed: bool,
    is_superseded: bool,
    is_delivered: bool,
    /// The failures since the destination last worked, and the cause of the last.
    failures: u32,
    error: String,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum State {
    #[default]
    Waiting,
    Sending,
    Finished,
    Failed,
}

/// A period in which the destination seems to be down. Sending pauses, for twice as long each time.
#[derive(Default)]
struct Outage {
    pauses: u32,
    until_ms: u64,
    /// The probes that this pause allows, and the messages that have failed in it.
    probes: u32,
    tried: Vec<u32>,
}

impl Queue {
    pub fn new(position: &OutboxCursor, reordering: Reordering, connections: usize) -> Queue {
        Queue {
            reordering,
            connections: if reordering == Reordering::Never { 1 } else { connections },
            items: BTreeMap::new(),
            recorded: position.next,
            scanned: position.next,
            previous: position.previous,
            sending: 0,
            responses: 0,
            quiet_until_ms: 0,
            outage: None,
        }
    }

    pub fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// A finished message stays until `take_progress` has reported it.
    pub fn contains(&self, sequence: u32) -> bool {
        self.items.contains_key(&sequence)
    }

    pub fn recorded(&self) -> u32 {
        self.recorded
    }

    pub fn scanned(&self) -> u32 {
        self.scanned
    }

    /// Returns how many more messages `extend` accepts.
    pub fn capacity(&self) -> usize {
        // Two limits apply: one on the messages beyond the recorded position, and one on all messages, because each of
        // them could end up in the sale's retry list.
        let new = self.items.range(self.recorded + 1..).count();
        (BATCH_MAX.saturating_sub(new)).min(RETRYING_MAX.saturating_sub(self.items.len()))
    }

    /// Returns whether a connection is idle because no message is ready.
    pub(crate) fn is_starved(&self, now_ms: u64) -> bool {
        self.outage.is_none() && self.sending < self.connections && self.ready(now_ms).next().is_none()
    }

    /// Adopts the sale's retry list, which staff may have edited. An edit ends a pause.
    pub(super) fn sync_retries(&mut self, retrying: Vec<UndeliveredMessage>) {
        let is_busy = |item: &Item| item.is_changed || item.state == State::Sending;
        let before = self.items.len();
        // Forget the messages that have left the sale's list, unless they are new, in flight or not yet recorded.
        self.items.retain(|sequence, item| {
            *sequence > self.recorded
                || is_busy(item)
                || retrying.binary_search_by_key(sequence, |it| it.sequence).is_ok()
        });
        let mut is_edited = self.items.len() < before;
        for message in retrying {
            let item = self.items.entry(message.sequence).or_default();
            if !is_busy(item) {
                // A sequence number of 0 means that the item was just created, because staff have asked for a resend.
                is_edited |= item.message.due_ms != message.due_ms || item.message.sequence == 0;
                item.message = message;
            }
        }
        if is_edited && let Some(outage) = &mut self.outage {
            outage.until_ms = 0;
        }
    }

    /// Adds the messages among the outbox entries up to `scanned`.
    pub fn extend(&mut self, messages: &[(u32, Option<OrderId>)], scanned: u32, now_ms: u64) {
        // If every waiting message has failed, the pause may be their fault, so new messages end it. The old ones still
        // go first, in case the destination has recovered.
        if !messages.is_empty()
            && self.ready(now_ms).all(|item| item.failures > 0)
            && let Some(outage) = self.outage.as_mut().filter(|outage| outage.probes > 0)
        {
            outage.until_ms = 0;
        }
        for &(sequence, order) in messages {
            self.items.entry(sequence).or_default().message = UndeliveredMessage {
                sequence,
                order,
                previous: std::mem::replace(&mut self.previous, sequence),
                ..UndeliveredMessage::default()
            };
        }
        self.scanned = scanned;
    }

    /// Ends every message's backoff, because the server that deferred them has been replaced.
    pub(crate) fn end_backoffs(&mut self, now_ms: u64) {
        for item in self.items.values_mut().filter(|it| it.state == State::Waiting && it.message.due_ms > now_ms) {
            (item.message.due_ms, item.is_changed) = (now_ms, true);
        }
    }

    /// Returns whether `take_progress` has changes left to report.
    pub(crate) fn has_changes(&self) -> bool {
        self.items.values().any(|item| item.is_changed)
    }

    /// Drops a listed message that a newer one replaces.
    pub(crate) fn supersede(&mut self, sequence: u32) {
        let item = self.items.entry(sequence).or_default();
        item.is_superseded = true;
        if item.state != State::Sending {
            item.end(State::Finished);
        }
    }

    /// Returns the message to attempt now, if any.
    pub fn next(&self, now_ms: u64) -> Option<Job> {
        let limit = if self.outage.is_some() { 1 } else { self.connections };
        if self.sending >= limit || now_ms < self.quiet_until_ms {
            return None;
        }
        let pause = self.outage.as_ref().filter(|it| now_ms < it.until_ms);
        // During a pause, send only probes: the untried message with the fewest failures, while probes are left.
        let item = match pause {
            None => self.ready(now_ms).next()?,
            // `tried` also has the message that began the pause, so `>` allows exactly `probes` further attempts.
            Some(pause) if pause.tried.len() > pause.probes as usize => return None,
            Some(pause) => (self.ready(now_ms))
                .filter(|item| !pause.tried.contains(&item.message.sequence))
                .min_by_key(|item| item.failures)?,
        };
        Some(Job {
            sequence: item.message.sequence,
            previous: item.message.previous,
            is_probe: pause.is_some(),
            responses: self.responses,
        })
    }

    pub fn begin(&mut self, job: Job) {
        self.sending += 1;
        self.item(job).state = State::Sending;
    }

    /// Ends an attempt. Returns whether the destination works, if the attempt shows that.
    pub fn finish(&mut self, job: Job, outcome: Outcome, now_ms: u64) -> Option<bool> {
        self.sending -= 1;
        let reorders_freely = self.reordering == Reordering::Free;
        let item = self.item(job);
        item.state = State::Waiting;
        match outcome {
            Outcome::Delivered => {
                item.is_delivered = true;
                item.end(State::Finished);
            }
            Outcome::Obsolete => {
                item.end(State::Finished);
                self.unlink(job);
                return None;
            }
            Outcome::Cancelled | Outcome::Undelivered(_) if item.is_superseded => {
                item.end(State::Finished);
                return None;
            }
            Outcome::Cancelled => return None,
            // A receiver may refuse a probe only because it is out of order.
            Outcome::Undelivered(DeliveryError::Refused(reason)) if reorders_freely || !job.is_probe => {
                item.defer(reason.to_string(), now_ms);
                item.end(State::Failed);
            }
            Outcome::Undelivered(DeliveryError::Deferred { why, after }) if reorders_freely => {
                let delay_ms = after.unwrap_or_default().as_millis() as u64;
                item.defer(why.to_string(), now_ms + delay_ms);
                if item.message.attempts >= ATTEMPTS_MAX {
                    item.end(State::Failed);
                }
            }
            // Without retry lists, no other email can show whose fault a refusal is, and waiting would block them all.
            Outcome::Undelivered(error @ DeliveryError::Deferred { .. })
                if error.smtp_failure().is_some_and(|it| it.is_permanent()) =>
            {
                item.defer(error.reason(), now_ms);
                item.end(State::Failed);
            }
            Outcome::Undelivered(error) => return self.finish_ambiguous(job, error, now_ms),
        }
        // The destination works, so any outage is over. The earlier messages that failed during it were at fault
        // themselves, and get their own backoff.
        self.responses += 1;
        if self.outage.take().is_some() {
            for (sequence, item) in &mut self.items {
                let has_failed = std::mem::take(&mut item.failures) > 0;
                if has_failed && item.state == State::Waiting && *sequence < job.sequence {
                    item.defer(item.error.clone(), now_ms);
                }
            }
        }
        Some(true)
    }

    /// Handles a failure that may be the message's or the destination's.
    fn finish_ambiguous(&mut self, job: Job, error: DeliveryError, now_ms: u64) -> Option<bool> {
        let (reason, is_rejection) = (error.reason(), error.is_rejection());
        let (after, blames_message) = match error {
            DeliveryError::Refused(_) => (None, true),
            DeliveryError::Deferred { after, .. } => (after, true),
            DeliveryError::Later { after, .. } => (after, error.http_status() == Some(500)),
        };
        let retry_at_ms = after.map_or(0, |after| now_ms + after.as_millis() as u64);
        self.quiet_until_ms = self.quiet_until_ms.max(retry_at_ms);
        if let Some(pause) = self.outage.as_mut().filter(|it| now_ms < it.until_ms) {
            pause.tried.push(job.sequence);
        }
        let others_succeed = self.responses > job.responses;
        let is_deferred = |item: &Item| item.message.attempts > 0 && item.is_open();
        let is_out_of_order = self.items.values().any(is_deferred);
        let can_expire = self.reordering == Reordering::Free;
        let item = self.item(job);
        // Blame the message if the destination has answered others meanwhile, or if it was blamed before.
        if others_succeed || item.message.attempts > 0 {
            item.defer(reason, now_ms);
            // An outage must not use up the message's own attempts.
            if can_expire {
                item.message.attempts = item.message.attempts.min(ATTEMPTS_MAX / 2);
            } else if is_rejection && item.message.attempts >= REJECTIONS_MAX {
                item.end(State::Failed);
            }
            return None;
        }
        // Otherwise suspect the destination, and start a pause unless one is under way.
        (item.failures, item.error) = (item.failures + 1, reason);
        let failures = item.failures;
        let outage = self.outage.get_or_insert_default();
        if job.is_probe || now_ms < outage.until_ms {
            return None;
        }
        // A probe overtakes this message. A receiver that may rely on the order is probed only if the order is already
        // broken, or after repeated failures, and never if it has asked for a delay.
        outage.probes = match self.reordering {
            Reordering::Free => PROBES_MAX,
            Reordering::Never if !is_rejection => 0,
            _ if after.is_some() => 0,
            _ if is_out_of_order || blames_message && failures >= 3 => PROBES_MAX,
            Reordering::Never => 0,
            // Without evidence against the message, allow a single probe per pause, from the sixth failure on.
            Reordering::LastResort => u32::from(failures >= 6),
        };
        outage.until_ms = now_ms + backoff_ms(PAUSE_MS_MIN, outage.pauses);
        (outage.pauses, outage.tried) = (outage.pauses + 1, vec![job.sequence]);
        if outage.probes > 0 {
            // Listing the message shows it to staff, and keeps the rest of its order from filling the queue.
            let item = self.item(job);
            (item.message.cause, item.is_changed) = (Arc::new(item.error.clone()), true);
            item.message.due_ms = now_ms;
        }
        Some(false)
    }

    /// Returns the progress since the last call and treats it as recorded. The caller adds the destination and reset
    /// count.
    pub(crate) fn take_progress(&mut self) -> Option<Attempts> {
        let (next, previous) = self.frontier();
        let from = std::mem::replace(&mut self.recorded, next);
        let mut progress = Attempts { from, next, previous, ..Attempts::default() };
        let mut listed = 0;
        self.items.retain(|&sequence, item| {
            let is_listed = sequence <= from;
            // Leave for later the messages beyond the new position, and the listed ones that are unchanged or do not
            // fit into this record. Report the others, and keep only those that are still to be sent.
            if sequence > next || is_listed && (!item.is_changed || listed == BATCH_MAX) {
                return true;
            }
            listed += usize::from(is_listed);
            item.is_changed = false;
            progress.delivered.extend(item.is_delivered.then_some(sequence));
            match item.state {
                State::Waiting | State::Sending => progress.retrying.push(item.message.clone()),
                State::Failed => progress.failed.push(item.message.clone()),
                State::Finished => progress.finished.extend(is_listed.then_some(sequence)),
            }
            item.is_open()
        });
        (next > from || listed > 0).then_some(progress)
    }

    /// Returns the next position to record, and the message before it. The position passes the last attempted message,
    /// and any following ones that wait behind an earlier message of their order.
    fn frontier(&self) -> (u32, u32) {
        let changed = self.items.iter().rfind(|(_, item)| item.is_changed);
        let passed = changed.map_or(0, |(sequence, _)| *sequence).max(self.recorded);
        let open = self.items.range(..=passed).filter(|(_, it)| it.is_open());
        let blocked: HashSet<OrderId> = open.filter_map(|(_, item)| item.message.order).collect();
        let mut later = self.items.range(passed + 1..).map(|(_, it)| &it.message);
        let first = later.find(|it| it.order.is_none_or(|order| !blocked.contains(&order)));
        first.map_or((self.scanned, self.previous), |first| (first.sequence - 1, first.previous))
    }

    /// Returns the messages that are due and the oldest of their order.
    fn ready(&self, now_ms: u64) -> impl Iterator<Item = &Item> {
        let mut orders = HashSet::with_capacity_and_hasher(BATCH_MAX, foldhash::fast::RandomState::default());
        self.items.values().filter(move |item| {
            item.is_open()
                && item.message.order.is_none_or(|order| orders.insert(order))
                && item.state == State::Waiting
                && item.message.due_ms <= now_ms
        })
    }

    /// Keeps a message that is never sent out of the chain of `previous`.
    fn unlink(&mut self, job: Job) {
        let links = self.items.values_mut().map(|it| &mut it.message.previous);
        for link in links.chain([&mut self.previous]) {
            if *link == job.sequence {
                *link = job.previous;
            }
        }
    }

    fn item(&mut self, job: Job) -> &mut Item {
        self.items.entry(job.sequence).or_default()
    }
}

impl Item {
    fn is_open(&self) -> bool {
        matches!(self.state, State::Waiting | State::Sending)
    }

    fn end(&mut self, state: State) {
        (self.state, self.is_changed) = (state, true);
    }

    fn defer(&mut self, cause: String, from_ms: u64) {
        self.message.due_ms = from_ms + backoff_ms(RETRY_MS_MIN, self.message.attempts);
        self.message.attempts += 1;
        (self.message.cause, self.is_changed) = (Arc::new(cause), true);
    }
}

/// Doubles a delay, up to five minutes. Limiting the shift to 16 prevents overflow.
fn backoff_ms(first_ms: u64, doublings: u32) -> u64 {
    BACKOFF_MS_MAX.min(first_ms << doublings.min(16))
}

#[cfg(test)]
mod tests;
