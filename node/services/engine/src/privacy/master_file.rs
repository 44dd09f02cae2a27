//! The file with the master key. It is read when personal data first needs it, so a node that keeps none needs no file.
//!
//! It may hold several keys, one on each line. The keyring says which one is current.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use anyhow::{Context as _, ensure};
use domain::rejection::Rejection;
use onsale_auth::secret::random;
use prost::Message as _;
use proto::log::v1::Keyring;

use super::{Master, PrivacyConfig};

const LOG_TARGET: &str = "onsale::privacy::master_file";

const USUAL_NAME: &str = "master.key";
/// The copy of the keyring in the data directory, for commands that cannot read the cluster map.
const KEYRING_COPY: &str = "keyring";

/// The default is that of a node without a master key.
#[derive(Debug, Default)]
pub struct MasterFile {
    path: PathBuf,
    may_make: bool,
    keyring_copy: PathBuf,
    known: Mutex<Known>,
    /// A status check has found data under a retired key, or the wrong key.
    #[doc(hidden)]
    pub needs_attention: AtomicBool,
    /// The cluster's personal data was seen to be sealed under this key.
    pub(crate) is_agreed: AtomicBool,
}

#[derive(Debug, Default)]
struct Known {
    keyring: Option<Keyring>,
    /// The last keys that worked. They stay in use even if they are removed from the file.
    master: Option<Arc<Master>>,
}

impl Known {
    fn revision(&self) -> u64 {
        self.keyring.as_ref().map_or(0, |keyring| keyring.revision)
    }

    fn unlock(&mut self, file: &[[u8; 32]]) -> Option<Arc<Master>> {
        let used = self.master.iter().flat_map(|master| master.all_keys());
        let mut secrets = Vec::new();
        for secret in used.map(|key| &key.secret).chain(file) {
            if !secrets.contains(secret) {
                secrets.push(*secret);
            }
        }
        self.master = Some(Arc::new(Master::unlock(&secrets, self.keyring.as_ref())?));
        self.master.clone()
    }
}

impl MasterFile {
    /// `is_shared` says that no other machine has to have the same key. Only then a missing file is made.
    pub fn new(config: &PrivacyConfig, data_dir: &Path, is_shared: bool) -> anyhow::Result<Self> {
        let data_dir = data_dir.canonicalize()?;
        let path = MasterFile::locate(config, &data_dir);
        ensure!(
            !path
                .canonicalize()
                .is_ok_and(|path| path.starts_with(&data_dir)),
            "privacy.master_key must be outside node.data_dir"
        );
        Ok(MasterFile {
            path,
            keyring_copy: data_dir.join(KEYRING_COPY),
            may_make: is_shared && !config.is_named(),
            ..MasterFile::default()
        })
    }

    /// Returns the file's path. The data directory need not exist.
    #[doc(hidden)]
    pub fn locate(config: &PrivacyConfig, data_dir: &Path) -> PathBuf {
        if config.is_named() {
            return config.master_key.clone();
        }
        let resolved = data_dir.canonicalize();
        resolved
            .as_deref()
            .unwrap_or(data_dir)
            .with_file_name(USUAL_NAME)
    }

    /// Reads the keys of a file, in their order. There is at least one.
    #[doc(hidden)]
    pub fn read_keys(path: &Path) -> anyhow::Result<Vec<[u8; 32]>> {
        let bytes = units::file::read(path, units::file::SETTINGS_BYTES_MAX)?;
        let text = plan::encoding::utf8(&bytes);
        let lines = text
            .split(u8::is_ascii_whitespace)
            .filter(|line| !line.is_empty());
        let keys: Option<Vec<[u8; 32]>> = lines
            .map(|line| hex::FromHex::from_hex(line).ok())
            .collect();
        keys.filter(|keys| !keys.is_empty())
            .context("the file must contain 64 hexadecimal digits on each line")
    }

    /// Returns the key, or logs why there is none.
    pub fn open(&self) -> Result<Arc<Master>, Rejection> {
        self.read().map_err(|why| self.refuse(&why))
    }

    /// Works like `open`, but first makes the file if that is allowed.
    pub(crate) fn open_or_make(&self) -> Result<Arc<Master>, Rejection> {
        let is_first = matches!(
            *self.known(),
            Known {
                keyring: None,
                master: None
            }
        );
        if self.may_make && is_first && !self.path.exists() {
            self.make().map_err(|why| self.refuse(&why))?;
        }
        self.open()
    }

    pub(crate) fn read(&self) -> anyhow::Result<Arc<Master>> {
        let mut known = self.known();
        if let Some(master) = &known.master
            && master.keyring.revision == known.revision()
        {
            return Ok(Arc::clone(master));
        }
        let file = MasterFile::read_keys(&self.path);
        if let Some(master) = known.unlock(file.as_deref().unwrap_or_default()) {
            return Ok(master);
        }
        file?;
        let needed = known.keyring.as_ref().and_then(|it| it.key_ids.last());
        anyhow::bail!(
            "the file lacks the cluster's current key, {:016x}",
            needed.unwrap_or(&0)
        )
    }

    /// Reads the file again. Returns the IDs in it, and the keys that the node uses or would use.
    pub(crate) fn reload(&self) -> (anyhow::Result<Vec<u64>>, Option<Arc<Master>>) {
        let file = MasterFile::read_keys(&self.path);
        let mut known = self.known();
        let is_unused = known.master.is_none();
        let master = known.unlock(file.as_deref().unwrap_or_default());
        // The operator may still replace a key that nothing has used.
        if is_unused {
            known.master = None;
        }
        let ids = file.map(|file| file.iter().map(|it| Master::new(it).id()).collect());
        (ids, master)
    }

    /// Uses a keyring from now on, unless a later one is known.
    pub(crate) fn follow(&self, keyring: &Keyring) {
        let mut known = self.known();
        if keyring.revision > known.revision() {
            known.keyring = Some(keyring.clone());
        }
    }

    #[doc(hidden)]
    pub fn write_keyring_copy(&self) -> io::Result<()> {
        let known = self.known();
        let Some(keyring) = &known.keyring else {
            return Ok(());
        };
        let draft = self.keyring_copy.with_extension("new");
        fs::write(&draft, keyring.encode_to_vec())?;
        fs::rename(draft, &self.keyring_copy)
    }

    /// Works like `open` outside a running node.
    #[doc(hidden)]
    pub fn open_offline(&self) -> anyhow::Result<Arc<Master>> {
        if self.keyring_copy.try_exists()? {
            self.follow(&Keyring::decode(&fs::read(&self.keyring_copy)?[..])?);
        }
        self.read()
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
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
