//! Decides when to roll a feature flag back: when its buyers do worse than the others for two windows in a row.

use onsale_api::feature_flags::CohortCounts;

/// A window stays open until both sides have this many calls.
const CALLS_MIN: u64 = 200;
/// A difference is significant if it exceeds this many standard errors.
const SIGMAS: f64 = 3.0;
/// The number of consecutive bad windows that cause a rollback.
const STRIKES: u32 = 2;

/// Compares the two sides of a flag. Index 0 counts calls with the flag off, and index 1 with it on.
#[derive(Default)]
pub(crate) struct Canary {
    current: [CohortCounts; 2],
    /// The numbers of waiting-room challenges issued and solved.
    challenged: u64,
    solved: u64,
    strikes: u32,
    pub last: Option<[CohortCounts; 2]>,
    /// The reason to roll the flag back. Once set, it is never cleared.
    pub finding: Option<String>,
}

impl Canary {
    pub(crate) fn observe_hold(&mut self, is_on: bool, has_failed: bool, is_slow: bool) {
        let side = &mut self.current[usize::from(is_on)];
        side.calls += 1;
        side.failed += u64::from(has_failed);
        side.slow += u64::from(is_slow);
    }

    /// Counts a join of the waiting room. With the flag on, a visitor can join only by solving a challenge.
    pub fn observe_join(&mut self, is_on: bool) {
        if is_on {
            self.solved += 1;
        } else {
            self.current[0].calls += 1;
        }
    }

    pub fn observe_challenge(&mut self) {
        self.challenged += 1;
    }

    /// Closes and returns the window if both sides have enough calls. `tolerance` is in percentage points.
    pub fn evaluate(&mut self, tolerance: u32) -> Option<[CohortCounts; 2]> {
        let [off, mut on] = self.current;
        // Each challenge counts as a call, and each unsolved one as a failure.
        on.calls += self.challenged.max(self.solved);
        on.failed += self.challenged.saturating_sub(self.solved);
        if off.calls.min(on.calls) < CALLS_MIN {
            return None;
        }
        (self.current, self.challenged, self.solved) = Default::default();
        let symptoms = [("failed", off.failed, on.failed), ("were slow", off.slow, on.slow)];
        let worse = symptoms
            .into_iter()
            .find(|(_, bad_off, bad_on)| is_worse((*bad_on, on.calls), (*bad_off, off.calls), tolerance));
        self.strikes = worse.map_or(0, |_| self.strikes + 1);
        if let Some((symptom, bad_off, bad_on)) = worse.filter(|_| self.strikes >= STRIKES) {
            let (on, off) = (on.calls, off.calls);
            let finding = format!("{bad_on} of {on} calls with it {symptom}, {bad_off} of {off} without");
            self.finding.get_or_insert(finding);
        }
        self.last = Some([off, on]);
        self.last
    }
}

/// Compares two proportions, each given as (bad calls, all calls), with a pooled z-test.
fn is_worse((bad_on, calls_on): (u64, u64), (bad_off, calls_off): (u64, u64), tolerance: u32) -> bool {
    let share = |part: u64, whole: u64| part as f64 / whole as f64;
    let pooled = share(bad_on + bad_off, calls_on + calls_off);
    let variance = pooled * (1.0 - pooled) * (share(1, calls_on) + share(1, calls_off));
    let difference = share(bad_on, calls_on) - share(bad_off, calls_off);
    difference > f64::from(tolerance) / 100.0 && difference > SIGMAS * variance.sqrt()
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    /// Records `[calls, failed, slow]` for each side, and returns whether the flag should be rolled back.
    fn window(canary: &mut Canary, off: [u64; 3], on: [u64; 3]) -> bool {
        for (is_on, [calls, failed, slow]) in [(false, off), (true, on)] {
            (0..calls).for_each(|at| canary.observe_hold(is_on, at < failed, at < slow));
        }
        canary.evaluate(5);
        canary.finding.is_some()
    }

    #[test]
    fn rollback_needs_two_bad_windows_in_a_row_with_200_calls_on_each_side() {
        let good = [200, 0, 0];
        for bad in [[200, 40, 0], [200, 0, 40]] {
            let mut canary = Canary::default();
            assert!(!window(&mut canary, good, bad));
            assert!(!window(&mut canary, good, good));
            assert!(!window(&mut canary, good, bad));
            // The second bad window is one call short, and closes when that call arrives.
            assert!(!window(&mut canary, [9_000, 0, 0], [199, bad[1], bad[2]]));
            assert!(window(&mut canary, [0; 3], [1, 0, 0]));
            assert!(window(&mut canary, good, good), "the finding stays");
        }
    }

    #[test]
    fn shared_or_tolerated_failures_cause_no_rollback() {
        let (mut canary, mut rng) = (Canary::default(), StdRng::seed_from_u64(83));
        for _ in 0..2_000 {
            for at in 0..400 {
                canary.observe_hold(at % 2 == 0, rng.random_bool(0.5), rng.random_bool(0.3));
            }
            assert!(canary.evaluate(5).is_some());
        }
        for _ in 0..3 {
            assert!(!window(&mut canary, [10_000, 0, 0], [10_000, 400, 400]));
        }
    }

    #[test]
    fn unsolved_challenges_count_as_failures() {
        for (solved, rolls_back) in [(195, false), (100, true)] {
            let mut canary = Canary::default();
            for _ in 0..2 {
                for at in 0..200 {
                    canary.observe_join(false);
                    canary.observe_challenge();
                    if at < solved {
                        canary.observe_join(true);
                    }
                }
                canary.evaluate(5);
            }
            assert_eq!(canary.finding.is_some(), rolls_back);
        }
    }
}
