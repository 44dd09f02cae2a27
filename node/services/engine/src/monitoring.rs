//! Prometheus metrics that are polled: the sales and waiting rooms that the node leads, its process, health and disk.
//!
//! None of this is on the request path. `rounds` polls the sales in the background, and the rest is read on each
//! scrape.

mod certificates;
mod channels;
mod health;
mod metrics;
mod problems;
mod process;
mod rounds;
mod stalls;
pub mod usage;

use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;

pub use self::certificates::Certificates;
pub use self::channels::CHANNELS_MAX;
pub(crate) use self::channels::OTHER_CHANNELS;
pub use self::health::Health;
pub use self::metrics::LeaderMetrics;
pub use self::process::Process;
pub use self::rounds::{Source, poll};
pub use onsale_actors::size::Size;

/// Metrics that are refreshed on each scrape. Register them in an [`OnScrape`].
trait Scraped: Send + Sync {
    fn refresh(&self);
    fn collectors(&self) -> Vec<&dyn Collector>;
}

struct OnScrape<T>(T);

impl<T: Scraped> Collector for OnScrape<T> {
    fn desc(&self) -> Vec<&Desc> {
        self.0.collectors().into_iter().flat_map(Collector::desc).collect()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        self.0.refresh();
        self.0.collectors().into_iter().flat_map(Collector::collect).collect()
    }
}
