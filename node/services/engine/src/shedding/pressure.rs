//! Decides how many classes of calls to shed automatically, from a load sample that `watch` takes twice a second.
//!
//! The *depth* is the number of classes shed, in this order: browsing, watching, polls (the three kinds of read),
//! holds, payments.
//!
//! The node is overloaded if checkouts hit a full queue, or are slow while it is busy. Slowness alone does not count,
//! because shedding would not fix it. Reads are refused entirely. Holds and payments are only *rationed* to a number of
//! calls in flight, because refusing them all would stop sales.

use std::time::Duration;

use onsale_api::shedding::Class;

use super::SheddingConfig;
use crate::gateway::Checkouts;

/// The fewest checkouts needed for an evaluation.
const CHECKOUTS_MIN: u64 = 10;
/// Shedding increases above the first percentage of slow or refused checkouts, and decreases at or below the second.
const BAD_PERCENT: u64 = 10;
const CALM_PERCENT: u64 = 2;
/// The consecutive bad evaluations needed to shed more, and the consecutive calm samples needed to shed less.
const BAD_EVALUATIONS: u32 = 2;
const CALM_SAMPLES: u32 = 10;
/// The lowest in-flight limit for a rationed class.
const LIMIT_MIN: usize = 256;

/// The node's load since the previous sample.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sample {
    pub elapsed: Duration,
    pub checkouts: Checkouts,
    pub in_flight: usize,
    /// Reads that were admitted.
    pub reads: u64,
    /// Calls that were shed, by class.
    pub shed: [u64; Class::ALL.len()],
}

pub struct Pressure {
    config: SheddingConfig,
    depth: u8,
    limit: usize,
    /// Checkouts accumulated until there are enough to evaluate.
    pending: Checkouts,
    bad_streak: u32,
    calm_streak: u32,
}

impl Pressure {
    pub fn new(config: SheddingConfig) -> Pressure {
        Pressure { config, depth: 0, limit: 0, pending: Checkouts::default(), bad_streak: 0, calm_streak: 0 }
    }

    /// Returns how many classes are shed, the rationed one included.
    pub fn depth(&self) -> u8 {
        self.depth
    }

    /// Returns how many classes are refused entirely.
    pub fn blocked(&self) -> u8 {
        self.depth - u8::from(self.is_rationing())
    }

    /// Returns the number of calls in flight above which the rationed class is refused.
    pub fn limit(&self) -> usize {
        self.limit
    }

    pub fn update(&mut self, load: &Sample) {
        if !self.config.automatic {
            return;
        }
        // Count the sample as calm. `evaluate` resets the streak if it was not.
        self.calm_streak = self.calm_streak.saturating_add(1);
        if self.is_loaded(load) {
            self.evaluate(load);
        } else if load.checkouts.answered > 0 {
            (self.bad_streak, self.pending) = (0, Checkouts::default());
        }
        if self.bad_streak >= BAD_EVALUATIONS {
            self.bad_streak = 0;
            self.tighten(load);
        } else if self.calm_streak >= CALM_SAMPLES {
            (self.calm_streak, self.bad_streak, self.pending) = (0, 0, Checkouts::default());
            self.loosen(load);
        }
    }

    fn is_rationing(&self) -> bool {
        self.depth >= Class::Holds.depth()
    }

    /// Shed calls count as load too, because they would all return if shedding stopped.
    fn is_loaded(&self, load: &Sample) -> bool {
        let offered = load.reads + load.shed.iter().sum::<u64>();
        // Compare the calls per second with the configured threshold, cross-multiplied to avoid a division.
        let min = u128::from(self.config.reads_per_s_least) * load.elapsed.as_millis();
        load.checkouts.refused > 0 || load.in_flight >= self.config.calls_least || u128::from(offered) * 1_000 > min
    }

    fn evaluate(&mut self, load: &Sample) {
        self.pending.answered += load.checkouts.answered;
        self.pending.slow += load.checkouts.slow;
        self.pending.refused += load.checkouts.refused;
        if self.pending.answered < CHECKOUTS_MIN {
            return;
        }
        let Checkouts { answered, slow, refused } = std::mem::take(&mut self.pending);
        let exceeds = |percent: u64| (slow + refused) * 100 > answered * percent;
        if exceeds(CALM_PERCENT) {
            self.calm_streak = 0;
        }
        self.bad_streak = if exceeds(BAD_PERCENT) { self.bad_streak + 1 } else { 0 };
    }

    /// Returns whether commands, not reads, cause the load, so that rationing them would help.
    fn is_loaded_by_commands(&self, load: &Sample) -> bool {
        // Rationing itself keeps the number of calls in flight low, so compare with the current limit while it applies.
        let min = if self.is_rationing() { self.limit / 2 } else { self.config.calls_least };
        load.checkouts.refused > 0 || load.in_flight >= min
    }

    /// Sheds one more class, or first halves the limit of the rationed class until it reaches `LIMIT_MIN`.
    fn tighten(&mut self, load: &Sample) {
        // All reads are already shed, and rationing commands would not help.
        if self.depth >= Class::Polls.depth() && !self.is_loaded_by_commands(load) {
            return;
        }
        if self.is_rationing() && self.limit > LIMIT_MIN {
            self.limit = LIMIT_MIN.max(self.limit / 2);
        } else if self.depth < Class::Payments.depth() {
            self.depth += 1;
            if self.depth == Class::Holds.depth() {
                self.limit = LIMIT_MIN.max(load.in_flight / 2);
            }
        }
    }

