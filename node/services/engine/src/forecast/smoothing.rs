//! The default forecaster, which applies Holt's exponential smoothing to a sale's curve. The bounds of the sell-out
//! time are where the bounds of the projection reach capacity. With too little data or an implausible result, it falls
//! back to [`RecentRateForecaster`].

use super::holt::{Factors, Smoothed};
use super::pace::{HORIZON, RecentRateForecaster};
use super::{Curve, Forecaster, Model, Outlook, PredictionInterval};

const POINTS_MIN: usize = 12;
/// Standard deviations from the median to the 10th and 90th percentiles. Independent errors would need only 1.28, but
/// they are correlated, for example overnight (see `backtest`).
const SIGMAS: f64 = 2.5;
/// These are fixed, because fitting them to each curve overfits to nights and noise (see `backtest`).
const FACTORS: Factors = Factors { level: 0.3, trend: 0.01 };
/// The minimum ratio between a bound and the median, because a smooth curve understates the uncertainty.
const SPREAD: f64 = 1.25;
/// The sell-out time may differ from the fallback's by at most this factor, because early growth is explosive.
const RATIO_MAX: f64 = 4.0;

#[derive(Clone, Copy, Debug)]
pub struct Smoothing {
    simple: RecentRateForecaster,
}

impl Smoothing {
    pub const DEFAULT: Smoothing = Smoothing { simple: RecentRateForecaster::DEFAULT };
}

impl Forecaster for Smoothing {
    fn forecast(&self, curve: &Curve, at_s: &[f64]) -> Option<Outlook> {
        let simple = self.simple.forecast(curve, at_s)?;
        Some(smooth(curve, at_s).filter(|smoothed| is_plausible(smoothed, &simple)).unwrap_or(simple))
    }
}

fn is_plausible(smoothed: &Outlook, simple: &Outlook) -> bool {
    match (smoothed.sell_out_s.likely, simple.sell_out_s.likely) {
        (Some(smoothed), Some(simple)) => smoothed <= simple * RATIO_MAX && simple <= smoothed * RATIO_MAX,
        // Sales have stalled, and no model can predict when they will resume.
        (Some(_), None) => false,
        (None, _) => true,
    }
}

/// Predicts the sell-out time from the taken (held or sold) seats, and the sold seats at each time in `at_s`.
fn smooth(curve: &Curve, at_s: &[f64]) -> Option<Outlook> {
    let last = curve.last();
    let taken = Projection::fit(curve.taken(), last.taken, curve)?;
    let sold = Projection::fit(curve.sold(), last.sold, curve)?;
    let goal = curve.goal();
    let likely = taken.likely.reaches(goal);
    let at_most = |bound: f64| likely.map_or(bound, |likely| bound.min(likely / SPREAD));
    let at_least = |bound: f64| likely.map_or(bound, |likely| bound.max(likely * SPREAD));
    Some(Outlook {
        model: Model::Smoothing,
        sell_out_s: PredictionInterval {
            // The highest projection sells out first, so it gives the lowest time.
            low: taken.high.reaches(goal).map(at_most),
            likely,
            high: taken.low.reaches(goal).map(at_least),
        },
        sold_at: at_s.iter().map(|seconds| sold.at(*seconds)).collect(),
    })
}

/// The projection of one series, with its lower and upper bounds.
struct Projection {
    low: Path,
    likely: Path,
    high: Path,
}

impl Projection {
    fn fit(points: &[f64], current: u32, curve: &Curve) -> Option<Projection> {
        let capacity = f64::from(curve.last().capacity);
        if points.len() < POINTS_MIN || capacity <= 0.0 {
            return None;
        }
        // Percentages make the model independent of the venue's size.
        let shares = Vec::from_iter(points.iter().map(|seats| 100.0 * seats / capacity));
        let smoothed = Smoothed::fit(&shares, FACTORS)?;
        let steps = (HORIZON * points.len() as f64) as usize;
        // A falling trend never sells out, so leave it to the fallback.
        if smoothed.predict(1).0 > smoothed.predict(steps).0 {
            return None;
        }
        let path = |sigmas: f64| {
            let shares = (1..=steps).map(|step| {
                let (likely, deviation) = smoothed.predict(step);
                likely + sigmas * deviation
            });
            Path::new(shares, f64::from(current), capacity, curve)
        };
        Some(Projection { low: path(-SIGMAS)?, likely: path(0.0)?, high: path(SIGMAS)? })
    }

    fn at(&self, seconds: f64) -> Option<PredictionInterval<f64>> {
        let likely = self.likely.at(seconds)?;
        let (current, capacity) = (self.likely.current, self.likely.capacity);
        let growth = likely - current;
        // Beyond the horizon, sold seats stay sold, and cannot exceed the capacity.
        let low = self.low.at(seconds).or(self.low.seats.last().copied())?;
        let high = self.high.at(seconds).unwrap_or(capacity);
        Some(PredictionInterval {
            low: low.min(current + growth / SPREAD),
            likely,
            high: high.max((current + growth * SPREAD).min(capacity)),
        })
    }
}

/// Projected seat counts after the last sample. They never decrease or exceed the capacity.
struct Path {
    seats: Vec<f64>,
    step_s: f64,
    /// The seconds from the last sample to the first step.
    first_s: f64,
    current: f64,
    capacity: f64,
}

impl Path {
    fn new(shares: impl Iterator<Item = f64>, current: f64, capacity: f64, curve: &Curve) -> Option<Path> {
        let mut seats = Vec::new();
        let mut highest = current;
        for share in shares {
            if !share.is_finite() {
                return None;
            }
            highest = highest.max((share * capacity / 100.0).min(capacity));
            seats.push(highest);
        }
        Some(Path {
            seats,
            step_s: curve.step_s(),
            first_s: curve.step_s() - curve.since_last_point_s(),
            current,
            capacity,
        })
    }

    /// Returns the seconds until the count reaches `goal`.
    fn reaches(&self, goal: f64) -> Option<f64> {
        let at = self.seats.iter().position(|seats| *seats >= goal)?;
        let before = at.checked_sub(1).and_then(|at| self.seats.get(at));
        let (from, to) = (before.copied().unwrap_or(self.current), self.seats[at]);
        // Interpolate within the step in which the goal is crossed.
        let part = if to > from { (goal - from) / (to - from) } else { 1.0 };
        Some((self.first_s + (at as f64 - 1.0 + part) * self.step_s).max(0.0))
    }

    /// Returns the interpolated count at `seconds` after the last sample.
    fn at(&self, seconds: f64) -> Option<f64> {
        let steps = (seconds - self.first_s) / self.step_s;
        if steps < 0.0 {
            let first = self.seats.first()?;
            let part = (seconds / self.first_s).clamp(0.0, 1.0);
            return Some(self.current + part * (first - self.current));
        }
        let (from, to) = (steps.floor() as usize, steps.ceil() as usize);
        match (self.seats.get(from), self.seats.get(to)) {
            (Some(from), Some(to)) => Some(from + steps.fract() * (to - from)),
            // A sale that sells out within the horizon stays sold out beyond it.
            _ => self.seats.last().copied().filter(|it| *it >= self.capacity),
        }
    }
}
