//! The queue against scripted destinations, in virtual time.

use domain::after_sale::CAUSE_MAX;
use domain::stored::Stored as _;

use super::*;

const MINUTE_MS: u64 = 60_000;

/// An outbox whose message `n` belongs to `orders[n - 1]`, with what a sale and a receiver would have.
struct Run {
    queue: Queue,
    orders: Vec<u128>,
    now_ms: u64,
    position: Position,
    received: Vec<(u32, u32)>,
    attempts: u32,
    parallel_max: usize,
}

impl Run {
    fn new(
        overtaking: Overtaking,
        connections: usize,
        orders: impl IntoIterator<Item = u128>,
    ) -> Run {
        Run {
            queue: Queue::new(&Position::default(), overtaking, connections),
            orders: orders.into_iter().collect(),
            now_ms: 0,
            position: Position::default(),
            received: Vec::new(),
            attempts: 0,
            parallel_max: 0,
        }
    }

    fn run(&mut self, duration_ms: u64, answer: impl Fn(u32) -> Option<Undelivered>) {
        for _ in 0..duration_ms / 500 {
            self.now_ms += 500;
            self.queue.follow(self.position.retrying.clone());
            let all = (1..).zip(self.orders.iter().map(|order| Some(OrderId(*order))));
            let first = self.queue.scanned();
            let new: Vec<_> = all.skip(first as usize).take(self.queue.room()).collect();
            self.queue
                .extend(&new, first + new.len() as u32, self.now_ms);
            while self.send(&answer) {}
            self.record();
        }
    }

    /// Starts all the attempts that may run together, and ends them in reverse order.
    fn send(&mut self, answer: impl Fn(u32) -> Option<Undelivered>) -> bool {
        let mut turns = Vec::new();
        while let Some(turn) = self.queue.next(self.now_ms) {
            self.queue.begin(turn);
            turns.push(turn);
        }
        self.parallel_max = self.parallel_max.max(turns.len());
        for turn in turns.iter().rev() {
            self.attempts += 1;
            let error = answer(turn.sequence);
            self.received
                .extend(error.is_none().then_some((turn.sequence, turn.previous)));
            let outcome = error.map_or(Outcome::Delivered, Outcome::Undelivered);
            self.queue.settle(*turn, outcome, self.now_ms);
        }
        !turns.is_empty()
    }

    fn record(&mut self) {
        let Some(progress) = self.queue.take_progress() else {
            return;
        };
        assert!(progress.to_bytes().len() < 60_000);
        let position = &mut self.position;
        assert_eq!(progress.from, position.next);
        (position.next, position.previous) = (progress.next, progress.previous);
        let listed = progress.retrying.iter().chain(&progress.failed);
        let gone: HashSet<u32> = listed
            .map(|it| it.sequence)
            .chain(progress.finished)
            .collect();
        position.retrying.retain(|it| !gone.contains(&it.sequence));
        position.retrying.extend(progress.retrying);
        position.retrying.sort_by_key(|it| it.sequence);
        position.failed.extend(progress.failed);
    }

    fn sequences(&self) -> Vec<u32> {
        self.received
            .iter()
            .map(|(sequence, _)| *sequence)
            .collect()
    }
}

fn deferred() -> Undelivered {
    Undelivered::Deferred {
        why: "x".repeat(CAUSE_MAX),
        after: None,
    }
}

fn unavailable() -> Undelivered {
    Undelivered::Later {
        why: "down".into(),
        after: None,
    }
}

#[test]
fn parallel_connections_keep_the_order_within_each_order() {
    let mut run = Run::new(Overtaking::Free, 16, (0..300).map(|n| n / 3));
    run.run(2_000, |_| None);
    let mut received = run.sequences();
    received.sort_by_key(|sequence| (sequence - 1) / 3);
    assert_eq!(received, Vec::from_iter(1..=300));
    assert_eq!((run.parallel_max, run.position.next), (16, 300));
}

#[test]
fn a_bad_message_holds_only_its_order_and_a_new_leader_retries_it() {
    for error in [deferred, unavailable] {
        let mut run = Run::new(Overtaking::Free, 16, [1; 200].into_iter().chain([2]));
        run.run(5_000, |sequence| (sequence == 1).then(error));
        assert_eq!(run.sequences(), [201]);
        run.queue = Queue::new(&run.position, Overtaking::Free, 16);
        run.run(MINUTE_MS, |_| None);
        assert_eq!(run.sequences()[1..], Vec::from_iter(1..=200));
        assert!(run.position.retrying.is_empty());
    }
}

#[test]
fn a_slow_attempt_is_listed_so_that_the_position_can_pass_it() {
    let mut run = Run::new(Overtaking::Free, 2, 0..300);
    run.queue.extend(&[(1, None)], 1, 0);
    run.queue.begin(run.queue.next(0).unwrap());
    run.run(2_000, |_| None);
    assert_eq!((run.position.next, run.position.oldest_waiting()), (300, 0));
}

