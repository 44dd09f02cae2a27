//! Reports the state of this node's backup.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::BoxFuture;
use onsale_api::backup::{BackupDestination, BackupStatus};
use onsale_backup::service::{BackupService, Destination};
use onsale_backup::{BackupConfig, Plaintext};
use onsale_log::v1::PutBackup;
use onsale_map::level;
use tokio::time::timeout;

use crate::LocalNode;
use crate::type_erased::blocking;

#[derive(Default)]
pub struct State {
    pub service: OnceLock<Arc<BackupService>>,
    pub applied: tokio::sync::Mutex<Applied>,
}

/// How far this node has applied the backup settings in the cluster map.
#[derive(Default)]
pub struct Applied {
    /// The settings that were last applied and copied without an error.
    pub settings: Option<PutBackup>,
    pub running: Option<Destination>,
    pub last_error: Option<String>,
}

impl LocalNode {
    /// Returns whether the operator has yet to download a recovery file for the current settings and master key.
    pub fn needs_recovery_file(&self) -> bool {
        let map = self.map();
        // `None` if no file is needed, and 0 if none was downloaded.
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

    pub fn backup_status(&self) -> BoxFuture<'_, BackupStatus> {
        Box::pin(async move {
            let mut status = BackupStatus { state: "off".into(), ..Default::default() };
            let Some(service) = self.backup_service() else {
                return status;
            };
            if self.has_backup() {
                status = service.progress();
            }
            let file = service.config.clone();
            status.is_from_file = file.is_on();
            status.needs_recovery_file = self.needs_recovery_file();
            status.is_unencrypted = self.backup_plaintext().is_some();
            status.destination = if file.is_on() {
                Some(BackupDestination { location: file.to, keep_days: Some(file.keep_days), ..Default::default() })
            } else {
                self.map().backup.as_ref().map(without_secrets)
            };
            if let Some(destination) = status.destination.clone()
                && matches!(status.state.as_str(), "starting" | "working")
            {
                // A failing directory may hang.
                let is_same = blocking(move || service.is_on_data_disk(&destination.location));
                status.is_on_data_disk = matches!(timeout(Duration::from_secs(2), is_same).await, Ok(Ok(true)));
            }
            status.blocks_sales = self.guards_first_sale() && crate::first_sale::obstacle(&status).is_some();
            status
        })
    }

    pub fn backup_in_file(&self) -> Option<&BackupConfig> {
        self.backup.service.get().map(|it| &it.config).filter(|it| it.is_on())
    }

    pub fn backup_service(&self) -> Option<Arc<BackupService>> {
        self.backup.service.get().cloned()
    }

    /// A test copy has none, even with the original's settings.
    pub fn has_backup(&self) -> bool {
        let map = self.map();
        !map.is_copy() && (self.backup_in_file().is_some() || map.active_backup().is_some())
    }

    /// Returns why the running backup is not encrypted.
    pub fn backup_plaintext(&self) -> Option<Plaintext> {
        self.backup.service.get().filter(|_| !self.map().is_copy())?.store()?.plaintext()
    }
}

pub fn without_secrets(stored: &PutBackup) -> BackupDestination {
    BackupDestination {
        location: stored.location.clone(),
        endpoint: stored.endpoint.clone(),
        region: stored.region.clone(),
        virtual_hosted: stored.virtual_hosted,
        access_key_id: stored.access_key_id.clone(),
        secret_access_key: String::new(),
        keep_days: Some(stored.keep_days),
    }
}
