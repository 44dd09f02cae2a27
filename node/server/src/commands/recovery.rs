//! Reads a *recovery file*, which the console saves with a backup's location and keys, and installs those keys.

use std::fs;
use std::io::Write as _;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, chown};
use std::path::Path;

use anyhow::{Context as _, bail, ensure};
use onsale_api::backup::{BackupDestination, RecoveryFile};
use onsale_backup::service::Destination;
use onsale_backup::{BackupConfig, Store, now_ms, print};
use onsale_map::Map;

use crate::backup_keys;
use crate::config::Config;

pub(super) struct Recovery {
    settings: BackupDestination,
    /// `None` if the backup is encrypted under the master key.
    backup_key: Option<[u8; 32]>,
    /// The backup was set up in the configuration file, not in the console.
    is_in_node_config: bool,
    pub master_keys: Vec<[u8; 32]>,
}

impl Recovery {
    pub fn read(path: &Path) -> anyhow::Result<Recovery> {
        let text = onsale_units::file::read_to_string(path, onsale_units::file::SETTINGS_BYTES_MAX);
        let text = text.with_context(|| format!("cannot read {}", path.display()))?;
        // The parser's error could quote a secret.
        let parse = || {
            let file: RecoveryFile = serde_json::from_str(&text).ok()?;
            let key = |text: &String| <[u8; 32] as hex::FromHex>::from_hex(text).ok();
            Some(Recovery {
                master_keys: file.master_keys.iter().map(key).collect::<Option<_>>()?,
                backup_key: if file.backup_key.is_empty() { None } else { Some(key(&file.backup_key)?) },
                settings: file.destination,
                is_in_node_config: file.is_from_file,
            })
        };
        parse().with_context(|| {
            format!("{} is not a valid recovery file. Use the file as the console saved it", path.display())
        })
    }

    /// Opens the backup's store. `moved_to` replaces its location.
    pub fn open(&self, moved_to: Option<&str>, config: Option<&Config>) -> anyhow::Result<Store> {
        let mut settings = self.settings.clone();
        if let Some(location) = moved_to {
            settings.location = location.into();
        }
        if let Some(key) = self.backup_key.filter(|_| !self.is_in_node_config) {
            return Destination { settings, key }.open(None);
        }
        // The node's credentials may be newer than the file's, or come from its role.
        let section = match config.map(|it| &it.backup).filter(|it| it.is_on() && it.endpoint == settings.endpoint) {
            Some(own) => BackupConfig { to: settings.location, key_file: Default::default(), ..own.clone() },
            None => BackupConfig::from(settings),
        };
        let store = backup_keys::of_lines(Store::open(&section)?, &self.master_keys);
        match &self.backup_key {
            Some(key) => store.with_key(key),
            None => Ok(store),
        }
    }

    /// Fails if the last map in this file's backup shows that the cluster went on to another one.
    pub(crate) fn ensure_latest(&self, last: &Map) -> anyhow::Result<()> {
        let own = &self.settings;
        if !self.is_in_node_config
            && let Some(next) = &last.backup
            && (&next.location, &next.endpoint) != (&own.location, &own.endpoint)
        {
            bail!(
                "this recovery file is out of date: the backup moved to {}, which may have later orders. Nothing \
                 was changed. Use a newer recovery file, or pass --accept-data-loss",
                format!("{} {}", next.location, next.endpoint).trim_end()
            );
        }
        Ok(())
    }

    /// Fails if the backup was set in the lost configuration file, and the new one would leave the node without it.
    pub(crate) fn ensure_continued(&self, last: &Map, config: &BackupConfig) -> anyhow::Result<()> {
        ensure!(
            !self.is_in_node_config || config.is_on() || last.backup.is_some(),
            "the restored node would sell without a backup, because its configuration file lacks the old one's \
             [backup] table. Nothing was changed. Add that table, with to = {:?} and any credentials, and repeat this",
            self.settings.location
        );
        Ok(())
    }

    /// Writes the master key file. An existing one keeps its owner and mode, and its keys are saved beside it.
    pub(crate) fn install_master_key(&self, path: &Path, data_dir: &Path) -> anyhow::Result<()> {
        if path.exists() {
            let copy = format!("{}.before-restore-{}", path.display(), now_ms());
            fs::copy(path, &copy)?;
            fs::File::open(&copy)?.sync_all()?;
            print(format_args!("the old master key is in {copy}"))?;
        }
        write_keys(path, &self.master_keys, data_dir)?;
        print(format_args!("wrote the master key to {}", path.display()))
    }

    /// Writes the node's `backup.key_file` if that was lost with the server.
    pub(crate) fn install_backup_key(&self, config: &BackupConfig, data_dir: &Path) -> anyhow::Result<()> {
        let Some(key) = self.backup_key.filter(|_| config.has_key_file() && !config.key_file.exists()) else {
            return Ok(());
        };
        write_keys(&config.key_file, &[key], data_dir)?;
        print(format_args!("wrote the backup's key to {}", config.key_file.display()))
    }
}

fn write_keys(path: &Path, keys: &[[u8; 32]], data_dir: &Path) -> anyhow::Result<()> {
    let (existed, mut options) = (path.exists(), fs::OpenOptions::new());
    let mut file = options.write(true).create(true).truncate(true).mode(0o600).open(path)?;
    for key in keys {
        writeln!(file, "{}", hex::encode(key))?;
    }
    // After a restore as root, the node's user must be able to read it.
    if !existed
        && file.metadata()?.uid() == 0
        && let Some(owner) = data_dir.ancestors().find_map(|it| it.metadata().ok())
    {
        chown(path, Some(owner.uid()), Some(owner.gid()))?;
    }
    Ok(file.sync_all()?)
}
