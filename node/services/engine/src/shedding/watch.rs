//! Keeps a node's shedder, breakers and admission up to date: with the brakes in the cluster map, their ends, and the node's load.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use actors::admission::Halt;
use cluster::Cluster;
use cluster::components::WallClock;
use onsale_api::shedding::Class;
use onsale_auth::breaker::Breakers;
use tokio::time::{Instant, timeout_at};

use super::pressure::{Look, Pressure};
use super::{ShedMetrics, Shedder, SheddingConfig};

const LOG_TARGET: &str = "onsale::shed::watch";

const LOOK_EVERY: Duration = Duration::from_millis(500);

pub struct Watch {
    pub config: SheddingConfig,
    pub shedder: Arc<Shedder>,
    pub breakers: Breakers,
    pub admission: Halt,
    pub cluster: Cluster,
    pub wall: Arc<dyn WallClock>,
    pub metrics: ShedMetrics,
}

impl Watch {
    /// Runs as long as the cluster does.
    pub async fn run(self) {
        let mut pressure = Pressure::new(self.config.clone());
        let mut versions = self.cluster.map_version();
        let mut looked = Instant::now();
        let mut told = (0, 0);
        loop {
            if looked.elapsed() >= LOOK_EVERY {
                pressure.follow(&self.look(looked.elapsed()));
                looked = Instant::now();
            }
            let by_hand = self.follow_brakes();
            self.shedder.set(by_hand, &pressure);
            // From this class on, visitors do not learn of their turn, and their passes would run out unused.
            self.admission
                .set(by_hand.max(pressure.depth()) >= Class::Polls.depth());
            let depths = (by_hand, pressure.depth());
            if std::mem::replace(&mut told, depths) != depths {
                let name = |depth: u8| Class::at(depth.into()).map_or("nothing", Class::name);
                let (by_hand, by_pressure) = (name(depths.0), name(depths.1));
                tracing::warn!(target: LOG_TARGET, by_hand, by_pressure, "the load-shedding level changed");
            }
            self.metrics.observe_depths(depths.0, depths.1);
            self.metrics.observe_breakers(&self.breakers);
            if let Ok(Err(_)) = timeout_at(looked + LOOK_EVERY, versions.changed()).await {
                return;
            }
        }
    }

    fn look(&self, lasted: Duration) -> Look {
        let Shedder {
            gateway,
            reads,
            shed,
            ..
        } = &*self.shedder;
        let shed = shed.each_ref().map(|calls| calls.swap(0, Relaxed));
        self.metrics.observe_shed(shed);
        Look {
            lasted,
            checkouts: gateway.take_checkouts(),
            under_way: gateway.calls_under_way(),
            reads: reads.swap(0, Relaxed),
            shed,
        }
    }

    /// Sets the breakers, and returns how many classes are shed by hand.
    fn follow_brakes(&self) -> u8 {
        let (map, now_ms) = (self.cluster.map(), self.wall.confirmed_ms());
        for (name, (_, breaker)) in self.breakers.all() {
            breaker.follow(map.brakes.get(&name), now_ms);
        }
        let brake = map.brakes.get("").filter(|brake| now_ms < brake.until_ms);
        let last = brake.and_then(|brake| Class::at(brake.classes));
        last.map_or(0, Class::depth)
    }
}
