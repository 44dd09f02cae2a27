//! The section `[backup]` of a node's configuration.

use std::path::{Path, PathBuf};

use onsale_api::backup::BackupDestination;
use serde::{Deserialize, Serialize};

const DAY_S: u32 = 86_400;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct BackupConfig {
    /// A directory, or `s3://BUCKET/PREFIX`. An empty value disables the backup.
    pub to: String,
    /// The time between two shipments of a group.
    pub every_ms: u64,
    /// Any point in time within this many days can be restored.
    pub keep_days: u32,
    /// The minimum time for which the Raft log keeps an entry, so that the backup can catch up after an outage.
    pub patience_s: u32,
    /// The time between two audit checkpoints that cover all events.
    #[serde(skip_serializing_if = "is_daily")]
    pub checkpoint_every_s: u32,
    /// The object store's endpoint, region and credentials. Empty values default to the usual `AWS_*` variables.
    pub endpoint: String,
    pub region: String,
    pub access_key_id: String,
    pub secret_access_key: String,
    /// Takes temporary credentials from the role of the pod, task or instance.
    pub use_role: bool,
    /// Names the bucket in the host, as `BUCKET.ENDPOINT`, instead of in the path.
    pub virtual_hosted: bool,
    /// A file with a key of the backup's own, as 64 hexadecimal digits. If it is empty, the master key is used.
    pub key_file: PathBuf,
    /// Whether a backup without `key_file` is encrypted.
    #[serde(skip_serializing_if = "Clone::clone")]
    pub encrypt: bool,
    /// Private hosts, addresses or CIDR ranges that only an endpoint from the console may use.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub allow_private: Vec<String>,
}

fn is_daily(every_s: &u32) -> bool {
    *every_s == DAY_S
}

impl Default for BackupConfig {
    fn default() -> Self {
        BackupConfig {
            to: String::new(),
            every_ms: 2_000,
            keep_days: 14,
            patience_s: 60,
            checkpoint_every_s: DAY_S,
            endpoint: String::new(),
            region: String::new(),
            access_key_id: String::new(),
            secret_access_key: String::new(),
            use_role: false,
            virtual_hosted: false,
            key_file: PathBuf::new(),
            encrypt: true,
            allow_private: Vec::new(),
        }
    }
}

impl From<BackupDestination> for BackupConfig {
    fn from(settings: BackupDestination) -> BackupConfig {
        BackupConfig {
            to: settings.location,
            endpoint: settings.endpoint,
            region: settings.region,
            access_key_id: settings.access_key_id,
            secret_access_key: settings.secret_access_key,
            virtual_hosted: settings.virtual_hosted,
            ..BackupConfig::default()
        }
    }
}

impl BackupConfig {
    /// Returns the settings for a recovery file, with their secret.
    pub fn destination(&self) -> BackupDestination {
        let absolute = std::path::absolute(&self.to).ok().filter(|_| !self.to.contains("://"));
        BackupDestination {
            location: absolute.map_or_else(|| self.to.clone(), |it| it.display().to_string()),
            endpoint: self.endpoint.clone(),
            region: self.region.clone(),
            virtual_hosted: self.virtual_hosted,
            access_key_id: self.access_key_id.clone(),
            secret_access_key: self.secret_access_key.clone(),
            keep_days: Some(self.keep_days),
        }
    }

    pub fn is_on(&self) -> bool {
        !self.to.is_empty()
    }

    pub fn has_key_file(&self) -> bool {
        !self.key_file.as_os_str().is_empty()
    }

    /// Digests the settings that a recovery file must have. Credentials are left out, because they can be replaced.
    pub fn recovery_digest(&self) -> u64 {
        let settings = format!("{}\n{}\n{}", self.to, self.endpoint, self.has_key_file());
        xxhash_rust::xxh3::xxh3_64(settings.as_bytes())
    }

    /// Returns the private hosts that an endpoint from the console may use. `shared` are those that anybody may use.
    pub fn private_hosts(&self, shared: &[String]) -> Vec<String> {
        [shared, self.allow_private.as_slice()].concat()
    }

    pub fn purge_delay_ms(&self) -> u64 {
        if self.is_on() { u64::from(self.patience_s) * 1_000 } else { 0 }
    }

    /// Validates the settings. An error has the invalid key and the reason.
    pub fn check(&self, data_dir: &Path) -> Result<(), (&'static str, &'static str)> {
        let absolute = |path: &Path| std::path::absolute(path).unwrap_or_else(|_| path.into());
        let is_dir = self.is_on() && !self.to.contains("://");
        if is_dir && absolute(self.to.as_ref()).starts_with(absolute(data_dir)) {
            return Err(("backup.to", "must be outside node.data_dir"));
        }
        if !(50..=60_000).contains(&self.every_ms) {
            return Err(("backup.every_ms", "must be between 50 and 60000"));
        }
        if !(1..=36_500).contains(&self.keep_days) {
            return Err(("backup.keep_days", "must be between 1 and 36500"));
        }
        if self.patience_s > 3_600 {
            return Err(("backup.patience_s", "must be between 0 and 3600"));
        }
        if !(1..=DAY_S).contains(&self.checkpoint_every_s) {
            return Err(("backup.checkpoint_every_s", "must be between 1 and 86400"));
        }
        if self.access_key_id.is_empty() != self.secret_access_key.is_empty() {
            let reason = "must be set together with backup.secret_access_key";
            return Err(("backup.access_key_id", reason));
        }
        if self.use_role && !self.access_key_id.is_empty() {
            return Err(("backup.use_role", "cannot be combined with backup.access_key_id"));
        }
        Ok(())
    }
}
