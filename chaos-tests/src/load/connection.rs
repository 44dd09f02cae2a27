//! One connection of the load generator. It sends its visitors' calls over a session stream, records the responses,
//! retries within a budget, and reconnects when the stream breaks.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use anyhow::Context as _;
use futures::FutureExt as _;
use onsale_tools::load::connect::{self, Bearer};
use onsale_tools::load::keys::IdGenerator;
use onsale_tools::load::packed::{Answers, CallHeader, Outcome, Packed, Writer};
use onsale_tools::load::session::Stream;
use onsale_tools::load::slab::Slab;
use rand::RngExt as _;
use tokio::time::Instant;

use super::arrivals::Arrivals;
use super::fixture::Target;
use super::tally::{Counts, Tally};
use crate::layer1::Rng;

/// The maximum number of calls in one message, which is then about 90 KiB.
const BATCH_MAX: usize = 1_000;
/// The number of messages that may wait for the socket. Further calls count as `not_taken`.
const SEND_QUEUE: usize = 64;
/// The maximum number of unanswered calls on one connection. A node allows a quarter of this.
const OUTSTANDING: usize = 1 << 16;
const TICK: Duration = Duration::from_millis(1);
/// The maximum number of messages that are read before more calls are sent.
const READ_AT_ONCE: usize = 64;
const RECONNECT: Duration = Duration::from_millis(50);
/// Holds are short, so the event needs only enough places for one second of load.
const HOLD_S: u32 = 1;

/// How new visitors arrive.
pub enum Pace {
    /// Open loop: independently of the responses.
    Open(Arrivals),
    /// Closed loop: this many calls are kept in flight.
    Closed(usize),
}

/// The retry policy.
#[derive(Clone, Copy, Debug)]
pub struct Retries {
    /// The maximum average number of retries per visitor.
    pub budget: f64,
    /// How long after arriving a visitor may still retry.
    pub patience: Duration,
}

/// The state that all connections of a run share.
pub struct Shared {
    pub tally: Tally,
    pub started: Instant,
    /// A visitor whose response takes longer counts as late, not as served.
    pub timeout: Duration,
    pub retries: Option<Retries>,
    /// The time at which arrivals stop.
    pub end: Instant,
}

impl Shared {
    fn elapsed_us(&self, at: Instant) -> u64 {
        at.saturating_duration_since(self.started).as_micros() as u64
    }
}

struct Visitor {
    arrived_us: u64,
    attempts: u32,
    key: [u8; 16],
}

pub struct Connection {
    target: Rc<Target>,
    shared: Rc<Shared>,
    pace: Pace,
    keys: IdGenerator,
    rng: Rng,
    pending: Slab<Visitor>,
    /// The visitors who are backing off, by due time and a unique number.
    backing_off: BTreeMap<(Instant, u64), Visitor>,
    retry_count: u64,
    /// The token bucket that limits retries.
    tokens: f64,
    writer: Writer,
    /// The ID and arrival time of each call in `writer`.
    written: Vec<(u32, u64)>,
    /// The index of the node to connect to.
    node: usize,
    now: Instant,
}

const TOKENS_MAX: f64 = 1_000.0;
const RETRY_MIN: Duration = Duration::from_millis(20);
const RETRY_MAX: Duration = Duration::from_secs(1);

impl Connection {
    pub fn new(target: Rc<Target>, shared: Rc<Shared>, pace: Pace, keys: IdGenerator, rng: Rng) -> Connection {
        Connection {
            node: target.leader,
            target,
            pace,
            keys,
            rng,
            pending: Slab::new(OUTSTANDING),
            backing_off: BTreeMap::new(),
            retry_count: 0,
            tokens: TOKENS_MAX,
            writer: Writer::default(),
            written: Vec::with_capacity(BATCH_MAX),
            now: shared.started,
            shared,
        }
    }

