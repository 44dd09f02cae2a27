//! The data directory that a restore makes. It carries a marker from the first moment until it is whole, and no node
//! starts on it meanwhile.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, lchown};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use cluster::disk::folder::FolderDisk;
use cluster::restore::{Contents, make_folder};
use cluster::types::NodeId;
use onsale_api::gap::Gap;

use crate::gap::GAP_FILE;

/// The marker: the parts are made in here, and moved up when they are whole.
const UNFINISHED: &str = "restoring";

/// The file that lists the nodes to promote when they join.
pub const REJOINING: &str = "rejoining";

/// Everything that a node keeps in its data directory. A restore carries none of it over.
pub const DATA_FILES: &[&str] = &[
    // Written from the backup. `cluster::restore::Note` declares the small files beside the snapshots.
    "log",
    "snapshots",
    GAP_FILE,
    REJOINING,
    // Rebuilt from the restored state.
    "index",
    "resting",
    "keyring",
    // Forgotten, so current problems are emailed again.
    "problem-emails",
];

/// A directory that is being restored. Dropping it before anything is written leaves it as it was.
pub struct Target {
    pub folder: PathBuf,
    /// Whether it may hold old data, which is set aside.
    pub is_in_place: bool,
    /// Keeps the node from running on the old data.
    _lock: Option<FolderDisk>,
}

/// Refuses a directory whose restore has not finished.
pub fn must_be_whole(folder: &Path) -> anyhow::Result<()> {
    ensure!(
        !folder.join(UNFINISHED).exists(),
        "a restore into {} is running or was interrupted. Wait for it, or empty the directory and restore again. \
         A restore with --in-place can simply be repeated",
        folder.display()
    );
    Ok(())
}

impl Target {
    pub fn begin(folder: &Path) -> anyhow::Result<Target> {
        must_be_whole(folder)?;
        let unusable = || format!("cannot use {}", folder.display());
        let mut private = fs::DirBuilder::new();
        private
            .mode(0o700)
            .recursive(true)
            .create(folder)
            .with_context(unusable)?;
        for item in fs::read_dir(folder).with_context(unusable)? {
            let name = item?.file_name();
            // A new volume has that one.
            ensure!(
                name == "lost+found",
                "{} is not empty: it contains {name:?}. Nothing was changed. Restore into \
                 an empty directory",
                folder.display()
            );
        }
        // Fails if another restore has just begun here.
        private
            .recursive(false)
            .create(folder.join(UNFINISHED))
            .with_context(unusable)?;
        Ok(Target {
            folder: folder.to_owned(),
            is_in_place: false,
            _lock: None,
        })
    }

    /// Begins in the directory of a stopped node.
    pub fn replace(folder: &Path) -> anyhow::Result<Target> {
        let unusable = || format!("cannot use {}", folder.display());
        let (log, unfinished) = (folder.join("log"), folder.join(UNFINISHED));
        let lock = match log.exists().then(|| FolderDisk::open(&log)).transpose() {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => anyhow::bail!(
                "{} is in use. Nothing was changed. Stop the node first",
                folder.display()
            ),
            lock => lock.with_context(unusable)?,
        };
        let mut private = fs::DirBuilder::new();
        private
            .mode(0o700)
            .recursive(true)
            .create(unfinished)
            .with_context(unusable)?;
        Ok(Target {
            folder: folder.to_owned(),
            is_in_place: true,
            _lock: lock,
        })
    }

    /// Moves the node's old data into a new subdirectory, and returns that.
    pub fn set_aside(&self) -> io::Result<Option<PathBuf>> {
        let old = Vec::from_iter(
            DATA_FILES
                .iter()
                .filter(|name| self.folder.join(name).exists()),
        );
        if old.is_empty() {
            return Ok(None);
        }
        let aside = self
            .folder
            .join(format!("before-restore-{}", crate::now_ms()));
        fs::DirBuilder::new().mode(0o700).create(&aside)?;
        for name in old {
            fs::rename(self.folder.join(name), aside.join(name))?;
        }
        fs::File::open(&aside)?.sync_all()?;
        fs::File::open(&self.folder)?.sync_all()?;
        Ok(Some(aside))
    }

    /// Returns where the old data is now, if there was any.
    pub async fn write(
        self,
        contents: Contents,
        segment_mib: u64,
        gap: &Gap,
        rejoining: &[NodeId],
    ) -> anyhow::Result<Option<PathBuf>> {
        let (folder, unfinished) = (&self.folder, self.folder.join(UNFINISHED));
        // An interrupted restore may have left parts behind.
        for part in fs::read_dir(&unfinished)? {
            fs::remove_dir_all(part?.path())?;
        }
        let log = cluster::log::Config {
            segment_bytes: segment_mib << 20,
            ..Default::default()
        };
        let components = cluster::production::production(&unfinished)?;
        make_folder(&components, log, contents).await?;

        let aside = self.set_aside()?;
        let mut options = fs::OpenOptions::new();
        options.write(true).create_new(true).mode(0o600);
        for (name, bytes) in [
            (GAP_FILE, serde_json::to_vec_pretty(gap)?),
            (REJOINING, serde_json::to_vec(rejoining)?),
        ] {
            let mut file = options.open(folder.join(name))?;
            file.write_all(&bytes)?;
            file.sync_all()?;
        }
        if fs::metadata(folder.join(GAP_FILE))?.uid() == 0 {
            give_to_owner(folder)?;
        }
        // A node refuses snapshots without a log, so the log comes last.
        for part in ["snapshots", "log"] {
            fs::rename(unfinished.join(part), folder.join(part))?;
            fs::File::open(folder)?.sync_all()?;
        }
        fs::remove_dir(&unfinished)?;
        fs::File::open(folder)?.sync_all()?;
        fs::File::open(folder.join(".."))?.sync_all()?;
        Ok(aside)
    }
}

impl Drop for Target {
    fn drop(&mut self) {
        // Fails, and so keeps the marker, once anything is written into it.
        let _kept = fs::remove_dir(self.folder.join(UNFINISHED));
    }
}

/// Gives what root has restored to the user who owns the directory or its parent, as whom the node runs.
fn give_to_owner(folder: &Path) -> io::Result<()> {
    let owners = [fs::metadata(folder)?, fs::metadata(folder.join(".."))?];
    let Some(owner) = owners.iter().find(|owner| owner.uid() != 0) else {
        return Ok(());
    };
    let mut waiting = vec![
        folder.to_owned(),
        folder.join(GAP_FILE),
        folder.join(REJOINING),
    ];
    for part in ["snapshots", "log"].map(|part| folder.join(UNFINISHED).join(part)) {
        for item in fs::read_dir(&part)? {
            waiting.push(item?.path());
        }
        waiting.push(part);
    }
    let mut waiting = waiting.iter().rev();
    waiting.try_for_each(|path| lchown(path, Some(owner.uid()), Some(owner.gid())))
}
