//! How long the node's certificates are good, and who was refused for want of one; read when somebody asks.

use std::sync::Arc;

use cluster::components::WallClock;
use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{GaugeVec, IntCounter, IntGauge, Opts, Registry};
use tls::Tls;

/// Looks at each scrape.
pub struct Certificates {
    tls: Arc<Tls>,
    wall: Arc<dyn WallClock>,
    left: GaugeVec,
    unusable: IntGauge,
    refused: IntCounter,
}

impl Certificates {
    pub fn register(
        registry: &Registry,
        tls: Arc<Tls>,
        wall: Arc<dyn WallClock>,
    ) -> prometheus::Result<()> {
        registry.register(Box::new(Certificates {
            tls,
            wall,
            left: GaugeVec::new(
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

    fn look(&self) {
        let now_s = self.wall.now_ms() as f64 / 1000.0;
        for life in self.tls.lives() {
            self.left
                .with_label_values(&[life.certificate])
                .set(life.ends_s as f64 - now_s);
        }
        self.unusable.set(self.tls.fault().is_some().into());
        let refused = self.tls.refused();
        self.refused
            .inc_by(refused.saturating_sub(self.refused.get()));
    }

    fn parts(&self) -> [&dyn Collector; 3] {
        [&self.left, &self.unusable, &self.refused]
    }
}

impl Collector for Certificates {
    fn desc(&self) -> Vec<&Desc> {
        self.parts().into_iter().flat_map(Collector::desc).collect()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        self.look();
        self.parts()
            .into_iter()
            .flat_map(Collector::collect)
            .collect()
    }
}
