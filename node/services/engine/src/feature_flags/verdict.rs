//! The rule by which a release is returned: its buyers fare worse than the others, in two windows in a row.

use onsale_api::feature_flags::Side;

/// The calls that each side needs before a window is judged. Until then the window grows.
const CALLS_LEAST: u64 = 200;
/// The standard errors by which a difference must exceed chance.
const SIGMAS: f64 = 3.0;
const STRIKES: u32 = 2;

/// The comparison of one release's sides: first off, then on.
#[derive(Default)]
pub struct Trial {
    open: [Side; 2],
    /// Challenges that were given, and joins that met one.
    asked: u64,
    met: u64,
    strikes: u32,
    pub last: Option<[Side; 2]>,
    /// The reason for which the release is to be returned. It stays once it is found.
    pub finding: Option<String>,
}

impl Trial {
    pub fn observe_hold(&mut self, is_on: bool, has_failed: bool, is_slow: bool) {
        let side = &mut self.open[usize::from(is_on)];
        side.calls += 1;
        side.failed += u64::from(has_failed);
        side.slow += u64::from(is_slow);
    }

    pub fn observe_join(&mut self, is_on: bool) {
        if is_on {
            self.met += 1;
        } else {
            self.open[0].calls += 1;
        }
    }

    pub fn observe_challenge(&mut self) {
        self.asked += 1;
    }

    /// Closes the window if both sides have enough calls, and returns it. `tolerance` is in calls of 100.
    pub fn judge(&mut self, tolerance: u32) -> Option<[Side; 2]> {
        let [off, mut on] = self.open;
        on.calls += self.asked.max(self.met);
        on.failed += self.asked.saturating_sub(self.met);
        if off.calls.min(on.calls) < CALLS_LEAST {
            return None;
        }
        (self.open, self.asked, self.met) = Default::default();
        let faults = [
            ("failed", off.failed, on.failed),
            ("were slow", off.slow, on.slow),
        ];
        let worse = faults.into_iter().find(|(_, of_off, of_on)| {
            is_worse((*of_on, on.calls), (*of_off, off.calls), tolerance)
        });
        self.strikes = worse.map_or(0, |_| self.strikes + 1);
        if let Some((fault, of_off, of_on)) = worse.filter(|_| self.strikes >= STRIKES) {
            let (on, off) = (on.calls, off.calls);
            let finding =
                format!("{of_on} of {on} calls with it {fault}, {of_off} of {off} without");
            self.finding.get_or_insert(finding);
        }
        self.last = Some([off, on]);
        self.last
    }
}

/// Compares two shares, each as part and whole, by the pooled z-test.
fn is_worse(on: (u64, u64), off: (u64, u64), tolerance: u32) -> bool {
    let share = |(part, whole): (u64, u64)| part as f64 / whole as f64;
    let pooled = share((on.0 + off.0, on.1 + off.1));
    let variance = pooled * (1.0 - pooled) * (share((1, on.1)) + share((1, off.1)));
    let difference = share(on) - share(off);
    difference > f64::from(tolerance) / 100.0 && difference > SIGMAS * variance.sqrt()
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    /// Takes calls, failed ones and slow ones of each side; returns whether the release is to be returned.
    fn window(trial: &mut Trial, off: [u64; 3], on: [u64; 3]) -> bool {
        for (is_on, [calls, failed, slow]) in [(false, off), (true, on)] {
            (0..calls).for_each(|at| trial.observe_hold(is_on, at < failed, at < slow));
        }
        trial.judge(5);
        trial.finding.is_some()
    }

    #[test]
    fn it_takes_two_bad_windows_in_a_row_with_200_calls_on_each_side() {
        let good = [200, 0, 0];
        for bad in [[200, 40, 0], [200, 0, 40]] {
            let mut trial = Trial::default();
            assert!(!window(&mut trial, good, bad));
            assert!(!window(&mut trial, good, good));
            assert!(!window(&mut trial, good, bad));
            assert!(!window(&mut trial, [9_000, 0, 0], [199, bad[1], bad[2]]));
            assert!(window(&mut trial, [0; 3], [1, 0, 0]));
            assert!(window(&mut trial, good, good), "the finding stays");
        }
    }

    #[test]
    fn trouble_that_both_sides_share_or_that_is_tolerated_returns_nothing() {
        let (mut trial, mut rng) = (Trial::default(), StdRng::seed_from_u64(83));
        for _ in 0..2_000 {
            for at in 0..400 {
                trial.observe_hold(at % 2 == 0, rng.random_bool(0.5), rng.random_bool(0.3));
            }
            assert!(trial.judge(5).is_some());
        }
        for _ in 0..3 {
            assert!(!window(&mut trial, [10_000, 0, 0], [10_000, 400, 400]));
        }
    }

    #[test]
    fn challenges_fail_as_far_as_no_join_meets_them() {
        for (met, is_returned) in [(195, false), (100, true)] {
            let mut trial = Trial::default();
            for _ in 0..2 {
                for at in 0..200 {
                    trial.observe_join(false);
                    trial.observe_challenge();
                    if at < met {
                        trial.observe_join(true);
                    }
                }
                trial.judge(5);
            }
            assert_eq!(trial.finding.is_some(), is_returned);
        }
    }
}
