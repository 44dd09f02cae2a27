//! Exports the remaining validity of the node's TLS certificates, and the number of refused connections.

use std::sync::Arc;

use onsale_cluster::components::WallClock;
use onsale_tls::Tls;
use prometheus::core::Collector;
use prometheus::{GaugeVec, IntCounter, IntGauge, Opts, Registry};

use super::{OnScrape, Scraped};

pub struct Certificates {
    tls: Arc<Tls>,
    wall: Arc<dyn WallClock>,
    remaining: GaugeVec,
    unusable: IntGauge,
    refused: IntCounter,
}

impl Certificates {
    pub fn register(registry: &Registry, tls: Arc<Tls>, wall: Arc<dyn WallClock>) -> prometheus::Result<()> {
        registry.register(Box::new(OnScrape(Certificates {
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
                "1 while the certificates in tls.directory are unusable and the node still uses the previous ones.",
            )?,
            refused: IntCounter::new(
                "onsale_tls_refused_total",
                "Connections refused before their first call, because they did not use TLS \
                 or had an invalid certificate.",
            )?,
        })))
    }
}

impl Scraped for Certificates {
    fn refresh(&self) {
        let now_s = self.wall.now_ms() as f64 / 1000.0;
        for validity in self.tls.expiries() {
            self.remaining.with_label_values(&[validity.certificate]).set(validity.ends_s as f64 - now_s);
        }
        self.unusable.set(self.tls.last_reload_error().is_some().into());
        let refused = self.tls.refused();
        self.refused.inc_by(refused.saturating_sub(self.refused.get()));
    }

    fn collectors(&self) -> Vec<&dyn Collector> {
        vec![&self.remaining, &self.unusable, &self.refused]
    }
}
