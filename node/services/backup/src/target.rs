//! The data directory that a restore writes. It contains a marker until it is complete, which keeps nodes from starting
//! on it.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, lchown};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use onsale_api::gap::Gap;
use onsale_cluster::disk::directory::DirectoryDisk;
use onsale_cluster::restore::{Contents, write_data_dir};
use onsale_map::{Map, NodeId};

use crate::Store;
use crate::fence::predecessor::{PREDECESSOR_FILE, Predecessor};
use crate::gap::{GAP_FILE, TAKEOVER_GAP_FILE};

/// The marker directory. The data is built inside it, and moved up when it is complete.
const UNFINISHED: &str = "restoring";

/// The directories that are built there. A node refuses snapshots without a log, so the log is moved last.
const PARTS: [&str; 3] = [onsale_cluster::uploads::DIRECTORY, "snapshots", "log"];

/// The name of the directory for the old data is this prefix and a timestamp.
pub(crate) const SET_ASIDE: &str = "before-restore-";

/// The file that lists the nodes to promote when they join.
pub(crate) const REJOINING: &str = "rejoining";

/// The file that tells an emptied node the HTTP address of the restored one.
pub(crate) const RESTORED_NODE: &str = "restored-node";

/// The copy of the map's encrypted backup settings, for commands that cannot read the map.
pub const SETTINGS_COPY: &str = "backup-settings";

/// The copy of the data from before a migration, with which an operator can go back.
pub const MIGRATION_COPY: &str = "before-migration";

/// The progress and the report of that migration.
pub const MIGRATION_RECORD: &str = "migration.json";

/// Everything that a node keeps in its data directory. A restore carries none of it over.
pub const DATA_FILES: &[&str] = &[
    // Written from the backup. `cluster::restore::MetadataFile` declares the small files beside the snapshots.
    "log",
    "snapshots",
    onsale_cluster::uploads::DIRECTORY,
    GAP_FILE,
    REJOINING,
    RESTORED_NODE,
    TAKEOVER_GAP_FILE,
    PREDECESSOR_FILE,
    // Rebuilt from the restored state.
    "index",
    "resting",
    "keyring",
    SETTINGS_COPY,
    // Forgotten, so current problems are emailed again.
    "problem-emails",
    // Calls to the history that is replaced.
    "pending-audit",
    // They describe the old data. Restored data that needs a migration gets its own.
    MIGRATION_COPY,
    MIGRATION_RECORD,
    // `https` is not listed, so it stays: certificates belong to the server, whatever data it has. So does
    // `first-key`, because a restore keeps that key, and `mail-tokens`, because a provider does not go back in time.
];

/// A directory that is being restored. Dropping it before anything is written leaves it as it was.
pub struct Target {
    pub dir: PathBuf,
    /// Whether it may hold old data, which is set aside.
    pub is_in_place: bool,
    /// The cluster that the first start fences off.
    pub(crate) predecessor: Option<Predecessor>,
    /// Keeps the node from running on the old data.
    _lock: Option<DirectoryDisk>,
}

/// Refuses a directory whose restore has not finished.
pub(crate) fn ensure_complete(dir: &Path) -> Result<()> {
    ensure!(
        !dir.join(UNFINISHED).exists(),
        "a restore into {} is running or was interrupted. Wait for it, or empty the directory and restore again. \
         A restore with --in-place can simply be repeated",
        dir.display()
    );
    Ok(())
}

impl Target {
    pub fn begin(dir: &Path) -> Result<Target> {
        ensure_complete(dir)?;
        let context = || format!("cannot use {}", dir.display());
        let mut builder = fs::DirBuilder::new();
        builder.mode(0o700).recursive(true);
        builder.create(dir).with_context(context)?;
        for item in fs::read_dir(dir).with_context(context)? {
            let name = item?.file_name();
            // A newly formatted volume contains `lost+found`.
            ensure!(
                name == "lost+found",
                "{} is not empty: it contains {name:?}. Nothing was changed. Restore into an empty directory",
                dir.display()
            );
        }
        // Fails if another restore has just begun here.
        builder.recursive(false).create(dir.join(UNFINISHED)).with_context(context)?;
        Ok(Target { dir: dir.to_owned(), is_in_place: false, predecessor: None, _lock: None })
    }

