//! The background task that refreshes the stalest forecasts. It runs on its own thread and handles a few sales at a
//! time, so that its CPU use is bounded however many sales the node leads.

use std::sync::Arc;
use std::time::{Duration, Instant};

use onsale_cluster::Cluster;
use onsale_cluster::components::WallClock;
use onsale_core::ids::SaleId;

use super::store::target_times;
use super::{ForecastMetrics, ForecastStore, Forecaster};

const TICK: Duration = Duration::from_millis(500);
/// At 20 forecasts per second, those of 1,000 sales are at most 50 seconds old.
const FORECASTS_PER_TICK: usize = 10;
/// A round scans all sales, so it waits one tick per this many. Samples do not arrive any faster.
const SALES_PER_TICK: usize = 250;

pub struct ClosingTimes {
    pub cluster: Cluster,
    pub wall: Arc<dyn WallClock>,
}

impl ClosingTimes {
    /// A sale closes when its event starts. Returns `None` if the start is unknown or has passed.
    fn seconds_left(&self, sale: SaleId) -> Option<f64> {
        let starts_at_ms = self.cluster.map().sales.get(&sale.0)?.starts_at_ms;
        let now_ms = i64::try_from(self.wall.now_ms()).ok()?;
        let left_ms = starts_at_ms.checked_sub(now_ms)?;
        (starts_at_ms != 0 && left_ms > 0).then_some(left_ms as f64 / 1000.0)
    }
}

/// Refreshes forecasts and their metrics until shutdown.
pub async fn refresh_forecasts(
    store: Arc<ForecastStore>,
    forecaster: Box<dyn Forecaster>,
    closing: ClosingTimes,
    metrics: ForecastMetrics,
) {
    loop {
        let ticks = store.sale_count().div_ceil(SALES_PER_TICK).max(1);
        tokio::time::sleep(TICK * ticks as u32).await;
        for due in store.due(FORECASTS_PER_TICK * ticks) {
            let started = Instant::now();
            let closes_in_s = closing.seconds_left(due.sale);
            let outlook = forecaster.forecast(&due.curve, &target_times(closes_in_s));
            store.publish(due.sale, outlook, closes_in_s);
            metrics.record_run(started.elapsed());
        }
        metrics.update(&store.states());
    }
}
