//! Moves cash sessions and halls from the cluster map to their organisers.
//!
//! The map refuses changes to an organiser's records as soon as it lists the organiser's actor. From then on any node
//! may copy them, any number of times. Every write finishes the copy first, so none is lost or overwritten.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use onsale_api::call::{Answer, Refusal};
use onsale_log::v1::DropMigrated;
use onsale_log::v1::map_change::Change;
use onsale_map::{ROOT_GROUP, SaleState};
use tokio::time::{Instant, sleep};

use crate::PlatformAdmin;

const INTERVAL: Duration = Duration::from_secs(1);
/// How long the map keeps its copy. The groups' backups and standby replicas end at different times, and must not miss
/// both copies.
const KEEP_FOR: Duration = Duration::from_secs(3_600);

impl PlatformAdmin {
    /// Finishes migrations and interrupted creations of organisers whenever this node leads the root group.
    pub(super) async fn maintain_organisers(self: Arc<Self>) {
        let mut migrated_at = BTreeMap::new();
        loop {
            sleep(INTERVAL).await;
            if !self.leads_group(ROOT_GROUP) || self.node.parts.cluster.is_migrating() {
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
        let map = self.node.map();
        let reserved = map.organisers.values().filter(|it| it.state == SaleState::Reserved);
        reserved.map(|it| it.organiser.as_str()).chain(map.owners_of_records()).map(str::to_owned).collect()
    }

    async fn maintain(&self, name: &str, migrated_at: &mut BTreeMap<String, Instant>) -> Answer<()> {
        if self.node.migrate(name).await? {
            migrated_at.remove(name);
        }
        let since = *migrated_at.entry(name.into()).or_insert(Instant::now());
        if since.elapsed() >= KEEP_FOR {
            let organiser = name.to_owned();
            self.node.change_map(Change::DropMigrated(DropMigrated { organiser })).await?;
        }
        Ok(())
    }
}
