//! Decides how many classes a node sheds by itself. Pure: `watch.rs` brings a look every half second.
//!
//! The core chain suffers when checkouts find a queue full, or are slow while the node has many calls. Slowness alone is no
//! reason: shedding would not mend it. Reads are shed whole. Holds and payments are rationed, because a node that refused
//! them all would sell nothing.

use std::time::Duration;

use onsale_api::shedding::Class;

use super::SheddingConfig;
use crate::gateway::Checkouts;

/// The checkouts that a judgement needs.
const CHECKOUTS_LEAST: u64 = 10;
/// Of 100 checkouts more than the first must suffer for a step up, and at most the second for a step down.
const BAD_PER_100: u64 = 10;
const CALM_PER_100: u64 = 2;
/// Judgements in a row for a step up, and calm looks in a row for a step down.
const STRIKES: u32 = 2;
const CALM_LOOKS: u32 = 10;
/// The fewest calls under way to which a class is rationed.
const ROOM_LEAST: usize = 256;

/// A node's load since the look before.
#[derive(Clone, Copy, Debug, Default)]
pub struct Look {
    pub lasted: Duration,
    pub checkouts: Checkouts,
    pub under_way: usize,
    /// Reads that were let in.
    pub reads: u64,
    /// Calls that were shed, by class.
    pub shed: [u64; Class::ALL.len()],
}

pub struct Pressure {
    config: SheddingConfig,
    depth: u8,
    room: usize,
    /// Checkouts that are too few to be judged yet.
    unjudged: Checkouts,
    strikes: u32,
    calm: u32,
}

impl Pressure {
    pub fn new(config: SheddingConfig) -> Pressure {
        Pressure {
            config,
            depth: 0,
            room: 0,
            unjudged: Checkouts::default(),
            strikes: 0,
            calm: 0,
        }
    }

    /// Returns how many classes are shed, the rationed one included.
    pub fn depth(&self) -> u8 {
        self.depth
    }

    /// Returns how many classes are refused whole.
    pub fn whole(&self) -> u8 {
        self.depth - u8::from(self.is_rationing())
    }

    /// Returns the calls under way beyond which the rationed class is refused.
    pub fn room(&self) -> usize {
        self.room
    }

    pub fn follow(&mut self, look: &Look) {
        if !self.config.automatic {
            return;
        }
        self.calm = self.calm.saturating_add(1);
        if self.is_loaded(look) {
            self.judge(look);
        } else if look.checkouts.answered > 0 {
            (self.strikes, self.unjudged) = (0, Checkouts::default());
        }
        if self.strikes >= STRIKES {
            self.strikes = 0;
            self.tighten(look);
        } else if self.calm >= CALM_LOOKS {
            (self.calm, self.strikes, self.unjudged) = (0, 0, Checkouts::default());
            self.loosen(look);
        }
    }

    fn is_rationing(&self) -> bool {
        self.depth >= Class::Holds.depth()
    }

    /// Counts calls that are shed as well: they would all come back.
    fn is_loaded(&self, look: &Look) -> bool {
        let offered = look.reads + look.shed.iter().sum::<u64>();
        let least = u128::from(self.config.reads_per_s_least) * look.lasted.as_millis();
        look.checkouts.refused > 0
            || look.under_way >= self.config.calls_least
            || u128::from(offered) * 1_000 > least
    }

    fn judge(&mut self, look: &Look) {
        self.unjudged.answered += look.checkouts.answered;
        self.unjudged.slow += look.checkouts.slow;
        self.unjudged.refused += look.checkouts.refused;
        if self.unjudged.answered < CHECKOUTS_LEAST {
            return;
        }
        let Checkouts {
            answered,
            slow,
            refused,
        } = std::mem::take(&mut self.unjudged);
        let exceeds = |per_100: u64| (slow + refused) * 100 > answered * per_100;
        if exceeds(CALM_PER_100) {
            self.calm = 0;
        }
        self.strikes = if exceeds(BAD_PER_100) {
            self.strikes + 1
        } else {
            0
        };
    }

    /// Returns whether commands are the load, so that fewer of them would help.
    fn is_crowded(&self, look: &Look) -> bool {
        let least = if self.is_rationing() {
            self.room / 2
        } else {
            self.config.calls_least
        };
        look.checkouts.refused > 0 || look.under_way >= least
    }

    fn tighten(&mut self, look: &Look) {
        if self.depth >= Class::Polls.depth() && !self.is_crowded(look) {
            return;
        }
        if self.is_rationing() && self.room > ROOM_LEAST {
            self.room = ROOM_LEAST.max(self.room / 2);
        } else if self.depth < Class::Payments.depth() {
            self.depth += 1;
            if self.depth == Class::Holds.depth() {
                self.room = ROOM_LEAST.max(look.under_way / 2);
            }
        }
    }

