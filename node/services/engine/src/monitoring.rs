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

pub use self::certificates::Certificates;
pub use self::channels::CHANNELS_MAX;
pub(crate) use self::channels::OTHER_CHANNELS;
pub use self::health::Health;
pub use self::metrics::LeaderMetrics;
pub use self::process::Process;
pub use self::rounds::{Source, poll};
pub use onsale_actors::size::Size;
