//! Limits the log lines per second from each call site.
//!
//! An error that affects every request must not fill the disk or drown out other messages. Dropped lines are counted
//! and reported periodically.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use onsale_engine::throttle::Throttle;
use onsale_engine::trace::LOG_TARGET;
use onsale_units::lock;
use tokio::time::{Instant, MissedTickBehavior};
use tracing::callsite::Identifier;
use tracing::{Event, Metadata, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

use super::STAFF_ACTIONS_TARGET;

pub(crate) const REPORT_INTERVAL: Duration = Duration::from_secs(10);

/// A layer that rate limits the lines that pass the filter.
pub struct Limit {
    lines_per_s: u32,
    call_sites: Arc<CallSites>,
}

/// The call sites that have logged. The map is bounded by the number of log statements in the program.
#[derive(Default)]
pub(crate) struct CallSites {
    sites: Mutex<HashMap<Identifier, CallSite>>,
}

struct CallSite {
    metadata: &'static Metadata<'static>,
    throttle: Throttle,
}

impl Limit {
    /// A rate of zero disables the limit.
    pub fn new(lines_per_s: u32) -> Limit {
        Limit { lines_per_s, call_sites: Arc::default() }
    }

    pub(crate) fn call_sites(&self) -> Arc<CallSites> {
        Arc::clone(&self.call_sites)
    }
}

impl<S: Subscriber> Layer<S> for Limit {
    fn event_enabled(&self, event: &Event<'_>, _: Context<'_, S>) -> bool {
        let metadata = event.metadata();
        // Traces are already sampled, and staff actions must always be logged.
        let is_exempt = [LOG_TARGET, STAFF_ACTIONS_TARGET].contains(&metadata.target());
        if self.lines_per_s == 0 || is_exempt {
            return true;
        }
        let now = Instant::now();
        let mut sites = lock(&self.call_sites.sites);
        let site =
            sites.entry(metadata.callsite()).or_insert_with(|| CallSite { metadata, throttle: Throttle::new(now) });
        site.throttle.admits(self.lines_per_s, now)
    }
}

impl CallSites {
    fn take_dropped(&self) -> Vec<(&'static Metadata<'static>, u64)> {
        let mut sites = lock(&self.sites);
        let counts = sites.values_mut().map(|site| (site.metadata, site.throttle.take_suppressed()));
        counts.filter(|(_, dropped)| *dropped > 0).collect()
    }
}

/// Periodically logs a warning for each call site that has dropped lines.
pub(super) async fn report(call_sites: Arc<CallSites>) {
    let mut interval = tokio::time::interval(REPORT_INTERVAL);
    interval.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        interval.tick().await;
        // `take_dropped` releases the lock before this logs, which needs the same lock.
        for (metadata, lines_left_out) in call_sites.take_dropped() {
            let (target, line) = (metadata.target(), metadata.line());
            let level = metadata.level().as_str();
            tracing::warn!(lines_left_out, target, line, level, "log lines were dropped by the rate limit");
        }
    }
}
