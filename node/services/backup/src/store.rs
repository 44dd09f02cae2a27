//! The storage of a backup: named objects that are written atomically and optionally encrypted. It does not interpret
//! them.

mod bucket;
mod cipher;
mod directory;
mod encryption;
mod guarded;
mod plain;

use std::fmt;
use std::sync::Arc;

use anyhow::{Context as _, Result, anyhow, bail};
use bytes::Bytes;

use self::cipher::Cipher;
pub use self::encryption::{DerivedKey, MasterKeySource, Plaintext};
pub use self::guarded::AddressFilter;
use crate::BackupConfig;
use crate::layout::{CHECKPOINTS, Damage};

/// The most requests that one reader or one deletion has open.
pub(crate) const PARALLEL_REQUESTS: usize = 32;

/// A directory or a bucket. Cheap to clone. Its calls block, and its errors name the object.
#[derive(Clone)]
pub struct Store {
    backend: Arc<dyn Backend>,
    location: Arc<str>,
    /// The backup's own key.
    cipher: Option<Arc<Cipher>>,
    master: Option<Arc<encryption::MasterKeys>>,
}

/// An object's name, and its length in bytes.
pub(crate) type ObjectInfo = (String, u64);

/// A storage backend. Object names have the form `NAME` or `DIRECTORY/NAME`.
trait Backend: Send + Sync {
    fn get(&self, name: &str) -> Result<Option<Bytes>>;
    /// Returns when the object is durable. Unless `replace` is set, an existing object is kept.
    fn put(&self, name: &str, bytes: Bytes, replace: bool) -> Result<()>;
    /// Lists the objects in a directory whose names sort after `after`. The names are relative to the directory.
    fn list(&self, dir: &str, after: &str) -> Result<Vec<ObjectInfo>>;
    fn dirs(&self) -> Result<Vec<String>>;
    /// Returns whether any object is outside all directories.
    fn has_top_level_objects(&self) -> Result<bool>;
    /// Returns the backend whose objects are those below a directory of this one.
    fn nested(&self, dir: &str) -> Arc<dyn Backend>;
    /// Returns the endpoint, region and credentials that the backend was opened with.
    fn connection(&self) -> BackupConfig {
        BackupConfig::default()
    }
    /// Succeeds even if the object does not exist.
    fn delete(&self, name: &str) -> Result<()>;
}

impl Store {
    /// Opens the configured store, if there is one. Nothing is read or written yet.
    pub fn configured(config: &BackupConfig) -> Result<Option<Store>> {
        if !config.is_on() {
            return Ok(None);
        }
        let cipher = Store::cipher(config).context("backup.key_file")?;
        Store::with_cipher(config, cipher).context("backup.to").map(Some)
    }

    pub fn open(config: &BackupConfig) -> Result<Store> {
        Store::with_cipher(config, Store::cipher(config)?)
    }

    /// Opens a directory, or `s3://BUCKET/PREFIX` with the usual `AWS_*` variables. `ONSALE_BACKUP_KEY_FILE` names a
    /// key of the backup's own.
    pub fn at(location: &str) -> Result<Store> {
        let key_file = std::env::var_os("ONSALE_BACKUP_KEY_FILE").unwrap_or_default().into();
        Store::open(&BackupConfig { to: location.to_owned(), key_file, ..BackupConfig::default() })
    }

    /// Opens a store that was entered through the API. It takes nothing from the node's environment.
    pub(crate) fn entered(config: &BackupConfig, key: &[u8], filter: Option<AddressFilter>) -> Result<Store> {
        let cipher = Some(Arc::new(Cipher::new(key)?));
        let Some(bucket) = config.to.strip_prefix("s3://") else {
            return Store::with_cipher(config, cipher);
        };
        Ok(Store {
            backend: Arc::new(bucket::Bucket::open_with(bucket, config, |_| None, filter)?),
            location: config.to.as_str().into(),
            cipher,
            master: None,
        })
    }

    fn cipher(config: &BackupConfig) -> Result<Option<Arc<Cipher>>> {
        config.has_key_file().then(|| Cipher::read(&config.key_file).map(Arc::new)).transpose()
    }

