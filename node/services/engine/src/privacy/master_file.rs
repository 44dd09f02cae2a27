//! The master key file. It is read on first use, so a node that stores no personal data needs none.
//!
//! It may hold several keys, one on each line. The *keyring*, replicated in the cluster map, says which is current.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard};

use anyhow::{Context as _, ensure};
use onsale_auth::secret::random;
use onsale_core::rejection::Rejection;
use onsale_log::v1::Keyring;
use onsale_units::lock;
use prost::Message as _;

use super::{MasterKeys, PrivacyConfig};

const DEFAULT_NAME: &str = "master.key";
/// The copy of the keyring in the data directory, for commands that cannot read the cluster map.
const KEYRING_COPY: &str = "keyring";

/// The default value represents a node without a master key.
#[derive(Debug, Default)]
pub struct MasterKeyFile {
    path: PathBuf,
    may_create: bool,
    keyring_copy: PathBuf,
    cache: Mutex<KeyCache>,
    /// A status check has found data under a retired key, or the wrong key.
    pub needs_attention: AtomicBool,
    /// Whether the cluster's existing personal data has been verified to use this key.
    pub(crate) is_verified: AtomicBool,
}

#[derive(Debug, Default)]
struct KeyCache {
    keyring: Option<Keyring>,
    /// The last keys that worked. They stay in use even if they are removed from the file.
    master: Option<Arc<MasterKeys>>,
}

impl KeyCache {
    fn revision(&self) -> u64 {
        self.keyring.as_ref().map_or(0, |keyring| keyring.revision)
    }

    /// Unlocks the keyring with the keys already in use and those from the file, and caches the result.
    fn unlock(&mut self, file: &[[u8; 32]]) -> Option<Arc<MasterKeys>> {
        let used = self.master.iter().flat_map(|master| master.all_keys());
        let mut secrets = Vec::new();
        for secret in used.map(|key| &key.secret).chain(file) {
            if !secrets.contains(secret) {
                secrets.push(*secret);
            }
        }
        let master = MasterKeys::unlock(&secrets, self.keyring.as_ref())?;
        self.master = Some(Arc::new(master));
        self.master.clone()
    }
}

impl MasterKeyFile {
    /// `is_shared` means that all nodes run on this machine. Only then is a missing file created.
    pub fn new(config: &PrivacyConfig, data_dir: &Path, is_shared: bool) -> anyhow::Result<Self> {
        let data_dir = data_dir.canonicalize()?;
        let path = MasterKeyFile::locate(config, &data_dir);
        let is_inside = path.canonicalize().is_ok_and(|it| it.starts_with(&data_dir));
        ensure!(!is_inside, "privacy.master_key must be outside node.data_dir");
        Ok(MasterKeyFile {
            path,
            keyring_copy: data_dir.join(KEYRING_COPY),
            may_create: is_shared && !config.has_key_path(),
            ..MasterKeyFile::default()
        })
    }

    /// Returns the file's path. The data directory need not exist.
    pub fn locate(config: &PrivacyConfig, data_dir: &Path) -> PathBuf {
        if config.has_key_path() {
            return config.master_key.clone();
        }
        let resolved = data_dir.canonicalize();
        resolved.as_deref().unwrap_or(data_dir).with_file_name(DEFAULT_NAME)
    }

    /// Reads the keys of a file, in their order. There is at least one.
    pub fn read_keys(path: &Path) -> anyhow::Result<Vec<[u8; 32]>> {
        let text = onsale_units::file::read_to_string(path, onsale_units::file::SETTINGS_BYTES_MAX)?;
        let lines = text.split_ascii_whitespace();
        let keys: Option<Vec<[u8; 32]>> = lines.map(|line| hex::FromHex::from_hex(line).ok()).collect();
        keys.filter(|keys| !keys.is_empty()).context("the file must contain 64 hexadecimal digits on each line")
    }

    /// Returns the key, or logs why there is none.
    pub fn open(&self) -> Result<Arc<MasterKeys>, Rejection> {
        self.read().map_err(|error| self.refuse(&error))
    }

    /// Returns whether the node has no key yet, and may create one.
    pub fn awaits_creation(&self) -> bool {
        let is_first = {
            let cache = self.cache();
            cache.keyring.is_none() && cache.master.is_none()
        };
        self.may_create && is_first && !self.path.exists()
    }

    /// Like `open`, but first creates the file if that is allowed.
    pub(crate) fn open_or_create(&self) -> Result<Arc<MasterKeys>, Rejection> {
        if self.awaits_creation() {
            self.create().map_err(|error| self.refuse(&error))?;
        }
        self.open()
    }

    pub fn read(&self) -> anyhow::Result<Arc<MasterKeys>> {
        let mut cache = self.cache();
        if let Some(master) = &cache.master
            && master.keyring.revision == cache.revision()
        {
            return Ok(Arc::clone(master));
        }
        let file = MasterKeyFile::read_keys(&self.path);
        if let Some(master) = cache.unlock(file.as_deref().unwrap_or_default()) {
            return Ok(master);
        }
        // An unreadable file matters only now that the cached keys have proved insufficient.
        file?;
        let needed = cache.keyring.as_ref().and_then(|it| it.key_ids.last());
        anyhow::bail!("the file lacks the cluster's current key, {:016x}", needed.unwrap_or(&0))
    }

