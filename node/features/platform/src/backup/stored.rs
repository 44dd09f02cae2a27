//! Reads the backup's settings as the map stores them, and keeps the copy that `backup-drill` and `restore` use.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use anyhow::Context as _;
use onsale_admin::backup::without_secrets;
use onsale_api::backup::BackupDestination;
use onsale_backup::Store;
use onsale_backup::service::{Destination, SETTINGS_COPY};
use onsale_engine::master_key::backup_context;
use onsale_engine::privacy::{MasterKeyFile, MasterKeys};
use onsale_log::v1::PutBackup;
use prost::Message as _;

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);
/// The encrypted secrets are the backup's key in hex, followed by the bucket's secret access key.
const KEY_HEX_DIGITS: usize = 64;

pub(crate) fn encrypt(destination: Destination, master: &MasterKeys) -> Option<PutBackup> {
    let Destination { settings, key } = destination;
    let mut put = PutBackup {
        is_on: true,
        location: settings.location,
        endpoint: settings.endpoint,
        region: settings.region,
        virtual_hosted: settings.virtual_hosted,
        access_key_id: settings.access_key_id,
        keep_days: settings.keep_days?,
        ..Default::default()
    };
    let secrets = format!("{}{}", hex::encode(key), settings.secret_access_key);
    put.encrypted_secrets = master.encrypt_secret(&backup_context(&put), &secrets)?.into();
    Some(put)
}

pub(crate) fn decrypt(stored: &PutBackup, master: &MasterKeys) -> anyhow::Result<Destination> {
    let secrets = master.decrypt_secret(&backup_context(stored), &stored.encrypted_secrets);
    let parts = secrets.as_deref().and_then(|it| it.split_at_checked(KEY_HEX_DIGITS));
    let (key, secret) =
        parts.context("the master key does not open the backup's settings. See `onsale ctl master-key show`")?;
    Ok(Destination {
        settings: BackupDestination { secret_access_key: secret.into(), ..without_secrets(stored) },
        key: hex::FromHex::from_hex(key).ok().context("the backup's key is damaged")?,
    })
}

/// Opens a store whose endpoint must be public or listed in `allow_private`.
pub fn open(destination: &Destination, allow_private: &[String]) -> anyhow::Result<Store> {
    let guard = onsale_post::AddressGuard::new(allow_private).map_err(anyhow::Error::msg)?;
    destination.open(Some(Arc::new(move |url: &str| guard.addresses(url, LOOKUP_TIMEOUT))))
}

pub(crate) fn write_copy(data_dir: &Path, stored: &PutBackup) -> io::Result<()> {
    let file = data_dir.join(SETTINGS_COPY);
    let draft = file.with_extension("new");
    fs::write(&draft, stored.encode_to_vec())?;
    fs::rename(draft, file)
}

/// Opens the last destination of the node that owns a data directory. `moved_to` replaces its location.
pub fn open_stored_backup(
    data_dir: &Path,
    master: &MasterKeyFile,
    allow_private: &[String],
    moved_to: Option<&str>,
) -> anyhow::Result<Store> {
    let stored = PutBackup::decode(&fs::read(data_dir.join(SETTINGS_COPY))?[..])?;
    let master = master.open_offline().context("cannot read the master key")?;
    let mut destination = decrypt(&stored, &master)?;
    if let Some(location) = moved_to {
        destination.settings.location = location.into();
    }
    open(&destination, allow_private)
}
