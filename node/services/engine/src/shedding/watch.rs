//! Updates the shedder, circuit breakers and waiting-room admission from the node's load, and from operators' manual
//! overrides, which the cluster map calls brakes.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use onsale_actors::sales::Sales;
use onsale_api::shedding::Class;
use onsale_auth::breaker::Breakers;
use onsale_cluster::Cluster;
use onsale_cluster::components::WallClock;
use onsale_log::v1::PutBrake;
use onsale_log::v1::map_change::Change;
use onsale_map::level::DISABLED_WEBHOOKS;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout_at};

use super::pressure::{Pressure, Sample};
use super::{ShedMetrics, Shedder, SheddingConfig};

const SAMPLE_EVERY: Duration = Duration::from_millis(500);

pub struct Watch {
    pub config: SheddingConfig,
    pub shedder: Arc<Shedder>,
    pub breakers: Breakers,
    pub sales: Arc<Sales>,
    pub cluster: Cluster,
    pub wall: Arc<dyn WallClock>,
    pub metrics: ShedMetrics,
}

impl Watch {
    /// Runs as long as the cluster does.
    pub async fn run(self) {
        let keeping = super::passes::keep_while_shedding(Arc::clone(&self.shedder), Arc::clone(&self.sales));
        tokio::select! {
            () = self.follow_load() => {}
            () = keeping => {}
            () = self.shedder.probe(&self.config), if self.config.automatic => {}
        }
    }

    async fn follow_load(&self) {
        let mut pressure = Pressure::new(self.config.clone());
        let mut versions = self.cluster.map_version();
        let mut sampled_at = Instant::now();
        // A depth is the number of call classes that are shed.
        let mut logged_depths = (0, 0);
        let mut recording: Option<JoinHandle<()>> = None;
        loop {
            if sampled_at.elapsed() >= SAMPLE_EVERY {
                pressure.update(&self.sample(sampled_at.elapsed()));
                sampled_at = Instant::now();
            }
            let manual = self.apply_overrides();
            if recording.as_ref().is_none_or(JoinHandle::is_finished) {
                recording = self.record_disabled();
            }
            self.shedder.set(manual, &pressure);
            // While polls are shed, visitors cannot learn that they were admitted, so their passes would expire unused.
            let automatic = pressure.depth();
            let sheds_polls = manual.max(automatic) >= Class::Polls.depth();
            self.sales.halt_switch().set(sheds_polls);
            let depths = (manual, automatic);
            if std::mem::replace(&mut logged_depths, depths) != depths {
                let name = |depth: u8| Class::from_depth(depth.into()).map_or("nothing", Class::name);
                let (by_hand, by_pressure) = (name(manual), name(automatic));
                tracing::warn!(by_hand, by_pressure, "the load-shedding level changed");
            }
            self.metrics.observe_depths(manual, automatic);
            self.metrics.observe_breakers(&self.breakers);
            // Wait for the next sample or a change of the map. The channel closes at shutdown.
            if let Ok(Err(_)) = timeout_at(sampled_at + SAMPLE_EVERY, versions.changed()).await {
                return;
            }
        }
    }

    fn sample(&self, elapsed: Duration) -> Sample {
        let shedder = &self.shedder;
        let shed = shedder.shed.each_ref().map(|calls| calls.swap(0, Relaxed));
        self.metrics.observe_shed(shed);
        Sample {
            elapsed,
            is_delayed: shedder.is_delayed.swap(false, Relaxed),
            in_flight: shedder.gateway.batches_in_flight(),
            offered: shedder.reads.swap(0, Relaxed) + shed.iter().sum::<u64>(),
            rationed: shedder.rationed.swap(0, Relaxed),
        }
    }

    /// Starts to store a newly disabled circuit breaker in the map, so that other nodes and a restart respect it.
    fn record_disabled(&self) -> Option<JoinHandle<()>> {
        let (cluster, map) = (self.cluster.clone(), self.cluster.map());
        if map.log_level() < DISABLED_WEBHOOKS {
            return None;
        }
        let is_recorded = |name: &str| map.overrides.get(name).is_some_and(|it| it.is_disabled);
        let (breaker, _) = self.breakers.all().into_iter().find(|(name, (_, breaker))| {
            // An operator may just have enabled it again.
            breaker.apply_override(map.overrides.get(name), self.wall.confirmed_ms());
            breaker.is_disabled() && !is_recorded(name)
        })?;
        let put = PutBrake { breaker, set_at_ms: self.wall.confirmed_ms(), is_disabled: true, ..PutBrake::default() };
        Some(tokio::spawn(async move {
            // After a failure, the next sample finds the breaker again.
            let _recorded = cluster.change_map(Change::PutBrake(put)).await;
        }))
    }

    /// Applies manual overrides to the circuit breakers, and returns how many classes are shed manually.
    fn apply_overrides(&self) -> u8 {
        let (map, now_ms) = (self.cluster.map(), self.wall.confirmed_ms());
        for (name, (_, breaker)) in self.breakers.all() {
            breaker.apply_override(map.overrides.get(&name), now_ms);
        }
        // Overrides are keyed by circuit breaker. The empty name holds the override for load shedding.
        let manual = map.overrides.get("").filter(|manual| now_ms < manual.until_ms);
        let last = manual.and_then(|manual| Class::from_depth(manual.classes));
        last.map_or(0, Class::depth)
    }
}
