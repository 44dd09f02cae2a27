//! Issues the recovery file, and knows whether the last one still opens the backup.

use onsale_api::backup::RecoveryFile;
use onsale_api::operation::Answer;
use onsale_backup::service::Destination;
use onsale_cluster::level;
use onsale_proto::log::v1::SavedRecoveryFile;
use onsale_proto::log::v1::map_change::Change;
use onsale_units::message;

use super::{conflict, stored};
use crate::Admin;
use crate::safeguard::{DestinationChange, RECOVERY_FILE};

const INSTRUCTIONS: &str = "Keep this file secret, and away from the server. To replace a lost server, install and set \
    up Onsale on a new one, stop the service, and run: onsale restore --recovery-file THIS_FILE --in-place --config \
    /etc/onsale/onsale.toml /var/lib/onsale";

impl Admin {
    /// The keys leave the node only once the audit log has recorded that.
    pub async fn recovery_file(&self) -> Answer<RecoveryFile> {
        self.require_owner()?;
        self.refuse_backup_of_copy()?;
        if !self.has_backup() {
            return Err(conflict(message!("backup.none")));
        }
        let master = self.shop_master().await.map_err(|it| conflict(it.to_string()))?;
        let change = DestinationChange::new(RECOVERY_FILE, "").value("recovery file", "", "downloaded");
        let (destination, backup_key) = if let Some(config) = self.backup_in_file() {
            self.require_level(level::PROTECTED_BACKUPS)?;
            let key = config.has_key_file().then(|| onsale_auth::secret::read_key(&config.key_file)).transpose();
            let key = key.map_err(|error| conflict(format!("cannot read backup.key_file: {error:#}")))?;
            let saved = SavedRecoveryFile { key_id: master.key_id(), settings_digest: config.recovery_digest() };
            self.change_destination(change, Box::pin(self.change_map(Change::SaveRecoveryFile(saved)))).await?;
            (config.destination(), key)
        } else {
            let put = self.map().active_backup().cloned();
            let mut put = put.ok_or_else(|| conflict(message!("backup.none")))?;
            let Destination { settings, key } =
                stored::decrypt(&put, &master).map_err(|it| conflict(it.to_string()))?;
            put.recovery_key_id = master.key_id();
            self.store_backup(put, change).await?;
            (settings, Some(key))
        };
        Ok(RecoveryFile {
            instructions: INSTRUCTIONS.into(),
            created_at: onsale_api::timestamp::format(self.now_ms() as i64),
            destination,
            is_from_file: self.backup_in_file().is_some(),
            backup_key: backup_key.map(hex::encode).unwrap_or_default(),
            master_keys: master.export(),
        })
    }

    pub(crate) fn needs_recovery_file(&self) -> bool {
        let map = self.map();
        let saved_key_id = match self.backup_in_file() {
            // An unfinished upgrade cannot record a download, and a standby site may have a store of its own.
            Some(_) if map.log_level() < level::PROTECTED_BACKUPS || map.is_standby(self.parts.cluster.node_id()) => {
                None
            }
            Some(config) => {
                let saved = map.saved_recovery_file.filter(|it| it.settings_digest == config.recovery_digest());
                Some(saved.map_or(0, |it| it.key_id))
            }
            None => map.active_backup().map(|it| it.recovery_key_id),
        };
        let rotated_to = map.keyring.as_ref().and_then(|it| it.key_ids.last());
        !map.is_copy() && saved_key_id.is_some_and(|id| id == 0 || rotated_to.is_some_and(|it| *it != id))
    }
}
