//! A fixed-size history of a sale's taken and sold seats. Points are evenly spaced. When the curve is full, every other
//! point is dropped and the spacing doubles, so that it covers a sale of minutes or of weeks.

/// Must be even.
pub(crate) const POINTS_MAX: usize = 64;

/// A sale counts as sold out once this fraction is taken, because the last seats are scattered singles.
pub(crate) const SOLD_OUT: f64 = 0.99;

/// The initial spacing of points. Samples do not arrive more often.
const INITIAL_STEP_MS: u64 = 2_000;

/// A sale's seat counts at one point in time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sample {
    pub at_ms: u64,
    pub sold: u32,
    /// Seats that are sold or held.
    pub taken: u32,
    /// Seats that are not blocked.
    pub capacity: u32,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Curve {
    /// The time of the first point, on the sampler's clock.
    start_ms: u64,
    step_ms: u64,
    sold: Vec<f64>,
    taken: Vec<f64>,
    last: Option<Sample>,
}

impl Curve {
    /// Adds a sample, in chronological order. The curve starts at the last sample before any seat was taken.
    pub(crate) fn add_sample(&mut self, now: Sample) {
        let last = self.last.replace(now);
        if self.taken.is_empty() {
            if now.taken == 0 {
                return;
            }
            let first = last.unwrap_or(now);
            (self.start_ms, self.step_ms) = (first.at_ms, INITIAL_STEP_MS);
            self.sold.push(f64::from(first.sold));
            self.taken.push(f64::from(first.taken));
        }
        let Some(before) = last.filter(|before| before.at_ms < now.at_ms) else {
            return;
        };
        let elapsed_ms = (now.at_ms - before.at_ms) as f64;
        while self.next_ms() <= now.at_ms {
            if self.taken.len() == POINTS_MAX {
                self.halve();
                continue;
            }
            let part = self.next_ms().saturating_sub(before.at_ms) as f64 / elapsed_ms;
            let interpolate = |from: u32, to: u32| {
                let (from, to) = (f64::from(from), f64::from(to));
                from + part * (to - from)
            };
            self.sold.push(interpolate(before.sold, now.sold));
            self.taken.push(interpolate(before.taken, now.taken));
        }
    }

    fn next_ms(&self) -> u64 {
        self.start_ms + self.step_ms * self.taken.len() as u64
    }

    fn halve(&mut self) {
        for points in [&mut self.sold, &mut self.taken] {
            *points = points.iter().copied().step_by(2).collect();
        }
        self.step_ms *= 2;
    }

    pub fn is_empty(&self) -> bool {
        self.taken.is_empty()
    }

    pub fn sold(&self) -> &[f64] {
        &self.sold
    }

    pub fn taken(&self) -> &[f64] {
        &self.taken
    }

    pub fn step_s(&self) -> f64 {
        self.step_ms as f64 / 1000.0
    }

    pub fn last(&self) -> Sample {
        self.last.unwrap_or_default()
    }

    /// Returns the number of taken seats at which the sale counts as sold out.
    pub fn goal(&self) -> f64 {
        f64::from(self.last().capacity) * SOLD_OUT
    }

    pub(crate) fn since_last_point_s(&self) -> f64 {
        let points = self.taken.len() as u64;
        let last_ms = self.start_ms + self.step_ms * points.saturating_sub(1);
        self.last().at_ms.saturating_sub(last_ms) as f64 / 1000.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample(at_ms: u64, taken: u32) -> Sample {
        Sample { at_ms, sold: taken / 2, taken, capacity: 2_000_000 }
    }

    #[test]
    fn a_curve_begins_before_the_first_seat_is_taken() {
        let mut curve = Curve::default();
        for second in 0..100 {
            curve.add_sample(sample(second * 1000, 0));
        }
        assert!(curve.is_empty());
        curve.add_sample(sample(100_000, 4));
        curve.add_sample(sample(102_000, 8));
        assert_eq!(curve.taken(), [0.0, 6.0], "at seconds 99 and 101");
        assert_eq!(curve.sold(), [0.0, 3.0]);
        assert_eq!(curve.since_last_point_s(), 1.0);
    }

    #[test]
    fn a_long_sale_is_kept_in_few_points() {
        let mut curve = Curve::default();
        for second in 0..1_000_000_u32 {
            curve.add_sample(sample(u64::from(second) * 1000, second));
        }
        assert!((POINTS_MAX / 2..=POINTS_MAX).contains(&curve.taken().len()));
        let step_s = curve.step_s();
        for (number, taken) in curve.taken().iter().enumerate() {
            assert!((number as f64 * step_s - taken).abs() < 1.0, "{number}: {taken}");
        }
    }

    #[test]
    fn gap_between_samples_is_interpolated() {
        let mut curve = Curve::default();
        curve.add_sample(sample(0, 1));
        curve.add_sample(sample(1_000_000_000, 1_000_001));
        assert!(curve.taken().len() <= POINTS_MAX && curve.taken().is_sorted());
        assert!(curve.since_last_point_s() < curve.step_s());
    }
}
