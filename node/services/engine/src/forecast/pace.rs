//! A simple forecaster that extrapolates the recent sales rate. It is the fallback and baseline for smoothing.

use super::{Curve, Forecaster, Model, Outlook, PredictionInterval};

/// The forecast horizon, as a multiple of the length of the history.
pub(super) const HORIZON: f64 = 20.0;
/// The rate is multiplied and divided by this to get the prediction interval.
const SPREAD: f64 = 2.0;

#[derive(Clone, Copy, Debug)]
pub struct RecentRateForecaster {
    /// The rate is measured over the last `1 / part` of the curve, and over at least one step.
    pub part: usize,
}

impl RecentRateForecaster {
    pub const DEFAULT: RecentRateForecaster = RecentRateForecaster { part: 3 };

    /// Returns the recent rate in seats per second.
    fn rate(&self, points: &[f64], step_s: f64) -> Option<f64> {
        let steps = (points.len() / self.part).max(1);
        let from = points.len().checked_sub(steps + 1)?;
        let (first, last) = (points.get(from)?, points.last()?);
        Some((last - first).max(0.0) / (steps as f64 * step_s))
    }
}

impl Forecaster for RecentRateForecaster {
    fn forecast(&self, curve: &Curve, at_s: &[f64]) -> Option<Outlook> {
        let step_s = curve.step_s();
        let taking = self.rate(curve.taken(), step_s)?;
        let selling = self.rate(curve.sold(), step_s)?;
        let last = curve.last();
        let (sold, capacity) = (f64::from(last.sold), f64::from(last.capacity));
        let left = (curve.goal() - f64::from(last.taken)).max(0.0);
        let horizon_s = HORIZON * curve.taken().len() as f64 * step_s;
        let sell_out = |rate: f64| {
            let seconds = left / rate;
            (seconds.is_finite() && seconds <= horizon_s).then_some(seconds)
        };
        let sold_at = |seconds: f64| {
            let at = |rate: f64| (sold + rate * seconds.min(horizon_s)).min(capacity);
            let is_far = seconds > horizon_s;
            let likely = at(selling);
            // A sale that sells out within the horizon stays sold out beyond it.
            (!is_far || likely >= capacity).then(|| PredictionInterval {
                low: at(selling / SPREAD),
                likely,
                high: if is_far { capacity } else { at(selling * SPREAD) },
            })
        };
        Some(Outlook {
            model: Model::Pace,
            sell_out_s: PredictionInterval {
                low: sell_out(taking * SPREAD),
                likely: sell_out(taking),
                high: sell_out(taking / SPREAD),
            },
            sold_at: at_s.iter().map(|seconds| sold_at(*seconds)).collect(),
        })
    }
}
