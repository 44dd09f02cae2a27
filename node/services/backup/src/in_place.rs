//! `onsale restore --in-place`, which runs on every node of a stopped cluster.
//!
//! The first active node gets the restored state. The others only set their old data aside, join it when they start, and
//! are then promoted.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use onsale_cluster::Cluster;
use onsale_map::{NodeEntry, NodeId, NodeState};

use crate::restore::{Options, Outcome, restore_into};
pub use crate::target::{DATA_FILES, MIGRATION_COPY, MIGRATION_RECORD};
use crate::target::{REJOINING, RESTORED_NODE, Target};
use crate::{Backup, Store, claim, layout};

/// Returns the node that gets the restored state.
pub fn first_node(backup: &Backup) -> anyhow::Result<NodeEntry> {
    let first = backup.last_map()?.nodes.into_values().find(|node| node.state == NodeState::Active);
    first.context("the backup lists no active node. Restore without --in-place")
}

pub fn has_backup(store: &Store) -> anyhow::Result<bool> {
    Ok(store.contains(layout::CLUSTER)? || claim::has_data(store)?)
}

/// Restores the first node. `next` is the new location that the restored cluster will back up to, if it moves.
pub async fn restore(backup: &Backup, options: &Options, dir: &Path, next: Option<Store>) -> anyhow::Result<Outcome> {
    if let Some(next) = next {
        ensure!(
            !has_backup(&next)?,
            "{next} already contains a backup. Nothing was changed. Omit --backup-to, or pass an empty location"
        );
    }
    restore_into(backup, options, Target::replace(dir)?).await
}

/// Prepares another node to join the `first` one. Returns where its old data is now, if it had any.
pub fn vacate(dir: &Path, first: &NodeEntry) -> anyhow::Result<Option<PathBuf>> {
    Ok(Target::replace(dir)?.vacate(&first.http_address)?)
}

/// Returns the HTTP address of the node that `vacate` has named.
pub fn restored_node(dir: &Path) -> Option<String> {
    fs::read_to_string(dir.join(RESTORED_NODE)).ok()
}

/// Promotes each node that was active before the restore, once, when it has joined again.
pub async fn promote_returning_nodes(cluster: Cluster, data_dir: PathBuf) {
    let file = data_dir.join(REJOINING);
    let json = fs::read(&file).unwrap_or_default();
    let mut pending: BTreeSet<NodeId> = serde_json::from_slice(&json).unwrap_or_default();
    while !pending.is_empty() {
        tokio::time::sleep(Duration::from_millis(500)).await;
        for node in pending.clone() {
            let state = cluster.map().nodes.get(&node).map(|it| it.state);
            // Retry later if the node has not joined yet, or cannot be promoted yet.
            if !cluster.ready()
                || state.is_none()
                || (state == Some(NodeState::Learner) && cluster.promote(node).await.is_err())
            {
                continue;
            }
            tracing::info!(node, "a node has rejoined after the restore");
            pending.remove(&node);
            if let Err(error) = fs::write(&file, serde_json::json!(pending).to_string()) {
                tracing::warn!(%error, "cannot update {}", file.display());
            }
        }
    }
}
