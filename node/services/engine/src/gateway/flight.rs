//! One delivery attempt of a batch of calls. An [`InFlightBatch`] keeps the records so that they can be retried.
//!
//! Three outcomes are retried, with a short backoff, until the deadline:
//! - NO_LEADER: the attempt had no effect, so a retry is like a first attempt.
//! - A pending rejection: the sale is reserving a shared promo code, and gives up after two seconds of silence.
//! - Unknown: the attempt may still be applied. A retry is safe because the sale returns the same outcome for the same
//!   idempotency key. However, a failure or KEY_EXPIRED for the retry says nothing about the earlier attempt. In those
//!   cases, and when time runs out, the caller gets "unknown".
//!
//! BUSY is otherwise not retried: under overload, the caller must back off.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use onsale_actors::calls::{AnswerReceiver, CallIds, Calls};
use onsale_actors::codec::answer;
use onsale_actors::codec::record::{self, Records};
use onsale_auth::bugs::{Bug, planted};
use onsale_core::ids::{ChannelId, SaleId};
use onsale_domain::command::MetricCategory;
use onsale_map::NodeId;
use tokio::time::Instant;

use super::Gateway;
use super::commands::{Commands, Outcome, Tally};
use super::metrics::{BusyCause, EntryPoint};
use super::slow::SlowBatch;
use crate::answers::{BUSY, CallOutcome, NO_LEADER, PackedAnswer, iter_packed};
use crate::trace::{AttemptSpan, CallSpan};

const BACKOFF_MIN: Duration = Duration::from_millis(20);
/// A call learns of a new leader at most this late.
const BACKOFF_MAX: Duration = Duration::from_millis(100);

pub struct InFlightBatch {
    gateway: Gateway,
    sale: SaleId,
    records: Buffer,
    call_ids: CallIds,
    commands: Commands,
    /// The partner's sales channel, or `None` for operators' calls.
    channel: Option<ChannelId>,
    /// Whether the link to the leader was full for this attempt.
    link_full: AtomicBool,
    deadline: Instant,
    /// When the gateway accepted the calls, before the first attempt.
    started: Instant,
    answers: Arc<dyn AnswerReceiver>,
    attempt: u32,
    /// Whether an earlier attempt may still be applied.
    uncertain: bool,
    /// The trace spans of this attempt, if the calls are traced.
    span: Option<Box<AttemptSpan>>,
}

/// Records that count towards the gateway's bytes in flight until they are dropped.
struct Buffer {
    records: Bytes,
    /// Only a first attempt counts as a batch in flight. A retry waits for a leader, not for CPU time.
    is_first: bool,
    gateway: Gateway,
}

impl Buffer {
    fn new(records: Bytes, attempt: u32, gateway: &Gateway) -> Buffer {
        let is_first = attempt == 0;
        gateway.inner.bytes_in_flight.fetch_add(records.len(), Ordering::Relaxed);
        gateway.inner.batches_in_flight.fetch_add(usize::from(is_first), Ordering::Relaxed);
        Buffer { records, is_first, gateway: gateway.clone() }
    }
}

impl Drop for Buffer {
    fn drop(&mut self) {
        self.gateway.inner.bytes_in_flight.fetch_sub(self.records.len(), Ordering::Relaxed);
        self.gateway.inner.batches_in_flight.fetch_sub(usize::from(self.is_first), Ordering::Relaxed);
    }
}

enum Verdict {
    /// Forward the answer to the caller unchanged.
    Pass,
    /// The answer covers only this attempt, so the caller gets "unknown".
    Unknown,
    Retry {
        uncertain: bool,
    },
}

impl InFlightBatch {
    pub(crate) fn first_attempt(
        gateway: Gateway,
        sale: SaleId,
        calls: Calls,
        parent: Option<Arc<CallSpan>>,
    ) -> Arc<InFlightBatch> {
        let Calls { records, call_ids, deadline, answers, trace: _ } = calls;
        let span = parent.and_then(|call| call.start_attempt(sale, call_ids.len(), 0));
        let channel = match gateway.entry {
            EntryPoint::Operator => None,
            EntryPoint::Unary | EntryPoint::Session => sales_channel(&records),
        };
        Arc::new(InFlightBatch {
            commands: Commands::new(&records, call_ids.len()),
            channel,
            link_full: AtomicBool::new(false),
            records: Buffer::new(records, 0, &gateway),
            gateway,
            sale,
            call_ids,
            deadline,
            started: Instant::now(),
            answers,
            attempt: 0,
            uncertain: false,
            span,
        })
    }