#[test]
fn a_recipient_that_is_deferred_for_a_day_fails() {
    let mut run = Run::new(Overtaking::Free, 16, [1]);
    run.run(24 * 60 * MINUTE_MS, |_| Some(deferred()));
    assert!(run.position.failed.is_empty());
    run.run(60 * MINUTE_MS, |_| Some(deferred()));
    assert_eq!(run.position.failed[0].order, Some(OrderId(1)));
    assert_eq!(run.attempts, ATTEMPTS_MAX);
}

#[test]
fn an_exhausted_quota_pauses_the_destination_and_loses_nothing() {
    let mut run = Run::new(Overtaking::Free, 16, 0..500);
    run.run(30 * MINUTE_MS, |_| Some(unavailable()));
    assert!(run.attempts < 100, "{}", run.attempts);
    run.run(6 * MINUTE_MS, |_| None);
    assert_eq!(run.received.len(), 500);
}

#[test]
fn webhooks_stay_in_order_through_an_outage() {
    for (error, waiting) in [
        (deferred(), 1),
        (deferred(), 9),
        (unavailable(), 1),
        (unavailable(), 9),
    ] {
        let mut run = Run::new(Overtaking::LastResort, 1, 0..waiting);
        run.run(10 * MINUTE_MS, |_| Some(error.clone()));
        run.orders = (0..10).collect();
        run.run(6 * MINUTE_MS, |_| None);
        assert_eq!(run.received, Vec::from_iter((1..=10).zip(0..)));
    }
}

#[test]
fn a_rejected_payload_is_overtaken_and_keeps_its_previous() {
    for error in [deferred, unavailable] {
        let mut run = Run::new(Overtaking::LastResort, 1, 0..2);
        run.run(10 * MINUTE_MS, |sequence| (sequence == 2).then(error));
        run.orders.push(2);
        run.run(500, |sequence| (sequence == 2).then(error));
        run.run(MINUTE_MS, |_| None);
        assert_eq!(run.received, [(1, 0), (3, 2), (2, 1)]);
    }
}

#[test]
fn a_receiver_that_refuses_gaps_loses_nothing() {
    let mut run = Run::new(Overtaking::LastResort, 1, 0..3);
    run.run(MINUTE_MS, |sequence| match sequence {
        1 => Some(deferred()),
        _ => Some(Undelivered::Refused("HTTP 409".into())),
    });
    run.run(2 * MINUTE_MS, |_| None);
    assert_eq!(run.sequences(), [1, 2, 3]);
}

#[test]
fn level_2_needs_no_retry_list() {
    let mut run = Run::new(Overtaking::Never, 16, [1, 2, 2, 3]);
    run.run(MINUTE_MS, |sequence| (sequence == 2).then(deferred));
    assert_eq!((run.sequences(), run.position.next), (vec![1], 1));
    assert!(run.position.retrying.is_empty());
}

#[test]
fn a_message_that_is_superseded_in_flight_is_not_retried() {
    let mut run = Run::new(Overtaking::Free, 16, [1, 1]);
    run.run(500, |_| Some(deferred()));
    let turn = run.queue.next(MINUTE_MS).unwrap();
    run.queue.begin(turn);
    run.queue.supersede(1);
    run.queue.settle(turn, Outcome::Undelivered(deferred()), 0);
    run.run(MINUTE_MS, |_| None);
    assert_eq!(run.sequences(), [2]);
}

#[test]
fn only_a_run_of_unclear_recipient_errors_pauses_the_destination() {
    let denied = || Undelivered::Later {
        why: "SMTP recipient: 554 Relay access denied".into(),
        after: None,
    };
    for (recipients, is_paused) in [(SUSPECTS_MAX, false), (SUSPECTS_MAX + 1, true)] {
        let mut run = Run::new(Overtaking::Free, 4, 1..=u128::from(recipients));
        run.run(MINUTE_MS, |_| Some(denied()));
        assert_eq!(run.queue.outage.is_some(), is_paused);
        run.run(5 * MINUTE_MS, |_| None);
        assert_eq!(run.received.len(), recipients as usize);
    }
}

#[test]
fn only_accepted_messages_are_recorded_as_delivered() {
    let mut queue = Queue::new(&Position::default(), Overtaking::Free, 1);
    queue.extend(&[(1, None), (2, None), (3, None), (4, None)], 4, 0);
    queue.supersede(1);
    let refused = Outcome::Undelivered(Undelivered::Refused("550".into()));
    for outcome in [Outcome::Obsolete, Outcome::Delivered, refused] {
        let turn = queue.next(0).unwrap();
        queue.begin(turn);
        queue.settle(turn, outcome, 0);
    }
    assert_eq!(queue.take_progress().unwrap().delivered, [3]);
}
