//! Verifies, restores and expires the pictures in a backup. `shipping::uploads` writes them.
//!
//! Each is one object, named after its ID. It is kept for as long as any restore point lists it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Write as _;
use std::path::Path;

use anyhow::{Result, ensure};
use bytes::Bytes;
use onsale_cluster::machine::Committed;
use onsale_cluster::uploads::{DIRECTORY, file_name};
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{MapEntry, PutUpload};
use onsale_map::pictures::{is_file, is_id, is_intact};
use onsale_map::{Map, ROOT_GROUP};
use prost::Message as _;

use crate::layout::{Damage, REPAIRS, UPLOADS};
use crate::{Backup, Item, Store};

/// The file of an entry that was backed up within this time cannot have been deleted yet.
const FILE_LIFETIME_MIN_MS: u64 = 15_000;

pub(crate) fn object_name(id: &str) -> String {
    format!("{UPLOADS}/{id}")
}

/// Returns the upload IDs that are names of objects in a directory.
pub fn list(store: &Store, dir: &str) -> Result<BTreeSet<String>> {
    let names = store.list(dir)?.into_iter().map(|(name, _)| name);
    Ok(names.filter(|name| is_id(name)).collect())
}

/// Returns a verified picture. The error is a `Damage` if it is missing or wrong.
pub fn read(store: &Store, upload: &PutUpload) -> Result<Bytes> {
    let name = object_name(&upload.id);
    let content = store.get(&name)?.ok_or_else(|| Damage::new(&name, "it is missing"))?;
    ensure!(is_intact(upload, &content), Damage::new(&name, "it does not match its hash"));
    Ok(content)
}

/// Returns the files that an entry of the root group adds.
pub(crate) fn added_by(entry: &Committed) -> Vec<PutUpload> {
    let entry = MapEntry::decode(entry.payload.clone()).unwrap_or_default();
    let added = entry.changes.into_iter().filter_map(|it| match it.change? {
        Change::PutUpload(put) | Change::MoveUploadToFile(put) => Some(put),
        _ => None,
    });
    added.filter(|put| is_file(put) && is_id(&put.id)).collect()
}

/// The files that any restore point lists.
#[derive(Default)]
struct Listed {
    uploads: BTreeMap<String, PutUpload>,
    /// Those that must be in the store. The others may have been deleted before the backup reached them.
    expected: BTreeSet<String>,
}

impl Listed {
    fn read(backup: &Backup) -> Result<Listed> {
        let (mut listed, mut end) = (Listed::default(), 0);
        for start in backup.history(ROOT_GROUP)?.starts() {
            // A snapshot adds nothing unless entries before it are missing.
            if start.first() > end
                && let Some(snapshot) = backup.snapshot(ROOT_GROUP, &start)?
            {
                for upload in Map::decode(snapshot.state)?.uploads.files() {
                    listed.uploads.insert(upload.id.clone(), upload.clone());
                }
            }
            let unread = start.first().max(end)..start.end;
            end = end.max(start.end);
            if unread.is_empty() {
                continue;
            }
            for item in backup.items(ROOT_GROUP, unread)? {
                if let Item::Entry { entry, written_ms } = item? {
                    listed.add(&entry, written_ms);
                }
            }
        }
        Ok(listed)
    }

    fn add(&mut self, entry: &Committed, written_ms: u64) {
        for upload in added_by(entry) {
            if written_ms.abs_diff(crate::entries::stamp_ms(entry)) < FILE_LIFETIME_MIN_MS {
                self.expected.insert(upload.id.clone());
            }
            self.uploads.insert(upload.id.clone(), upload);
        }
    }
}

/// Describes each picture that is damaged or missing.
pub fn verify(backup: &Backup) -> Result<Vec<String>> {
    let (listed, mut damaged) = (Listed::read(backup)?, Vec::new());
    if listed.uploads.is_empty() {
        return Ok(damaged);
    }
    let (stored, map) = (list(&backup.store, UPLOADS)?, backup.map()?);
    for (id, upload) in &listed.uploads {
        if (stored.contains(id) || listed.expected.contains(id) || map.upload_entry(id).is_some())
            && let Err(error) = read(&backup.store, upload)
        {
            damaged.push(error.downcast::<Damage>()?.to_string());
        }
    }
    Ok(damaged)
}

/// Asks the cluster to write the pictures again that `verify` has described.
pub(crate) fn request_repairs(store: &Store, descriptions: &[String]) -> Result<()> {
    for description in descriptions {
        let name = description.split(' ').next().unwrap_or_default();
        if let Some((UPLOADS, id)) = name.split_once('/') {
            store.put(&format!("{REPAIRS}/{id}"), Bytes::new())?;
        }
    }
    Ok(())
}

/// Deletes the pictures that are neither current nor listed by a restore point, and returns their number.
pub(crate) fn prune(store: &Store, is_current: impl Fn(&str) -> bool) -> Result<usize> {
    let mut unused = list(store, UPLOADS)?;
    unused.retain(|id| !is_current(id));
    if unused.is_empty() {
        return Ok(0);
    }
    let listed = Listed::read(&Backup::of(store.clone())?)?;
    unused.retain(|id| !listed.uploads.contains_key(id) && !is_current(id));
    store.delete_all(&Vec::from_iter(unused.iter().map(|id| object_name(id))))?;
    Ok(unused.len())
}

/// Writes the map's pictures into the data directory `new`, and returns a note for each one that is lost. If the backup
/// lacks one, it is taken from the data directory `old`.
pub fn restore(store: &Store, map: &Map, old: &Path, new: &Path) -> Result<Vec<String>> {
    let (old, new, mut notes) = (old.join(DIRECTORY), new.join(DIRECTORY), Vec::new());
    fs::create_dir(&new)?;
    for upload in map.uploads.files().filter(|upload| is_id(&upload.id)) {
        let name = file_name(&upload.id);
        let content = read(store, upload).or_else(|error| match fs::read(old.join(&name)) {
            Ok(content) if is_intact(upload, &content) => Ok(content.into()),
            _ => Err(error),
        });
        match content {
            Ok(content) => {
                let mut file = fs::File::create_new(new.join(name))?;
                file.write_all(&content)?;
                file.sync_all()?;
            }
            Err(error) => notes.push(format!(
                "lost: picture {:?} of organiser {:?}, because {}. Upload the same file again",
                upload.name,
                upload.organiser,
                error.downcast::<Damage>()?
            )),
        }
    }
    fs::File::open(new)?.sync_all()?;
    Ok(notes)
}
