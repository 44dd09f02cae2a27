//! The file with the master key. It is read when personal data first needs it, so a node that keeps none needs no file.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

use anyhow::{Context as _, ensure};
use domain::rejection::Rejection;
use onsale_auth::secret::{random, read_key};

use super::{Master, PrivacyConfig};

const LOG_TARGET: &str = "onsale::privacy::master_file";

const USUAL_NAME: &str = "master.key";

/// The default is that of a node without a master key.
#[derive(Debug, Default)]
pub struct MasterFile {
    path: PathBuf,
    may_make: bool,
    known: OnceLock<Arc<Master>>,
    /// The cluster's personal data was seen to be sealed under this key.
    pub(crate) is_agreed: AtomicBool,
}

impl MasterFile {
    /// `is_shared` says that no other machine has to have the same key. Only then a missing file is made.
    pub fn new(config: &PrivacyConfig, data_dir: &Path, is_shared: bool) -> anyhow::Result<Self> {
        let data_dir = data_dir.canonicalize()?;
        let path = if config.is_named() {
            config.master_key.clone()
        } else {
            data_dir.with_file_name(USUAL_NAME)
        };
        ensure!(
            !path
                .canonicalize()
                .is_ok_and(|path| path.starts_with(&data_dir)),
            "privacy.master_key must be outside node.data_dir"
        );
        Ok(MasterFile {
            path,
            may_make: is_shared && !config.is_named(),
            ..MasterFile::default()
        })
    }

    /// Returns the key, or logs why there is none.
    pub fn open(&self) -> Result<Arc<Master>, Rejection> {
        self.read().map_err(|why| self.refuse(&why))
    }

    /// Works like `open`, but first makes the file if that is allowed.
    pub(crate) fn open_or_make(&self) -> Result<Arc<Master>, Rejection> {
        if self.may_make && self.known.get().is_none() && !self.path.exists() {
            self.make().map_err(|why| self.refuse(&why))?;
        }
        self.open()
    }

    pub(crate) fn read(&self) -> anyhow::Result<Arc<Master>> {
        if let Some(known) = self.known.get() {
            return Ok(Arc::clone(known));
        }
        let secret = read_key(&self.path)?;
        let master = self.known.get_or_init(|| Arc::new(Master::new(&secret)));
        Ok(Arc::clone(master))
    }

    /// Nodes of one machine may do this at once: a link gives the name to one whole file only.
    fn make(&self) -> anyhow::Result<()> {
        let digits = hex::encode(random::<32>()?);
        let draft = self
            .path
            .with_extension(format!("{:x}", u64::from_le_bytes(random()?)));
        let mut options = fs::OpenOptions::new();
        let mut file = options
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&draft)?;
        let linked = writeln!(file, "{digits}")
            .and_then(|()| file.sync_all())
            .and_then(|()| fs::hard_link(&draft, &self.path));
        fs::remove_file(&draft)?;
        match linked {
            Ok(()) => tracing::warn!(
                target: LOG_TARGET,
                file = %self.path.display(),
                "created a master key for personal data. Back it up, separately from the \
                 data directory"
            ),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(error.into()),
        }
        Ok(fs::File::open(
            self.path
                .parent()
                .context("the path has no parent directory")?,
        )?
        .sync_all()?)
    }

    fn refuse(&self, why: &anyhow::Error) -> Rejection {
        tracing::error!(
            target: LOG_TARGET,
            file = %self.path.display(),
            %why,
            "cannot process personal data without the master key. Give all nodes the same \
             privacy.master_key file (generate one with `openssl rand -hex 32` only if the \
              cluster never had a key, because a new key cannot decrypt existing data)"
        );
        Rejection::NoMasterKey
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn a_key_is_made_once_beside_the_data_and_only_where_all_nodes_see_it() {
        let folder = tempfile::tempdir().unwrap();
        let (data, key) = (folder.path().join("data"), folder.path().join(USUAL_NAME));
        fs::create_dir(&data).unwrap();
        let file = |master_key: &Path, is_shared| {
            let config = PrivacyConfig {
                master_key: master_key.into(),
                ..PrivacyConfig::default()
            };
            MasterFile::new(&config, &data, is_shared)
        };
        let id = |file: anyhow::Result<MasterFile>| Ok(file.unwrap().open_or_make()?.id());
        let usual = Path::new("");
        assert_eq!(id(file(usual, false)), Err(Rejection::NoMasterKey));
        assert_eq!(id(file(&key, true)), Err(Rejection::NoMasterKey));
        assert!(file(usual, true).unwrap().open().is_err() && !key.exists());

        let made = id(file(usual, true)).unwrap();
        assert_eq!(id(file(&key, false)), Ok(made));
        assert_eq!(key.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        fs::copy(&key, data.join("key")).unwrap();
        assert!(file(&data.join("../data/key"), true).is_err());
        fs::write(&key, "abc").unwrap();
        assert_eq!(id(file(usual, true)), Err(Rejection::NoMasterKey));
    }
}
