//! A store in a local directory. Its files are readable only by the node's user, because a backup contains secrets.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use bytes::Bytes;
use onsale_auth::secret::random;

use super::{Backend, ObjectInfo};

/// The name prefix of a file that is still being written.
const DRAFT: &str = ".draft-";
/// A draft of this age was left by a process that has ended.
const DRAFT_AGE_MAX: Duration = Duration::from_secs(3_600);

pub(super) struct Directory(pub PathBuf);

impl Backend for Directory {
    fn get(&self, name: &str) -> Result<Option<Bytes>> {
        Ok(unless_missing(fs::read(self.0.join(name)))?.map(Bytes::from))
    }

    fn put(&self, name: &str, bytes: Bytes, replace: bool) -> Result<()> {
        let path = self.0.join(name);
        let dir = path.parent().unwrap_or(&self.0);
        if !dir.is_dir() {
            fs::DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
            sync(&dir.join(".."))?;
        }
        let draft = dir.join(format!("{DRAFT}{:x}", u64::from_le_bytes(random()?)));
        let mut file = fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(&draft)?;
        let written = file.write_all(&bytes).and_then(|()| file.sync_all());
        let result = written.and_then(|()| {
            if replace {
                return fs::rename(&draft, &path);
            }
            // Unlike a rename, a link never overwrites an existing object.
            match fs::hard_link(&draft, &path) {
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
                result => result,
            }
        });
        if result.is_err() || !replace {
            // If this fails, a later listing removes the draft.
            let _ = fs::remove_file(&draft);
        }
        result?;
        Ok(sync(dir)?)
    }

    fn list(&self, dir: &str, after: &str) -> Result<Vec<ObjectInfo>> {
        let mut listing = Vec::new();
        for (name, metadata) in items(&self.0.join(dir), after)? {
            if !name.starts_with(DRAFT) {
                listing.push((name, metadata.len()));
            } else if metadata.modified()?.elapsed().unwrap_or_default() > DRAFT_AGE_MAX {
                // It may hold data that retention has to delete. Errors are ignored, because a reader may lack
                // permission.
                let _ = fs::remove_file(self.0.join(dir).join(name));
            }
        }
        Ok(listing)
    }

    fn dirs(&self) -> Result<Vec<String>> {
        let dirs = items(&self.0, "")?.into_iter().filter(|(_, metadata)| metadata.is_dir());
        Ok(dirs.map(|(name, _)| name).collect())
    }

    fn has_top_level_objects(&self) -> Result<bool> {
        Ok(items(&self.0, "")?.iter().any(|(name, metadata)| !metadata.is_dir() && !name.starts_with(DRAFT)))
    }

    fn nested(&self, dir: &str) -> Arc<dyn Backend> {
        Arc::new(Directory(self.0.join(dir)))
    }

    fn delete(&self, name: &str) -> Result<()> {
        unless_missing(fs::remove_file(self.0.join(name)))?;
        Ok(())
    }
}

/// Returns the entries whose names sort after `after`. A missing directory counts as empty.
fn items(dir: &Path, after: &str) -> io::Result<Vec<(String, fs::Metadata)>> {
    let mut items = Vec::new();
    for item in unless_missing(fs::read_dir(dir))?.into_iter().flatten() {
        let item = item?;
        let name = item.file_name().to_string_lossy().into_owned();
        if name.as_str() > after
            && let Some(metadata) = unless_missing(fs::metadata(item.path()))?
        {
            items.push((name, metadata));
        }
    }
    Ok(items)
}

fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

fn sync(dir: &Path) -> io::Result<()> {
    fs::File::open(dir)?.sync_all()
}
