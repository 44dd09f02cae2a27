//! Tracks which caller sent each command of a batch, and returns the answers to them.

use std::sync::Arc;

use onsale_core::outcome::{Done, Outcome};
use onsale_core::price::Price;
use onsale_proto::channel::v1::Payment;
use tokio::time::Instant;

use crate::calls::{AnswerReceiver, CallIds, Calls};
use crate::codec::answer::{DecidedAt, FailureReason, put_failed, put_outcome, put_payment, put_priced, put_unknown};
use crate::codec::record::Records;

/// One caller's consecutive commands in a batch.
pub(crate) struct Caller {
    pub call_ids: CallIds,
    pub deadline: Instant,
    /// `None` once answered.
    answers: Option<Arc<dyn AnswerReceiver>>,
}

/// The size of an answer with one run of seats.
const ANSWER_LEN: usize = 42;

impl Caller {
    pub fn new(answers: Arc<dyn AnswerReceiver>, call_ids: CallIds, deadline: Instant) -> Caller {
        Caller { call_ids, deadline, answers: Some(answers) }
    }

    /// Reads the call IDs and the receiver's reference count, only to load them into the CPU cache.
    pub(crate) fn prefetch(&self) {
        std::hint::black_box((self.call_ids.get(0), self.answers.as_ref().map(Arc::strong_count)));
    }

    pub fn answer_unknown(&mut self) {
        self.answer_all(put_unknown);
    }

    pub(crate) fn answer_failed(&mut self, reason: FailureReason, retry_after_ms: u32) {
        self.answer_all(|call_id, out| put_failed(call_id, reason, retry_after_ms, out));
    }

    fn answer_all(&mut self, put: impl Fn(u32, &mut Vec<u8>)) {
        let Some(answers) = self.answers.take() else {
            return;
        };
        let mut packed = Vec::with_capacity(self.call_ids.len() * ANSWER_LEN);
        self.call_ids.iter().for_each(|call_id| put(call_id, &mut packed));
        if !self.call_ids.is_empty() {
            answers.answer(packed.into(), self.call_ids.len() as u32);
        }
    }
}

impl Drop for Caller {
    /// Guarantees that every call is answered, whatever happens to its batch.
    fn drop(&mut self) {
        self.answer_unknown();
    }
}

/// Answers calls that were not put into a batch.
pub(crate) fn fail_calls(calls: Calls, reason: FailureReason, retry_after_ms: u32) {
    Caller::new(calls.answers, calls.call_ids, calls.deadline).answer_failed(reason, retry_after_ms);
}

/// Collects a batch's outcomes in order, and sends each caller's answers as soon as they are complete.
pub(crate) struct Responder {
    callers: std::vec::IntoIter<Caller>,
    current: Option<Caller>,
    answered: usize,
    packed: Vec<u8>,
}

impl Responder {
    pub fn new(callers: Vec<Caller>) -> Responder {
        let mut responder = Responder { callers: callers.into_iter(), current: None, answered: 0, packed: Vec::new() };
        responder.advance();
        responder
    }

    /// Returns whether any caller on this node is still waiting for this batch.
    pub(crate) fn has_callers(&self) -> bool {
        self.current.is_some()
    }

    fn advance(&mut self) {
        self.current = self.callers.find(|it| !it.call_ids.is_empty());
        self.answered = 0;
        let calls = self.current.as_ref().map_or(0, |it| it.call_ids.len());
        self.packed = Vec::with_capacity(calls * ANSWER_LEN);
    }

    pub fn put(&mut self, at: DecidedAt, outcome: &Outcome) {
        self.put_with(|call_id, packed| put_outcome(call_id, at, outcome, packed));
    }

    pub(crate) fn put_priced(&mut self, log_index: u64, done: &Done, price: &Price) {
        self.put_with(|call_id, packed| put_priced(call_id, log_index, done, price, packed));
    }

    /// Like `put`, with the order's payment status.
    pub(crate) fn put_payment(&mut self, log_index: u64, done: &Done, payment: &Payment) {
        self.put_with(|call_id, packed| put_payment(call_id, log_index, done, payment, packed));
    }

    pub fn put_failed(&mut self, reason: FailureReason) {
        self.put_with(|call_id, packed| put_failed(call_id, reason, 0, packed));
    }

    fn put_with(&mut self, put: impl FnOnce(u32, &mut Vec<u8>)) {
        let Some(caller) = &mut self.current else {
            return;
        };
        if let Some(call_id) = caller.call_ids.get(self.answered) {
            put(call_id, &mut self.packed);
        }
        self.answered += 1;
        if self.answered == caller.call_ids.len() {
            if let Some(answers) = caller.answers.take() {
                answers.answer(std::mem::take(&mut self.packed).into(), self.answered as u32);
            }
            self.advance();
        }
    }
}

/// Splits `calls` into its first `count` commands and the rest.
pub(crate) fn split_calls(mut calls: Calls, count: usize) -> (Calls, Calls) {
    let front = Records::new(&calls.records).take(count);
    let len: usize = front.map(<[u8]>::len).sum();
    let rest = Calls {
        records: calls.records.split_off(len),
        call_ids: calls.call_ids.split_off(count),
        deadline: calls.deadline,
        answers: Arc::clone(&calls.answers),
        trace: calls.trace.clone(),
    };
    (calls, rest)
}
