//! Shows, tests and changes the backup's destination.

mod first_sale;
mod follow;
mod recovery_file;
mod stored;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use onsale_api::backup::{BackupDestination, BackupStatus};
use onsale_api::operation::{Answer, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_auth::secret::random;
use onsale_backup::generations::Lineage;
use onsale_backup::service::{BackupService, Destination};
use onsale_backup::{BackupConfig, Plaintext, ProbeFailure};
use onsale_cluster::map::MapRejection;
use onsale_cluster::node::MapFailure;
use onsale_proto::log::v1::PutBackup;
use onsale_proto::log::v1::map_change::Change;
use onsale_units::{Message, message};
use tokio::time::{Instant, sleep, timeout};

pub use self::stored::open_stored_backup;
use crate::Admin;
use crate::refusals::{internal, map_change_failed};
use crate::safeguard::DestinationChange;
use crate::type_erased::blocking;

/// A network file system can hang for ever.
const PROBE_TIMEOUT: Duration = Duration::from_secs(25);
/// How long a probe waits for the first shipment of a new backup.
const START_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Default)]
pub(crate) struct State {
    service: OnceLock<Arc<BackupService>>,
    followed: tokio::sync::Mutex<follow::Followed>,
}

fn conflict(reason: impl Into<Message>) -> Refusal {
    Problem::new(Reason::Conflict, reason).into()
}

async fn run_probe(probe: impl FnOnce() -> Result<(), ProbeFailure> + Send + 'static) -> Result<(), ProbeFailure> {
    match timeout(PROBE_TIMEOUT, blocking(probe)).await {
        Ok(Ok(result)) => result,
        _ => Err(ProbeFailure::explain("it did not respond")),
    }
}

impl Admin {
    pub async fn backup_status(&self) -> BackupStatus {
        let mut status = BackupStatus { state: "off".into(), ..Default::default() };
        let Some(service) = self.backup.service.get().cloned() else {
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
            self.map().backup.as_ref().map(stored::without_secrets)
        };
        // A failing directory may hang.
        if let Some(shown) =
            status.destination.clone().filter(|_| matches!(status.state.as_str(), "starting" | "working"))
        {
            let is_same = blocking(move || service.is_on_data_disk(&shown.location));
            status.is_on_data_disk = matches!(timeout(Duration::from_secs(2), is_same).await, Ok(Ok(true)));
        }
        status.blocks_sales = self.guards_first_sale() && first_sale::obstacle(&status).is_some();
        status
    }

    fn backup_in_file(&self) -> Option<&BackupConfig> {
        self.backup.service.get().map(|it| &it.config).filter(|it| it.is_on())
    }

    pub(super) fn backup_service(&self) -> Option<Arc<BackupService>> {
        self.backup.service.get().cloned()
    }

    /// A test copy has none, even with the original's settings.
    pub(crate) fn has_backup(&self) -> bool {
        let map = self.map();
        !map.is_copy() && (self.backup_in_file().is_some() || map.active_backup().is_some())
    }

    fn refuse_backup_of_copy(&self) -> Answer<()> {
        if self.map().is_copy() {
            return Err(conflict(
                "this is a test copy, which has no backup or recovery file. Use the real installation",
            ));
        }
        Ok(())
    }

    /// Returns why the running backup is not encrypted.
    pub(crate) fn backup_plaintext(&self) -> Option<Plaintext> {
        self.backup.service.get().filter(|_| !self.map().is_copy())?.store()?.plaintext()
    }

    /// Writes to the running backup and reads it. Returns its location, or `None` if there is no backup.
    pub(crate) async fn probe_backup(&self) -> Result<Option<String>, ProbeFailure> {
        let Some(service) = self.backup.service.get().filter(|_| self.has_backup()) else {
            return Ok(None);
        };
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

    /// Tests settings without storing them, or else the running backup.
    pub async fn test_backup(&self, settings: Option<BackupDestination>) -> Answer<()> {
        self.refuse_backup_of_copy()?;
        if let Some(settings) = settings {
            return self.tested_backup(settings).await.map(drop);
        }
        let location = self.probe_backup().await.map_err(|it| conflict(it.detail))?;
        location.map(drop).ok_or_else(|| conflict(message!("backup.none")))
    }

    pub async fn put_backup(&self, settings: BackupDestination) -> Answer<BackupStatus> {
        self.refuse_backup_of_copy()?;
        let (put, change) = self.tested_backup(settings).await?;
        self.store_backup(put, change).await?;
        Ok(self.backup_status().await)
    }

    /// Keeps the settings and the key, so that the same backup can be continued.
    pub async fn stop_backup(&self) -> Answer<()> {
        self.changeable_backup()?;
        let Some(mut put) = self.map().active_backup().cloned() else {
            return Ok(());
        };
        put.is_on = false;
        let change = DestinationChange::new("backup", "").value("location", &put.location, "");
        self.store_backup(put, change).await
    }

    fn changeable_backup(&self) -> Answer<&Arc<BackupService>> {
        self.require_owner()?;
        let service = self.backup.service.get().filter(|it| !it.config.is_on());
        service.ok_or_else(|| conflict(message!("backup.from_file")))
    }

    /// Completes and tests typed settings. Returns them with the revision that they are based on.
    async fn tested_backup(&self, settings: BackupDestination) -> Answer<(PutBackup, DestinationChange)> {
        let service = Arc::clone(self.changeable_backup()?);
        let mut settings = settings.checked()?;
        let master = self.shop_master().await.map_err(|it| conflict(it.to_string()))?;
        let old = self.map().backup.clone().unwrap_or_default();
        let known = stored::decrypt(&old, &master).ok();
        let mut before = known.as_ref().map(|it| it.settings.clone()).unwrap_or_default();
        if settings.is_bucket() && settings.secret_access_key.is_empty() {
            if (&settings.endpoint, &settings.access_key_id) != (&before.endpoint, &before.access_key_id) {
                let reason = message!("backup.required").prefixed("secret_access_key");
                return Err(Problem::bad_request(reason).into());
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
        let tested = self.probe_destination(service, &destination).await;
        tested.map_err(|it| Problem::bad_request(it.detail))?;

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
        let store = stored::open(destination, &service.config.private_hosts(&self.parts.settings.allow_private))?;
        let (probe, settings) = (service.probe(store, false).await, destination.settings.clone());
        let lineage = Lineage::of(&self.parts.cluster).await;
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
            match self.parts.cluster.change_map(Change::PutBackup(put)).await {
                Err(MapFailure::Rejected(MapRejection::KeyExists)) => Err(conflict(message!("backup.changed"))),
                result => result.map(drop).map_err(map_change_failed),
            }
        };
        self.change_destination(change, Box::pin(store)).await?;
        if let Some(service) = self.backup.service.get() {
            self.follow_backup(service).await;
        }
        Ok(())
    }
}
