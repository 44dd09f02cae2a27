//! Stores the curve and latest forecast of each sale that this node leads. `monitoring` adds a sample every two
//! seconds, `work` adds the forecasts, and the HTTP API reads them. A curve starts when the node becomes the sale's
//! leader, and is dropped when leadership moves or the sale ends.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use onsale_actors::sale::SaleStats;
use onsale_actors::size::Size;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Phase;
use onsale_units::lock;
use tokio::time::Instant;

use super::curve::Sample;
use super::{Curve, Outlook, PredictionInterval};

/// A forecast is recomputed at this age.
const REFRESH_MS: u64 = 5_000;

/// The look-ahead times of the sold-seats metric, in seconds, with their labels.
pub(crate) const LOOK_AHEADS: [(f64, &str); 2] = [(60.0, "1m"), (600.0, "10m")];

pub struct ForecastStore {
    started: Instant,
    entries: Mutex<BTreeMap<SaleId, Entry>>,
}

#[derive(Clone, Debug)]
struct Entry {
    size: Size,
    phase: Phase,
    now: Sample,
    curve: Curve,
    /// The time and result of the last forecast.
    latest: Option<(u64, Option<Forecast>)>,
}

#[derive(Clone, Debug, PartialEq)]
struct Forecast {
    outlook: Outlook,
    closes_in_s: Option<f64>,
}

/// A sale whose forecast needs to be recomputed.
pub struct Due {
    pub sale: SaleId,
    pub curve: Curve,
}

/// A snapshot of one sale's counts and forecast.
#[derive(Clone, Debug, PartialEq)]
pub struct State {
    pub size: Size,
    pub phase: Phase,
    pub now: Sample,
    /// `None` if the sale is not selling or has too little data.
    pub outlook: Option<Outlook>,
    pub age_s: f64,
    pub closes_in_s: Option<f64>,
    /// The seats sold by the closing time, if that is known and within the horizon.
    pub sold_by_close: Option<PredictionInterval<f64>>,
}

impl State {
    pub fn is_selling(&self) -> bool {
        self.phase == Phase::Open && self.now.taken > 0 && self.now.sold < self.now.capacity
    }
}

impl Default for ForecastStore {
    fn default() -> ForecastStore {
        ForecastStore { started: Instant::now(), entries: Mutex::default() }
    }
}

impl ForecastStore {
    fn now_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    pub(crate) fn retain_sales(&self, led: &BTreeSet<SaleId>) {
        lock(&self.entries).retain(|sale, _| led.contains(sale));
    }

    pub(crate) fn add_sample(&self, sale: SaleId, stats: &SaleStats) {
        let counts = &stats.counts;
        let taken = counts.held.saturating_add(counts.sold);
        let sample =
            Sample { at_ms: self.now_ms(), sold: counts.sold, taken, capacity: counts.free.saturating_add(taken) };
        let mut entries = lock(&self.entries);
        let entry = entries.entry(sale).or_insert_with(|| Entry {
            size: Size::of(counts),
            phase: stats.phase,
            now: sample,
            curve: Curve::default(),
            latest: None,
        });
        (entry.phase, entry.now) = (stats.phase, sample);
        entry.curve.add_sample(sample);
        if stats.phase == Phase::Closed || sample.sold == sample.capacity {
            (entry.curve, entry.latest) = (Curve::default(), None);
        }
    }

    /// Keeps only the last sample of a sale that is over, even if nobody has closed it.
    pub(crate) fn drop_curve(&self, sale: SaleId) {
        if let Some(entry) = lock(&self.entries).get_mut(&sale) {
            (entry.curve, entry.latest) = (Curve::default(), None);
        }
    }

    /// Returns up to `limit` sales that need a new forecast, stalest first.
    pub fn due(&self, limit: usize) -> Vec<Due> {
        let now_ms = self.now_ms();
        let entries = lock(&self.entries);
        let mut due: Vec<_> = entries
            .iter()
            .filter(|(_, entry)| entry.phase == Phase::Open && !entry.curve.is_empty())
            .map(|(sale, entry)| {
                // A sale that was never forecast gets the time 0, so it is due at once and sorts first.
                let at_ms = entry.latest.as_ref().map_or(0, |(at_ms, _)| *at_ms);
                (at_ms, *sale, entry)
            })
            .filter(|(at_ms, ..)| *at_ms == 0 || at_ms + REFRESH_MS <= now_ms)
            .collect();
        due.sort_unstable_by_key(|(at_ms, sale, _)| (*at_ms, *sale));
        let due = due.into_iter().take(limit).map(|(_, sale, entry)| Due { sale, curve: entry.curve.clone() });
        due.collect()
    }

    /// Stores a forecast, which must have been made for `target_times(closes_in_s)`.
    pub fn publish(&self, sale: SaleId, outlook: Option<Outlook>, closes_in_s: Option<f64>) {
        // `due` takes the time 0 to mean that there has been no forecast.
        let now_ms = self.now_ms().max(1);
        if let Some(entry) = lock(&self.entries).get_mut(&sale)
            // The sale may have ended meanwhile.
            && !entry.curve.is_empty()
        {
            let forecast = outlook.map(|outlook| Forecast { outlook, closes_in_s });
            entry.latest = Some((now_ms, forecast));
        }
    }

