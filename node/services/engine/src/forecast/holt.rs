//! Holt's exponential smoothing: a level and a trend, both led by the errors of one-step forecasts.
//!
//! How fast they follow is given; where they began is found exactly, because the errors are linear in it. So a curve
//! costs three passes, and no search.

/// How fast level and trend follow what is new.
#[derive(Clone, Copy, Debug)]
pub struct Pull {
    pub level: f64,
    pub trend: f64,
}

/// A smoothed series, from its last point on.
#[derive(Clone, Copy, Debug)]
pub struct Smoothed {
    pull: Pull,
    level: f64,
    trend: f64,
    /// The variance of one-step errors.
    variance: f64,
}

impl Smoothed {
    /// `None` when the points say nothing about where they come from.
    pub fn of(points: &[f64], pull: Pull) -> Option<Smoothed> {
        // The errors from a beginning at zero, and what a beginning of one adds to each.
        let (from_zero, ..) = pull.run(points.iter().copied(), (0.0, 0.0));
        let nothing = || points.iter().map(|_| 0.0);
        let (by_level, ..) = pull.run(nothing(), (1.0, 0.0));
        let (by_trend, ..) = pull.run(nothing(), (0.0, 1.0));
        let sum = |a: &[f64], b: &[f64]| a.iter().zip(b).map(|(a, b)| a * b).sum::<f64>();
        let (ll, lt, tt) = (
            sum(&by_level, &by_level),
            sum(&by_level, &by_trend),
            sum(&by_trend, &by_trend),
        );
        let (l, t) = (sum(&by_level, &from_zero), sum(&by_trend, &from_zero));
        // The least squares, by Cramer's rule.
        let determinant = ll * tt - lt * lt;
        let begin = (
            (lt * t - tt * l) / determinant,
            (lt * l - ll * t) / determinant,
        );
        let (errors, level, trend) = pull.run(points.iter().copied(), begin);
        let freedom = points.len().checked_sub(2).filter(|free| *free > 0)?;
        let smoothed = Smoothed {
            pull,
            level,
            trend,
            variance: sum(&errors, &errors) / freedom as f64,
        };
        (level.is_finite() && trend.is_finite() && smoothed.variance.is_finite())
            .then_some(smoothed)
    }

    /// The forecast for so many steps ahead, and its standard deviation.
    pub fn ahead(&self, steps: usize) -> (f64, f64) {
        let (h, Pull { level, trend }) = (steps as f64, self.pull);
        // What each error on the way adds, squared and summed.
        let on_the_way =
            level * level + level * trend * h + trend * trend * h * (2.0 * h - 1.0) / 6.0;
        let variance = self.variance * (1.0 + (h - 1.0) * on_the_way);
        (self.level + h * self.trend, variance.sqrt())
    }
}

impl Pull {
    /// The errors of one-step forecasts, and level and trend at the end.
    fn run(
        self,
        points: impl Iterator<Item = f64>,
        (mut level, mut trend): (f64, f64),
    ) -> (Vec<f64>, f64, f64) {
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

    const PULL: Pull = Pull {
        level: 0.3,
        trend: 0.01,
    };

    fn is_near(a: f64, b: f64) -> bool {
        (a - b).abs() < 1e-6
    }

    #[test]
    fn a_straight_line_goes_on_and_is_certain() {
        let line: Vec<f64> = (0..20).map(|at| 7.0 + 3.0 * f64::from(at)).collect();
        let smoothed = Smoothed::of(&line, PULL).unwrap();
        for steps in [1, 10] {
            let (ahead, deviation) = smoothed.ahead(steps);
            assert!(is_near(ahead, 7.0 + 3.0 * (19 + steps) as f64), "{ahead}");
            assert!(deviation < 1e-6, "{deviation}");
        }
    }

    #[test]
    fn no_other_beginning_has_smaller_errors() {
        let points: Vec<f64> = (0..30_i32)
            .map(|at| f64::from(at * at % 17) + 0.4 * f64::from(at))
            .collect();
        let best = Smoothed::of(&points, PULL).unwrap().variance * 28.0;
        for level in -20..20 {
            for trend in -20..20 {
                let begin = (f64::from(level) / 2.0, f64::from(trend) / 10.0);
                let (errors, ..) = PULL.run(points.iter().copied(), begin);
                let squares: f64 = errors.iter().map(|error| error * error).sum();
                assert!(squares >= best - 1e-9, "{begin:?}");
            }
        }
    }

    #[test]
    fn what_is_farther_is_less_certain() {
        let points: Vec<f64> = (0..30).map(|at| f64::from(at % 5)).collect();
        let smoothed = Smoothed::of(&points, PULL).unwrap();
        let deviations: Vec<f64> = (1..50).map(|steps| smoothed.ahead(steps).1).collect();
        assert!(deviations.is_sorted_by(|a, b| a < b), "{deviations:?}");
        assert!(is_near(deviations[0], smoothed.variance.sqrt()));
    }

    #[test]
    fn too_few_points_say_nothing() {
        for points in [&[][..], &[1.0], &[1.0, 2.0], &[f64::NAN; 9]] {
            assert!(Smoothed::of(points, PULL).is_none(), "{points:?}");
        }
    }
}
