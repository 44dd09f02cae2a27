//! Decides which calls an overloaded sale refuses: when its queue is full, and when their turn comes.
//!
//! - A full queue still takes payments and confirmations, up to a quarter of its size.
//! - A call that would not be committed by its deadline is refused, because its caller would only learn "unknown".
//! - *New work*, which is holds and joins, is refused if its caller has gone. Behind a long queue it is also refused
//!   after half of its time, which leaves the other half to payments and confirmations.
//!
//! Nothing is reordered, because a session's confirmation may depend on the hold before it. These calls were never
//! proposed, so their answer is a definite BUSY. Each sale judges only its own queue.

use std::sync::atomic::Ordering;
use std::time::Duration;

use onsale_domain::command::{CommandKind, MetricCategory};
use tokio::time::Instant;

use super::owner::Owner;
use super::responder::Caller;
use crate::calls::Calls;
use crate::codec::answer::FailureReason;
use crate::codec::record::{self, Records};

/// Calls that have waited less are proposed unchecked, so an idle sale refuses nothing, whatever it has measured.
const WAIT_MIN: Duration = Duration::from_millis(50);
const RETRY_MS: u32 = 250;

#[derive(Default)]
pub(super) struct Backlog {
    /// When this round's first calls were taken from the mailbox.
    round_at: Option<Instant>,
    /// How long the latest commits took, newest first.
    commits_ms: [u64; 3],
}

impl Backlog {
    /// Returns the arrival time of calls in this round. It reads the clock once a round.
    pub fn arrival(&mut self) -> Instant {
        *self.round_at.get_or_insert_with(Instant::now)
    }

    pub fn finish_round(&mut self) {
        self.round_at = None;
    }

    pub fn record_commit(&mut self, took_ms: u64) {
        let [newest, second, _] = self.commits_ms;
        self.commits_ms = [took_ms, newest, second];
    }

    /// Returns the time that a call needs once it is proposed: twice that of the fastest recent commit, so that a
    /// single pause does not count.
    fn time_needed(&self) -> Duration {
        2 * Duration::from_millis(self.commits_ms.into_iter().min().unwrap_or(0))
    }
}

impl Owner {
    /// Answers the calls that should not be proposed, and returns the others.
    pub(super) fn refuse_late(&self, calls: Calls, arrived: Instant, now: Instant) -> Option<Calls> {
        let waited = now.duration_since(arrived);
        if waited < WAIT_MIN {
            return Some(calls);
        }
        let left = calls.deadline.duration_since(now);
        let is_long = self.shared.queued.load(Ordering::Relaxed) > self.context.config.batch_commands;
        if left < self.backlog.time_needed() {
            self.refuse_busy(calls, |_| true)
        } else if (is_long && waited > left) || calls.answers.is_abandoned() {
            self.refuse_busy(calls, is_new_work)
        } else {
            Some(calls)
        }
    }

    #[cold]
    fn refuse_busy(&self, calls: Calls, is_refused: fn(&[u8]) -> bool) -> Option<Calls> {
        let (mut records, mut kept, mut refused) = (Vec::new(), Vec::new(), Vec::new());
        for (call_id, bytes) in calls.call_ids.iter().zip(Records::new(&calls.records)) {
            if is_refused(bytes) {
                refused.push(call_id);
            } else {
                kept.push(call_id);
                records.extend_from_slice(bytes);
            }
        }
        if refused.is_empty() {
            return Some(calls);
        }
        self.leave_queue(refused.len());
        let mut caller = Caller::new(calls.answers.clone(), refused.into_iter().collect(), calls.deadline);
        caller.answer_failed(FailureReason::Busy, RETRY_MS);
        if kept.is_empty() {
            return None;
        }
        Some(Calls { records: records.into(), call_ids: kept.into_iter().collect(), ..calls })
    }
}

/// Returns whether these calls may fill a queue beyond `queued_max`, up to `queued`. A batch with new work may not, and
/// is refused whole, because its confirmations may depend on its holds.
#[cold]
pub(super) fn fits_reserve(calls: &Calls, queued: usize, queued_max: usize) -> bool {
    queued - queued_max <= queued_max / 4
        && Records::new(&calls.records).any(|bytes| category(bytes) == Some(MetricCategory::Checkout))
        && !Records::new(&calls.records).any(is_new_work)
}

fn is_new_work(bytes: &[u8]) -> bool {
    matches!(category(bytes), Some(MetricCategory::Hold | MetricCategory::Join))
}

fn category(bytes: &[u8]) -> Option<MetricCategory> {
    CommandKind::from_number(record::kind_number(bytes)).map(|kind| kind.about().load)
}
