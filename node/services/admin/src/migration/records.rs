//! Moves cash sessions and halls from the cluster map to their organisers.
//!
//! The map refuses changes to an organiser's records as soon as it lists the organiser's actor. From then on any node
//! may copy them, any number of times. Every write finishes the copy first, so none is lost or overwritten.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use onsale_api::operation::{Answer, Refusal};
use onsale_cluster::author;
use onsale_cluster::map::SaleState;
use onsale_cluster::types::ROOT_GROUP;
use onsale_domain::command::Service;
use onsale_domain::ids::IdempotencyKey;
use onsale_domain::organiser::IsMigrated;
use onsale_domain::stored::Stored as _;
use onsale_proto::log::v1::DropMigrated;
use onsale_proto::log::v1::map_change::Change;
use tokio::time::{Instant, sleep};

use crate::Admin;
use crate::records::legacy;

const INTERVAL: Duration = Duration::from_secs(1);
/// How long the map keeps its copy. The groups' backups and standby replicas end at different times, and must not miss
/// both copies.
const KEEP_FOR: Duration = Duration::from_secs(3_600);
/// A command is sent once its sessions have this size.
const BATCH_BYTES: usize = 32 << 10;

impl Admin {
    /// Finishes migrations and interrupted creations of organisers whenever this node leads the root group.
    pub(super) async fn maintain_organisers(self: Arc<Self>) {
        let cluster = &self.parts.cluster;
        let mut migrated_at = BTreeMap::new();
        loop {
            sleep(INTERVAL).await;
            if cluster.leader(ROOT_GROUP) != Some(cluster.node_id()) || cluster.is_migrating() {
                continue;
            }
            for organiser in self.unfinished_organisers() {
                if let Err(Refusal::Problem(problem)) = self.maintain(&organiser, &mut migrated_at).await {
                    tracing::warn!(organiser, why = problem.detail.as_str(), "cannot set up an organiser yet");
                }
            }
        }
    }

    fn unfinished_organisers(&self) -> BTreeSet<String> {
        let map = self.map();
        let entries = map.organisers.values();
        let reserved = entries.filter(|it| it.state == SaleState::Reserved);
        let names = reserved.map(|it| it.organiser.as_str());
        names.chain(map.owners_of_records()).map(str::to_owned).collect()
    }

    async fn maintain(&self, name: &str, migrated_at: &mut BTreeMap<String, Instant>) -> Answer<()> {
        if self.migrate(name).await? {
            migrated_at.remove(name);
        }
        let since = *migrated_at.entry(name.into()).or_insert(Instant::now());
        if since.elapsed() >= KEEP_FOR {
            let organiser = name.to_owned();
            self.change_map(Change::DropMigrated(DropMigrated { organiser })).await?;
        }
        Ok(())
    }

    /// Makes sure that the organiser's actor exists and has its records. Returns whether they had to be copied.
    pub(crate) async fn migrate(&self, name: &str) -> Answer<bool> {
        let id = self.ensure_organiser(name).await?;
        let map = self.map();
        if !map.has_records_of(name) || self.query_organiser(name, &IsMigrated).await? {
            return Ok(false);
        }
        let adopt = |sessions, halls, is_last| {
            let command = Service::AdoptRecords { sessions, halls, is_last };
            author::scope(None, self.run_for_actor(id.0, IdempotencyKey(0), command))
        };
        let halls = legacy::halls(name, map.halls.of(None));
        let sessions = legacy::sessions(name, map.tills.iter());
        for hall in halls {
            adopt(Vec::new(), vec![hall], false).await?;
        }
        let (mut batch, mut bytes) = (Vec::new(), 0);
        for session in sessions {
            bytes += session.to_bytes().len();
            batch.push(session);
            if bytes >= BATCH_BYTES {
                adopt(std::mem::take(&mut batch), Vec::new(), false).await?;
                bytes = 0;
            }
        }
        adopt(batch, Vec::new(), true).await?;
        tracing::info!(organiser = name, "moved cash sessions and halls to their organiser");
        Ok(true)
    }
}
