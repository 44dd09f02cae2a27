//! Exports forecasts as metrics, by event size. Only a sale's leader reports it, so nodes can be summed.

use std::time::Duration;

use onsale_actors::size::Size;
use prometheus::{
    Counter, Gauge, IntCounter, IntGauge, Registry, register_counter_with_registry, register_gauge_vec_with_registry,
    register_int_counter_with_registry, register_int_gauge_vec_with_registry,
};

use super::store::{LOOK_AHEADS, State};
use super::{Model, PredictionInterval};

const BOUNDS: [&str; 3] = ["low", "likely", "high"];
const NO_MODEL: &str = "none";

pub struct ForecastMetrics {
    /// The number of sales for each model: smoothing, pace and none.
    sales: [IntGauge; 3],
    by_size: [SizeGauges; 3],
    forecasts: IntCounter,
    seconds: Counter,
}

struct SizeGauges {
    size: Size,
    beyond_horizon: IntGauge,
    /// In the order of `LOOK_AHEADS`.
    sold: [[Gauge; 3]; 2],
    sold_by_close: [Gauge; 3],
    sell_out: [Gauge; 3],
}

/// The combined forecast for all sales of one size.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Totals {
    beyond_horizon: i64,
    sold: [PredictionInterval<f64>; 2],
    sold_by_close: PredictionInterval<f64>,
    /// The latest forecast sell-out, or NaN if there is none.
    sell_out: PredictionInterval<f64>,
}

impl Totals {
    fn new(states: &[State], size: Size) -> Totals {
        let mut totals = Totals {
            beyond_horizon: 0,
            sold: Default::default(),
            sold_by_close: PredictionInterval::default(),
            sell_out: PredictionInterval { low: f64::NAN, likely: f64::NAN, high: f64::NAN },
        };
        for state in states.iter().filter(|state| state.size == size) {
            let sold_so_far = f64::from(state.now.sold);
            let add = |sum: &mut PredictionInterval<f64>, forecast: Option<PredictionInterval<f64>>| {
                // A sale without a forecast contributes its current count.
                let band =
                    forecast.unwrap_or(PredictionInterval { low: sold_so_far, likely: sold_so_far, high: sold_so_far });
                sum.low += band.low;
                sum.likely += band.likely;
                sum.high += band.high;
            };
            let outlook = state.outlook.as_ref();
            for (index, sum) in totals.sold.iter_mut().enumerate() {
                let forecast = outlook.and_then(|outlook| *outlook.sold_at.get(index)?);
                add(sum, forecast);
            }
            add(&mut totals.sold_by_close, state.sold_by_close);
            if !state.is_selling() {
                continue;
            }
            // Subtract the time that has passed since the forecast was made.
            let left = |seconds: f64| (seconds - state.age_s).max(0.0);
            let sell_out = outlook.map(|outlook| outlook.sell_out_s);
            match sell_out {
                Some(band) if band.likely.is_some() => {
                    // `f64::max` ignores NaN.
                    let raise = |latest: &mut f64, seconds: Option<f64>| {
                        *latest = latest.max(seconds.map_or(f64::NAN, left));
                    };
                    raise(&mut totals.sell_out.low, band.low);
                    raise(&mut totals.sell_out.likely, band.likely);
                    raise(&mut totals.sell_out.high, band.high);
                }
                _ => totals.beyond_horizon += 1,
            }
        }
        totals
    }
}