    /// Raises the limit for holds until none is refused, so that the waiting demand does not arrive all at once.
    fn loosen(&mut self, load: &Sample) {
        let is_limiting = load.shed[Class::Holds as usize] > 0 && load.in_flight > self.limit / 2;
        if self.depth == Class::Holds.depth() && is_limiting {
            self.limit += self.limit / 2;
        } else {
            self.depth = self.depth.saturating_sub(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn load(in_flight: usize, reads: u64, [answered, slow, refused]: [u64; 3]) -> Sample {
        Sample {
            elapsed: Duration::from_millis(500),
            checkouts: Checkouts { answered, slow, refused },
            in_flight,
            reads,
            ..Sample::default()
        }
    }

    /// Feeds the same sample `samples` times, and returns the resulting depth.
    fn depth_after(pressure: &mut Pressure, samples: u32, load: Sample) -> u8 {
        (0..samples).for_each(|_| pressure.update(&load));
        pressure.depth()
    }

    fn fresh() -> Pressure {
        Pressure::new(SheddingConfig::default())
    }

    #[test]
    fn neither_a_slow_machine_nor_a_fast_one_at_its_peak_sheds() {
        let slow_bench = load(4_096, 100, [500, 500, 0]);
        let fast = load(60_000, 50_000, [50_000, 1_000, 0]);
        for load in [load(64, 20, [30, 30, 0]), slow_bench, fast] {
            assert_eq!(depth_after(&mut fresh(), 100, load), 0, "{load:?}");
        }
        let mut pressure = fresh();
        for _ in 0..50 {
            let overloaded = load(60_000, 0, [900, 900, 0]);
            depth_after(&mut pressure, 1, overloaded);
            let depth = depth_after(&mut pressure, 1, fast);
            assert_eq!(depth, 0, "only one bad sample");
        }
        let mut off = Pressure::new(SheddingConfig { automatic: false, ..SheddingConfig::default() });
        let overloaded = load(60_000, 0, [900, 900, 0]);
        assert_eq!(depth_after(&mut off, 100, overloaded), 0);
    }

    #[test]
    fn full_queues_many_calls_or_many_reads_trigger_shedding() {
        for load in [load(1_000, 0, [100, 0, 11]), load(8_192, 0, [100, 11, 0]), load(5, 501, [100, 11, 0])] {
            assert_eq!(depth_after(&mut fresh(), 2, load), 1, "{load:?}");
        }
        let slow_disk = load(5, 5_000, [100, 100, 0]);
        assert_eq!(depth_after(&mut fresh(), 100, slow_disk), 3, "holds go on");
        // Idle samples do not interrupt a streak of bad evaluations.
        let mut pressure = fresh();
        let (all_refused, idle) = (load(1_000, 0, [100, 0, 100]), load(0, 0, [0, 0, 0]));
        depth_after(&mut pressure, 1, all_refused);
        depth_after(&mut pressure, 3, idle);
        assert_eq!(depth_after(&mut pressure, 1, all_refused), 1);
        // Sparse checkouts accumulate until there are enough to evaluate.
        let few_checkouts = load(5, 5_000, [2, 2, 0]);
        assert_eq!(depth_after(&mut fresh(), 10, few_checkouts), 1);
    }

    #[test]
    fn classes_are_shed_in_order_and_holds_are_rationed_before_payments() {
        let (mut pressure, bad) = (fresh(), load(2_048, 0, [100, 0, 50]));
        let steps = [(); 8].map(|()| {
            let depth = depth_after(&mut pressure, BAD_EVALUATIONS, bad);
            (depth, pressure.blocked(), pressure.limit())
        });
        // Each step is (classes shed, classes refused entirely, in-flight limit of the rationed class).
        let reads = [(1, 1, 0), (2, 2, 0), (3, 3, 0)];
        let rations = [(4, 3, 1_024), (4, 3, 512), (4, 3, 256), (5, 4, 256), (5, 4, 256)];
        assert_eq!((&steps[..3], &steps[3..]), (&reads[..], &rations[..]));
    }

    #[test]
    fn classes_come_back_one_by_one_and_only_after_calm() {
        let mut pressure = fresh();
        let half_refused = load(2_048, 0, [100, 0, 50]);
        assert_eq!(depth_after(&mut pressure, 8, half_refused), 4);
        let neither_bad_nor_calm = load(1_000, 0, [100, 0, 5]);
        assert_eq!(depth_after(&mut pressure, 50, neither_bad_nor_calm), 4);
        // While holds are still being refused, their limit grows by half and the depth is unchanged.
        let backlog = Sample { shed: [0, 0, 0, 9_000, 0], ..load(1_024, 0, [100, 0, 0]) };
        assert_eq!(depth_after(&mut pressure, CALM_SAMPLES, backlog), 4);
        assert_eq!(pressure.limit(), 1_536);
        // Shed calls without any checkout must not keep the node shedding.
        let only_reads = Sample { shed: [9_000, 0, 0, 0, 0], ..load(0, 0, [0, 0, 0]) };
        let depths = [(); 5].map(|()| depth_after(&mut pressure, CALM_SAMPLES, only_reads));
        assert_eq!(depths, [3, 2, 1, 0, 0]);
    }
}
