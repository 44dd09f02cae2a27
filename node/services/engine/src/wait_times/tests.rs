//! Tests how `WaitTimes` samples waiting-room visitors, and compares the wait quoted to them with their actual wait.
//!
//! `sample_visitor` picks a visitor, and `follow` starts tracking them. A `Place` is the queue position that a visitor is shown,
//! and a `QueueState` is their state. The fixture's `quote` and `poll` take the time in seconds, then the visitor's ID.

use onsale_core::ids::PartnerId;
use onsale_core::waiting_room::{RoomPhase, VisitorCounts};
use prometheus::proto::Metric;

use super::*;
use crate::example::open_room;

const SALE: SaleId = SaleId(1);

fn room(waiting: u64, admitted: u64) -> RoomView {
    RoomView {
        census: VisitorCounts { joined: waiting + admitted, waiting, released: admitted, ..VisitorCounts::default() },
        ..open_room()
    }
}

fn quoted_wait(seconds: u64) -> Place {
    Place {
        phase: VisitorPhase::Waiting.into(),
        wait_ms: Some(seconds * 1000),
        wait_p90_ms: Some(seconds * 2000),
        ..Place::default()
    }
}

fn status(turn: QueueState) -> Option<Status> {
    Some(Status { number: 5, partner: PartnerId(1), lane: 0, rank: 5, party: 1, turn })
}

struct Fixture {
    waits: WaitTimes,
    registry: Registry,
    start: Instant,
}

impl Fixture {
    fn new() -> Fixture {
        let registry = Registry::new();
        Fixture { waits: WaitTimes::new(&registry).unwrap(), registry, start: Instant::now() }
    }

    fn at(&self, second: u64) -> Instant {
        self.start + Duration::from_secs(second)
    }

    /// Quotes a wait to a visitor, and returns whether they are now tracked.
    fn quote(&self, second: u64, visitor: u128, place: &Place) -> bool {
        let (visitors, now) = ([(VisitorId(visitor), PartnerId(1))], self.at(second));
        let before = self.tracked_count();
        if let Some((at, picked)) = self.waits.sample_visitor(SALE, now, &visitors) {
            assert_eq!((at, picked), (0, visitors[0]));
            self.waits.follow(SALE, picked, now, place);
        }
        self.tracked_count() > before
    }

    /// Reports a tracked visitor's status, as a poll of the sale would.
    fn poll(&self, second: u64, visitor: u128, room: RoomView, turn: QueueState) {
        let places = QueuePositions { room, statuses: vec![status(turn)] };
        let visitors = [(VisitorId(visitor), PartnerId(1))];
        self.waits.update(SALE, self.at(second), &visitors, &places);
    }

    fn tracked_count(&self) -> usize {
        let tracked = lock(&self.waits.tracked);
        let sum: usize = tracked.sales.values().map(|it| it.quotes.len()).sum();
        assert_eq!(sum, tracked.total);
        sum
    }

    /// Returns a counter's values, sorted by label.
    fn counter(&self, name: &str) -> Vec<f64> {
        let metrics = self.metrics(name);
        metrics.iter().map(|it| it.get_counter().get_value()).collect()
    }

    fn histogram(&self, name: &str) -> (u64, f64) {
        let metrics = self.metrics(name);
        let histogram = metrics[0].get_histogram();
        (histogram.get_sample_count(), histogram.get_sample_sum())
    }

    fn metrics(&self, name: &str) -> Vec<Metric> {
        let families = self.registry.gather();
        let family = families.iter().find(|family| family.name() == name);
        family.unwrap().get_metric().to_vec()
    }
}

const ADMITTED: QueueState = QueueState::Admitted {
    // The room's time, minus the ten seconds since the admission, plus the lifetime of a pass.
    ends_ms: 1_000_000 - 10_000 + 600_000,
    tickets_left: 4,
};
const WAITING: QueueState = QueueState::Waiting { place: 9, ahead: 9, before: 9, passed_with: None };

#[test]
fn wait_is_measured_from_the_quote_to_the_admission_in_log_time() {
    let node = Fixture::new();
    assert!(node.quote(0, 7, &quoted_wait(100)));
    node.poll(60, 7, room(9, 9), WAITING);
    assert_eq!(node.tracked_count(), 1, "still waits");
    // The poll comes 10 s after the admission, so the actual wait was 150 s.
    node.poll(160, 7, room(9, 9), ADMITTED);
    assert_eq!(node.tracked_count(), 0);
    assert_eq!(node.histogram("onsale_queue_wait_error_seconds"), (1, 50.0));
    assert_eq!(node.histogram("onsale_queue_wait_ratio"), (1, 1.5));
    assert_eq!(node.counter("onsale_queue_waits_beyond_p90_total"), [0.0]);

    assert!(node.quote(200, 8, &quoted_wait(20)));
    node.poll(250, 8, room(9, 9), QueueState::Served);
    assert_eq!(node.histogram("onsale_queue_wait_error_seconds"), (2, 80.0));
    assert_eq!(node.histogram("onsale_queue_wait_ratio"), (2, 4.0));
    assert_eq!(node.counter("onsale_queue_waits_beyond_p90_total"), [1.0]);
}

