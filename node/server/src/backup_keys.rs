//! Gives a backup the keys that are derived from the master keys: those of a running node, or those of a file.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use onsale_backup::{BackupConfig, DerivedKey, MasterKeySource, Plaintext, Store};
use onsale_engine::privacy::{MasterKeyFile, MasterKeys};
use onsale_engine::privacy_search::verified_master_keys;
use onsale_engine::routing::Router;
use tokio::sync::Notify;

use crate::task::spawn;

/// How long a write waits for a new cluster to create its master key.
const CREATION_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// Lets the configured backup store use the node's keys. Must be called on the node's runtime.
pub(crate) fn of_node(store: Store, config: &BackupConfig, router: Arc<dyn Router>) -> Store {
    if config.has_key_file() {
        return store;
    }
    let keys = Arc::new(NodeKeys { router, encrypts: config.encrypt, key_missing: Notify::new() });
    spawn(Arc::clone(&keys).create_when_missing());
    store.with_master_keys(keys)
}

/// Lets a command read a store with the keys from a master key file. An unencrypted backup needs none.
pub fn of_lines(store: Store, lines: &[[u8; 32]]) -> Store {
    let keys = lines.iter().flat_map(|it| MasterKeys::new(it).backup_keys());
    store.with_master_keys(Arc::new(FileKeys(keys.collect())))
}

pub fn of_file(store: Store, path: &Path) -> anyhow::Result<Store> {
    let lines = MasterKeyFile::read_keys(path);
    Ok(of_lines(store, &lines.with_context(|| format!("cannot read the master key from {}", path.display()))?))
}

struct NodeKeys {
    router: Arc<dyn Router>,
    encrypts: bool,
    /// A write has found no master key.
    key_missing: Notify,
}

impl NodeKeys {
    /// A cluster creates its key on first use, which may be by the backup.
    async fn create_when_missing(self: Arc<Self>) {
        loop {
            self.key_missing.notified().await;
            while !self.router.is_ready() {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            if verified_master_keys(Arc::clone(&self.router)).await.is_err() {
                tokio::time::sleep(RETRY_DELAY).await;
            }
        }
    }
}

impl MasterKeySource for NodeKeys {
    fn all(&self) -> Vec<DerivedKey> {
        self.router.master_file().read_in_use().map(|it| it.all_backup_keys()).unwrap_or_default()
    }

    fn history(&self) -> anyhow::Result<Vec<DerivedKey>> {
        let deadline = Instant::now() + CREATION_TIMEOUT;
        loop {
            // `read` keeps the key in use even if its file is replaced, which is right only once the map is current.
            let file = self.router.master_file();
            if let Some(master) = if self.router.is_ready() { file.read().ok() } else { file.read_in_use() } {
                return Ok(master.backup_keys());
            }
            ensure!(
                Instant::now() < deadline,
                "the backup is encrypted under the master key, which this node lacks. Give all nodes the same \
                 privacy.master_key file"
            );
            self.key_missing.notify_one();
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    fn plaintext(&self) -> Option<Plaintext> {
        if !self.encrypts {
            return Some(Plaintext::Chosen);
        }
        let is_saved = self.router.cluster().is_some_and(|it| it.map().saved_recovery_file.is_some());
        (!is_saved).then_some(Plaintext::Continued)
    }
}

/// A file does not say which of its keys is current, so a command writes in the format that the backup began in.
struct FileKeys(Vec<DerivedKey>);

impl MasterKeySource for FileKeys {
    fn all(&self) -> Vec<DerivedKey> {
        self.0.clone()
    }

    fn history(&self) -> anyhow::Result<Vec<DerivedKey>> {
        Ok(Vec::new())
    }

    fn plaintext(&self) -> Option<Plaintext> {
        Some(Plaintext::Chosen)
    }
}
