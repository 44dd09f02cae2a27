//! The section `[privacy]` of a node's configuration.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct PrivacyConfig {
    /// The master key file. If empty, it is `master.key` beside the data directory.
    pub master_key: PathBuf,
    /// The minimum time between two scrubs, which remove erased data from this node's files.
    pub scrub_pause_s: u32,
    /// The interval between checks for data whose retention period has ended.
    pub retention_every_s: u32,
}

impl Default for PrivacyConfig {
    fn default() -> Self {
        PrivacyConfig { master_key: PathBuf::new(), scrub_pause_s: 300, retention_every_s: 60 }
    }
}

impl PrivacyConfig {
    /// Validates the section. An error has the name of the setting and a message.
    pub fn check(&self, data_dir: &Path) -> Result<(), (&'static str, &'static str)> {
        if self.has_key_path() && self.master_key.starts_with(data_dir) {
            return Err(("privacy.master_key", "must be outside node.data_dir"));
        }
        if self.scrub_pause_s > 86_400 {
            return Err(("privacy.scrub_pause_s", "must be 0 to 86400"));
        }
        if !(1..=86_400).contains(&self.retention_every_s) {
            return Err(("privacy.retention_every_s", "must be 1 to 86400"));
        }
        Ok(())
    }

    pub(super) fn has_key_path(&self) -> bool {
        !self.master_key.as_os_str().is_empty()
    }
}
