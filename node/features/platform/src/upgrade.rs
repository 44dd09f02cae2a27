//! Finishes a rolling upgrade by raising the cluster's log level. Also shows which nodes are not ready for that, and
//! how it would affect existing events.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::join_all;
use onsale_admin::refusals::{conflict, map_change_failed};
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operation::Operation as _;
use onsale_api::operations::platform::upgrade::{FinishUpgrade, GetUpgrade, PreviewUpgrade};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{AffectedEvent, Upgrade, UpgradedNode};
use onsale_cluster::{Cluster, Levels, RaiseFailure};
use onsale_core::ids::SaleId;
use onsale_engine::archive::ArchiveSummary;
use onsale_map::{SaleEntry, SaleState, level};
use tokio::time::{Instant, timeout_at};

use crate::PlatformAdmin;
use crate::migration::effects;

/// This is short because one request examines events here, then on the other nodes, and then raises the level.
const EXAMINE_TIMEOUT: Duration = Duration::from_secs(6);
const EXAMINED_AT_ONCE: usize = 16;
/// This is longer than the time that another node spends examining its events.
const PEER_TIMEOUT: Duration = Duration::from_secs(9);

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::get_upgrade);
    routes.add(PlatformAdmin::preview_upgrade);
    routes.add(PlatformAdmin::finish_upgrade);
}

impl PlatformAdmin {
    async fn get_upgrade(&self, call: &Call, _: GetUpgrade) -> Answer<Upgrade> {
        let upgrade = self.read_upgrade().await;
        let mut migration = self.migration_report();
        // Each node has examined only the events that it has replicas of.
        if let Some(report) = &mut migration
            && !call.is_forwarded
        {
            for other in self.ask_upgraded_peers(call, &upgrade, GetUpgrade::PATH).await {
                if let Some(other) = other.migration {
                    report.complete_with(other);
                }
            }
        }
        Ok(Upgrade { migration, ..upgrade })
    }

    async fn preview_upgrade(&self, call: &Call, _: PreviewUpgrade) -> Answer<Upgrade> {
        // A forwarded request gets the unfiltered report, because the asking node must also learn which events are
        // unaffected.
        Ok(if call.is_forwarded { self.examine_local_events().await } else { self.examine_all_events(call).await })
    }

    /// Finishes the upgrade. This is idempotent.
    async fn finish_upgrade(&self, call: &Call, FinishUpgrade { query }: FinishUpgrade) -> Answer<Upgrade> {
        let without = query.without.unwrap_or_default();
        let lost: Result<BTreeSet<u64>, _> = without.split_terminator(',').map(|id| id.trim().parse()).collect();
        let lost = lost.map_err(|_| Problem::bad_request("without: expected node IDs, such as 2,3"))?;
        let report = self.examine_all_events(call).await;
        let upgrade = self.raise_level(&lost).await?;
        Ok(Upgrade { events: report.events, ..upgrade })
    }

    async fn examine_all_events(&self, call: &Call) -> Upgrade {
        let mut report = self.examine_local_events().await;
        if report.events.iter().any(|event| !event.examined) {
            for other in self.ask_upgraded_peers(call, &report, PreviewUpgrade::PATH).await {
                report.complete_with(other);
            }
        }
        report.events.retain(|event| !event.changes.is_empty());
        report
    }

    /// Returns the reports of the other nodes that run the new version and respond.
    async fn ask_upgraded_peers(&self, call: &Call, upgrade: &Upgrade, path: &str) -> Vec<Upgrade> {
        let (map, forward, mut requests) = (self.node.map(), &self.node.parts.forward, Vec::new());
        for node in &upgrade.nodes {
            // `missing` is the reason why a node is not ready, and is empty if it is.
            if node.missing.is_empty()
                && node.node_id != self.node.parts.cluster.node_id()
                && let Some(peer) = map.nodes.get(&node.node_id)
            {
                requests.push(forward.get_json::<Upgrade>(
                    &peer.http_address,
                    path,
                    call.credentials.clone(),
                    PEER_TIMEOUT,
                ));
            }
        }
        join_all(requests).await.into_iter().flatten().collect()
    }

