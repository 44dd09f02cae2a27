//! Generates load over one packed session stream. A single task keeps a slot for each call in flight, and allocates
//! nothing per call.
//!
//! An *operation* is a hold and its confirmation. The *stock* limits how many may start before the event is reset.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::time::Duration;

use anyhow::Context as _;
use bytes::Bytes;
use futures::FutureExt as _;
use tokio::time::Instant;
use tonic::transport::Channel;

use super::Workload;
use super::loadgen::{Operation, TaskState};
use super::workload::SeatRequest;
use crate::load::call::Id;
use crate::load::connect::Bearer;
use crate::load::packed::{Answers, CallHeader, Outcome, Packed, Writer};
use crate::load::session::Stream;

/// One operation: the hold, then its confirmation.
struct Slot {
    operation: Operation,
    started_at: Instant,
    /// The hold's ID, which is also its idempotency key.
    hold: Id,
    /// The order's ID, which is also its idempotency key.
    order: Id,
    confirming: bool,
    /// Distinguishes the current call's response from that of an earlier call in this slot.
    generation: u16,
}

struct Connection {
    task: TaskState,
    slots: Vec<Slot>,
    idle: Vec<u16>,
    /// Slots whose call was not applied or has an unknown outcome, by the time of their retry.
    retries: BinaryHeap<Reverse<(Instant, u16)>>,
    writer: Writer,
    ready_messages: Vec<Bytes>,
    now: Instant,
}

const PAYMENT: &[u8] = b"bench";
const RETRY_DELAY: Duration = Duration::from_millis(2);
/// The maximum number of additional messages to read before new calls are sent.
const MESSAGES_AT_ONCE: usize = 32;

pub async fn run(task: TaskState, channel: Channel, key: Bearer) -> anyhow::Result<()> {
    let calls = task.slots.len();
    let mut stream = Stream::open(channel, key, calls + 1).await.context("cannot open a session")?;
    let stock = task.generator.stock.clone();
    let mut connection = Connection::new(task);
    loop {
        // Subscribe before checking the stock, so that a reset in between is not missed.
        let restocked = stock.more.notified();
        connection.start_more();
        connection.retry_due();
        for message in connection.take_messages() {
            stream.send(message).await.context("the session ended")?;
        }
        let due = connection.retries.peek().map(|Reverse((at, _))| *at);
        tokio::select! {
            answers = stream.answers() => {
                connection.update_clock();
                connection.on_message(&answers.context("the session ended")?)?;
                for _ in 0..MESSAGES_AT_ONCE {
                    let Some(answers) = stream.answers().now_or_never() else { break };
                    connection.on_message(&answers.context("the session ended")?)?;
                }
            }
            () = restocked, if !connection.idle.is_empty() => connection.update_clock(),
            () = tokio::time::sleep_until(due.unwrap_or(connection.now)), if due.is_some() => {
                connection.update_clock();
            }
        }
    }
}

impl Connection {
    fn new(task: TaskState) -> Connection {
        let now = Instant::now();
        let unused = Operation { number: 0, event: 0, seats: SeatRequest::Best };
        let new_slot = |_| Slot {
            operation: unused,
            started_at: now,
            hold: [0; 16],
            order: [0; 16],
            confirming: false,
            generation: 0,
        };
        let slots: Vec<Slot> = task.slots.clone().map(new_slot).collect();
        Connection {
            idle: (0..slots.len() as u16).rev().collect(),
            slots,
            task,
            retries: BinaryHeap::new(),
            writer: Writer::default(),
            ready_messages: Vec::new(),
            now,
        }
    }

    fn update_clock(&mut self) {
        self.now = Instant::now();
        self.task.keys.tick(self.now);
    }

