//! A store in a folder. Only the user who runs the node may read what it makes: a backup holds secrets.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use onsale_auth::secret::random;

use super::{Listed, Objects};

/// Begins the name of a file that is not complete.
const DRAFT: &str = ".draft-";
/// A draft of this age was left by a process that has ended.
const DRAFT_AGE_MAX: Duration = Duration::from_secs(3_600);

pub(super) struct Folder(pub PathBuf);

impl Objects for Folder {
    fn get(&self, name: &str) -> anyhow::Result<Option<Bytes>> {
        Ok(unless_missing(fs::read(self.0.join(name)))?.map(Bytes::from))
    }

    fn put(&self, name: &str, bytes: Bytes, replace: bool) -> anyhow::Result<()> {
        let path = self.0.join(name);
        let folder = path.parent().unwrap_or(&self.0);
        if !folder.is_dir() {
            let mut builder = fs::DirBuilder::new();
            builder.recursive(true).mode(0o700).create(folder)?;
            sync(&folder.join(".."))?;
        }
        let draft = folder.join(format!("{DRAFT}{:x}", u64::from_le_bytes(random()?)));
        let mut options = fs::OpenOptions::new();
        options.write(true).create_new(true).mode(0o600);
        let mut file = options.open(&draft)?;
        let written = file.write_all(&bytes).and_then(|()| file.sync_all());
        let named = written.and_then(|()| {
            if replace {
                return fs::rename(&draft, &path);
            }
            match fs::hard_link(&draft, &path) {
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
                linked => linked,
            }
        });
        if named.is_err() || !replace {
            // One that stays is removed by a later listing.
            let _stays = fs::remove_file(&draft);
        }
        named?;
        Ok(sync(folder)?)
    }

    fn list(&self, folder: &str, after: &str) -> anyhow::Result<Vec<Listed>> {
        let mut listed = Vec::new();
        for (name, about) in items(&self.0.join(folder), after)? {
            if !name.starts_with(DRAFT) {
                listed.push((name, about.len()));
            } else if about.modified()?.elapsed().unwrap_or_default() > DRAFT_AGE_MAX {
                // It may hold data that retention has to delete. A reader may lack the right.
                let _stays = fs::remove_file(self.0.join(folder).join(name));
            }
        }
        Ok(listed)
    }

    fn folders(&self) -> anyhow::Result<Vec<String>> {
        let items = items(&self.0, "")?.into_iter();
        let folders = items.filter(|(_, about)| about.is_dir());
        Ok(folders.map(|(name, _)| name).collect())
    }

    fn delete(&self, name: &str) -> anyhow::Result<()> {
        unless_missing(fs::remove_file(self.0.join(name)))?;
        Ok(())
    }
}

/// Returns what is in a folder behind a name; nothing if there is no such folder.
fn items(folder: &Path, after: &str) -> io::Result<Vec<(String, fs::Metadata)>> {
    let mut items = Vec::new();
    for item in unless_missing(fs::read_dir(folder))?.into_iter().flatten() {
        let item = item?;
        let name = item.file_name().to_string_lossy().into_owned();
        if name.as_str() > after
            && let Some(about) = unless_missing(fs::metadata(item.path()))?
        {
            items.push((name, about));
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

fn sync(folder: &Path) -> io::Result<()> {
    fs::File::open(folder)?.sync_all()
}
