//! Chooses the payment worker's next steps, and decides when a step is repeated.
//!
//! A *step* is work for one order at its payment provider: polling the payment, closing it, or making its
//! refunds. A step is *due* for as long as the sale lists it as pending, and *ready* once its retry delay has passed
//! too. Ready steps are queued in *lanes*, one for each provider and kind of step.
//!
//! About once a second, the worker calls `mark_due_and_check_ready` for every due step, and then `prune_and_queue`.

use std::cell::Cell;
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use onsale_core::ids::OrderId;
use onsale_domain::orders::{PaymentTask, Step};
use onsale_map::CollectMap as _;
use tokio::time::Instant;

use crate::bugs::{Bug, planted};

/// The time between two attempts that the provider has answered.
const INTERVAL: Duration = Duration::from_secs(30);
/// Refunds and debits can stay pending for days, so the interval doubles after this many answers, up to 16 minutes.
const ANSWERS_PER_DOUBLING: u32 = 10;
const DOUBLINGS_MAX: u32 = 5;
/// The maximum number of steps queued in one lane.
const QUEUE_MAX: usize = 1_000;

pub(super) type Key = (OrderId, Step);
pub(super) type LaneName = (String, LaneKind);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum LaneKind {
    Poll,
    Close,
    Refund,
}

pub(super) fn key(due: &PaymentTask) -> Key {
    (due.order(), due.step())
}

/// The history of each step that has been attempted.
#[derive(Default)]
pub(super) struct Schedule(HashMap<Key, Attempts>);

#[derive(Default)]
struct Attempts {
    /// When the last attempt ended, or `None` while one is running.
    last_ended: Option<Instant>,
    /// The number of attempts that the provider has answered.
    answers: u32,
    /// Consecutive attempts without an answer.
    failures: u32,
    /// Whether the step was marked as due since the last pruning. It is a `Cell` because a read-only filter sets it.
    is_due: Cell<bool>,
}

impl Attempts {
    /// Returns the time to wait after the last attempt. An unanswered step is retried sooner, with exponential backoff.
    fn delay(&self) -> Duration {
        match self.failures {
            // A deliberate bug for mutation tests: practically never repeat a step.
            _ if planted(Bug::AskedIsDone) => INTERVAL * 1_000,
            0 => INTERVAL * (1 << (self.answers / ANSWERS_PER_DOUBLING).min(DOUBLINGS_MAX)),
            failures => Duration::from_secs(1 << failures.min(DOUBLINGS_MAX)).min(INTERVAL),
        }
    }
}

impl Schedule {
    /// Notes that a step is still due, and returns whether it may start.
    pub(crate) fn mark_due_and_check_ready(&self, key: Key, now: Instant) -> bool {
        self.0.get(&key).is_none_or(|attempts| {
            attempts.is_due.set(true);
            attempts.last_ended.is_some_and(|at| at + attempts.delay() <= now)
        })
    }

    /// Sorts the ready steps into lanes. The least recently tried come first, so a backlog starves none of them.
    pub(crate) fn prune_and_queue<'a>(
        &mut self,
        ready: &'a [PaymentTask],
        now: Instant,
    ) -> BTreeMap<LaneName, Vec<&'a [PaymentTask]>> {
        // Forget the steps that are no longer due, and clear the marks of the others. A step that is running or has
        // just ended is kept, so that it cannot bypass its delay if it becomes due again.
        self.0.retain(|_, it| it.is_due.take() || it.last_ended.is_none_or(|at| now < at + INTERVAL));
        let mut lanes: BTreeMap<_, Vec<&[PaymentTask]>> = BTreeMap::new();
        // All refunds of one order are one step.
        for step in ready.chunk_by(|a, b| key(a) == key(b)) {
            let kind = match step[0].step() {
                Step::Poll => LaneKind::Poll,
                Step::Close => LaneKind::Close,
                Step::Refund { .. } => LaneKind::Refund,
            };
            lanes.entry((step[0].provider().as_str(), kind)).or_default().push(step);
        }
        let sorted = lanes.into_iter().map(|((provider, kind), mut steps)| {
            steps.sort_by_cached_key(|step| self.0.get(&key(&step[0])).and_then(|it| it.last_ended));
            steps.truncate(QUEUE_MAX);
            ((provider.to_owned(), kind), steps)
        });
        sorted.collect_map()
    }

    pub fn start(&mut self, key: Key) {
        self.0.entry(key).or_default().last_ended = None;
    }

    pub fn end(&mut self, key: Key, is_answered: bool, now: Instant) {
        let attempts = self.0.entry(key).or_default();
        attempts.last_ended = Some(now);
        attempts.answers += u32::from(is_answered);
        attempts.failures = if is_answered { 0 } else { attempts.failures + 1 };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates `payments` pending payments, of which `per_s` can be polled each second. Returns how often each was
    /// polled.
    fn poll_counts(payments: usize, per_s: usize, seconds: u64, is_answered: bool) -> Vec<u32> {
        let (mut schedule, start, mut counts) = (Schedule::default(), Instant::now(), vec![0; payments]);
        for second in 0..seconds {
            let now = start + Duration::from_secs(second);
            let due = (0..payments as u128).map(|order| PaymentTask::Poll {
                order: OrderId(order),
                provider: Default::default(),
                is_over: false,
            });
            let ready: Vec<_> = due.filter(|due| schedule.mark_due_and_check_ready(key(due), now)).collect();
            let lanes = schedule.prune_and_queue(&ready, now);
            for step in lanes.into_values().flatten().take(per_s) {
                let key = key(&step[0]);
                schedule.start(key);
                // A running step is never ready, however long it takes.
                assert!(!schedule.mark_due_and_check_ready(key, now + INTERVAL * 100));
                schedule.end(key, is_answered, now);
                let (order, _) = key;
                counts[order.0 as usize] += 1;
            }
        }
        counts
    }

    #[test]
    fn every_payment_of_a_backlog_gets_its_turn() {
        assert_eq!(poll_counts(1_500, 15, 200, true), [2; 1_500]);
    }

    #[test]
    fn an_unanswered_step_is_repeated_sooner() {
        assert_eq!(poll_counts(1, 1, 29, true), [1]);
        // Unanswered polls run at 0, 2, 6 and 14 seconds.
        assert_eq!(poll_counts(1, 1, 29, false), [4]);
    }

    #[test]
    fn a_step_that_stays_pending_for_a_day_is_repeated_less_often() {
        assert!((100..150).contains(&poll_counts(1, 1, 86_400, true)[0]));
    }
}
