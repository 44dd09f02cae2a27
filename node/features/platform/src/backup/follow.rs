//! Keeps this node's backup writing to the destination in the cluster map, unless its configuration file has one.

use std::sync::Arc;
use std::time::Duration;

use onsale_backup::service::{BackupService, Destination};
use onsale_log::v1::PutBackup;

use super::stored;
use crate::PlatformAdmin;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

impl PlatformAdmin {
    pub fn manage_backup(self: &Arc<Self>, service: &Arc<BackupService>) {
        self.node.backup.service.get_or_init(|| Arc::clone(service));
        if service.config.is_on() {
            return;
        }
        let (admin, service) = (Arc::clone(self), Arc::clone(service));
        tokio::spawn(async move {
            while !*admin.node.parts.leaving.borrow() {
                // A node that is catching up may see a destination that was replaced long ago. One without a lease
                // may need the destination to get one.
                if admin.node.parts.cluster.is_caught_up() && !admin.node.parts.cluster.is_migrating() {
                    admin.follow_backup(&service).await;
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        });
    }

    pub(super) async fn follow_backup(&self, service: &BackupService) {
        let mut followed = self.node.backup.applied.lock().await;
        let settings = self.node.map().backup.clone();
        let Some(settings) = settings.filter(|it| followed.settings.as_ref() != Some(it)) else { return };
        let switched = self.switch_backup(service, &settings, &mut followed.running).await;
        if let Err(error) = &switched {
            service.report_broken(error);
        }
        let copied = stored::write_copy(&service.data_dir, &settings);
        let result = switched.and(copied.map_err(anyhow::Error::from));
        let error = result.err().map(|it| format!("{it:#}"));
        if error.is_none() {
            followed.settings = Some(settings);
        } else if error != followed.last_error {
            tracing::error!(why = error.as_deref(), "cannot apply the backup's settings yet");
        }
        followed.last_error = error;
    }

    async fn switch_backup(
        &self,
        service: &BackupService,
        settings: &PutBackup,
        running: &mut Option<Destination>,
    ) -> anyhow::Result<()> {
        if !settings.is_on {
            *running = None;
            service.stop().await;
            return Ok(());
        }
        let wanted = self.node.shop_master().await.and_then(|it| stored::decrypt(settings, &it));
        if running.take_if(|it| wanted.as_ref().ok() != Some(&*it)).is_some() {
            service.stop().await;
        }
        if running.is_none() {
            let wanted = wanted?;
            let store = stored::open(&wanted, &service.config.private_hosts(&self.node.parts.settings.allow_private))?;
            service.ship_to(store, wanted.settings.keep_days)?;
            *running = Some(wanted);
        }
        Ok(())
    }
}