    pub fn sale(&self) -> SaleId {
        self.sale
    }

    /// Returns the number of calls in each class, in the order of `MetricCategory::ALL`.
    pub fn counts(&self) -> [u32; 4] {
        self.commands.counts()
    }

    /// Attributes this attempt's BUSY answers to a full link in the metrics.
    pub(crate) fn mark_link_full(&self) {
        self.link_full.store(true, Ordering::Relaxed);
    }

    /// Returns the calls to send to the leader, with their answers directed to this batch.
    pub fn calls(self: &Arc<Self>) -> Calls {
        Calls {
            records: self.records.records.clone(),
            call_ids: self.call_ids.clone(),
            deadline: self.deadline,
            answers: self.clone(),
            trace: self.span.as_ref().map(|span| span.traced()),
        }
    }

    pub(crate) fn set_peer(&self, node: NodeId) {
        if let Some(span) = &self.span {
            span.goes_to(node);
        }
    }

    fn backoff(&self) -> Duration {
        (BACKOFF_MIN * (1 << self.attempt.min(8))).min(BACKOFF_MAX)
    }

    fn verdict(&self, answer: PackedAnswer<'_>, time_left: bool) -> Verdict {
        match answer.ending {
            CallOutcome::Rejected if time_left && answer.is_pending() => Verdict::Retry { uncertain: self.uncertain },
            CallOutcome::Rejected if self.uncertain && answer.is_pending() => Verdict::Unknown,
            // `planted` enables a deliberate bug, only in mutation tests.
            CallOutcome::Failed(_) if planted(Bug::DoubtForgotten) && !time_left => Verdict::Pass,
            CallOutcome::Failed(NO_LEADER) if time_left => Verdict::Retry { uncertain: self.uncertain },
            // Returning BUSY would claim that the call had no effect, although an earlier attempt may have been
            // applied. Keep retrying to learn its outcome.
            CallOutcome::Failed(BUSY) if self.uncertain && time_left => Verdict::Retry { uncertain: true },
            CallOutcome::Unknown if time_left => Verdict::Retry { uncertain: true },
            CallOutcome::Failed(_) | CallOutcome::KeyExpired if self.uncertain => Verdict::Unknown,
            CallOutcome::Done
            | CallOutcome::Rejected
            | CallOutcome::Failed(_)
            | CallOutcome::KeyExpired
            | CallOutcome::Unknown => Verdict::Pass,
        }
    }

    /// The slow path, for answers of which some must be retried or replaced.
    fn triage(&self, packed: &[u8]) {
        let time_left = Instant::now() + self.backoff() < self.deadline;
        let mut id_counts: HashMap<u32, u32> = HashMap::with_capacity(self.call_ids.len());
        for call_id in self.call_ids.iter() {
            *id_counts.entry(call_id).or_default() += 1;
        }
        let (mut passed, mut passed_count) = (Vec::new(), 0);
        // The IDs of the calls to retry, each with whether it may already have been applied.
        let mut retries: HashMap<u32, bool> = HashMap::new();
        for answer @ PackedAnswer { call_id, bytes, .. } in iter_packed(packed) {
            match self.verdict(answer, time_left) {
                // Calls that share an ID cannot be distinguished, so they are not retried.
                Verdict::Retry { uncertain } if id_counts.get(&call_id) == Some(&1) => {
                    retries.insert(call_id, uncertain);
                    continue;
                }
                Verdict::Retry { .. } if !self.uncertain => passed.extend_from_slice(bytes),
                Verdict::Retry { .. } | Verdict::Unknown => {
                    answer::put_unknown(call_id, &mut passed);
                }
                Verdict::Pass => passed.extend_from_slice(bytes),
            }
            passed_count += 1;
        }
        if passed_count > 0 {
            let mut tally = Tally::default();
            for answer in iter_packed(&passed) {
                tally.add(self.command_class(answer.call_id), answer.ending);
            }
            self.deliver(passed.into(), passed_count, &tally);
        }
        // `uncertain` applies to a whole batch, so certain and uncertain calls are retried separately.
        for uncertain in [false, true] {
            self.retry(uncertain, |call_id| retries.get(&call_id) == Some(&uncertain));
        }
    }

