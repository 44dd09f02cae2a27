//! The copy of the data directory with which an operator can go back to the earlier release.
//!
//! It is built under a temporary name and then renamed, so it is either complete or absent. A marker says that it is
//! *current*: no earlier release has run on the directory since.

use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::{Context as _, ensure};
use onsale_backup::in_place::{DATA_FILES, MIGRATION_COPY, MIGRATION_RECORD};
use onsale_cluster::migration::MARKER_FILE;

/// What a node rebuilds from its log, and the migration's own files.
const LEFT_OUT: [&str; 4] = ["index", "resting", MIGRATION_COPY, MIGRATION_RECORD];

/// The paths to copy, relative to the data directory. A directory comes before its contents.
#[derive(Default)]
struct Listing {
    directories: Vec<PathBuf>,
    files: Vec<PathBuf>,
    bytes: u64,
    largest_bytes: u64,
}

impl Listing {
    fn read(data_dir: &Path) -> io::Result<Listing> {
        let mut listing = Listing::default();
        for name in DATA_FILES.iter().filter(|name| !LEFT_OUT.contains(name)) {
            if data_dir.join(name).try_exists()? {
                listing.add(data_dir, name.into())?;
            }
        }
        Ok(listing)
    }

    /// Follows symbolic links, because the log may be on another volume.
    fn add(&mut self, data_dir: &Path, path: PathBuf) -> io::Result<()> {
        let metadata = fs::metadata(data_dir.join(&path))?;
        if metadata.is_dir() {
            self.directories.push(path.clone());
            for entry in fs::read_dir(data_dir.join(&path))? {
                let name = entry?.file_name();
                if name != "lost+found" && name != MARKER_FILE {
                    self.add(data_dir, path.join(name))?;
                }
            }
        } else {
            self.bytes += metadata.len();
            self.largest_bytes = self.largest_bytes.max(metadata.len());
            self.files.push(path);
        }
        Ok(())
    }

    /// Fails unless the copy fits, and leaves room for the node's next segment or snapshot.
    fn check_room(&self, available_bytes: u64) -> anyhow::Result<()> {
        let needed_bytes = self.bytes + self.largest_bytes;
        ensure!(
            available_bytes >= needed_bytes,
            "the data must be migrated, and the copy for going back needs {} MiB, but the disk has {} MiB free. \
             The data was not changed. Free some space and start again",
            needed_bytes.div_ceil(1 << 20),
            available_bytes >> 20
        );
        Ok(())
    }

    fn copy(&self, data_dir: &Path, target: &Path) -> io::Result<()> {
        let mut builder = fs::DirBuilder::new();
        builder.mode(0o700).create(target)?;
        for directory in &self.directories {
            builder.create(target.join(directory))?;
        }
        for file in &self.files {
            fs::copy(data_dir.join(file), target.join(file))?;
        }
        for path in self.files.iter().chain(&self.directories) {
            sync(&target.join(path))?;
        }
        sync(target)
    }
}

/// Copies the data directory, replacing any earlier copy. It blocks.
pub(super) fn create(data_dir: &Path) -> anyhow::Result<()> {
    let copy = data_dir.join(MIGRATION_COPY);
    let partial = data_dir.join(format!("{MIGRATION_COPY}.tmp"));
    let context = || format!("cannot copy the data to {} before its migration", copy.display());
    discard(&copy, &partial).with_context(context)?;
    let listing = Listing::read(data_dir).with_context(context)?;
    let disk = rustix::fs::statvfs(data_dir).with_context(context)?;
    listing.check_room(disk.f_bavail.saturating_mul(disk.f_frsize))?;
    if let Err(error) = listing.copy(data_dir, &partial) {
        // The earlier release needs the space if the operator goes back. The next start tries again.
        let _ = fs::remove_dir_all(&partial);
        return Err(error).with_context(context);
    }
    fs::rename(&partial, &copy).with_context(context)?;
    sync(data_dir).with_context(context)
}

/// Deletes a partial copy and an outdated one. The latter is renamed first, so that half of it never looks complete.
fn discard(copy: &Path, partial: &Path) -> io::Result<()> {
    if partial.try_exists()? {
        fs::remove_dir_all(partial)?;
    }
    if copy.try_exists()? {
        fs::rename(copy, partial)?;
        fs::remove_dir_all(partial)?;
    }
    Ok(())
}

fn marker(data_dir: &Path) -> PathBuf {
    data_dir.join("snapshots").join(MARKER_FILE)
}

pub(super) fn is_current(data_dir: &Path) -> bool {
    marker(data_dir).exists()
}

pub(super) fn mark_current(data_dir: &Path) -> io::Result<()> {
    fs::File::create(marker(data_dir))?.sync_all()?;
    sync(&data_dir.join("snapshots"))
}

/// Removes the marker, which has no use once the data is migrated.
pub(super) fn unmark(data_dir: &Path) -> io::Result<()> {
    match fs::remove_file(marker(data_dir)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

fn sync(path: &Path) -> io::Result<()> {
    fs::File::open(path)?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn data_dir(files: &[(&str, &str)]) -> tempfile::TempDir {
        let directory = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = directory.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        directory
    }

    #[test]
    fn copy_replaces_partial_and_outdated_ones_and_omits_what_is_rebuilt() {
        let directory = data_dir(&[
            ("log/1.wal", "entries"),
            ("snapshots/life", "7"),
            ("snapshots/migrating.tmp", ""),
            ("index/db", "rows"),
            ("before-migration/log/0.wal", "outdated"),
            ("before-migration.tmp/log/1.wal", "ent"),
        ]);
        create(directory.path()).unwrap();
        let copy = directory.path().join(MIGRATION_COPY);
        let listing = Listing::read(&copy).unwrap();
        assert_eq!(listing.files, ["log/1.wal", "snapshots/life"].map(PathBuf::from));
        assert_eq!(fs::read_to_string(copy.join("log/1.wal")).unwrap(), "entries");
        assert!(!is_current(&copy) && !copy.join("index").exists());
        assert!(!directory.path().join("before-migration.tmp").exists());
    }

    #[test]
    fn copy_needs_room_for_itself_and_the_next_file() {
        let directory = data_dir(&[("log/1.wal", "12345"), ("log/2.wal", "123")]);
        let listing = Listing::read(directory.path()).unwrap();
        listing.check_room(13).unwrap();
        let error = listing.check_room(12).unwrap_err().to_string();
        assert!(error.contains("needs 1 MiB, but the disk has 0 MiB free"), "{error}");
    }
}
