//! Decides which classes of calls count as shed automatically, from a load sample that `watch` takes twice a second.
//!
//! The *depth* is the number of classes shed, in this order: browsing, watching, polls (the three kinds of read),
//! holds, payments.
//!
//! The limit on calls in flight *rations* every class, and needs no decision here. It does not see reads, though, so
//! those are *blocked* class by class while the run queue has a standing delay and the node is busy. A delay alone does
//! not count, because shedding would not make a slow machine faster.

use std::time::Duration;

use onsale_api::shedding::Class;

use super::SheddingConfig;

/// The consecutive overloaded samples needed to block more, and the consecutive calm samples needed to shed less.
const BAD_SAMPLES: u32 = 2;
const CALM_SAMPLES: u32 = 10;

/// The node's load since the previous sample.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sample {
    pub elapsed: Duration,
    /// Whether the run queue had a standing delay.
    pub is_delayed: bool,
    /// Unary calls and batches of sessions.
    pub in_flight: usize,
    /// The reads that were admitted and the calls that were shed, which would all return if shedding stopped.
    pub offered: u64,
    /// The depth of the last class that the limit refused.
    pub rationed: u8,
}

pub struct Pressure {
    config: SheddingConfig,
    blocked: u8,
    bad_streak: u32,
    calm_streak: u32,
    /// `Sample::rationed` of the latest samples, so that waiting rooms do not resume between two refusals.
    rationed: [u8; CALM_SAMPLES as usize],
}

impl Pressure {
    pub fn new(config: SheddingConfig) -> Pressure {
        Pressure { config, blocked: 0, bad_streak: 0, calm_streak: 0, rationed: Default::default() }
    }

    /// Returns how many classes are blocked or were recently rationed.
    pub fn depth(&self) -> u8 {
        self.rationed.into_iter().fold(self.blocked, u8::max)
    }

    /// Returns how many classes are refused entirely.
    pub fn blocked(&self) -> u8 {
        self.blocked
    }

    pub fn update(&mut self, load: &Sample) {
        self.rationed.rotate_right(1);
        self.rationed[0] = load.rationed;
        if load.is_delayed && self.is_busy(load) {
            (self.bad_streak, self.calm_streak) = (self.bad_streak + 1, 0);
        } else {
            (self.bad_streak, self.calm_streak) = (0, self.calm_streak + 1);
        }
        if self.bad_streak == BAD_SAMPLES {
            self.bad_streak = 0;
            self.blocked = Class::Polls.depth().min(self.blocked + 1);
        } else if self.calm_streak == CALM_SAMPLES {
            self.calm_streak = 0;
            self.blocked = self.blocked.saturating_sub(1);
        }
    }

    fn is_busy(&self, load: &Sample) -> bool {
        // Compare the calls per second with the configured threshold, cross-multiplied to avoid a division.
        let min = u128::from(self.config.reads_per_s_least) * load.elapsed.as_millis();
        load.in_flight >= self.config.calls_least || u128::from(load.offered) * 1_000 > min
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn prompt(in_flight: usize, offered: u64) -> Sample {
        Sample { elapsed: Duration::from_millis(500), in_flight, offered, ..Sample::default() }
    }

    fn delayed(in_flight: usize, offered: u64) -> Sample {
        Sample { is_delayed: true, ..prompt(in_flight, offered) }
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
        for load in [delayed(63, 500), prompt(60_000, 50_000)] {
            assert_eq!(depth_after(&mut fresh(), 100, load), 0, "{load:?}");
        }
        let mut pressure = fresh();
        for _ in 0..50 {
            depth_after(&mut pressure, 1, delayed(60_000, 0));
            assert_eq!(depth_after(&mut pressure, 1, prompt(60_000, 0)), 0, "only one bad sample");
        }
    }

    #[test]
    fn reads_are_blocked_in_order_and_come_back_one_by_one() {
        for load in [delayed(64, 0), delayed(5, 501)] {
            let mut pressure = fresh();
            assert_eq!([(); 5].map(|()| depth_after(&mut pressure, BAD_SAMPLES, load)), [1, 2, 3, 3, 3], "{load:?}");
            // Shed calls without a delay must not keep the node shedding.
            assert_eq!([(); 4].map(|()| depth_after(&mut pressure, CALM_SAMPLES, prompt(0, 9_000))), [2, 1, 0, 0]);
        }
    }

    #[test]
    fn rationed_class_counts_as_shed_until_the_node_is_calm() {
        let (mut pressure, holds) = (fresh(), Class::Holds.depth());
        assert_eq!(depth_after(&mut pressure, 1, Sample { rationed: holds, ..prompt(500, 0) }), holds);
        assert_eq!(pressure.blocked(), 0);
        assert_eq!(depth_after(&mut pressure, CALM_SAMPLES - 1, prompt(0, 0)), holds);
        assert_eq!(depth_after(&mut pressure, 1, prompt(0, 0)), 0);
    }
}
