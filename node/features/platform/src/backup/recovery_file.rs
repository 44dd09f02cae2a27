//! Issues the recovery file, which has the location and the keys that restore the backup on a new server.

use onsale_admin::refusals::conflict;
use onsale_admin::routes::{Call, Routes};
use onsale_admin::safeguard::{DestinationChange, RECOVERY_FILE};
use onsale_api::backup::RecoveryFile;
use onsale_api::call::Answer;
use onsale_api::operations::platform::backup::CreateRecoveryFile;
use onsale_backup::service::Destination;
use onsale_log::v1::SavedRecoveryFile;
use onsale_log::v1::map_change::Change;
use onsale_map::level;
use onsale_units::message;

use super::stored;
use crate::PlatformAdmin;

const INSTRUCTIONS: &str = "Keep this file secret, and away from the server. To replace a lost server, install and set \
    up Onsale on a new one, stop the service, and run: onsale restore --recovery-file THIS_FILE --in-place --config \
    /etc/onsale/onsale.toml /var/lib/onsale";

pub(super) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::recovery_file);
}

impl PlatformAdmin {
    /// The keys leave the node only once the audit log has recorded that.
    async fn recovery_file(&self, _: &Call, _: CreateRecoveryFile) -> Answer<RecoveryFile> {
        self.node.require_owner()?;
        self.refuse_backup_of_copy()?;
        if !self.node.has_backup() {
            return Err(conflict(message!("backup.none")));
        }
        let master = self.node.shop_master().await.map_err(|it| conflict(it.to_string()))?;
        let change = DestinationChange::new(RECOVERY_FILE, "").value("recovery file", "", "downloaded");
        let (destination, backup_key) = if let Some(config) = self.node.backup_in_file() {
            self.node.require_level(level::PROTECTED_BACKUPS)?;
            let key = config.has_key_file().then(|| onsale_auth::secret::read_key(&config.key_file)).transpose();
            let key = key.map_err(|error| conflict(format!("cannot read backup.key_file: {error:#}")))?;
            let saved = SavedRecoveryFile { key_id: master.key_id(), settings_digest: config.recovery_digest() };
            self.node.change_destination(change, self.node.change_map(Change::SaveRecoveryFile(saved))).await?;
            (config.destination(), key)
        } else {
            let put = self.node.map().active_backup().cloned();
            let mut put = put.ok_or_else(|| conflict(message!("backup.none")))?;
            let Destination { settings, key } =
                stored::decrypt(&put, &master).map_err(|it| conflict(it.to_string()))?;
            put.recovery_key_id = master.key_id();
            self.store_backup(put, change).await?;
            (settings, Some(key))
        };
        Ok(RecoveryFile {
            instructions: INSTRUCTIONS.into(),
            created_at: onsale_api::timestamp::format(self.node.now_ms() as i64),
            destination,
            is_from_file: self.node.backup_in_file().is_some(),
            backup_key: backup_key.map(hex::encode).unwrap_or_default(),
            master_keys: master.export(),
        })
    }
}