    /// Retries the selected calls, in their original order.
    fn retry(&self, uncertain: bool, is_selected: impl Fn(u32) -> bool) {
        let mut records = BytesMut::new();
        let mut call_ids = Vec::new();
        for (record, call_id) in Records::new(&self.records.records).zip(self.call_ids.iter()) {
            if is_selected(call_id) {
                records.extend_from_slice(record);
                call_ids.push(call_id);
            }
        }
        if call_ids.is_empty() {
            return;
        }
        #[cfg(feature = "bugs")]
        if planted(Bug::SentAgainUnderNewKey) {
            onsale_actors::bugs::rekey(&mut records, self.attempt + 1);
        }
        self.gateway.inner.metrics.observe_retry(call_ids.len());
        let call = self.span.as_ref().map(|span| Arc::clone(span.call()));
        let mut batch = InFlightBatch {
            gateway: self.gateway.clone(),
            sale: self.sale,
            commands: Commands::new(&records, call_ids.len()),
            channel: self.channel,
            link_full: AtomicBool::new(false),
            records: Buffer::new(records.freeze(), self.attempt + 1, &self.gateway),
            call_ids: call_ids.into_iter().collect(),
            deadline: self.deadline,
            started: self.started,
            answers: self.answers.clone(),
            attempt: self.attempt + 1,
            uncertain,
            span: None,
        };
        let backoff = self.backoff();
        // There is one task per batch, so `Config::calls_max` bounds their number.
        tokio::spawn(async move {
            tokio::time::sleep(backoff).await;
            batch.span = call.and_then(|call| call.start_attempt(batch.sale, batch.call_ids.len(), batch.attempt));
            batch.gateway.clone().dispatch(Arc::new(batch));
        });
    }

    fn command_class(&self, call_id: u32) -> MetricCategory {
        self.commands.find(&self.call_ids, call_id)
    }

    /// Counts failed and unknown outcomes in the metrics. Consecutive calls with the same class and reason are recorded
    /// together, because most batches have only one.
    fn count_undecided(&self, packed: &[u8]) {
        let mut run: Option<(MetricCategory, Option<u16>)> = None;
        let mut calls = 0;
        for answer in iter_packed(packed) {
            let failure = match answer.ending {
                CallOutcome::Done | CallOutcome::Rejected | CallOutcome::KeyExpired => continue,
                CallOutcome::Failed(reason) => Some(reason),
                CallOutcome::Unknown => None,
            };
            let current = (self.command_class(answer.call_id), failure);
            if let Some(before) = run.replace(current)
                && before != current
            {
                self.record_run(before, calls);
                calls = 0;
            }
            calls += 1;
        }
        if let Some(last) = run {
            self.record_run(last, calls);
        }
    }

    fn record_run(&self, (command, failure): (MetricCategory, Option<u16>), calls: u32) {
        let metrics = &self.gateway.inner.metrics;
        metrics.observe_undecided(self.gateway.entry, command, failure, calls);
        // Every BUSY that the caller gets counts, including one from a remote leader.
        if failure == Some(BUSY) {
            let cause = if self.link_full.load(Ordering::Relaxed) { BusyCause::Link } else { BusyCause::Owner };
            metrics.observe_busy(cause, calls as usize);
        }
    }

    fn deliver(&self, packed: Bytes, count: u32, tally: &Tally) {
        if tally.for_outcome(Outcome::Undecided) > 0 {
            self.count_undecided(&packed);
        }
        let took = self.started.elapsed();
        self.gateway.finish(self.channel, count, tally, took);
        let inner = &self.gateway.inner;
        if self.gateway.entry == EntryPoint::Session && inner.slow.is_slow(took) {
            let span = self.span.as_ref();
            inner.slow.log(SlowBatch {
                event: self.sale,
                calls: count,
                attempt: self.attempt,
                took,
                trace_id: span.map(|span| span.call().trace_id()),
            });
        }
        self.answers.answer(packed, count);
    }
}

fn sales_channel(records: &[u8]) -> Option<ChannelId> {
    let (header, _) = record::split(Records::new(records).next()?)?;
    Some(header.channel)
}

impl AnswerReceiver for InFlightBatch {
    fn answer(&self, packed: Bytes, count: u32) {
        if let Some(span) = &self.span {
            span.answered();
        }
        // Assume that time is left. Only the slow path needs to check the deadline.
        let time_left = true;
        let (mut all_pass, mut tally) = (true, Tally::default());
        for answer in iter_packed(&packed) {
            all_pass &= matches!(self.verdict(answer, time_left), Verdict::Pass);
            tally.add(self.command_class(answer.call_id), answer.ending);
        }
        if all_pass {
            self.deliver(packed, count, &tally);
        } else {
            self.triage(&packed);
        }
    }

    fn is_abandoned(&self) -> bool {
        self.answers.is_abandoned()
    }
}