    fn with_cipher(config: &BackupConfig, cipher: Option<Arc<Cipher>>) -> Result<Store> {
        let location = config.to.as_str();
        let backend: Arc<dyn Backend> = match location.split_once("://") {
            None if location.is_empty() => bail!("no backup location is set. Use --from or backup.to"),
            None => Arc::new(directory::Directory(location.into())),
            Some(("s3", bucket)) => Arc::new(bucket::Bucket::open(bucket, config, |name| std::env::var(name).ok())?),
            Some((scheme, _)) => bail!("{scheme}:// is not supported. Use a directory or s3://BUCKET/PREFIX"),
        };
        Ok(Store { backend, location: location.into(), cipher, master: None })
    }

    /// Returns the store in a directory of this one, with the same key. Nothing is read or written yet.
    pub(crate) fn nested(&self, dir: &str) -> Store {
        Store { backend: self.backend.nested(dir), location: format!("{self}/{dir}").into(), ..self.clone() }
    }

    pub(crate) fn get(&self, name: &str) -> Result<Option<Bytes>> {
        self.get_plain(name)?.map(|object| self.decrypt(name, object)).transpose()
    }

    /// Needs no key.
    pub(crate) fn contains(&self, name: &str) -> Result<bool> {
        Ok(self.get_plain(name)?.is_some())
    }

    /// Reads an object that was listed.
    pub(crate) fn read(&self, name: &str) -> Result<Bytes> {
        Ok(self.get(name)?.ok_or_else(|| Damage::new(name, "it no longer exists"))?)
    }

    pub(crate) fn put(&self, name: &str, bytes: Bytes) -> Result<()> {
        self.write(name, bytes, true)
    }

    /// Writes an object unless it exists. If two writers race, exactly one wins.
    pub(crate) fn put_if_absent(&self, name: &str, bytes: Bytes) -> Result<()> {
        self.write(name, bytes, false)
    }

    /// Adds a checkpoint of an audit log with `size` records. It is a signed hash, which an auditor reads without a key.
    pub fn add_checkpoint(&self, size: u64, note: String) -> Result<()> {
        let name = format!("{CHECKPOINTS}/{size:020}");
        self.writable()?.put(&name, note.into(), false).with_context(|| format!("cannot write {self}/{name}"))
    }

    /// Returns the backend for a change, which a test copy must not make.
    fn writable(&self) -> Result<&dyn Backend> {
        onsale_outbound::copy::check()?;
        Ok(&*self.backend)
    }

    fn write(&self, name: &str, bytes: Bytes, replace: bool) -> Result<()> {
        let result = self.encrypt(name, bytes).and_then(|object| self.writable()?.put(name, object, replace));
        result.with_context(|| format!("cannot write {self}/{name}"))
    }

    pub(crate) fn list(&self, dir: &str) -> Result<Vec<ObjectInfo>> {
        self.list_after(dir, "")
    }

    pub(crate) fn list_after(&self, dir: &str, after: &str) -> Result<Vec<ObjectInfo>> {
        self.backend.list(dir, after).with_context(|| format!("cannot list {self}/{dir}"))
    }

    pub(crate) fn dirs(&self) -> Result<Vec<String>> {
        self.backend.dirs().with_context(|| format!("cannot list {self}"))
    }

    pub(crate) fn has_top_level_objects(&self) -> Result<bool> {
        self.backend.has_top_level_objects().with_context(|| format!("cannot list {self}"))
    }

    pub(crate) fn delete(&self, name: &str) -> Result<()> {
        self.writable()?.delete(name).with_context(|| format!("cannot delete {self}/{name}"))
    }

    /// Deletes objects, several at a time and roughly in order.
    pub(crate) fn delete_all(&self, names: &[String]) -> Result<()> {
        names.chunks(PARALLEL_REQUESTS).try_for_each(|names| {
            std::thread::scope(|scope| {
                let spawn = |name| std::thread::Builder::new().spawn_scoped(scope, move || self.delete(name));
                let deletions: Vec<_> = names.iter().map(|name| spawn(name)).collect();
                deletions.into_iter().try_for_each(|deletion| {
                    deletion?
                        .join()
                        .map_err(|_| anyhow!("internal error: a thread panicked while deleting backup objects"))?
                })
            })
        })
    }
}

impl fmt::Display for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.location.trim_end_matches('/'))
    }
}
