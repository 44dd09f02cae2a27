//! The place where a backup lies: named objects, each written whole or not at all. Knows nothing of what they mean.

mod bucket;
mod folder;

use std::fmt;
use std::sync::Arc;

use anyhow::{Context as _, bail};
use bytes::Bytes;

use super::BackupConfig;

/// A folder or a bucket. Cheap to clone. Its calls block, and its errors name the object.
#[derive(Clone)]
pub struct Store {
    objects: Arc<dyn Objects>,
    place: Arc<str>,
}

/// An object's name, and its length in bytes.
pub(super) type Listed = (String, u64);

/// Names are `NAME` or `FOLDER/NAME`.
trait Objects: Send + Sync {
    fn get(&self, name: &str) -> anyhow::Result<Option<Bytes>>;
    /// Returns when the object is durable. With `replace` false, one that is there already stays.
    fn put(&self, name: &str, bytes: Bytes, replace: bool) -> anyhow::Result<()>;
    /// Lists the objects in a folder whose names sort behind `after`, without the folder's name.
    fn list(&self, folder: &str, after: &str) -> anyhow::Result<Vec<Listed>>;
    /// Lists the folders.
    fn folders(&self) -> anyhow::Result<Vec<String>>;
    /// An object that is not there counts as deleted.
    fn delete(&self, name: &str) -> anyhow::Result<()>;
}

impl Store {
    /// Opens the store that `to` names; `None`: it names none. Nothing is read or written yet.
    pub fn configured(config: &BackupConfig) -> anyhow::Result<Option<Store>> {
        config.is_on().then(|| Store::open(config)).transpose()
    }

    pub fn open(config: &BackupConfig) -> anyhow::Result<Store> {
        let place = config.to.as_str();
        let objects: Arc<dyn Objects> = match place.split_once("://") {
            None if place.is_empty() => bail!("no backup is named"),
            None => Arc::new(folder::Folder(place.into())),
            Some(("s3", bucket)) => {
                let variable = |name: &str| std::env::var(name).ok();
                Arc::new(bucket::Bucket::open(bucket, config, variable)?)
            }
            Some((scheme, _)) => {
                bail!("{scheme}:// is not known: name a folder, or s3://BUCKET/PREFIX")
            }
        };
        let place = place.into();
        Ok(Store { objects, place })
    }

    pub(super) fn get(&self, name: &str) -> anyhow::Result<Option<Bytes>> {
        let got = self.objects.get(name);
        got.with_context(|| format!("cannot read {self}/{name}"))
    }

    /// Reads an object that was listed.
    pub(super) fn read(&self, name: &str) -> anyhow::Result<Bytes> {
        let got = self.get(name)?;
        got.with_context(|| format!("{self}/{name} is gone"))
    }

    pub(super) fn put(&self, name: &str, bytes: Bytes) -> anyhow::Result<()> {
        let put = self.objects.put(name, bytes, true);
        put.with_context(|| format!("cannot write {self}/{name}"))
    }

    /// Writes an object unless there is one. Of two that try at once, one wins.
    pub(super) fn put_if_absent(&self, name: &str, bytes: Bytes) -> anyhow::Result<()> {
        let put = self.objects.put(name, bytes, false);
        put.with_context(|| format!("cannot write {self}/{name}"))
    }

    pub(super) fn list(&self, folder: &str) -> anyhow::Result<Vec<Listed>> {
        self.list_after(folder, "")
    }

    pub(super) fn list_after(&self, folder: &str, after: &str) -> anyhow::Result<Vec<Listed>> {
        let listed = self.objects.list(folder, after);
        listed.with_context(|| format!("cannot list {self}/{folder}"))
    }

    pub(super) fn folders(&self) -> anyhow::Result<Vec<String>> {
        let listed = self.objects.folders();
        listed.with_context(|| format!("cannot list {self}"))
    }

    pub(super) fn delete(&self, name: &str) -> anyhow::Result<()> {
        let deleted = self.objects.delete(name);
        deleted.with_context(|| format!("cannot delete {self}/{name}"))
    }
}

impl fmt::Display for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.place.trim_end_matches('/'))
    }
}