    pub fn state(&self, sale: SaleId) -> Option<State> {
        let now_ms = self.now_ms();
        lock(&self.entries).get(&sale).map(|entry| entry.state(now_ms))
    }

    pub(super) fn sale_count(&self) -> usize {
        lock(&self.entries).len()
    }

    pub(super) fn states(&self) -> Vec<State> {
        let now_ms = self.now_ms();
        lock(&self.entries).values().map(|entry| entry.state(now_ms)).collect()
    }
}

impl Entry {
    fn state(&self, now_ms: u64) -> State {
        let (made_ms, forecast) = match &self.latest {
            Some((at_ms, forecast)) if self.phase == Phase::Open => (*at_ms, forecast.as_ref()),
            _ => (now_ms, None),
        };
        State {
            size: self.size,
            phase: self.phase,
            now: self.now,
            outlook: forecast.map(|forecast| forecast.outlook.clone()),
            age_s: now_ms.saturating_sub(made_ms) as f64 / 1000.0,
            closes_in_s: forecast.and_then(|forecast| forecast.closes_in_s),
            sold_by_close: forecast.and_then(|forecast| {
                // If there is a closing time, it is the last of the `target_times`.
                forecast.closes_in_s?;
                forecast.outlook.sold_at.last().copied().flatten()
            }),
        }
    }
}

/// Returns the times to forecast: those in `LOOK_AHEADS`, then the closing time if it is known.
pub(crate) fn target_times(closes_in_s: Option<f64>) -> Vec<f64> {
    LOOK_AHEADS.iter().map(|(seconds, _)| *seconds).chain(closes_in_s).collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use onsale_domain::sale::Counts;

    use super::*;
    use crate::forecast::{Forecaster as _, Model, Smoothing};

    fn stats(sold: u32, phase: Phase) -> SaleStats {
        SaleStats {
            phase,
            counts: Counts { free: 5_000 - sold, sold, ..Counts::default() },
            oversold_seats: 0,
            orphan_seats: 0,
            channel_seats: Vec::new(),
            after_sale: Default::default(),
            payments: Default::default(),
            room: None,
        }
    }

    async fn sell(store: &ForecastStore, sale: SaleId, rounds: u32) {
        for round in 0..rounds {
            store.add_sample(sale, &stats(round * 20, Phase::Open));
            tokio::time::advance(Duration::from_secs(2)).await;
        }
    }

    #[tokio::test(start_paused = true)]
    async fn steady_sale_is_forecast_accurately() {
        let store = ForecastStore::default();
        let sale = SaleId(1);
        sell(&store, sale, 101).await;
        let due = store.due(9);
        assert_eq!(due.len(), 1);
        let closes_in_s = Some(100.0);
        let outlook = Smoothing::DEFAULT.forecast(&due[0].curve, &target_times(closes_in_s));
        store.publish(sale, outlook, closes_in_s);
        assert!(store.due(9).is_empty(), "it is fresh");
        tokio::time::advance(Duration::from_secs(6)).await;
        assert_eq!(store.due(9).len(), 1);

        let state = store.state(sale).unwrap();
        let outlook = state.outlook.unwrap();
        assert_eq!(outlook.model, Model::Smoothing);
        // Another 2,950 seats must be sold, at ten per second.
        let likely = outlook.sell_out_s.likely.unwrap();
        assert!((likely - 295.0).abs() < 10.0, "{likely}");
        let ahead = outlook.sold_at[0].unwrap();
        assert!((ahead.likely - 2_600.0).abs() < 20.0, "{ahead:?}");
        let close = state.sold_by_close.unwrap();
        assert!((close.likely - 3_000.0).abs() < 30.0, "{close:?}");
        assert_eq!(state.age_s, 6.0);
    }

    #[tokio::test(start_paused = true)]
    async fn sales_that_ended_or_are_led_elsewhere_are_forgotten() {
        let store = ForecastStore::default();
        for sale in 0..4 {
            sell(&store, SaleId(sale), 20).await;
        }
        assert_eq!(store.due(3).len(), 3, "no more than are asked for");
        store.add_sample(SaleId(1), &stats(5_000, Phase::Open));
        store.add_sample(SaleId(2), &stats(400, Phase::Closed));
        store.add_sample(SaleId(3), &stats(400, Phase::Paused));
        let due: Vec<SaleId> = store.due(9).iter().map(|due| due.sale).collect();
        assert_eq!(due, [SaleId(0)]);
        store.retain_sales(&BTreeSet::from([SaleId(1)]));
        assert!(store.state(SaleId(0)).is_none());
        let sold_out = store.state(SaleId(1)).unwrap();
        assert!(!sold_out.is_selling() && sold_out.outlook.is_none());
    }
}