    /// Runs until arrivals have stopped, and every call has been answered or has timed out.
    pub async fn run(mut self) -> anyhow::Result<()> {
        let deadline = self.shared.end + self.shared.timeout + Duration::from_secs(1);
        while Instant::now() < deadline {
            match self.connect().await {
                Some(stream) => {
                    if self.drive_stream(stream, deadline).await? {
                        return Ok(());
                    }
                    // The stream broke, so the outcome of every call in flight is unknown.
                    for visitor in self.pending.drain() {
                        self.count(&visitor, |counts| counts.unknown += 1);
                        self.back_off(visitor, Duration::ZERO);
                    }
                }
                None => {
                    self.now = Instant::now();
                    self.turn_away();
                    tokio::time::sleep(RECONNECT).await;
                }
            }
            if self.shared.retries.is_some() {
                self.node += 1;
            }
        }
        Ok(())
    }

    fn count(&self, visitor: &Visitor, update: impl FnOnce(&mut Counts)) {
        self.shared.tally.count(visitor.arrived_us, update);
    }

    fn new_visitor(&mut self, arrived_us: u64) -> Visitor {
        let visitor = Visitor { arrived_us, attempts: 0, key: self.keys.next_id() };
        self.count(&visitor, |counts| counts.offered += 1);
        visitor
    }

    async fn connect(&self) -> Option<Stream> {
        let addresses = &self.target.addresses;
        let address = &addresses[self.node % addresses.len()];
        let opened = async {
            let channel = connect::connect(&self.target.net, address).await.ok()?;
            let key: Bearer = self.target.key.clone();
            Stream::open(channel, key, SEND_QUEUE).await.ok()
        };
        let timeout = Duration::from_secs(1);
        tokio::time::timeout(timeout, opened).await.ok().flatten()
    }

    /// Returns `true` when the run is over, and `false` if the connection broke.
    async fn drive_stream(&mut self, mut stream: Stream, deadline: Instant) -> anyhow::Result<bool> {
        loop {
            self.now = Instant::now();
            self.keys.tick(self.now);
            self.send_due(&stream);
            let is_over = self.now >= self.shared.end;
            if is_over && (self.pending.is_empty() || self.now >= deadline) {
                return Ok(true);
            }
            tokio::select! {
                answers = stream.answers() => {
                    let Ok(mut answers) = answers else { return Ok(false) };
                    self.now = Instant::now();
                    for _ in 0..READ_AT_ONCE {
                        for answer in Answers::new(&answers) {
                            self.on_answer(&answer.context("malformed response")?);
                        }
                        match stream.answers().now_or_never() {
                            Some(Ok(more)) => answers = more,
                            Some(Err(_)) => return Ok(false),
                            None => break,
                        }
                    }
                }
                () = tokio::time::sleep(TICK) => {}
            }
        }
    }

    /// Sends the retries that are due, and the calls of new visitors.
    fn send_due(&mut self, stream: &Stream) {
        while let Some(first) = self.backing_off.first_entry()
            && first.key().0 <= self.now
        {
            let visitor = first.remove();
            self.count(&visitor, |counts| counts.retried += 1);
            self.call(visitor, stream);
        }
        if self.now < self.shared.end {
            for arrived_us in self.take_arrivals() {
                let visitor = self.new_visitor(arrived_us);
                self.call(visitor, stream);
            }
        }
        self.flush(stream);
    }

    /// Returns the arrival times of the new visitors, each of whom adds to the retry budget in an open loop.
    fn take_arrivals(&mut self) -> Vec<u64> {
        let now_us = self.shared.elapsed_us(self.now);
        match &mut self.pace {
            Pace::Open(arrivals) => {
                // Without retries, arrivals beyond the free slots are only counted. With retries, each must become a
                // `Visitor` who can try again. That is affordable because such runs offer less load.
                let free_slots = match self.shared.retries {
                    None => OUTSTANDING - self.pending.len(),
                    Some(_) => usize::MAX,
                };
                let times: Vec<u64> = arrivals.due(now_us).take(free_slots).collect();
                if times.len() == free_slots {
                    let turned_away = arrivals.skip(now_us);
                    self.shared.tally.count(now_us, |counts| {
                        counts.offered += turned_away;
                        counts.not_taken += turned_away;
                    });
                }
                let budget = self.shared.retries.map_or(0.0, |retries| retries.budget);
                self.tokens = (self.tokens + budget * times.len() as f64).min(TOKENS_MAX);
                times
            }
            Pace::Closed(max) => {
                let pending = self.pending.len() + self.backing_off.len();
                vec![now_us; max.saturating_sub(pending)]
            }
        }
    }

