//! Syncs the node's feature flags with the cluster map, which calls them releases, and rolls harmful ones back.

use std::time::Duration;

use onsale_api::feature_flags::CohortCounts;
use onsale_cluster::Cluster;
use onsale_cluster::author::{self, Author};
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{Byline, PutRelease};
use prometheus::{
    IntCounterVec, IntGaugeVec, Registry, register_int_counter_vec_with_registry, register_int_gauge_vec_with_registry,
};

use crate::feature_flags::FeatureFlag;
use crate::gateway::Gateway;

/// The minimum length of an evaluation window.
const EVALUATE_EVERY: Duration = Duration::from_secs(5);

pub struct Watch {
    gateway: Gateway,
    cluster: Cluster,
    states: IntGaugeVec,
    calls: IntCounterVec,
    bad_calls: IntCounterVec,
}

impl Watch {
    pub fn new(gateway: Gateway, cluster: Cluster, registry: &Registry) -> prometheus::Result<Watch> {
        let watch = Watch {
            gateway,
            cluster,
            states: register_int_gauge_vec_with_registry!(
                "onsale_releases",
                "Feature flags that are enabled for some buyers (on) or were rolled back automatically (returned).",
                &["state"],
                registry
            )?,
            calls: register_int_counter_vec_with_registry!(
                "onsale_release_calls_total",
                "Calls in the evaluated windows of all feature flags, from buyers with (on) \
                 and without (off) the feature.",
                &["side"],
                registry
            )?,
            bad_calls: register_int_counter_vec_with_registry!(
                "onsale_release_bad_calls_total",
                "Calls in the evaluated windows of all feature flags that failed or were slow.",
                &["side", "fault"],
                registry
            )?,
        };
        watch.observe_window(Default::default());
        Ok(watch)
    }

    /// Runs as long as the cluster does.
    pub async fn run(self) {
        tokio::select! {
            () = self.follow() => {}
            () = self.evaluate() => {}
        }
    }

    async fn follow(&self) {
        let mut versions = self.cluster.map_version();
        loop {
            let (map, flags) = (self.cluster.map(), self.gateway.feature_flags());
            flags.sync(&map);
            // `returned` is the reason for a rollback, or empty.
            let rolled_back = map.feature_flags.values().filter(|it| !it.returned.is_empty());
            for (state, count) in [("on", flags.all().len()), ("returned", rolled_back.count())] {
                self.states.with_label_values(&[state]).set(count as i64);
            }
            drop(map);
            if versions.changed().await.is_err() {
                return;
            }
        }
    }

    async fn evaluate(&self) {
        loop {
            tokio::time::sleep(EVALUATE_EVERY).await;
            for flag in self.gateway.feature_flags().all().iter() {
                let window = flag.canary().evaluate(flag.put.tolerance);
                self.observe_window(window.unwrap_or_default());
                let finding = flag.canary().finding.clone();
                if let Some(finding) = finding {
                    self.roll_back(flag, finding).await;
                }
            }
        }
    }

    /// Disables a flag cluster-wide. A failure is retried after the next window, unless the flag has changed.
    async fn roll_back(&self, flag: &FeatureFlag, finding: String) {
        let (name, node) = (flag.put.name.as_str(), self.cluster.node_id());
        let change =
            Change::PutRelease(PutRelease { returned: format!("on node {node}, {finding}"), ..flag.put.clone() });
        let author = Author::new(&Byline {
            actor: format!("node {node}"),
            route: "automatic return".into(),
            object: "/v1/feature-flags".into(),
            ..Byline::default()
        });
        match author::scope(Some(author), self.cluster.change_map(change)).await {
            Ok(_) => tracing::warn!(name, finding, "a feature flag was rolled back"),
            Err(why) => tracing::warn!(name, finding, %why, "this node could not roll back a feature flag"),
        }
    }

    fn observe_window(&self, window: [CohortCounts; 2]) {
        for (side, counts) in ["off", "on"].into_iter().zip(window) {
            self.calls.with_label_values(&[side]).inc_by(counts.calls);
            for (kind, calls) in [("failed", counts.failed), ("slow", counts.slow)] {
                self.bad_calls.with_label_values(&[side, kind]).inc_by(calls);
            }
        }
    }
}
