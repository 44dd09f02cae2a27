//! The data directory that a restore makes. It carries a marker from the first moment until it is whole, and no node
//! starts on it meanwhile.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, lchown};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use cluster::restore::{Contents, make_folder};
use onsale_api::gap::Gap;

use crate::gap::GAP_FILE;

/// The marker: the parts are made in here, and moved up when they are whole.
const UNFINISHED: &str = "restoring";

/// A directory that is being restored. Dropping it before anything is written leaves it empty.
pub struct Target(PathBuf);

/// Refuses a directory whose restore has not finished.
pub fn must_be_whole(folder: &Path) -> anyhow::Result<()> {
    ensure!(
        !folder.join(UNFINISHED).exists(),
        "a restore into {} is running or was interrupted. Wait for it, or empty the directory and restore again",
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
        Ok(Target(folder.to_owned()))
    }

    pub async fn write(
        self,
        contents: Contents,
        segment_mib: u64,
        gap: &Gap,
    ) -> anyhow::Result<()> {
        let (folder, unfinished) = (&self.0, self.0.join(UNFINISHED));
        let log = cluster::log::Config {
            segment_bytes: segment_mib << 20,
            ..Default::default()
        };
        let components = cluster::production::production(&unfinished)?;
        make_folder(&components, log, contents).await?;

        let mut options = fs::OpenOptions::new();
        options.write(true).create_new(true).mode(0o600);
        let mut file = options.open(folder.join(GAP_FILE))?;
        file.write_all(&serde_json::to_vec_pretty(gap)?)?;
        file.sync_all()?;
        if file.metadata()?.uid() == 0 {
            give_to_owner(folder)?;
        }
        // A node refuses snapshots without a log, so the log comes last.
        for part in ["snapshots", "log"] {
            fs::rename(unfinished.join(part), folder.join(part))?;
            fs::File::open(folder)?.sync_all()?;
        }
        fs::remove_dir(&unfinished)?;
        fs::File::open(folder)?.sync_all()?;
        Ok(fs::File::open(folder.join(".."))?.sync_all()?)
    }
}

impl Drop for Target {
    fn drop(&mut self) {
        // Fails, and so keeps the marker, once anything is written into it.
        let _kept = fs::remove_dir(self.0.join(UNFINISHED));
    }
}

/// Gives what root has restored to the user who owns the directory or its parent, as whom the node runs.
fn give_to_owner(folder: &Path) -> io::Result<()> {
    let owners = [fs::metadata(folder)?, fs::metadata(folder.join(".."))?];
    let Some(owner) = owners.iter().find(|owner| owner.uid() != 0) else {
        return Ok(());
    };
    let mut waiting = vec![folder.to_owned(), folder.join(GAP_FILE)];
    for part in ["snapshots", "log"].map(|part| folder.join(UNFINISHED).join(part)) {
        for item in fs::read_dir(&part)? {
            waiting.push(item?.path());
        }
        waiting.push(part);
    }
    let mut waiting = waiting.iter().rev();
    waiting.try_for_each(|path| lchown(path, Some(owner.uid()), Some(owner.gid())))
}
