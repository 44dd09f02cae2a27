//! Writes audit checkpoints to the backup, so that a later rewrite of the logs shows.
//!
//! No node calls another. Each records the tree heads of the groups that it leads, and the root group's leader signs
//! the cluster's log whenever that has grown.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use onsale_admin::refusals::internal;
use onsale_admin::type_erased::blocking;
use onsale_api::call::{Answer, Refusal};
use onsale_audit::log::event_of;
use onsale_backup::Store;
use onsale_backup::service::BackupService;
use onsale_core::ids::SaleId;
use onsale_map::{GroupId, ROOT_GROUP};
use tokio::time::{Instant, sleep};

use crate::PlatformAdmin;

/// Tree heads stay in the cluster's log for good, so only one of this many rounds records them.
const ROUNDS_PER_PERIOD: u32 = 24;

impl PlatformAdmin {
    pub fn run_audit_checkpoints(self: Arc<Self>, backup: Arc<BackupService>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let period = Duration::from_secs(backup.config.checkpoint_every_s.into());
            let cluster = &self.node.parts.cluster;
            // When each group's tree heads are due, and the store and size of the last checkpoint.
            let (mut due, mut written) = (BTreeMap::new(), None);
            while !*self.node.parts.leaving.borrow() {
                sleep(period / ROUNDS_PER_PERIOD).await;
                // A store that is not working may be another cluster's.
                let Some(store) = backup.store().filter(|_| cluster.ready() && backup.progress().state == "working")
                else {
                    continue;
                };
                let now = Instant::now();
                for group in Vec::from_iter(self.node.map().groups.keys().copied()) {
                    if self.leads_group(group) && due.get(&group).is_none_or(|at| *at <= now) {
                        match self.record_changed_heads(group).await {
                            Ok(()) => _ = due.insert(group, now + period),
                            Err(refusal) => warn(&refusal),
                        }
                    }
                }
                let current = Some((store.to_string(), cluster.audit_log().len()));
                if self.leads_group(ROOT_GROUP) && written != current {
                    match self.write_checkpoint(store).await {
                        Ok(()) => written = current,
                        Err(refusal) => warn(&refusal),
                    }
                }
            }
        })
    }

    /// Records a group's tree heads, without loading the archived events that have not changed since their last one.
    #[tracing::instrument(
        target = "onsale::task",
        name = "record_tree_heads",
        skip_all,
        fields(onsale.group = i64::from(group))
    )]
    async fn record_changed_heads(&self, group: GroupId) -> Answer<()> {
        let log = self.node.parts.cluster.audit_log();
        let recorded_ms = blocking(move || {
            let heads = log.iter().filter_map(|it| Some((event_of(&it.tree_head.as_ref()?.log_name)?, it.at_ms)));
            heads.collect::<BTreeMap<SaleId, u64>>()
        });
        let (recorded_ms, map, mut unchanged) = (recorded_ms.await?, self.node.map(), BTreeSet::new());
        for event in map.sales.values() {
            let id = SaleId(event.sale_id);
            if event.group == group
                && let Ok(replica) = self.node.leading_replica(id)
                && let Some((_, last_ms)) = replica.archived_audit_period_ms().await
                && recorded_ms.get(&id).is_some_and(|at_ms| last_ms < *at_ms)
            {
                unchanged.insert(id);
            }
        }
        self.record_tree_heads_of(group, |id| !unchanged.contains(&id)).await.map(drop)
    }

    #[tracing::instrument(target = "onsale::task", name = "back_up_checkpoint", skip_all)]
    async fn write_checkpoint(&self, store: Store) -> Answer<()> {
        let signer = self.audit_signer().await?;
        let signed = self.sign_cluster_log(&signer, 0).await?;
        let stored = blocking(move || store.add_checkpoint(signed.size, signed.checkpoint)).await?;
        stored.map_err(|error| internal(format!("{error:#}")))?;
        Ok(())
    }
}

fn warn(refusal: &Refusal) {
    if let Refusal::Problem(problem) = refusal {
        tracing::warn!(why = problem.detail.as_str(), "cannot write an audit checkpoint to the backup yet");
    }
}
