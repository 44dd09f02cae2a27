//! Shows, tests and changes the directory or bucket to which the backup is written.

mod follow;
mod recovery_file;
pub mod stored;

use std::sync::Arc;
use std::time::Duration;

use onsale_admin::refusals::{conflict, internal, map_change_failed};
use onsale_admin::routes::{Call, Routes};
use onsale_admin::safeguard::DestinationChange;
use onsale_admin::type_erased::blocking;
use onsale_api::backup::{BackupDestination, BackupStatus};
use onsale_api::call::Answer;
use onsale_api::operations::platform::backup::{GetBackup, ProbeBackup, SetBackup, StopBackup, WaiveBackup};
use onsale_api::problem::Problem;
use onsale_auth::secret::random;
use onsale_backup::ProbeFailure;
use onsale_backup::generations::Lineage;
use onsale_backup::service::{BackupService, Destination};
use onsale_cluster::node::MapFailure;
use onsale_log::v1::PutBackup;
use onsale_log::v1::map_change::Change;
use onsale_map::MapRejection;
use onsale_units::message;
use tokio::time::{Instant, sleep, timeout};

use crate::PlatformAdmin;

/// A network file system can hang for ever.
const PROBE_TIMEOUT: Duration = Duration::from_secs(25);
/// How long a probe waits for the first shipment of a new backup.
const START_TIMEOUT: Duration = Duration::from_secs(15);

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::get_backup);
    routes.add(PlatformAdmin::test_backup);
    routes.add(PlatformAdmin::put_backup);
    routes.add(PlatformAdmin::stop_backup);
    routes.add(PlatformAdmin::waive_backup);
    recovery_file::routes(routes);
}

async fn run_probe(probe: impl FnOnce() -> Result<(), ProbeFailure> + Send + 'static) -> Result<(), ProbeFailure> {
    match timeout(PROBE_TIMEOUT, blocking(probe)).await {
        Ok(Ok(result)) => result,
        _ => Err(ProbeFailure::explain("it did not respond")),
    }
}

impl PlatformAdmin {
    fn refuse_backup_of_copy(&self) -> Answer<()> {
        if self.node.map().is_copy() {
            return Err(conflict(
                "this is a test copy, which has no backup or recovery file. Use the real installation",
            ));
        }
        Ok(())
    }

    /// Writes to the running backup and reads it. Returns its location, or `None` if there is no backup.
    pub(crate) async fn probe_backup(&self) -> Result<Option<String>, ProbeFailure> {
        let Some(service) = self.node.backup.service.get().filter(|_| self.node.has_backup()) else { return Ok(None) };
        let deadline = Instant::now() + START_TIMEOUT;
        while service.progress().state == "starting" && Instant::now() < deadline {
            sleep(Duration::from_millis(100)).await;
        }
        let store = service.store();
        if let Some(store) = store.clone() {
            let probe = service.probe(store, service.progress().complete_until.is_some()).await;
            run_probe(move || probe.run()).await?;
        }
        let progress = service.progress();
        match store.filter(|_| progress.state == "working") {
            Some(store) => Ok(Some(store.to_string())),
            None => Err(ProbeFailure {
                cause: "behind",
                detail: progress.last_failure.unwrap_or_else(|| message!("backup.behind")),
            }),
        }
    }

    async fn get_backup(&self, _: &Call, _: GetBackup) -> Answer<BackupStatus> {
        Ok(self.node.backup_status().await)
    }

    /// Tests settings without storing them, or else the running backup.
    async fn test_backup(&self, _: &Call, ProbeBackup { body }: ProbeBackup) -> Answer<()> {
        self.refuse_backup_of_copy()?;
        if let Some(settings) = body.destination {
            return self.tested_backup(settings).await.map(drop);
        }
        let location = self.probe_backup().await.map_err(|it| conflict(it.detail))?;
        location.map(drop).ok_or_else(|| conflict(message!("backup.none")))
    }

    async fn put_backup(&self, _: &Call, SetBackup { body }: SetBackup) -> Answer<BackupStatus> {
        self.refuse_backup_of_copy()?;
        let (put, change) = self.tested_backup(body).await?;
        self.store_backup(put, change).await?;
        Ok(self.node.backup_status().await)
    }

