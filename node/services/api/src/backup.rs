//! The backup's destination, its state, and the recovery file.

use onsale_units::{Message, message};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::Problem;

const TEXT_BYTES_MAX: usize = 500;

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BackupDestination {
    /// `s3://BUCKET/PREFIX`, or the absolute path of a directory that all nodes share.
    pub location: String,
    /// The URL of an S3-compatible store. The default is Amazon S3.
    #[serde(default)]
    pub endpoint: String,
    #[serde(default)]
    pub region: String,
    /// Names the bucket in the host instead of in the path.
    #[serde(default)]
    pub virtual_hosted: bool,
    #[serde(default)]
    pub access_key_id: String,
    /// Only a recovery file shows it. Omit it to keep the stored one for the same endpoint and access key ID.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub secret_access_key: String,
    /// Any point in time within this many days can be restored. The default is the current value, at first 14.
    pub keep_days: Option<u32>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TestBackup {
    /// Without it, the running backup is tested.
    pub destination: Option<BackupDestination>,
}

/// The backup, as the node that answers sees it.
#[derive(Default, Serialize, JsonSchema)]
pub struct BackupStatus {
    /// off, starting, working or failing.
    pub state: String,
    /// Whether `backup.to` in the node's configuration file sets it. Then the API cannot change it.
    pub is_from_file: bool,
    /// While the backup is off, its last destination.
    pub destination: Option<BackupDestination>,
    /// Whether it is a directory on the same file system as the node's data.
    pub is_on_data_disk: bool,
    /// The backup has everything that was acknowledged before this time.
    pub complete_until: Option<String>,
    pub last_drill_at: Option<String>,
    /// The last failure since the node started or the destination changed.
    pub last_failure: Option<Message>,
    pub last_failure_at: Option<String>,
    /// Whether no recovery file has the current destination, credentials and master key.
    pub needs_recovery_file: bool,
    /// Whether it is written without encryption. Unless `backup.encrypt` is off, a recovery file ends that.
    pub is_unencrypted: bool,
    /// Whether the first real sale cannot open yet. It needs a working backup on another disk and a recovery file, or a
    /// waiver.
    pub blocks_sales: bool,
}

/// Everything that `onsale restore --recovery-file` needs. It opens all data, so keep it secret.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct RecoveryFile {
    #[serde(default)]
    pub instructions: String,
    pub created_at: String,
    pub destination: BackupDestination,
    /// Whether `backup.to` sets the backup. Then empty settings are taken from the environment.
    #[serde(default)]
    pub is_from_file: bool,
    /// 64 hexadecimal digits, or empty if the backup is encrypted under the master key.
    pub backup_key: String,
    /// The lines of the master key file.
    pub master_keys: Vec<String>,
}

impl BackupDestination {
    pub fn is_bucket(&self) -> bool {
        self.location.starts_with("s3://")
    }

    /// Validates typed settings, and gives equal ones the same spelling.
    pub fn checked(mut self) -> Result<BackupDestination, Problem> {
        let refuse = |field: &str, reason: Message| Err(Problem::bad_request(reason.prefixed(field)));
        for (field, text) in [
            ("location", &mut self.location),
            ("endpoint", &mut self.endpoint),
            ("region", &mut self.region),
            ("access_key_id", &mut self.access_key_id),
            ("secret_access_key", &mut self.secret_access_key),
        ] {
            *text = text.trim().to_owned();
            if text.len() > TEXT_BYTES_MAX || text.contains(char::is_control) {
                return refuse(field, message!("backup.text"));
            }
        }
        if self.keep_days.is_some_and(|days| !(1..=36_500).contains(&days)) {
            return refuse("keep_days", message!("backup.days"));
        }
        self.location = self.location.trim_end_matches('/').replacen("S3://", "s3://", 1);
        if !self.is_bucket() {
            if !self.location.starts_with('/') || self.location.split('/').any(|it| it == "..") {
                return refuse("location", message!("backup.location"));
            }
            return Ok(BackupDestination { location: self.location, keep_days: self.keep_days, ..Default::default() });
        }
        if self.access_key_id.is_empty() {
            return refuse("access_key_id", message!("backup.required"));
        }
        if self.endpoint.contains(['@', '?', '#', '\\']) {
            return refuse("endpoint", message!("backup.endpoint"));
        }
        if !self.endpoint.is_empty() {
            let url = self.endpoint.trim_end_matches('/');
            let (scheme, rest) = url.split_once("://").unwrap_or(("https", url));
            self.endpoint = format!("{}://{rest}", scheme.to_ascii_lowercase());
        }
        self.region.make_ascii_lowercase();
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typed_destination_is_normalised_or_refused() {
        let check = |location: &str, endpoint: &str| {
            let typed = BackupDestination {
                location: location.into(),
                endpoint: endpoint.into(),
                access_key_id: "id".into(),
                ..Default::default()
            };
            let checked = typed.checked().ok()?;
            Some(format!("{} {}", checked.location, checked.endpoint))
        };
        assert_eq!(check(" S3://b/p/ ", "s3.example/").unwrap(), "s3://b/p https://s3.example");
        assert_eq!(check("/mnt/b/", "s3.example").unwrap(), "/mnt/b ");
        for location in ["", "/", "b", "/a/../b", "ftp://b", "/a\0"] {
            assert_eq!(check(location, ""), None, "{location}");
        }
        assert_eq!(check("s3://b", "https://id:secret@s3.example"), None);
    }
}