    /// Handles arrivals while no node is reachable.
    fn turn_away(&mut self) {
        for arrived_us in self.take_arrivals() {
            let visitor = self.new_visitor(arrived_us);
            self.drop_call(visitor);
        }
    }

    fn call(&mut self, visitor: Visitor, stream: &Stream) {
        let (key, arrived_us) = (visitor.key, visitor.arrived_us);
        match self.pending.insert(visitor) {
            Err(visitor) => self.drop_call(visitor),
            Ok(call_id) => {
                let head = CallHeader { call_id, event: self.target.event, key };
                let lines = &self.target.lines;
                self.writer.place_hold(head, &key, &key, HOLD_S, lines);
                self.written.push((call_id, arrived_us));
                if self.written.len() == BATCH_MAX {
                    self.flush(stream);
                }
            }
        }
    }

    /// Sends the buffered calls, or drops them if the send queue is full.
    fn flush(&mut self, stream: &Stream) {
        if self.written.is_empty() {
            return;
        }
        let is_sent = matches!(stream.send(self.writer.take()).now_or_never(), Some(Ok(())));
        for (call_id, arrived_us) in std::mem::take(&mut self.written) {
            if is_sent {
                let tally = &self.shared.tally;
                tally.count(arrived_us, |counts| counts.sent += 1);
            } else if let Some(visitor) = self.pending.remove(call_id) {
                self.drop_call(visitor);
            }
        }
    }

    fn drop_call(&mut self, visitor: Visitor) {
        self.count(&visitor, |counts| counts.not_taken += 1);
        self.back_off(visitor, Duration::ZERO);
    }

    fn on_answer(&mut self, answer: &Packed<'_>) {
        let Some(visitor) = self.pending.remove(answer.call_id) else {
            return;
        };
        let now_us = self.shared.elapsed_us(self.now);
        let tally = &self.shared.tally;
        match answer.outcome {
            Outcome::Done { .. } => {
                let waited_us = now_us.saturating_sub(visitor.arrived_us);
                if Duration::from_micros(waited_us) <= self.shared.timeout {
                    tally.record_served(visitor.arrived_us, now_us)
                } else {
                    tally.count(visitor.arrived_us, |counts| counts.late += 1)
                }
            }
            Outcome::Rejected(_) => tally.count(visitor.arrived_us, |counts| counts.sold_out += 1),
            Outcome::Failed { retry_after_ms, .. } => {
                tally.count(visitor.arrived_us, |counts| counts.refused += 1);
                self.back_off(visitor, Duration::from_millis(retry_after_ms.into()));
            }
            Outcome::Unknown => {
                tally.count(visitor.arrived_us, |counts| counts.unknown += 1);
                self.back_off(visitor, Duration::ZERO);
            }
        }
    }

    /// Schedules a retry if the policy allows it. The delay is the longer of `retry_after` and an exponential backoff,
    /// with jitter so that retries do not arrive together.
    fn back_off(&mut self, mut visitor: Visitor, retry_after: Duration) {
        let Some(Retries { patience, .. }) = self.shared.retries else {
            return;
        };
        visitor.attempts += 1;
        let backoff = RETRY_MIN * 2_u32.pow(visitor.attempts.min(6));
        let delay = retry_after.max(backoff.min(RETRY_MAX)).mul_f64(self.rng.random_range(0.5..1.5));
        let due = self.now + delay;
        let until_us = visitor.arrived_us + patience.as_micros() as u64;
        if self.tokens < 1.0 || self.shared.elapsed_us(due) > until_us {
            self.count(&visitor, |counts| counts.gave_up += 1);
            return;
        }
        self.tokens -= 1.0;
        self.retry_count += 1;
        self.backing_off.insert((due, self.retry_count), visitor);
    }
}