    async fn read_upgrade(&self) -> Upgrade {
        let cluster = &self.node.parts.cluster;
        view(cluster, &cluster.ask_levels().await)
    }

    /// Returns every event by ID, with what finishing the upgrade would change. Only local replicas are examined.
    async fn examine_local_events(&self) -> Upgrade {
        let upgrade = self.read_upgrade().await;
        let is_pending = |entry: &&SaleEntry| !upgrade.finished && entry.state != SaleState::Reserved;
        let mut entries = Vec::from_iter(self.node.map().sales.values().filter(is_pending).cloned());
        // Examine the events that are still selling first, in case time runs out.
        entries.sort_by_key(|entry| entry.state);
        let (level, deadline) = (upgrade.log_level, Instant::now() + EXAMINE_TIMEOUT);
        let events = futures::stream::iter(entries).map(|entry| self.examine(entry, level, deadline));
        let mut events: Vec<_> = events.buffer_unordered(EXAMINED_AT_ONCE).collect().await;
        events.sort_by_key(|event| event.event_id);
        Upgrade { events, ..upgrade }
    }

    async fn examine(&self, entry: SaleEntry, level: u32, deadline: Instant) -> AffectedEvent {
        let (event_id, name) = (SaleId(entry.sale_id), entry.name.clone());
        let read = async {
            let replica = self.node.replica(event_id).ok().filter(|_| Instant::now() < deadline)?;
            // An archived event's summary is not enough here. Returning `None` for it forces the event to be loaded.
            let read = replica.read_or_cached(
                move |sale, _| effects::changes(level, level::HIGHEST, Some((sale, &entry))),
                |_: &ArchiveSummary| None,
            );
            read.await.ok()
        };
        let changes = timeout_at(deadline, read).await.ok().flatten();
        AffectedEvent {
            event_id: event_id.0,
            name,
            examined: changes.is_some(),
            changes: changes.unwrap_or_else(|| effects::changes(level, level::HIGHEST, None)),
        }
    }

    /// Raises the log level. A migration, which otherwise starts by itself, does not wait for the `lost` nodes.
    async fn raise_level(&self, lost: &BTreeSet<u64>) -> Answer<Upgrade> {
        let cluster = &self.node.parts.cluster;
        if let Some(node_id) = lost.iter().find(|it| !self.node.is_member(**it)) {
            return Err(Problem::new(Reason::UnknownNode, format!("there is no node {node_id}")).into());
        }
        let raised = if self.node.map().log_level() < level::SERVED {
            cluster.migrate_without(lost).await.map(|()| level::SERVED)
        } else {
            cluster.raise_level().await
        };
        match raised {
            Ok(level) => tracing::info!(level, "the upgrade is finished"),
            Err(RaiseFailure::Map(failure)) => return Err(map_change_failed(failure)),
            Err(missing @ (RaiseFailure::Missing { .. } | RaiseFailure::Migration(_))) => {
                return Err(conflict(missing.to_string()));
            }
        }
        Ok(self.read_upgrade().await)
    }
}

fn view(cluster: &Cluster, levels: &Levels) -> Upgrade {
    let (highest, not_ready) = (levels.highest(), levels.blocking_nodes());
    let obstacles = cluster.migration_obstacles();
    let nodes = levels.known.iter().map(|(node, level)| UpgradedNode {
        node_id: *node,
        knows_log_level: *level,
        missing: match (obstacles.get(node), not_ready.contains_key(node), level) {
            (Some(obstacle), ..) => format!("it {obstacle}"),
            (None, false, _) => String::new(),
            (None, true, None) => "it does not answer".into(),
            (None, true, Some(_)) => "it runs an older version of onsale".into(),
        },
    });
    Upgrade {
        log_level: levels.reached,
        highest_log_level: highest,
        finished: levels.reached == highest && !cluster.is_migrating(),
        nodes: nodes.collect(),
        events: Vec::new(),
        migration: None,
    }
}
