//! Keeps two clusters from selling the same seats. A restored cluster writes a fence into the old one's backup store,
//! and every node checks its own store, its *witness*, for a fence before it sells.

use std::sync::Arc;
use std::time::Duration;

use anyhow::bail;
use onsale_backup::Store;
use onsale_backup::fence::predecessor::{Replacement, Unfenced};
use onsale_backup::service::SETTINGS_COPY;
use onsale_cluster::Cluster;
use onsale_cluster::components::Halt;
use onsale_engine::privacy::MasterKeyFile;
use tokio::time::{sleep, timeout};

use crate::config::Config;
use crate::task::spawn;

/// How long the first start of a replacement waits for a store that does not respond.
const STORE_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// Writes the fence if this is the first start after a restore. If the store is out of reach, that continues in the
/// background, and halts the node if it turns out to need the operator's confirmation.
pub(super) async fn replace_predecessor(config: &Config, cluster: &Cluster, halt: Arc<dyn Halt>) -> anyhow::Result<()> {
    let Some(unfenced) = Unfenced::find(&config.node.data_dir, &config.backup)? else {
        return Ok(());
    };
    let own = cluster.data_dir();
    let mut attempt = Box::pin(unfenced.clone().replace(own));
    let (why, is_pending) = match timeout(unfenced.watch_time() + STORE_TIMEOUT, &mut attempt).await {
        Ok(Ok(Replacement::NeedsConfirmation(reason))) => bail!(reason),
        Ok(Ok(Replacement::Quiet)) => return Ok(()),
        Ok(Ok(Replacement::Confirmed)) => {
            tracing::info!("waiting until the old cluster has found the fence");
            sleep(cluster.fence_delay()).await;
            return Ok(());
        }
        Ok(Err(error)) => (format!("{error:#}"), false),
        Err(_) => ("the store does not respond".to_owned(), true),
    };
    tracing::error!(why, "cannot fence off the old cluster in its backup yet, and keeps trying: keep it switched off");
    unfenced.start_anyway()?;
    spawn(async move {
        // The pending attempt may count this node's own writes as the old cluster's, so its result is ignored.
        if is_pending {
            attempt.await.ok();
        }
        loop {
            sleep(RETRY_INTERVAL).await;
            match unfenced.clone().replace(own).await {
                Ok(Replacement::NeedsConfirmation(reason)) => return halt.halt(&reason),
                Ok(Replacement::Quiet | Replacement::Confirmed) => {
                    return tracing::info!("the old cluster is fenced off");
                }
                Err(_) => {}
            }
        }
    });
    Ok(())
}

/// Lets the node sell once it has looked for a fence. The map may still be outdated, so a backup that was set up in the
/// console is opened from this node's copy of its settings.
pub(super) fn name_witness(config: &Config, cluster: &Cluster, configured: Option<&Store>, master: &MasterKeyFile) {
    let data_dir = &config.node.data_dir;
    let stored = || {
        let private_hosts = config.backup.private_hosts(&config.notifications.allow_private);
        let store = onsale_platform::backup::stored::open_stored_backup(data_dir, master, &private_hosts, None);
        store
            .inspect_err(|error| tracing::warn!(why = format!("{error:#}"), "cannot check the backup for a fence"))
            .ok()
    };
    let store = configured.cloned().or_else(|| data_dir.join(SETTINGS_COPY).exists().then(stored)?);
    cluster.set_witness(store.map(onsale_backup::fence::witness));
}