    fn start_more(&mut self) {
        while let Some(index) = self.idle.pop() {
            let Some(operation) = self.task.generator.start() else {
                self.idle.push(index);
                return;
            };
            let global_slot = self.task.slots.start + usize::from(index);
            let in_flight = &self.task.shared.in_flight;
            in_flight.begin(global_slot, operation.number);
            let hold = self.task.keys.next_id();
            let slot = &mut self.slots[usize::from(index)];
            slot.operation = operation;
            slot.started_at = self.now;
            slot.hold = hold;
            slot.confirming = false;
            self.encode_call(index);
        }
    }

    fn retry_due(&mut self) {
        while let Some(Reverse((at, index))) = self.retries.peek().copied()
            && at <= self.now
        {
            self.retries.pop();
            self.encode_call(index);
        }
    }

    fn encode_call(&mut self, index: u16) {
        let slot = &mut self.slots[usize::from(index)];
        slot.generation = slot.generation.wrapping_add(1);
        let head = CallHeader {
            // The response echoes this ID: the generation in the high half, and the slot in the low half.
            call_id: u32::from(slot.generation) << 16 | u32::from(index),
            event: slot.operation.event,
            key: if slot.confirming { slot.order } else { slot.hold },
        };
        let writer = &mut self.writer;
        // Each operation has a new buyer, so that no per-buyer limit applies.
        let (hold, buyer) = (&slot.hold, &slot.hold);
        if slot.confirming {
            writer.confirm_hold(head, hold, &slot.order, PAYMENT);
        } else {
            match slot.operation.seats {
                SeatRequest::Best => writer.place_best(head, hold, buyer, 1, &[]),
                SeatRequest::Four { section } => writer.place_best(head, hold, buyer, 4, &[section]),
                SeatRequest::Seat { section, seat } => {
                    writer.place_seat(head, hold, buyer, section, seat);
                }
            }
        }
        if writer.count() >= self.task.shared.calls_per_message {
            self.ready_messages.push(writer.take());
        }
    }

    fn take_messages(&mut self) -> Vec<Bytes> {
        if self.writer.count() > 0 {
            self.ready_messages.push(self.writer.take());
        }
        std::mem::take(&mut self.ready_messages)
    }

    fn on_message(&mut self, answers: &[u8]) -> anyhow::Result<()> {
        for answer in Answers::new(answers) {
            self.on_answer(&answer.context("the node sent a malformed response")?);
        }
        Ok(())
    }

    fn on_answer(&mut self, answer: &Packed<'_>) {
        let index = answer.call_id as u16;
        let Some(slot) = self.slots.get_mut(usize::from(index)) else {
            return;
        };
        if u32::from(slot.generation) != answer.call_id >> 16 {
            return;
        }
        let tally = &self.task.shared.tally;
        match answer.outcome {
            Outcome::Done { .. } if slot.confirming => {
                tally.record_op(self.now.duration_since(slot.started_at));
                self.end(index);
            }
            Outcome::Done { .. } => {
                slot.confirming = true;
                slot.order = self.task.keys.next_id();
                self.encode_call(index);
            }
            Outcome::Rejected(rejection) => {
                tally.record_refusal(rejection.reason);
                // In the `soldout` workload, a rejected hold is the operation that is measured.
                if self.task.shared.workload == Workload::Soldout && !slot.confirming {
                    tally.record_op(self.now.duration_since(slot.started_at));
                }
                self.end(index);
            }
            Outcome::Failed { retry_after_ms, .. } => {
                tally.record_failure();
                let delay = Duration::from_millis(retry_after_ms.into());
                self.retries.push(Reverse((self.now + delay.max(RETRY_DELAY), index)));
            }
            Outcome::Unknown => {
                tally.record_unknown();
                self.retries.push(Reverse((self.now + RETRY_DELAY, index)));
            }
        }
    }

    fn end(&mut self, index: u16) {
        let slot = &mut self.slots[usize::from(index)];
        // Make sure that a duplicate response is ignored.
        slot.generation = slot.generation.wrapping_add(1);
        let global_slot = self.task.slots.start + usize::from(index);
        self.task.shared.in_flight.end(global_slot);
        self.idle.push(index);
    }
}
