//! The command-line arguments that locate a backup, shared by `restore`, `verify-backup` and `backup-drill`.

use std::path::PathBuf;

use anyhow::{Context as _, ensure};
use onsale_backup::service::SETTINGS_COPY;
use onsale_backup::{Backup, Store, generations};
use onsale_engine::privacy::MasterKeyFile;

use super::key_test::KeyFile;
use super::recovery::Recovery;
use crate::backup_keys;
use crate::config::Config;

#[derive(clap::Args, Clone, Debug)]
pub struct Source {
    /// The backup location: a directory or s3://BUCKET/PREFIX [default: that of the node in --config]
    #[arg(long, value_name = "BACKUP", required_unless_present_any = ["config", "recovery_file"])]
    pub from: Option<String>,
    /// A node's configuration file. Its backup section supplies the object store's endpoint and credentials.
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// The key file of a backup that has a key of its own [default: backup.key_file in --config]
    #[arg(long, value_name = "FILE")]
    pub key_file: Option<PathBuf>,
    /// A recovery file from the console. It supplies the location, the credentials and all keys.
    #[arg(long, value_name = "FILE", conflicts_with = "key_file")]
    pub recovery_file: Option<PathBuf>,
    /// The generation to read. Each restore or forced takeover begins another, and the first is 1 [default: the newest]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub generation: Option<u32>,
    #[command(flatten)]
    pub master_key: KeyFile,
}

impl Source {
    pub(super) fn recovery(&self) -> anyhow::Result<Option<Recovery>> {
        self.recovery_file.as_deref().map(Recovery::read).transpose()
    }

    /// Opens the backup. Also returns the configuration, if `--config` was passed.
    pub(super) fn open(&self, recovery: Option<&Recovery>) -> anyhow::Result<(Backup, Option<Config>)> {
        let config = self.config.as_deref().map(Config::read).transpose()?;
        if let Some(recovery) = recovery {
            return Ok((self.list(&recovery.open(self.from.as_deref(), config.as_ref())?)?, config));
        }
        if let Some(node) = &config
            && !node.backup.is_on()
            && node.node.data_dir.join(SETTINGS_COPY).exists()
        {
            let stored = self.open_stored(node);
            // `--from` may name a backup that has nothing to do with the console's.
            if stored.is_ok() || self.from.is_none() {
                return Ok((stored.context("cannot open the backup that was set up in the console")?, config));
            }
        }
        let mut section = config.clone().unwrap_or_default().backup;
        if let Some(from) = &self.from {
            section.to.clone_from(from);
        }
        if let Some(key_file) = &self.key_file {
            section.key_file.clone_from(key_file);
        }
        ensure!(
            section.is_on(),
            "no backup is specified. Pass --recovery-file or --from, set one up in the console, or set backup.to in \
             the configuration file"
        );
        let store = Store::open(&section)?;
        let store = match self.master_key.locate(config.as_ref()) {
            Some(path) => backup_keys::of_file(store, &path)?,
            None => backup_keys::of_lines(store, &[]),
        };
        Ok((self.list(&store)?, config))
    }

    fn list(&self, location: &Store) -> anyhow::Result<Backup> {
        match self.generation {
            Some(number) => Backup::of(generations::nth(location, number)),
            None => Backup::newest(location),
        }
    }

    /// Opens a backup that was set up in the console, from the node's copy of its settings.
    fn open_stored(&self, config: &Config) -> anyhow::Result<Backup> {
        let (data_dir, from) = (&config.node.data_dir, self.from.as_deref());
        let is_shared = false;
        let master = MasterKeyFile::new(&config.privacy, data_dir, is_shared)?;
        let private_hosts = config.backup.private_hosts(&config.notifications.allow_private);
        self.list(&onsale_platform::backup::stored::open_stored_backup(data_dir, &master, &private_hosts, from)?)
    }
}
