//! Access to a store without the backup's key, for the fence: a replacement and the nodes that it fences off may have
//! different keys.

use anyhow::Context as _;
use bytes::Bytes;

use super::Store;
use crate::BackupConfig;

impl Store {
    /// Returns an object as it is stored.
    pub(crate) fn get_plain(&self, name: &str) -> anyhow::Result<Option<Bytes>> {
        self.backend.get(name).with_context(|| format!("cannot read {self}/{name}"))
    }

    /// Writes an object without encryption unless it exists, and returns whether the store now has these bytes. If two
    /// writers race, exactly one wins: a bucket is asked with `If-None-Match`, and a directory makes a hard link.
    pub(crate) fn create_plain(&self, name: &str, bytes: Bytes) -> anyhow::Result<bool> {
        self.backend.put(name, bytes.clone(), false).with_context(|| format!("cannot write {self}/{name}"))?;
        Ok(self.get_plain(name)? == Some(bytes))
    }

    /// Returns the settings with which `Store::open` reaches this store from any working directory. They have no key.
    pub(crate) fn address(&self) -> anyhow::Result<BackupConfig> {
        let mut to = self.to_string();
        if !to.contains("://") {
            to = std::path::absolute(to)?.display().to_string();
        }
        Ok(BackupConfig { to, ..self.backend.connection() })
    }
}
