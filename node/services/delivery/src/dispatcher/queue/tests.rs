//! Tests the queue against scripted destinations, in virtual time.

use onsale_core::stored::Stored as _;
use onsale_domain::orders::outbox::CAUSE_MAX;
use onsale_post::{Cause, SmtpFailure, SmtpStep};

use super::*;

const MINUTE_MS: u64 = 60_000;

/// Simulates a sale and a receiver around a queue. Message `n` of the outbox belongs to `orders[n - 1]`.
struct Simulation {
    queue: Queue,
    orders: Vec<u128>,
    now_ms: u64,
    position: OutboxCursor,
    /// The accepted messages in order of arrival: each one's sequence number, and that of its predecessor.
    received: Vec<(u32, u32)>,
    attempts: u32,
    parallel_max: usize,
}

impl Simulation {
    fn new(reordering: Reordering, connections: usize, orders: impl IntoIterator<Item = u128>) -> Simulation {
        Simulation {
            queue: Queue::new(&OutboxCursor::default(), reordering, connections),
            orders: orders.into_iter().collect(),
            now_ms: 0,
            position: OutboxCursor::default(),
            received: Vec::new(),
            attempts: 0,
            parallel_max: 0,
        }
    }

    /// Runs in steps of 500 ms. `answer` gives the receiver's error for a sequence number, or `None` to accept it.
    fn advance(&mut self, duration_ms: u64, answer: impl Fn(u32) -> Option<DeliveryError>) {
        for _ in 0..duration_ms / 500 {
            self.now_ms += 500;
            self.queue.sync_retries(self.position.retrying.clone());
            let all = (1..).zip(self.orders.iter().map(|order| Some(OrderId(*order))));
            let first = self.queue.scanned();
            let new: Vec<_> = all.skip(first as usize).take(self.queue.capacity()).collect();
            self.queue.extend(&new, first + new.len() as u32, self.now_ms);
            while self.send(&answer) {}
            self.record();
        }
    }

    /// Starts all the attempts that may run together, and ends them in reverse order.
    fn send(&mut self, answer: impl Fn(u32) -> Option<DeliveryError>) -> bool {
        let mut jobs = Vec::new();
        while let Some(job) = self.queue.next(self.now_ms) {
            self.queue.begin(job);
            jobs.push(job);
        }
        self.parallel_max = self.parallel_max.max(jobs.len());
        for job in jobs.iter().rev() {
            self.attempts += 1;
            let error = answer(job.sequence);
            self.received.extend(error.is_none().then_some((job.sequence, job.previous)));
            let outcome = error.map_or(Outcome::Delivered, Outcome::Undelivered);
            self.queue.finish(*job, outcome, self.now_ms);
        }
        !jobs.is_empty()
    }

    /// Applies the queue's progress to the stored position, as the sale would.
    fn record(&mut self) {
        let Some(progress) = self.queue.take_progress() else {
            return;
        };
        // The progress has to fit into one command record.
        assert!(progress.to_bytes().len() < 60_000);
        let position = &mut self.position;
        assert_eq!(progress.from, position.next);
        (position.next, position.previous) = (progress.next, progress.previous);
        let listed = progress.retrying.iter().chain(&progress.failed);
        let updated: HashSet<u32> = listed.map(|it| it.sequence).chain(progress.finished).collect();
        position.retrying.retain(|it| !updated.contains(&it.sequence));
        position.retrying.extend(progress.retrying);
        position.retrying.sort_by_key(|it| it.sequence);
        position.failed.extend(progress.failed);
    }

    fn sequences(&self) -> Vec<u32> {
        Vec::from_iter(self.received.iter().map(|(sequence, _)| *sequence))
    }
}

fn deferred() -> DeliveryError {
    DeliveryError::Deferred { why: "x".repeat(CAUSE_MAX).into(), after: None }
}

fn unavailable() -> DeliveryError {
    DeliveryError::Later { why: "down".into(), after: None }
}

fn rejected() -> DeliveryError {
    DeliveryError::Deferred { why: Cause::Http { status: 400, text: "HTTP 400".into() }, after: None }
}

#[test]
fn receiver_with_a_wrong_secret_loses_no_webhook() {
    for reordering in [Reordering::Never, Reordering::LastResort] {
        let mut sim = Simulation::new(reordering, 1, 0..9);
        sim.advance(10 * MINUTE_MS, |_| Some(rejected()));
        sim.advance(6 * MINUTE_MS, |_| None);
        assert_eq!(sim.sequences(), Vec::from_iter(1..=9));
    }
}