    /// Keeps the settings and the key, so that the same backup can be continued.
    async fn stop_backup(&self, _: &Call, _: StopBackup) -> Answer<()> {
        self.changeable_backup()?;
        let Some(mut put) = self.node.map().active_backup().cloned() else { return Ok(()) };
        put.is_on = false;
        let change = DestinationChange::new("backup", "").value("location", &put.location, "");
        self.store_backup(put, change).await
    }

    async fn waive_backup(&self, _: &Call, _: WaiveBackup) -> Answer<()> {
        self.node.waive_backup().await
    }

    fn changeable_backup(&self) -> Answer<&Arc<BackupService>> {
        self.node.require_owner()?;
        let service = self.node.backup.service.get().filter(|it| !it.config.is_on());
        service.ok_or_else(|| conflict(message!("backup.from_file")))
    }

    /// Completes and tests an operator's settings. Returns them encrypted, with the change for the audit log.
    async fn tested_backup(&self, settings: BackupDestination) -> Answer<(PutBackup, DestinationChange)> {
        let service = Arc::clone(self.changeable_backup()?);
        let mut settings = settings.checked()?;
        let master = self.node.shop_master().await.map_err(|it| conflict(it.to_string()))?;
        let old = self.node.map().backup.clone().unwrap_or_default();
        let known = stored::decrypt(&old, &master).ok();
        let mut before = known.as_ref().map(|it| it.settings.clone()).unwrap_or_default();
        if settings.is_bucket() && settings.secret_access_key.is_empty() {
            if (&settings.endpoint, &settings.access_key_id) != (&before.endpoint, &before.access_key_id) {
                return Err(Problem::bad_request(message!("backup.required").prefixed("secret_access_key")).into());
            }
            settings.secret_access_key.clone_from(&before.secret_access_key);
        }
        settings.keep_days.get_or_insert(before.keep_days.unwrap_or(service.config.keep_days));
        // A backup has one key for good, so only a new location gets a new one.
        let key = match known.filter(|_| before.location == settings.location) {
            Some(known) => known.key,
            None => random().map_err(internal)?,
        };
        let destination = Destination { settings: settings.clone(), key };
        let patience_s = service.config.patience_s;
        self.probe_destination(service, &destination).await.map_err(|it| Problem::bad_request(it.detail))?;

        let put = stored::encrypt(destination, &master);
        let mut put = put.ok_or_else(|| internal("cannot encrypt the backup's secrets"))?;
        (put.revision, put.patience_s) = (old.revision, patience_s);
        let old_days = std::mem::replace(&mut before.keep_days, settings.keep_days);
        if before == settings {
            put.recovery_key_id = old.recovery_key_id;
        }
        let old_location = if old.is_on { old.location.as_str() } else { "" };
        let change = DestinationChange::new("backup", "")
            .value("location", old_location, &put.location)
            .value("endpoint", &old.endpoint, &put.endpoint)
            .value("region", &old.region, &put.region)
            .value("virtual_hosted", old.virtual_hosted, put.virtual_hosted)
            .value("access_key_id", &old.access_key_id, &put.access_key_id)
            .value("keep_days", old_days.map(|it| it.to_string()).unwrap_or_default(), put.keep_days)
            .secret("secret access key", before.secret_access_key != settings.secret_access_key);
        Ok((put, change))
    }

    async fn probe_destination(
        &self,
        service: Arc<BackupService>,
        destination: &Destination,
    ) -> Result<(), ProbeFailure> {
        let store = stored::open(destination, &service.config.private_hosts(&self.node.parts.settings.allow_private))?;
        let (probe, settings) = (service.probe(store, false).await, destination.settings.clone());
        let lineage = Lineage::of(&self.node.parts.cluster).await;
        run_probe(move || {
            if !settings.is_bucket() && service.is_in_data_dir(&settings.location) {
                return Err(ProbeFailure { cause: "invalid", detail: message!("backup.inside") });
            }
            probe.in_generation_of(&lineage)?.run()
        })
        .await
    }

    async fn store_backup(&self, mut put: PutBackup, change: DestinationChange) -> Answer<()> {
        put.revision += 1;
        let store = async {
            match self.node.parts.cluster.change_map(Change::PutBackup(put)).await {
                Err(MapFailure::Rejected(MapRejection::KeyExists)) => Err(conflict(message!("backup.changed"))),
                result => result.map(drop).map_err(map_change_failed),
            }
        };
        self.node.change_destination(change, Box::pin(store)).await?;
        if let Some(service) = self.node.backup.service.get() {
            self.follow_backup(service).await;
        }
        Ok(())
    }
}