#[test]
fn wait_without_an_admission_is_counted_but_not_measured() {
    let node = Fixture::new();
    for visitor in 0..4 {
        assert!(node.quote(10 * visitor, visitor.into(), &quoted_wait(20)));
    }
    node.poll(50, 0, room(9, 9), QueueState::Left);
    node.poll(50, 1, room(9, 9), QueueState::Removed { reason: 3 });
    node.poll(50, 2, room(9, 9), QueueState::Expired);
    let closed = RoomView { sale_phase: Phase::Closed, ..room(9, 9) };
    node.poll(50, 3, closed, WAITING);
    assert_eq!(node.tracked_count(), 0);
    // In label order: one visitor waited in vain, two left or were removed, and none was admitted.
    let outcomes = node.counter("onsale_queue_waits_followed_total");
    assert_eq!(outcomes, [1.0, 2.0, 0.0]);
    assert_eq!(node.histogram("onsale_queue_wait_error_seconds"), (0, 0.0));
}

#[test]
fn long_waits_are_sampled_less_often_and_memory_is_bounded() {
    let node = Fixture::new();
    assert!(!node.quote(0, 1, &quoted_wait(4)), "too short");
    let hopeless = Place { out_of_reach: true, ..quoted_wait(100) };
    assert!(!node.quote(0, 1, &hopeless));
    let admitted = Place { phase: VisitorPhase::Admitted.into(), ..Place::default() };
    assert!(!node.quote(0, 1, &admitted));

    // Each second a new visitor is quoted an hour, so about one in 112 is sampled.
    let hour = 3_600;
    let tracked = (0..hour).filter(|at| node.quote(*at, (*at).into(), &quoted_wait(hour)));
    assert_eq!(tracked.count(), 32);
    // They wait longer than quoted, so the sample grows to its limit.
    for at in hour..10 * hour {
        node.quote(at, at.into(), &quoted_wait(hour));
    }
    assert_eq!(node.tracked_count(), PER_SALE_MAX);
    assert!(!node.quote(10 * hour, 0, &quoted_wait(hour)), "the sample is full");

    // Many sales together reach the node's limit.
    for sale in 2..200 {
        for at in 0..70 {
            let (now, visitors) = (node.at(at), [(VisitorId(at.into()), PartnerId(1))]);
            if let Some((_, picked)) = node.waits.sample_visitor(SaleId(sale), now, &visitors) {
                let place = quoted_wait(30);
                node.waits.follow(SaleId(sale), picked, now, &place);
            }
        }
    }
    assert_eq!(node.tracked_count(), TOTAL_MAX);
    node.waits.forget(SALE);
    assert_eq!(node.tracked_count(), TOTAL_MAX - PER_SALE_MAX);
}

#[test]
fn visitors_are_sampled_uniformly() {
    let node = Fixture::new();
    let visitors: Vec<_> = (0..10).map(|visitor| (VisitorId(visitor), PartnerId(1))).collect();
    let mut picks = [0; 10];
    for second in 0..1_000 {
        let sampled = node.waits.sample_visitor(SALE, node.at(second), &visitors);
        let (index, _) = sampled.unwrap();
        picks[index] += 1;
    }
    assert!(picks.iter().all(|it| (60..140).contains(it)), "{picks:?}");
    assert_eq!(node.waits.sample_visitor(SALE, node.at(0), &[]), None);
}

#[test]
fn a_newcomer_waits_behind_all_who_wait() {
    let node = Fixture::new();
    let wait = |second, room: &RoomView| node.waits.newcomer_wait_ms(SALE, node.at(second), room);
    assert_eq!(wait(0, &room(600, 0)), None, "no pace is known");
    assert_eq!(wait(10, &room(500, 100)), Some(50_000));
    let paused = RoomView { is_paused: true, ..room(400, 200) };
    assert_eq!(wait(20, &paused), None);
    assert_eq!(wait(30, &room(0, 600)), Some(0));
    let sold_out = RoomView { free: 0, held: 0, ..room(9, 600) };
    assert_eq!(wait(35, &sold_out), None);
    let lobby = RoomView { phase: RoomPhase::Gathering, ..room(9, 0) };
    assert_eq!(wait(40, &lobby), None);
}