    /// Widens the ration of holds until it refuses none, so that a flood which still waits does not come in at once.
    fn loosen(&mut self, look: &Look) {
        let is_short = look.shed[Class::Holds as usize] > 0 && look.under_way > self.room / 2;
        if self.depth == Class::Holds.depth() && is_short {
            self.room += self.room / 2;
        } else {
            self.depth = self.depth.saturating_sub(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn look(under_way: usize, reads: u64, [answered, slow, refused]: [u64; 3]) -> Look {
        Look {
            lasted: Duration::from_millis(500),
            checkouts: Checkouts {
                answered,
                slow,
                refused,
            },
            under_way,
            reads,
            ..Look::default()
        }
    }

    fn after(pressure: &mut Pressure, looks: u32, look: Look) -> u8 {
        (0..looks).for_each(|_| pressure.follow(&look));
        pressure.depth()
    }

    fn fresh() -> Pressure {
        Pressure::new(SheddingConfig::default())
    }

    #[test]
    fn neither_a_slow_machine_nor_a_fast_one_at_its_peak_sheds() {
        let slow_bench = look(4_096, 100, [500, 500, 0]);
        let fast = look(60_000, 50_000, [50_000, 1_000, 0]);
        for look in [look(64, 20, [30, 30, 0]), slow_bench, fast] {
            assert_eq!(after(&mut fresh(), 100, look), 0, "{look:?}");
        }
        let mut pressure = fresh();
        for _ in 0..50 {
            after(&mut pressure, 1, look(60_000, 0, [900, 900, 0]));
            assert_eq!(after(&mut pressure, 1, fast), 0, "one bad look is a hiccup");
        }
        let mut off = Pressure::new(SheddingConfig {
            automatic: false,
            ..SheddingConfig::default()
        });
        assert_eq!(after(&mut off, 100, look(60_000, 0, [900, 900, 0])), 0);
    }

    #[test]
    fn full_queues_many_calls_and_many_reads_each_make_suffering_count() {
        for look in [
            look(1_000, 0, [100, 0, 11]),
            look(8_192, 0, [100, 11, 0]),
            look(5, 501, [100, 11, 0]),
        ] {
            assert_eq!(after(&mut fresh(), 2, look), 1, "{look:?}");
        }
        let slow_disk = look(5, 5_000, [100, 100, 0]);
        assert_eq!(after(&mut fresh(), 100, slow_disk), 3, "holds go on");
        let mut pressure = fresh();
        after(&mut pressure, 1, look(1_000, 0, [100, 0, 100]));
        after(&mut pressure, 3, look(0, 0, [0, 0, 0]));
        assert_eq!(after(&mut pressure, 1, look(1_000, 0, [100, 0, 100])), 1);
        let few_checkouts = look(5, 5_000, [2, 2, 0]);
        assert_eq!(after(&mut fresh(), 10, few_checkouts), 1);
    }

    #[test]
    fn classes_go_in_sequence_and_holds_are_rationed_before_payments_are_touched() {
        let (mut pressure, bad) = (fresh(), look(2_048, 0, [100, 0, 50]));
        let steps = [(); 8].map(|()| {
            let depth = after(&mut pressure, STRIKES, bad);
            (depth, pressure.whole(), pressure.room())
        });
        let reads = [(1, 1, 0), (2, 2, 0), (3, 3, 0)];
        let rations = [
            (4, 3, 1_024),
            (4, 3, 512),
            (4, 3, 256),
            (5, 4, 256),
            (5, 4, 256),
        ];
        assert_eq!((&steps[..3], &steps[3..]), (&reads[..], &rations[..]));
    }

    #[test]
    fn classes_come_back_one_by_one_and_only_after_calm() {
        let mut pressure = fresh();
        assert_eq!(after(&mut pressure, 8, look(2_048, 0, [100, 0, 50])), 4);
        assert_eq!(after(&mut pressure, 50, look(1_000, 0, [100, 0, 5])), 4);
        let flood_waits = Look {
            shed: [0, 0, 0, 9_000, 0],
            ..look(1_024, 0, [100, 0, 0])
        };
        assert_eq!(after(&mut pressure, CALM_LOOKS, flood_waits), 4);
        assert_eq!(pressure.room(), 1_536);
        // Shed calls without any checkout must not keep the node shedding.
        let only_reads = Look {
            shed: [9_000, 0, 0, 0, 0],
            ..look(0, 0, [0, 0, 0])
        };
        let depths = [(); 5].map(|()| after(&mut pressure, CALM_LOOKS, only_reads));
        assert_eq!(depths, [3, 2, 1, 0, 0]);
    }
}
