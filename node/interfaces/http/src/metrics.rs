//! The HTTP server's metrics. Labels are route patterns and status classes, never IDs, so cardinality stays bounded.

use std::time::Duration;

use prometheus::{HistogramOpts, HistogramVec, IntCounterVec, IntGauge, Opts, Registry};

/// The buckets are coarse, because there are many routes and few requests.
const BUCKETS_S: [f64; 4] = [0.01, 0.1, 1.0, 10.0];

#[derive(Clone)]
pub struct HttpMetrics {
    calls: IntCounterVec,
    seconds: HistogramVec,
    connections: IntGauge,
    /// The counters of refused and of accepted scans, in that order.
    scans: [prometheus::IntCounter; 2],
}

/// Counts a connection as open until it is dropped.
pub(crate) struct ConnectionGuard(IntGauge);

impl Drop for ConnectionGuard {
    fn drop(&mut self) {
        self.0.dec();
    }
}

impl HttpMetrics {
    pub fn new(registry: &Registry) -> Result<HttpMetrics, prometheus::Error> {
        let calls = IntCounterVec::new(
            Opts::new("onsale_http_calls_total", "HTTP requests completed, by method, route and status class."),
            &["method", "route", "status"],
        )?;
        let seconds = HistogramVec::new(
            HistogramOpts::new(
                "onsale_http_call_seconds",
                "Time from receiving an HTTP request's headers until the response headers are ready.",
            )
            .buckets(BUCKETS_S.to_vec()),
            &["route"],
        )?;
        let connections = IntGauge::new("onsale_http_connections", "Open connections to the HTTP API.")?;
        registry.register(Box::new(calls.clone()))?;
        registry.register(Box::new(seconds.clone()))?;
        registry.register(Box::new(connections.clone()))?;
        let help = "Online ticket scans handled by this node, by outcome.";
        let scans = IntCounterVec::new(Opts::new("onsale_gate_scans_total", help), &["outcome"])?;
        registry.register(Box::new(scans.clone()))?;
        Ok(HttpMetrics {
            scans: ["refused", "passed"].map(|outcome| scans.with_label_values(&[outcome])),
            calls,
            seconds,
            connections,
        })
    }

    pub(crate) fn observe_scan(&self, passes: bool) {
        self.scans[usize::from(passes)].inc();
    }

    pub(crate) fn observe_connect(&self) -> ConnectionGuard {
        self.connections.inc();
        ConnectionGuard(self.connections.clone())
    }

    pub(crate) fn observe_call(&self, method: &str, route: &str, status: u16, elapsed: Duration) {
        self.calls.with_label_values(&[method, route, status_class(status)]).inc();
        self.seconds.with_label_values(&[route]).observe(elapsed.as_secs_f64());
    }
}

fn status_class(status: u16) -> &'static str {
    match status {
        0..=299 => "2xx",
        300..=399 => "3xx",
        400..=499 => "4xx",
        500.. => "5xx",
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;
    use crate::routes::method_label;

    #[test]
    fn cardinality_is_bounded_for_any_requests() {
        const ROUTES: u32 = 50;
        const METHODS: [&str; 5] = ["GET", "POST", "PUT", "PATCH", "DELETE"];
        let registry = Registry::new();
        let metrics = HttpMetrics::new(&registry).expect("registers");
        let mut random = StdRng::seed_from_u64(1);
        for number in 0..500_000 {
            let route = random.random_range(0..ROUTES);
            let allowed = METHODS[route as usize % METHODS.len()];
            let (method, status) = match random.random_range(0..3) {
                0 => (format!("ODD{number}"), 405),
                1 => (METHODS[number % METHODS.len()].to_owned(), 405),
                _ => (allowed.to_owned(), random.random_range(100..600)),
            };
            let label = method_label(&method, status);
            metrics.observe_call(label, &format!("/v1/{route}"), status, Duration::ZERO);
        }
        let series = |name: &str| {
            let families = registry.gather();
            let family = families.iter().find(|family| family.name() == name);
            family.map_or(0, |family| family.get_metric().len())
        };
        let routes = ROUTES as usize;
        // Each route has four status classes for its own method, and one series for all unsupported methods.
        assert_eq!(series("onsale_http_calls_total"), routes * 4 + routes);
        assert_eq!(series("onsale_http_call_seconds"), routes);
    }
}
