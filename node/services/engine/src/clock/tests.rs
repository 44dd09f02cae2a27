//! Tests the node's clock against system clocks that are off by a given number of milliseconds.
//!
//! The time is *provisional* after a jump that no second source has confirmed. A checkpoint is the time that the node's
//! previous run saved.

use ClockState::{Confirmed, Disagrees, Provisional, Starting};

use super::*;

const START_MS: u64 = 1_795_000_000_000;
const HOUR: i64 = 3_600_000;
const DAY: i64 = 24 * HOUR;

struct System(AtomicU64);

impl WallClock for System {
    fn now_ms(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

struct Node {
    clock: NodeClock,
    system: Arc<System>,
    started: Instant,
    readings: Readings,
}

impl Node {
    /// Starts a node whose log ends at `START_MS`. `offsets` has the error of each reachable voter's clock, its own
    /// first.
    async fn start(checkpoint: Option<ClockCheckpoint>, offsets: &[i64]) -> Node {
        let system = Arc::new(System(START_MS.saturating_add_signed(offsets[0]).into()));
        let clock = NodeClock::new(Arc::clone(&system) as _);
        if let Some(checkpoint) = checkpoint {
            clock.resume(checkpoint);
        }
        assert_eq!(clock.status().state, Starting);
        let readings = Readings {
            // Rounded up to an odd number, so two offsets mean that a third voter is unreachable.
            voters: offsets.len() | 1,
            log_ms: Some(START_MS),
            ..Readings::default()
        };
        let mut node = Node { clock, system, started: Instant::now(), readings };
        node.run(0, offsets).await;
        node
    }

    /// Returns the reading of a clock that is off by `offset` milliseconds.
    fn at(&self, offset: i64) -> u64 {
        (START_MS + self.started.elapsed().as_millis() as u64).saturating_add_signed(offset)
    }

    /// Feeds the clock one reading per second. Returns the state afterwards, and the offset of the confirmed time.
    async fn run(&mut self, seconds: u64, offsets: &[i64]) -> (ClockState, i64) {
        for second in 0..=seconds {
            tokio::time::advance(Duration::from_secs(second.min(1))).await;
            self.readings.voters_ms = offsets.iter().map(|offset| self.at(*offset)).collect();
            self.readings.own_ms = self.readings.voters_ms[0];
            self.system.0.store(self.readings.own_ms, Ordering::Relaxed);
            self.clock.observe(&self.readings);
        }
        let status = self.clock.status();
        (status.state, difference(status.confirmed_ms, self.at(0)))
    }
}

const CHECKPOINT: Option<ClockCheckpoint> =
    Some(ClockCheckpoint { confirmed_ms: START_MS, provisional_since_ms: None });

#[tokio::test(start_paused = true)]
async fn wrong_clock_at_boot_leaves_no_trace() {
    for (checkpoint, error_ms) in
        [(CHECKPOINT, HOUR), (CHECKPOINT, 730 * DAY), (None, 2 * DAY), (CHECKPOINT, -20_000 * DAY)]
    {
        let first = Node::start(checkpoint, &[error_ms]).await;
        let mut node = Node::start(first.clock.checkpoint(), &[error_ms]).await;
        assert_eq!(node.run(100, &[error_ms]).await, (Provisional, 0));
        assert_eq!(WallClock::now_ms(&node.clock), node.at(error_ms.max(0)));
        assert_eq!(node.clock.may_be_slow(), error_ms < 0);
        assert!(!node.clock.is_confirmed());
        assert_eq!(node.clock.unconfirmed_ms(), (error_ms > 0).then(|| node.at(error_ms)));
        assert_eq!(node.run(0, &[9_000]).await, (Confirmed, 9_000));
        assert_eq!(node.clock.unconfirmed_ms(), None);
    }
}

#[tokio::test(start_paused = true)]
async fn long_downtime_is_confirmed_by_a_second_source() {
    let gap = 14 * DAY;
    for source in ["operator", "kernel", "standby"] {
        let mut node = Node::start(CHECKPOINT, &[gap]).await;
        assert!(!node.clock.confirm(node.at(gap - HOUR)));
        assert_eq!(node.run(5, &[gap]).await, (Provisional, 0));
        match source {
            "operator" => assert!(node.clock.confirm(node.at(gap - 50_000))),
            "kernel" => node.readings.is_synchronised = true,
            _ => node.readings.others_ms = vec![node.at(gap)],
        }
        assert_eq!(node.run(0, &[gap]).await, (Confirmed, gap), "{source}");
        let spans = [START_MS, node.at(DAY)].map(|ms| node.clock.gap_after(ms).map(|it| (it.since_ms, it.to_ms)));
        assert_eq!(spans, [Some((START_MS, node.at(gap))), None]);
    }
}

#[tokio::test(start_paused = true)]
async fn correction_in_either_direction_needs_no_restart() {
    for jump in [HOUR, -HOUR] {
        let mut node = Node::start(CHECKPOINT, &[0]).await;
        assert_eq!(node.run(99, &[HOUR / 6]).await, (Provisional, 0));
        assert_eq!(node.run(20, &[-HOUR / 6]).await, (Confirmed, -HOUR / 6));
        node.clock.update_events_ahead(&[(SaleId(1), node.at(0)), (SaleId(2), node.at(-HOUR / 6))]);
        assert_eq!(node.clock.events_ahead(), [SaleId(1)]);
        node.run(0, &[jump]).await;
        assert_eq!(node.run(100, &[jump]).await, (Provisional, -HOUR / 6));
        node.readings.is_synchronised = true;
        assert_eq!(node.run(0, &[jump]).await, (Confirmed, jump));
    }
}

#[tokio::test(start_paused = true)]
async fn node_with_a_wrong_clock_uses_the_time_of_the_others() {
    for error_ms in [DAY, -DAY] {
        let mut node = Node::start(CHECKPOINT, &[error_ms, 0]).await;
        for clocks in [&[error_ms, 0][..], &[error_ms, 0, 0], &[error_ms, 0]] {
            assert_eq!(node.run(30, clocks).await, (Disagrees, 0));
        }
        assert_eq!(WallClock::now_ms(&node.clock), node.at(0));
        assert_eq!(node.run(0, &[0, error_ms, 0]).await, (Confirmed, 0));
        assert_eq!(node.clock.latest_ms(), node.at(0));
    }
}

#[tokio::test(start_paused = true)]
async fn running_cluster_follows_only_a_lasting_jump_of_all_clocks() {
    let mut node = Node::start(CHECKPOINT, &[DAY; 3]).await;
    assert_eq!(node.run(0, &[DAY; 3]).await, (Confirmed, DAY));
    assert_eq!(node.run(10, &[9 * DAY; 3]).await, (Provisional, DAY));
    assert_eq!(node.run(99, &[9 * DAY, 9 * DAY, DAY]).await, (Provisional, DAY));
    assert_eq!(node.run(99, &[9 * DAY; 2]).await, (Provisional, DAY));
    let restarted = Node::start(node.clock.checkpoint(), &[9 * DAY; 2]).await;
    assert_eq!(restarted.clock.status().state, Provisional);
    assert_eq!(node.run(0, &[DAY; 3]).await, (Confirmed, DAY));
    assert_eq!(node.run(20, &[2 * DAY; 3]).await, (Confirmed, 2 * DAY));
}

#[tokio::test(start_paused = true)]
async fn log_that_is_ahead_does_not_advance_the_clock() {
    let mut node = Node::start(None, &[-9 * DAY]).await;
    assert_eq!(node.run(30, &[-9 * DAY]).await, (Provisional, -9 * DAY));
    assert_eq!(node.clock.checkpoint(), None);
    assert_eq!(node.run(0, &[DAY]).await, (Provisional, -30_000));
    assert_eq!(node.run(0, &[0]).await, (Confirmed, 0));
}

#[test]
fn kernel_does_not_confirm_a_wrong_time() {
    assert!(!kernel::is_synchronised_at(1_000));
}

#[tokio::test(start_paused = true)]
async fn two_restores_of_an_old_backup_start_different_invoice_series() {
    let first = Node::start(None, &[2 * DAY]).await.clock;
    let second = Node::start(None, &[2 * DAY + HOUR]).await.clock;
    assert_eq!(first.confirmed_ms(), second.confirmed_ms());
    assert_ne!(crate::invoices::series_name((1, 0), &first), crate::invoices::series_name((2, 0), &second));
}
