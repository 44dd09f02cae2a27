//! The node's disciplined clock, the only source of the timestamps that leaders put on batches.
//!
//! It advances by the node's monotonic clock, and is slewed towards the nodes' wall clocks by at most 1 %. A wall clock
//! that jumps therefore neither expires a hold nor revives one. The node steps it only to a time that is confirmed.
//!
//! After an unconfirmed jump, the node keeps counting from its old time, which is then *provisional*.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use onsale_units::lock;
use tokio::time::Instant;

use crate::bugs::{Bug, planted};

/// A leader's source of time. It is injected so that tests and simulations can control it.
pub trait Clock: Send + Sync + 'static {
    /// Unix milliseconds.
    fn now_ms(&self) -> u64;

    /// Returns the latest known wall time of any node. It is never earlier than `now_ms`.
    fn latest_ms(&self) -> u64 {
        self.now_ms()
    }

    /// Returns whether the clock may timestamp batches. A node's own wall clock alone is not trusted.
    fn is_set(&self) -> bool {
        true
    }

    /// Returns whether the real time may be later than `latest_ms`. If so, no key may be rejected as too new.
    fn may_be_slow(&self) -> bool {
        false
    }

    /// Returns the later time that a confirmation would set, while this one is provisional.
    fn unconfirmed_ms(&self) -> Option<u64> {
        None
    }

    /// Returns the last confirmed gap, if `at_ms` lies before it.
    fn gap_after(&self, _at_ms: u64) -> Option<Gap> {
        None
    }
}

/// A step forward that ended a provisional time, or a downtime. All times are Unix milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Gap {
    /// The start of the provisional time. If there was none, it is after every timestamp before the gap.
    pub since_ms: u64,
    /// The time just before the step; `to_ms` is the time just after it.
    pub from_ms: u64,
    pub to_ms: u64,
}

/// Returns whether a mutation test has switched on (*planted*) the deliberate bug of trusting this node's wall clock.
pub fn believes_own_clock() -> bool {
    planted(Bug::WallClockStamps)
}

/// The maximum rate of correction.
const SLEW_MS_PER_S: u64 = 10;

/// The clock of a real node.
pub struct DisciplinedClock {
    state: Mutex<Discipline>,
    started: Instant,
    is_set: AtomicBool,
}

impl DisciplinedClock {
    /// Starts at the given wall time. Call `steer_towards` with the first median before trusting it.
    pub fn new(wall_ms: u64) -> DisciplinedClock {
        DisciplinedClock {
            state: Mutex::new(Discipline::new(wall_ms)),
            started: Instant::now(),
            is_set: AtomicBool::new(false),
        }
    }

    /// Steers the clock towards the median of a majority of the nodes' wall clocks, in Unix milliseconds.
    pub fn steer_towards(&self, median_ms: u64) {
        let elapsed_ms = self.elapsed_ms();
        lock(&self.state).steer_towards(elapsed_ms, median_ms);
        self.is_set.store(true, Ordering::Release);
    }

    /// Moves the clock at once, in either direction. A clock that was not set stays so.
    pub fn step(&self, to_ms: u64) {
        lock(&self.state).step(self.elapsed_ms(), to_ms);
    }

    /// Records the latest wall time of any node, in Unix milliseconds.
    pub fn observe_latest(&self, latest_ms: u64) {
        let elapsed_ms = self.elapsed_ms();
        lock(&self.state).observe_latest(elapsed_ms, latest_ms);
    }

    fn elapsed_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

impl Clock for DisciplinedClock {
    fn now_ms(&self) -> u64 {
        let elapsed_ms = self.elapsed_ms();
        lock(&self.state).now_ms(elapsed_ms)
    }

    fn latest_ms(&self) -> u64 {
        let elapsed_ms = self.elapsed_ms();
        lock(&self.state).latest_ms(elapsed_ms)
    }