#[test]
fn rejected_webhook_is_overtaken_and_fails_after_three_days() {
    let mut sim = Simulation::new(Reordering::Never, 1, [1, 2]);
    sim.advance(5_000, |sequence| (sequence == 1).then(rejected));
    assert_eq!(sim.sequences(), [2]);
    while sim.position.failed.is_empty() && sim.now_ms < 100 * 60 * MINUTE_MS {
        sim.now_ms += BACKOFF_MS_MAX - 500;
        sim.advance(500, |_| Some(rejected()));
    }
    assert_eq!(sim.now_ms / (60 * MINUTE_MS), 72);
}

#[test]
fn parallel_connections_keep_the_order_within_each_order() {
    // 16 connections, and 100 orders with three messages each.
    let mut sim = Simulation::new(Reordering::Free, 16, (0..300).map(|n| n / 3));
    sim.advance(2_000, |_| None);
    let mut received = sim.sequences();
    received.sort_by_key(|sequence| (sequence - 1) / 3);
    assert_eq!(received, Vec::from_iter(1..=300));
    assert_eq!((sim.parallel_max, sim.position.next), (16, 300));
}

#[test]
fn bad_message_blocks_only_its_order_and_a_new_leader_retries_it() {
    for error in [deferred, unavailable] {
        // Order 1 has 200 messages, of which the first fails. Message 201 belongs to order 2.
        let mut sim = Simulation::new(Reordering::Free, 16, [1; 200].into_iter().chain([2]));
        sim.advance(5_000, |sequence| (sequence == 1).then(error));
        assert_eq!(sim.sequences(), [201]);
        // A new leader starts from the stored position.
        sim.queue = Queue::new(&sim.position, Reordering::Free, 16);
        sim.advance(MINUTE_MS, |_| None);
        assert_eq!(sim.sequences()[1..], Vec::from_iter(1..=200));
        assert!(sim.position.retrying.is_empty());
    }
}

#[test]
fn a_slow_attempt_is_listed_so_that_the_position_can_pass_it() {
    let mut sim = Simulation::new(Reordering::Free, 2, 0..300);
    // Begin an attempt at the first message, and never finish it.
    sim.queue.extend(&[(1, None)], 1, 0);
    sim.queue.begin(sim.queue.next(0).unwrap());
    sim.advance(2_000, |_| None);
    assert_eq!((sim.position.next, sim.position.oldest_waiting()), (300, 0));
}

#[test]
fn a_recipient_that_is_deferred_for_a_day_fails() {
    let mut sim = Simulation::new(Reordering::Free, 16, [1]);
    sim.advance(24 * 60 * MINUTE_MS, |_| Some(deferred()));
    assert!(sim.position.failed.is_empty());
    sim.advance(60 * MINUTE_MS, |_| Some(deferred()));
    assert_eq!(sim.position.failed[0].order, Some(OrderId(1)));
    assert_eq!(sim.attempts, ATTEMPTS_MAX);
}

#[test]
fn an_exhausted_quota_pauses_the_destination_and_loses_nothing() {
    let mut sim = Simulation::new(Reordering::Free, 16, 0..500);
    sim.advance(30 * MINUTE_MS, |_| Some(unavailable()));
    assert!(sim.attempts < 100, "{}", sim.attempts);
    sim.advance(6 * MINUTE_MS, |_| None);
    assert_eq!(sim.received.len(), 500);
}

#[test]
fn webhooks_stay_in_order_through_an_outage() {
    for (error, waiting) in [(deferred(), 1), (deferred(), 9), (unavailable(), 1), (unavailable(), 9)] {
        let mut sim = Simulation::new(Reordering::LastResort, 1, 0..waiting);
        sim.advance(10 * MINUTE_MS, |_| Some(error.clone()));
        sim.orders = (0..10).collect();
        sim.advance(6 * MINUTE_MS, |_| None);
        assert_eq!(sim.received, Vec::from_iter((1..=10).zip(0..)));
    }
}