impl ForecastMetrics {
    pub fn new(registry: &Registry) -> prometheus::Result<ForecastMetrics> {
        let counts =
            |name: &str, help: &str, label: &str| register_int_gauge_vec_with_registry!(name, help, &[label], registry);
        let gauges =
            |name: &str, help: &str, labels: &[&str]| register_gauge_vec_with_registry!(name, help, labels, registry);
        let sales = counts("onsale_forecast_sales", "Open sales this node leads, by forecast model.", "model")?;
        let beyond_horizon = counts(
            "onsale_forecast_out_of_sight_sales",
            "Open sales this node leads whose sell-out time is unknown or beyond the forecast horizon.",
            "size",
        )?;
        let sold = gauges(
            "onsale_forecast_sold_seats",
            "Seats that sales this node leads are forecast to have sold after the time in the label.",
            &["size", "ahead", "bound"],
        )?;
        let sold_by_close = gauges(
            "onsale_forecast_sold_by_close_seats",
            "Seats that sales this node leads are forecast to have sold when they close. A \
             sale whose forecast does not reach that far counts its seats sold so far.",
            &["size", "bound"],
        )?;
        let sell_out = gauges(
            "onsale_forecast_sell_out_seconds",
            "Time until all forecast sales this node leads have sold out, in seconds. NaN without a forecast.",
            &["size", "bound"],
        )?;
        let forecasts = register_int_counter_with_registry!("onsale_forecast_made_total", "Forecasts made.", registry)?;
        let seconds = register_counter_with_registry!(
            "onsale_forecast_seconds_total",
            "Time spent on forecasts, in seconds.",
            registry
        )?;
        let models = [Model::Smoothing.name(), Model::Pace.name(), NO_MODEL];
        Ok(ForecastMetrics {
            sales: models.map(|model| sales.with_label_values(&[model])),
            by_size: Size::ALL.map(|size| SizeGauges {
                size,
                beyond_horizon: beyond_horizon.with_label_values(&[size.name()]),
                sold: LOOK_AHEADS
                    .map(|(_, ahead)| BOUNDS.map(|bound| sold.with_label_values(&[size.name(), ahead, bound]))),
                sold_by_close: BOUNDS.map(|bound| sold_by_close.with_label_values(&[size.name(), bound])),
                sell_out: BOUNDS.map(|bound| sell_out.with_label_values(&[size.name(), bound])),
            }),
            forecasts,
            seconds,
        })
    }

    pub(super) fn record_run(&self, elapsed: Duration) {
        self.forecasts.inc();
        self.seconds.inc_by(elapsed.as_secs_f64());
    }

    pub(super) fn update(&self, states: &[State]) {
        for (gauge, model) in self.sales.iter().zip([Some(Model::Smoothing), Some(Model::Pace), None]) {
            let uses_model = |state: &&State| state.is_selling() && state.outlook.as_ref().map(|it| it.model) == model;
            gauge.set(states.iter().filter(uses_model).count() as i64);
        }
        for class in &self.by_size {
            let totals = Totals::new(states, class.size);
            class.beyond_horizon.set(totals.beyond_horizon);
            for (gauges, band) in class.sold.iter().zip(totals.sold) {
                set(gauges, band);
            }
            set(&class.sold_by_close, totals.sold_by_close);
            set(&class.sell_out, totals.sell_out);
        }
    }
}

fn set(gauges: &[Gauge; 3], band: PredictionInterval<f64>) {
    for (gauge, value) in gauges.iter().zip([band.low, band.likely, band.high]) {
        gauge.set(value);
    }
}

#[cfg(test)]
mod tests {
    use onsale_core::rejection::Phase;

    use super::*;
    use crate::forecast::{Outlook, Sample};

    fn state(sold: u32, sell_out_s: Option<f64>) -> State {
        let band = PredictionInterval { low: 90.0, likely: 95.0, high: 100.0 };
        State {
            size: Size::Small,
            phase: Phase::Open,
            now: Sample { at_ms: 0, sold, taken: sold, capacity: 100 },
            outlook: sell_out_s.map(|likely| Outlook {
                model: Model::Pace,
                sell_out_s: PredictionInterval { low: Some(likely / 2.0), likely: Some(likely), high: None },
                sold_at: vec![Some(band), None],
            }),
            age_s: 4.0,
            closes_in_s: None,
            sold_by_close: sell_out_s.map(|_| band),
        }
    }

    #[test]
    fn forecasts_are_combined_by_event_size() {
        let states = [state(50, Some(30.0)), state(40, Some(20.0)), state(7, None)];
        let small = Totals::new(&states, Size::Small);
        assert_eq!(small.beyond_horizon, 1);
        assert_eq!(small.sold[0].low, 90.0 + 90.0 + 7.0);
        assert_eq!(small.sold[1].high, 50.0 + 40.0 + 7.0, "too far off");
        assert_eq!(small.sold_by_close.likely, 95.0 + 95.0 + 7.0);
        assert_eq!((small.sell_out.low, small.sell_out.likely), (11.0, 26.0));
        assert!(small.sell_out.high.is_nan());
        let large = Totals::new(&states, Size::Large);
        assert!(large.sell_out.likely.is_nan() && large.sold[0].likely == 0.0);
    }
}