    fn is_set(&self) -> bool {
        self.is_set.load(Ordering::Acquire)
    }
}

/// The pure arithmetic of [`DisciplinedClock`]. Callers pass in the monotonic time as `elapsed_ms`.
#[derive(Clone, Debug)]
pub struct Discipline {
    /// The last reading and the monotonic time it was made at.
    read_ms: u64,
    read_at_ms: u64,
    /// The offset that remains to be corrected. It is negative if this clock is ahead.
    behind_ms: i64,
    /// Whether a median has been received. The first one may step the clock, because nothing was timestamped before it.
    is_synced: bool,
    /// The latest wall time of any node, and the monotonic time at which it was reported.
    wall_max_ms: u64,
    wall_max_at_ms: u64,
}

impl Discipline {
    pub fn new(wall_ms: u64) -> Discipline {
        Discipline {
            read_ms: wall_ms,
            read_at_ms: 0,
            behind_ms: 0,
            is_synced: false,
            wall_max_ms: 0,
            wall_max_at_ms: 0,
        }
    }

    /// The time at `elapsed_ms` of the monotonic clock; never earlier than an earlier reading.
    pub fn now_ms(&mut self, elapsed_ms: u64) -> u64 {
        let passed_ms = elapsed_ms.saturating_sub(self.read_at_ms);
        let slew_max_ms = i64::try_from(passed_ms.saturating_mul(SLEW_MS_PER_S) / 1000).unwrap_or(i64::MAX);
        if self.behind_ms != 0 && slew_max_ms == 0 {
            // Too little time has passed to correct by a whole millisecond. Do not store this reading, so that the time
            // accumulates.
            return self.read_ms.saturating_add(passed_ms);
        }
        // One real second advances the clock by 990 to 1,010 ms, so it never runs backwards.
        let slew_ms = self.behind_ms.clamp(-slew_max_ms, slew_max_ms);
        self.behind_ms -= slew_ms;
        self.read_ms = self.read_ms.saturating_add(passed_ms).saturating_add_signed(slew_ms);
        self.read_at_ms = elapsed_ms;
        self.read_ms
    }

    /// Returns the latest reported wall time, extrapolated to the present, or `now_ms` if that is later.
    pub fn latest_ms(&mut self, elapsed_ms: u64) -> u64 {
        let since_ms = elapsed_ms.saturating_sub(self.wall_max_at_ms);
        let wall_max_ms = self.wall_max_ms.saturating_add(since_ms);
        self.now_ms(elapsed_ms).max(wall_max_ms)
    }

    /// Records the latest wall time of any node.
    pub fn observe_latest(&mut self, elapsed_ms: u64, latest_ms: u64) {
        (self.wall_max_ms, self.wall_max_at_ms) = (latest_ms, elapsed_ms);
    }

    fn step(&mut self, elapsed_ms: u64, to_ms: u64) {
        (self.read_ms, self.read_at_ms, self.behind_ms) = (to_ms, elapsed_ms, 0);
    }

