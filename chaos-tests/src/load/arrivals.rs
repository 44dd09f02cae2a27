//! Generates visitors' arrival times: a seeded Poisson process whose rate changes in steps.

use std::time::Duration;

use rand::RngExt as _;

use crate::layer1::Rng;

/// A period with a constant arrival rate.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Step {
    pub duration: Duration,
    pub per_s: f64,
}

/// Times are microseconds since the start.
pub struct Arrivals {
    rng: Rng,
    steps: Vec<Step>,
    /// The step that `next_us` is in.
    at: usize,
    step_end_us: f64,
    next_us: f64,
}

impl Arrivals {
    /// `share` is this generator's fraction of all visitors. A random subset of a Poisson process is itself one.
    pub fn new(rng: Rng, steps: &[Step], share: f64) -> Arrivals {
        let steps: Vec<Step> = steps.iter().map(|step| Step { per_s: step.per_s * share, ..*step }).collect();
        let mut arrivals = Arrivals { rng, step_end_us: micros(steps.first()), steps, at: 0, next_us: 0.0 };
        arrivals.advance();
        arrivals
    }

    /// Consumes the arrivals up to `now_us`, and returns their times.
    pub fn due(&mut self, now_us: u64) -> impl Iterator<Item = u64> + '_ {
        std::iter::from_fn(move || {
            if self.at >= self.steps.len() || self.next_us > now_us as f64 {
                return None;
            }
            let arrived_us = self.next_us as u64;
            self.advance();
            Some(arrived_us)
        })
    }

    /// Consumes the arrivals up to `now_us`, and returns only their number. Under overload, millions of visitors a
    /// second may be turned away, which is too many to generate individually.
    pub fn skip(&mut self, now_us: u64) -> u64 {
        let mut skipped = 0;
        while let Some(step) = self.steps.get(self.at)
            && self.next_us <= now_us as f64
        {
            let until_us = self.step_end_us.min(now_us as f64);
            let mean = (until_us - self.next_us).max(0.0) * step.per_s / 1e6;
            // Count the arrival at `next_us`, plus a normal approximation of the Poisson number of later ones.
            skipped += 1 + (mean + mean.sqrt() * self.normal()).round().max(0.0) as u64;
            self.next_us = until_us;
            self.advance();
        }
        skipped
    }

    /// Approximates a standard normal variable by the Irwin-Hall sum of twelve uniform ones.
    fn normal(&mut self) -> f64 {
        (0..12).map(|_| self.rng.random::<f64>()).sum::<f64>() - 6.0
    }

    /// Moves `next_us` to the next arrival. Gaps in a Poisson process are exponential, and are drawn as `-ln(1 - u) /
    /// rate` for a uniform `u`. At 1,000 visitors a second, `u = 0.5` gives 693 microseconds.
    fn advance(&mut self) {
        while let Some(step) = self.steps.get(self.at) {
            let gap_us = if step.per_s > 0.0 {
                -(1.0 - self.rng.random::<f64>()).ln() / step.per_s * 1e6
            } else {
                f64::INFINITY
            };
            if self.next_us + gap_us < self.step_end_us {
                self.next_us += gap_us;
                return;
            }
            // The process is memoryless, so it can restart at the beginning of the next step.
            self.next_us = self.step_end_us;
            self.at += 1;
            self.step_end_us += micros(self.steps.get(self.at));
        }
    }
}

fn micros(step: Option<&Step>) -> f64 {
    step.map_or(0.0, |step| step.duration.as_secs_f64() * 1e6)
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng as _;

    use super::*;

    fn step(seconds: u64, per_s: f64) -> Step {
        Step { duration: Duration::from_secs(seconds), per_s }
    }

    fn arrival_times(seed: u64, steps: &[Step]) -> Vec<u64> {
        let mut arrivals = Arrivals::new(Rng::seed_from_u64(seed), steps, 1.0);
        arrivals.due(u64::MAX).collect()
    }

    #[test]
    fn arrivals_follow_the_rate_of_each_step() {
        let steps = [step(10, 1_000.0), step(5, 0.0), step(10, 4_000.0)];
        let times = arrival_times(7, &steps);
        assert!(times.is_sorted());
        let within = |from: u64, to: u64| {
            let period_us = from * 1_000_000..to * 1_000_000;
            times.iter().filter(|us| period_us.contains(*us)).count()
        };
        let assert_near = |count: usize, expected: f64| {
            // Allow six standard deviations.
            let error = (count as f64 - expected).abs();
            assert!(error < 6.0 * expected.sqrt(), "{count}");
        };
        assert_near(within(0, 10), 10_000.0);
        assert_eq!(within(10, 15), 0);
        assert_near(within(15, 25), 40_000.0);
        assert_eq!(within(25, 1_000), 0);
    }

    #[test]
    fn skipped_arrivals_are_counted() {
        let steps = [step(10, 200_000.0), step(10, 50_000.0)];
        let mut arrivals = Arrivals::new(Rng::seed_from_u64(5), &steps, 0.5);
        let mut sum = 0;
        for now_us in (0..=20_000_000).step_by(1_000) {
            sum += arrivals.due(now_us).take(3).count() as u64;
            sum += arrivals.skip(now_us);
        }
        // This generator's half of 10 s at 200,000 a second and 10 s at 50,000 a second.
        let expected = 1_250_000.0;
        assert!((sum as f64 - expected).abs() < 0.01 * expected, "{sum}");
        assert_eq!(arrivals.skip(u64::MAX), 0);
    }

    #[test]
    fn gaps_are_exponential_and_determined_by_the_seed() {
        let times = arrival_times(3, &[step(20, 1_000.0)]);
        let gaps: Vec<f64> = times.windows(2).map(|it| (it[1] - it[0]) as f64).collect();
        let mean = gaps.iter().sum::<f64>() / gaps.len() as f64;
        let variance = gaps.iter().map(|gap| (gap - mean).powi(2)).sum::<f64>() / gaps.len() as f64;
        // The standard deviation of an exponential gap is its mean.
        let ratio = variance.sqrt() / mean;
        assert!((0.95..1.05).contains(&ratio), "{ratio}");
        assert_eq!(times, arrival_times(3, &[step(20, 1_000.0)]));
        assert_ne!(times, arrival_times(4, &[step(20, 1_000.0)]));
    }
}
