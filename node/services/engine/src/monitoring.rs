//! What the node tells of itself for Prometheus beside what each part counts as it works: the sales
//! and waiting rooms it leads, its process, its health and its disk.
//!
//! Nothing here but `ration`, which bounds what is told of single calls, is on a call's way. Sales are asked at leisure
//! (`rounds`), the process and the disk when somebody reads `/metrics` (`process`, `health`).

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
pub use self::channels::{CHANNELS_MAX, OTHER_CHANNELS};
pub use self::health::Health;
pub use self::metrics::LedMetrics;
pub use self::process::Process;
pub use self::rounds::{Source, look};
pub use actors::size::Size;
