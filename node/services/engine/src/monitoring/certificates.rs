//! Exports the remaining validity of the node's TLS certificates, and the number of refused connections.

use std::sync::Arc;

use onsale_cluster::components::WallClock;
use onsale_tls::Tls;
use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{GaugeVec, IntCounter, IntGauge, Opts, Registry};

/// A collector that refreshes its values on each scrape.
pub struct Certificates {
    tls: Arc<Tls>,
    wall: Arc<dyn WallClock>,
    remaining: GaugeVec,
    unusable: IntGauge,
    refused: IntCounter,
}

impl Certificates {
    pub fn register(registry: &Registry, tls: Arc<Tls>, wall: Arc<dyn WallClock>) -> prometheus::Result<()> {
        registry.register(Box::new(Certificates {
            tls,
            wall,
            remaining: GaugeVec::new(
                Opts::new(
                    "onsale_certificate_left_seconds",
                    "Time until each of the node's certificates expires, in seconds.",
                ),
                &["certificate"],
            )?,
            unusable: IntGauge::new(
                "onsale_certificates_unusable",
                "1 while the certificates in tls.directory are unusable and the node still \
                 uses the previous ones.",
            )?,
            refused: IntCounter::new(
                "onsale_tls_refused_total",
                "Connections refused before their first call, because they did not use TLS \
                 or had an invalid certificate.",
            )?,
        }))
    }

    fn refresh(&self) {
        let now_s = self.wall.now_ms() as f64 / 1000.0;
        for validity in self.tls.expiries() {
            self.remaining.with_label_values(&[validity.certificate]).set(validity.ends_s as f64 - now_s);
        }
        self.unusable.set(self.tls.last_reload_error().is_some().into());
        let refused = self.tls.refused();
        self.refused.inc_by(refused.saturating_sub(self.refused.get()));
    }

    fn collectors(&self) -> [&dyn Collector; 3] {
        [&self.remaining, &self.unusable, &self.refused]
    }
}

impl Collector for Certificates {
    fn desc(&self) -> Vec<&Desc> {
        self.collectors().into_iter().flat_map(Collector::desc).collect()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        self.refresh();
        self.collectors().into_iter().flat_map(Collector::collect).collect()
    }
}