    /// Steps to the first median, and slews towards each later one.
    pub fn steer_towards(&mut self, elapsed_ms: u64, median_ms: u64) {
        let now_ms = self.now_ms(elapsed_ms);
        if !self.is_synced || planted(Bug::WallClockStamps) {
            self.is_synced = true;
            return self.step(elapsed_ms, median_ms);
        }
        let difference = i128::from(median_ms) - i128::from(now_ms);
        self.behind_ms = i64::try_from(difference).unwrap_or(0);
    }
}

/// Returns the median of the clocks, or `None` unless they are a majority of `nodes`.
pub fn median_ms(mut clocks_ms: Vec<u64>, nodes: usize) -> Option<u64> {
    if planted(Bug::WallClockStamps) {
        // The node's own clock is the first.
        return clocks_ms.first().copied();
    }
    if clocks_ms.len() * 2 <= nodes {
        return None;
    }
    clocks_ms.sort_unstable();
    clocks_ms.get((clocks_ms.len() - 1) / 2).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_median_sets_the_clock_and_later_ones_slew_it() {
        let mut clock = Discipline::new(1_000_000);
        clock.steer_towards(0, 2_000_000);
        assert_eq!(clock.now_ms(1000), 2_001_000);
        // A median two hours ahead moves it by one percent, not by two hours.
        clock.steer_towards(1000, 2_001_000 + 7_200_000);
        assert_eq!(clock.now_ms(2000), 2_002_010);
        assert_eq!(clock.now_ms(102_000), 2_103_010);
    }

    #[test]
    fn the_latest_wall_clock_is_known_while_this_one_is_behind() {
        let mut clock = Discipline::new(5_000);
        clock.steer_towards(0, 5_000);
        clock.observe_latest(0, 900_000);
        assert_eq!(clock.now_ms(1000), 6_000);
        assert_eq!(clock.latest_ms(1000), 901_000);
        clock.observe_latest(2000, 4_000);
        assert_eq!(clock.latest_ms(2000), 7_000);
    }

    #[test]
    fn a_median_behind_never_turns_the_clock_back() {
        let mut clock = Discipline::new(0);
        clock.steer_towards(0, 1_000_000);
        clock.steer_towards(10, 500_000);
        let mut last = 0;
        for elapsed in 10..5000 {
            let now = clock.now_ms(elapsed);
            assert!(now >= last);
            last = now;
        }
        assert!(last < 1_005_000 && last > 1_004_900, "{last}");
    }

    #[test]
    fn many_readings_slew_as_much_as_one() {
        let mut clock = Discipline::new(0);
        clock.steer_towards(0, 1_000);
        clock.steer_towards(0, 1_100);
        for elapsed in 1..=10_000 {
            clock.now_ms(elapsed);
        }
        assert_eq!(clock.now_ms(10_000), 11_100);
    }

    /// Assumes that a majority of wall clocks jump. One wrong clock of three would not even move the median.
    #[test]
    fn clock_jumps_neither_open_the_room_nor_expire_passes_early() {
        use onsale_core::ids::{ChannelId, PartnerId, VisitorId};
        use onsale_core::waiting_room::pace::AdmissionLimits;
        use onsale_core::waiting_room::shuffle::Seed;
        use onsale_core::waiting_room::{Arrival, LaneRules, Plan, WaitingRoom};

        const NOW_MS: u64 = 1_000_000_000;
        let leap_ms = 7_200_000;
        let public_lane = LaneRules { channel: None, class: None, weight: 1 };
        let plan = Plan {
            lobby_at_ms: NOW_MS,
            open_at_ms: NOW_MS + 60_000,
            seed: Seed([1; 32]),
            waits_for_beacon: false,
            pass_ttl_ms: 600_000,
            pass_tickets: 4,
            ceilings: AdmissionLimits::default(),
            lanes: vec![public_lane],
        };
        let mut room = WaitingRoom::new(1, plan).expect("a valid plan");
        let mut clock = Discipline::new(NOW_MS);
        clock.steer_towards(0, NOW_MS);
        for visitor in 0..100 {
            let arrival = Arrival {
                visitor: VisitorId(visitor),
                partner: PartnerId(1),
                channel: ChannelId(0),
                class: 0,
                party: 1,
            };
            room.join(&arrival, clock.now_ms(0)).unwrap();
        }
        let mut opened_ms = None;
        let mut ended_ms = None;
        for elapsed_ms in (0..700_000).step_by(250) {
            // The wall clocks jump forward or back every five minutes.
            let leap_ms = if (elapsed_ms / 300_000) % 2 == 0 { leap_ms } else { 0 };
            clock.steer_towards(elapsed_ms, NOW_MS + elapsed_ms + leap_ms);
            let now_ms = clock.now_ms(elapsed_ms);
            room.run_timers(now_ms);
            if room.is_open() && opened_ms.is_none() {
                opened_ms = Some(elapsed_ms);
                room.admit_up_to(100, 100, now_ms, |_| {});
                assert_eq!(room.visitor_counts().active, 100);
            }
            if room.visitor_counts().expired > 0 && ended_ms.is_none() {
                ended_ms = Some(elapsed_ms);
            }
        }
        // Both times are accurate to about 1 %.
        let (opened_ms, ended_ms) = (opened_ms.unwrap(), ended_ms.unwrap());
        assert!((59_000..=60_000).contains(&opened_ms), "{opened_ms}");
        assert!((594_000..=607_000).contains(&(ended_ms - opened_ms)), "{ended_ms}");
    }

    #[test]
    fn a_median_needs_a_majority() {
        assert_eq!(median_ms(vec![5], 3), None);
        assert_eq!(median_ms(vec![9, 5], 3), Some(5));
        assert_eq!(median_ms(vec![9, 5, 7_200_000], 3), Some(9));
        assert_eq!(median_ms(vec![4], 1), Some(4));
    }
}