    /// Reads the file again. Returns the IDs in it, and the keys that the node uses or would use.
    pub(crate) fn reload(&self) -> (anyhow::Result<Vec<u64>>, Option<Arc<MasterKeys>>) {
        let file = MasterKeyFile::read_keys(&self.path);
        let mut cache = self.cache();
        let is_unused = cache.master.is_none();
        let master = cache.unlock(file.as_deref().unwrap_or_default());
        // Do not cache a key that nothing has used yet, so that the operator can still replace it.
        if is_unused {
            cache.master = None;
        }
        let ids = file.map(|file| file.iter().map(|it| MasterKeys::new(it).id()).collect());
        (ids, master)
    }

    /// Uses a keyring from now on, unless a later one is known.
    pub(crate) fn set_keyring(&self, keyring: &Keyring) {
        let mut cache = self.cache();
        if keyring.revision > cache.revision() {
            cache.keyring = Some(keyring.clone());
        }
    }

    pub fn write_keyring_copy(&self) -> io::Result<()> {
        let cache = self.cache();
        let Some(keyring) = &cache.keyring else {
            return Ok(());
        };
        let draft = self.keyring_copy.with_extension("new");
        fs::write(&draft, keyring.encode_to_vec())?;
        fs::rename(draft, &self.keyring_copy)
    }

    /// Works like `open` outside a running node.
    pub fn open_offline(&self) -> anyhow::Result<Arc<MasterKeys>> {
        if self.keyring_copy.try_exists()? {
            self.set_keyring(&Keyring::decode(&fs::read(&self.keyring_copy)?[..])?);
        }
        self.read()
    }

    /// Like `read`, but also works before the node has its map, from the copy of the keyring. Then it caches nothing.
    pub(crate) fn read_early(&self) -> Option<Arc<MasterKeys>> {
        if self.cache().keyring.is_some() {
            return self.read().ok();
        }
        let copy = fs::read(&self.keyring_copy).ok();
        let keyring = copy.and_then(|bytes| Keyring::decode(&bytes[..]).ok());
        let secrets = MasterKeyFile::read_keys(&self.path).ok()?;
        MasterKeys::unlock(&secrets, keyring.as_ref()).map(Arc::new)
    }

    /// Like `read_early`, but keeps to the keys that the node already uses, whatever the file has now.
    pub fn read_in_use(&self) -> Option<Arc<MasterKeys>> {
        let is_used = self.cache().master.is_some();
        if is_used { self.read().ok() } else { self.read_early() }
    }

    fn cache(&self) -> MutexGuard<'_, KeyCache> {
        lock(&self.cache)
    }

    /// Several nodes on one machine may race here. The hard link publishes exactly one complete file.
    fn create(&self) -> anyhow::Result<()> {
        let digits = hex::encode(random::<32>()?);
        let suffix = format!("{:x}", u64::from_le_bytes(random()?));
        let draft = self.path.with_extension(suffix);
        let mut file = fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(&draft)?;
        let linked =
            writeln!(file, "{digits}").and_then(|()| file.sync_all()).and_then(|()| fs::hard_link(&draft, &self.path));
        fs::remove_file(&draft)?;
        match linked {
            Ok(()) => tracing::warn!(
                file = %self.path.display(),
                "created a master key for personal data and the backup. Save it away from this server, with \
                 `onsale ctl backup recovery-file`"
            ),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(error.into()),
        }
        let directory = self.path.parent().context("the path has no parent directory")?;
        Ok(fs::File::open(directory)?.sync_all()?)
    }

    fn refuse(&self, error: &anyhow::Error) -> Rejection {
        tracing::error!(
            file = %self.path.display(),
            why = %error,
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
    fn key_is_created_once_and_only_at_a_shared_default_path() {
        let root = tempfile::tempdir().unwrap();
        let (data, key) = (root.path().join("data"), root.path().join(DEFAULT_NAME));
        fs::create_dir(&data).unwrap();
        let file = |master_key: &Path, is_shared| {
            let config = PrivacyConfig { master_key: master_key.into(), ..PrivacyConfig::default() };
            MasterKeyFile::new(&config, &data, is_shared)
        };
        let id = |file: anyhow::Result<MasterKeyFile>| Ok(file.unwrap().open_or_create()?.id());
        let unset = Path::new("");
        assert_eq!(id(file(unset, false)), Err(Rejection::NoMasterKey));
        assert_eq!(id(file(&key, true)), Err(Rejection::NoMasterKey));
        assert!(file(unset, true).unwrap().open().is_err() && !key.exists());

        let created = id(file(unset, true)).unwrap();
        assert_eq!(id(file(&key, false)), Ok(created));
        assert_eq!(key.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        fs::copy(&key, data.join("key")).unwrap();
        assert!(file(&data.join("../data/key"), true).is_err());
        fs::write(&key, "abc").unwrap();
        assert_eq!(id(file(unset, true)), Err(Rejection::NoMasterKey));
    }
}
