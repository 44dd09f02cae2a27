//! Forecasts when a sale will sell out, and how many seats it will have sold by a given time. Forecasts are only
//! advisory. Each node forecasts the sales that it leads, from statistics that monitoring collects anyway.
//!
//! Monitoring adds samples to each sale's [`Curve`] in the [`ForecastStore`]. A background task runs a [`Forecaster`]
//! on the curves, and stores each result, an [`Outlook`], for the HTTP API. [`price`] turns an outlook into a proposal
//! for an operator; it never changes a price itself.

mod curve;
mod holt;
mod metrics;
mod pace;
pub mod price;
mod smoothing;
mod store;
mod work;

#[cfg(test)]
mod backtest;

pub(crate) use self::curve::SOLD_OUT;
pub use self::curve::{Curve, Sample};
pub use self::metrics::ForecastMetrics;
pub use self::pace::RecentRateForecaster;
pub use self::smoothing::Smoothing;
pub use self::store::{ForecastStore, State};
pub use self::work::{ClosingTimes, refresh_forecasts};

/// Estimates the future of a sale from its past alone.
pub trait Forecaster: Send + Sync {
    /// Returns `None` if the curve has too little data. `at_s` lists the times for which to estimate the seats sold, in
    /// seconds after the last sample.
    fn forecast(&self, curve: &Curve, at_s: &[f64]) -> Option<Outlook>;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Model {
    /// Exponential smoothing with a trend.
    Smoothing,
    /// Extrapolation of the recent rate.
    Pace,
}

impl Model {
    pub const ALL: [Model; 2] = [Model::Smoothing, Model::Pace];

    pub fn name(self) -> &'static str {
        match self {
            Model::Smoothing => "smoothing",
            Model::Pace => "pace",
        }
    }
}

/// A prediction interval: the 10th, 50th and 90th percentiles.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct PredictionInterval<T> {
    pub low: T,
    pub likely: T,
    pub high: T,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Outlook {
    pub model: Model,
    /// Seconds from the last sample until [`SOLD_OUT`] is reached, or `None` if that is beyond the horizon.
    pub sell_out_s: PredictionInterval<Option<f64>>,
    /// The seats sold at each requested time, or `None` if that time is beyond the horizon.
    pub sold_at: Vec<Option<PredictionInterval<f64>>>,
}
