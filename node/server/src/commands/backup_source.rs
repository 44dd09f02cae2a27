//! The command-line arguments that locate a backup, shared by `restore`, `verify-backup` and `backup-drill`.

use std::path::PathBuf;

use anyhow::ensure;
use onsale_backup::{Backup, Store};

use crate::config::Config;

#[derive(clap::Args, Debug)]
pub struct Source {
    /// The backup location: a directory or s3://BUCKET/PREFIX [default: backup.to in --config]
    #[arg(long, value_name = "BACKUP", required_unless_present = "config")]
    pub from: Option<String>,
    /// A node's configuration file. Its backup section supplies the object store's endpoint and credentials.
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// The key file of an encrypted backup [default: backup.key_file in --config]
    #[arg(long, value_name = "FILE")]
    pub key_file: Option<PathBuf>,
}

impl Source {
    /// Opens the backup. Also returns the configuration, if `--config` was passed.
    pub(super) fn open(&self) -> anyhow::Result<(Backup, Option<Config>)> {
        let config = self.config.as_deref().map(Config::read).transpose()?;
        let mut section = config.clone().unwrap_or_default().backup;
        if let Some(from) = &self.from {
            section.to.clone_from(from);
        }
        if let Some(key_file) = &self.key_file {
            section.key_file.clone_from(key_file);
        }
        ensure!(
            section.is_on(),
            "no backup is specified. Pass --from, or set backup.to in the configuration file"
        );
        Ok((Backup::of(Store::open(&section)?)?, config))
    }
}
