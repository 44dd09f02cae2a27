//! Holt's exponential smoothing, which corrects a level and a trend by the errors of one-step forecasts.
//!
//! The smoothing factors are fixed. The errors are linear in the initial level and trend, so least squares finds those
//! exactly, in a few passes and without a search.

/// The smoothing factors, which set how quickly the level and the trend adapt.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Factors {
    pub level: f64,
    pub trend: f64,
}

/// A fitted model, as of the last point of its series.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Smoothed {
    factors: Factors,
    level: f64,
    trend: f64,
    /// The variance of one-step errors.
    variance: f64,
}

impl Smoothed {
    /// Returns `None` if there are too few points, or the fit is not finite.
    pub(crate) fn fit(points: &[f64], factors: Factors) -> Option<Smoothed> {
        // The errors from a zero initial state, and what one unit of initial level or trend adds to each.
        let (from_zero, ..) = factors.run(points.iter().copied(), 0.0, 0.0);
        let zeros = || points.iter().map(|_| 0.0);
        let (by_level, ..) = factors.run(zeros(), 1.0, 0.0);
        let (by_trend, ..) = factors.run(zeros(), 0.0, 1.0);
        let dot = |a: &[f64], b: &[f64]| a.iter().zip(b).map(|(a, b)| a * b).sum::<f64>();
        // Dot products of those three series, where `l` stands for the level and `t` for the trend.
        let ll = dot(&by_level, &by_level);
        let lt = dot(&by_level, &by_trend);
        let tt = dot(&by_trend, &by_trend);
        let (l, t) = (dot(&by_level, &from_zero), dot(&by_trend, &from_zero));
        // Solves the normal equations by Cramer's rule.
        let determinant = ll * tt - lt * lt;
        let (level, trend) = ((lt * t - tt * l) / determinant, (lt * l - ll * t) / determinant);
        let (errors, level, trend) = factors.run(points.iter().copied(), level, trend);
        // Fitting the initial level and trend uses up two degrees of freedom.
        let freedom = points.len().checked_sub(2).filter(|free| *free > 0)?;
        let smoothed = Smoothed { factors, level, trend, variance: dot(&errors, &errors) / freedom as f64 };
        (level.is_finite() && trend.is_finite() && smoothed.variance.is_finite()).then_some(smoothed)
    }

    /// Returns the forecast `steps` ahead, and its standard deviation.
    pub(crate) fn predict(&self, steps: usize) -> (f64, f64) {
        let (h, Factors { level, trend }) = (steps as f64, self.factors);
        // The mean squared weight of the errors of the intervening steps.
        let weight = level * level + level * trend * h + trend * trend * h * (2.0 * h - 1.0) / 6.0;
        let variance = self.variance * (1.0 + (h - 1.0) * weight);
        (self.level + h * self.trend, variance.sqrt())
    }
}

impl Factors {
    /// Returns the one-step errors, the final level and the final trend.
    fn run(self, points: impl Iterator<Item = f64>, mut level: f64, mut trend: f64) -> (Vec<f64>, f64, f64) {
        let errors = points.map(|point| {
            let error = point - level - trend;
            level += trend + self.level * error;
            trend += self.trend * error;
            error
        });
        (errors.collect(), level, trend)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FACTORS: Factors = Factors { level: 0.3, trend: 0.01 };

    fn is_near(a: f64, b: f64) -> bool {
        (a - b).abs() < 1e-6
    }

    #[test]
    fn straight_line_is_extrapolated_exactly() {
        let line: Vec<f64> = (0..20).map(|at| 7.0 + 3.0 * f64::from(at)).collect();
        let smoothed = Smoothed::fit(&line, FACTORS).unwrap();
        for steps in [1, 10] {
            let (ahead, deviation) = smoothed.predict(steps);
            assert!(is_near(ahead, 7.0 + 3.0 * (19 + steps) as f64), "{ahead}");
            assert!(deviation < 1e-6, "{deviation}");
        }
    }

    #[test]
    fn initial_state_minimises_squared_errors() {
        let points: Vec<f64> = (0..30_i32).map(|at| f64::from(at * at % 17) + 0.4 * f64::from(at)).collect();
        let best = Smoothed::fit(&points, FACTORS).unwrap().variance * 28.0;
        for level in -20..20 {
            for trend in -20..20 {
                let initial = (f64::from(level) / 2.0, f64::from(trend) / 10.0);
                let (errors, ..) = FACTORS.run(points.iter().copied(), initial.0, initial.1);
                let squares: f64 = errors.iter().map(|error| error * error).sum();
                assert!(squares >= best - 1e-9, "{initial:?}");
            }
        }
    }

    #[test]
    fn deviation_grows_with_distance() {
        let points: Vec<f64> = (0..30).map(|at| f64::from(at % 5)).collect();
        let smoothed = Smoothed::fit(&points, FACTORS).unwrap();
        let deviations: Vec<f64> = (1..50).map(|steps| smoothed.predict(steps).1).collect();
        assert!(deviations.is_sorted_by(|a, b| a < b), "{deviations:?}");
        assert!(is_near(deviations[0], smoothed.variance.sqrt()));
    }

    #[test]
    fn fit_needs_three_finite_points() {
        for points in [&[][..], &[1.0], &[1.0, 2.0], &[f64::NAN; 9]] {
            assert!(Smoothed::fit(points, FACTORS).is_none(), "{points:?}");
        }
    }
}