#[test]
fn a_rejected_payload_is_overtaken_and_keeps_its_previous() {
    for error in [deferred, unavailable] {
        let mut sim = Simulation::new(Reordering::LastResort, 1, 0..2);
        // Message 2 keeps failing, so message 3 overtakes it. Each still names its original predecessor.
        sim.advance(10 * MINUTE_MS, |sequence| (sequence == 2).then(error));
        sim.orders.push(2);
        sim.advance(500, |sequence| (sequence == 2).then(error));
        sim.advance(MINUTE_MS, |_| None);
        assert_eq!(sim.received, [(1, 0), (3, 2), (2, 1)]);
    }
}

#[test]
fn a_receiver_that_refuses_gaps_loses_nothing() {
    let mut sim = Simulation::new(Reordering::LastResort, 1, 0..3);
    sim.advance(MINUTE_MS, |sequence| match sequence {
        1 => Some(deferred()),
        _ => Some(DeliveryError::Refused("HTTP 409".into())),
    });
    sim.advance(2 * MINUTE_MS, |_| None);
    assert_eq!(sim.sequences(), [1, 2, 3]);
}

#[test]
fn strict_order_needs_no_retry_list() {
    let mut sim = Simulation::new(Reordering::Never, 16, [1, 2, 2, 3]);
    sim.advance(MINUTE_MS, |sequence| (sequence == 2).then(deferred));
    assert_eq!((sim.sequences(), sim.position.next), (vec![1], 1));
    assert!(sim.position.retrying.is_empty());
}

#[test]
fn a_message_that_is_superseded_in_flight_is_not_retried() {
    let mut sim = Simulation::new(Reordering::Free, 16, [1, 1]);
    sim.advance(500, |_| Some(deferred()));
    let job = sim.queue.next(MINUTE_MS).unwrap();
    sim.queue.begin(job);
    sim.queue.supersede(1);
    sim.queue.finish(job, Outcome::Undelivered(deferred()), 0);
    sim.advance(MINUTE_MS, |_| None);
    assert_eq!(sim.sequences(), [2]);
}

#[test]
fn long_outage_leaves_a_deferred_message_its_attempts() {
    let mut sim = Simulation::new(Reordering::Free, 4, [1]);
    sim.advance(MINUTE_MS, |_| Some(deferred()));
    sim.advance(26 * 60 * MINUTE_MS, |_| Some(unavailable()));
    sim.advance(6 * MINUTE_MS, |_| Some(deferred()));
    sim.advance(6 * MINUTE_MS, |_| None);
    assert_eq!(sim.sequences(), [1]);
}

#[test]
fn undecided_refusal_does_not_block_a_strict_order() {
    let refusal = || DeliveryError::Deferred {
        why: Cause::Smtp(SmtpFailure::reply(SmtpStep::Recipient, 550, "no")),
        after: None,
    };
    let mut sim = Simulation::new(Reordering::Never, 1, [1, 2]);
    sim.advance(500, |sequence| (sequence == 1).then(refusal));
    assert_eq!((sim.sequences(), sim.position.failed.len()), (vec![2], 1));
}

#[test]
fn only_accepted_messages_are_recorded_as_delivered() {
    let mut queue = Queue::new(&OutboxCursor::default(), Reordering::Free, 1);
    queue.extend(&[(1, None), (2, None), (3, None), (4, None)], 4, 0);
    queue.supersede(1);
    let refused = Outcome::Undelivered(DeliveryError::Refused("550".into()));
    for outcome in [Outcome::Obsolete, Outcome::Delivered, refused] {
        let job = queue.next(0).unwrap();
        queue.begin(job);
        queue.finish(job, outcome, 0);
    }
    assert_eq!(queue.take_progress().unwrap().delivered, [3]);
}

#[test]
fn deferred_message_is_due_at_once_for_a_new_server() {
    let mut simulation = Simulation::new(Reordering::Free, 1, [1]);
    let after = Some(std::time::Duration::from_secs(3_600));
    simulation.advance(1_000, |_| Some(DeliveryError::Deferred { why: String::from("try later").into(), after }));
    assert!(simulation.position.retrying[0].due_ms > 60 * MINUTE_MS);
    simulation.queue.end_backoffs(simulation.now_ms);
    assert!(simulation.queue.has_changes());
    simulation.record();
    assert!(!simulation.queue.has_changes());
    simulation.queue = Queue::new(&simulation.position, Reordering::Free, 1);
    simulation.advance(500, |_| None);
    assert_eq!(simulation.received, [(1, 0)]);
}