    /// Begins in the directory of a stopped node.
    pub fn replace(dir: &Path) -> Result<Target> {
        let context = || format!("cannot use {}", dir.display());
        let (log, unfinished) = (dir.join("log"), dir.join(UNFINISHED));
        let lock = match log.exists().then(|| DirectoryDisk::open(&log)).transpose() {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                anyhow::bail!("{} is in use. Nothing was changed. Stop the node first", dir.display())
            }
            lock => lock.with_context(context)?,
        };
        fs::DirBuilder::new().mode(0o700).recursive(true).create(unfinished).with_context(context)?;
        Ok(Target { dir: dir.to_owned(), is_in_place: true, predecessor: None, _lock: lock })
    }

    /// Moves the node's old data into a new subdirectory, and returns that.
    pub fn set_aside(&self) -> io::Result<Option<PathBuf>> {
        let mut old = DATA_FILES.to_vec();
        old.retain(|name| self.dir.join(name).exists());
        if old.is_empty() {
            return Ok(None);
        }
        let old_dir = self.dir.join(format!("{SET_ASIDE}{}", crate::now_ms()));
        fs::DirBuilder::new().mode(0o700).create(&old_dir)?;
        // The node deletes it when it is due, also after a restore as root.
        let owner = fs::metadata(&self.dir)?;
        if fs::metadata(&old_dir)?.uid() == 0 {
            lchown(&old_dir, Some(owner.uid()), Some(owner.gid()))?;
        }
        for name in old {
            fs::rename(self.dir.join(name), old_dir.join(name))?;
        }
        fs::File::open(&old_dir)?.sync_all()?;
        fs::File::open(&self.dir)?.sync_all()?;
        Ok(Some(old_dir))
    }

    /// Sets the old data aside, and leaves only the address of the node that this one must join.
    pub(crate) fn vacate(self, restored_address: &str) -> io::Result<Option<PathBuf>> {
        let (old_dir, path) = (self.set_aside()?, self.dir.join(RESTORED_NODE));
        let mut file = fs::File::create(&path)?;
        file.write_all(restored_address.as_bytes())?;
        file.sync_all()?;
        if file.metadata()?.uid() == 0 {
            chown_to_owner(&self.dir, &[self.dir.clone(), path])?;
        }
        fs::File::open(&self.dir)?.sync_all()?;
        Ok(old_dir)
    }

    /// Writes the pictures, which is the first step. Returns a note for each one that is lost.
    pub(crate) fn write_uploads(&self, store: &Store, map: &Map) -> Result<Vec<String>> {
        let unfinished = self.dir.join(UNFINISHED);
        // An interrupted restore may have left parts behind.
        for part in fs::read_dir(&unfinished)? {
            fs::remove_dir_all(part?.path())?;
        }
        crate::uploads::restore(store, map, &self.dir, &unfinished)
    }

    /// Writes the remaining data. Returns where the old data was moved, if there was any.
    pub async fn write(
        self,
        contents: Contents,
        segment_mib: u64,
        gap: &Gap,
        rejoining: &[NodeId],
    ) -> Result<Option<PathBuf>> {
        let (dir, unfinished) = (&self.dir, self.dir.join(UNFINISHED));
        let log = onsale_cluster::log::Config { segment_bytes: segment_mib << 20, ..Default::default() };
        let components = onsale_cluster::production::production(&unfinished)?;
        write_data_dir(&components, log, contents).await?;

        let old_dir = self.set_aside()?;
        let mut options = fs::OpenOptions::new();
        options.write(true).create_new(true).mode(0o600);
        let mut files = vec![(GAP_FILE, serde_json::to_vec_pretty(gap)?), (REJOINING, serde_json::to_vec(rejoining)?)];
        if let Some(predecessor) = &self.predecessor {
            files.push((PREDECESSOR_FILE, serde_json::to_vec(predecessor)?));
        }
        for (name, bytes) in files {
            let mut file = options.open(dir.join(name))?;
            file.write_all(&bytes)?;
            file.sync_all()?;
        }
        // The new file's owner shows whether this process runs as root.
        if fs::metadata(dir.join(GAP_FILE))?.uid() == 0 {
            chown_to_owner(dir, &written_paths(dir)?)?;
        }
        for part in PARTS {
            fs::rename(unfinished.join(part), dir.join(part))?;
            fs::File::open(dir)?.sync_all()?;
        }
        fs::remove_dir(&unfinished)?;
        fs::File::open(dir)?.sync_all()?;
        fs::File::open(dir.join(".."))?.sync_all()?;
        Ok(old_dir)
    }
}

impl Drop for Target {
    fn drop(&mut self) {
        // Fails, and so keeps the marker, once anything is written into it.
        let _ = fs::remove_dir(self.dir.join(UNFINISHED));
    }
}

/// After a restore as root, gives the files to the node's user, who is taken to own the directory or its parent.
fn chown_to_owner(dir: &Path, paths: &[PathBuf]) -> io::Result<()> {
    let owners = [fs::metadata(dir)?, fs::metadata(dir.join(".."))?];
    let Some(owner) = owners.iter().find(|owner| owner.uid() != 0) else {
        return Ok(());
    };
    paths.iter().rev().try_for_each(|path| lchown(path, Some(owner.uid()), Some(owner.gid())))
}

/// Lists the directory and what a restore has written into it.
fn written_paths(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = vec![dir.to_owned(), dir.join(GAP_FILE), dir.join(REJOINING)];
    paths.extend(Some(dir.join(PREDECESSOR_FILE)).filter(|path| path.exists()));
    for part in PARTS.map(|part| dir.join(UNFINISHED).join(part)) {
        for item in fs::read_dir(&part)? {
            paths.push(item?.path());
        }
        paths.push(part);
    }
    Ok(paths)
}
