//! Fences off the cluster that a restored node replaces.
//!
//! A restore only notes in the data directory what it saw in the store. The node's first start writes the fence, and
//! then deletes the note, which may have the store's credentials. A drill and a copy get no note.

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, fchown};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, thread};

use anyhow::{Context as _, Result, bail};
use onsale_cluster::witness::Succession;
use onsale_map::{DataDirs, NodeId};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::{ATTEMPTS_MAX, Chain, on_thread};
use crate::layout::HEADS;
use crate::{BackupConfig, Store, claim, generations, now_ms};

pub(crate) const PREDECESSOR_FILE: &str = "predecessor.json";

/// A running cluster rewrites a *head*, a node's progress record, within one and a half rounds of shipping.
const QUIET_ROUNDS: u64 = 2;
const QUIET_MS_MIN: u64 = 1_000;

/// The checksum of each head, by its generation's number and its name.
type Heads = BTreeMap<String, u64>;

#[derive(Serialize, Deserialize)]
pub(crate) struct Predecessor {
    /// The location, above its generations.
    store: BackupConfig,
    dirs: DataDirs,
    /// The heads before the restore read the logs.
    heads: Heads,
    observed_at_ms: u64,
    /// The number of the fences whose successors may be replaced without asking.
    accepted_fences: u64,
    /// Whether the node has started without reaching the store, and may have sold since.
    has_started: bool,
    is_confirmed: bool,
}

/// The result of an attempt that has reached the store.
#[derive(Debug, PartialEq, Eq)]
pub enum Replacement {
    /// The old cluster is fenced off, and was not running.
    Quiet,
    /// The old cluster is fenced off, but may sell until it has noticed that.
    Confirmed,
    /// Nothing was written. The text says why, and what to do.
    NeedsConfirmation(String),
}

impl Predecessor {
    /// Reads what the first start compares the store with. `restored` is the generation that is being restored.
    pub(crate) fn observe(restored: &Store, is_in_place: bool) -> Result<Predecessor> {
        let mut address = restored.address()?;
        address.to = generations::split(&address.to).0.to_owned();
        let store = Store::open(&address)?;
        Ok(Predecessor {
            dirs: claim::incarnations(restored)?,
            heads: read_heads(&store)?,
            observed_at_ms: now_ms(),
            // A restore in place sets the data of an earlier attempt aside.
            accepted_fences: if is_in_place { Chain::read(&store)?.length } else { 0 },
            store: address,
            has_started: false,
            is_confirmed: false,
        })
    }

    fn read(data_dir: &Path) -> Result<Option<Predecessor>> {
        let path = data_dir.join(PREDECESSOR_FILE);
        let bytes = match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            bytes => bytes.with_context(|| format!("cannot read {}", path.display()))?,
        };
        // The parser's error could quote the credentials.
        let note = serde_json::from_slice(&bytes).ok();
        note.with_context(|| format!("{} is damaged. Restore again", path.display())).map(Some)
    }

    /// Changes the note atomically. It keeps its owner, who is not the caller if that is root.
    fn change(data_dir: &Path, change: impl FnOnce(&mut Predecessor)) -> Result<bool> {
        let Some(mut note) = Predecessor::read(data_dir)? else {
            return Ok(false);
        };
        change(&mut note);
        let path = data_dir.join(PREDECESSOR_FILE);
        let (mut draft, owner) = (tempfile::NamedTempFile::new_in(data_dir)?, fs::metadata(&path)?);
        draft.write_all(&serde_json::to_vec(&note)?)?;
        fchown(draft.as_file(), Some(owner.uid()), None)?;
        draft.as_file().sync_all()?;
        draft.persist(path)?;
        fs::File::open(data_dir)?.sync_all()?;
        Ok(true)
    }

    /// Returns whether the old cluster has written since the restore. Once this node may have sold, restoring again is no
    /// remedy, so only a cluster that writes now counts.
    fn has_written(&self, store: &Store, quiet_ms: u64) -> Result<bool> {
        let heads = read_heads(store)?;
        if !self.has_started && heads != self.heads {
            return Ok(true);
        }
        let quiet_for_ms = if self.has_started { 0 } else { now_ms().saturating_sub(self.observed_at_ms) };
        thread::sleep(Duration::from_millis(quiet_ms.saturating_sub(quiet_for_ms)));
        let later = read_heads(store)?;
        // By now, a node that has started may write to a later generation itself.
        let is_old_head = |name: &String| !self.has_started || self.heads.contains_key(name);
        Ok(later.iter().any(|(name, checksum)| heads.get(name) != Some(checksum) && is_old_head(name)))
    }

    fn replace(&self, own: (NodeId, u64), quiet_ms: u64, data_dir: &Path) -> Result<Replacement> {
        let store = Store::open(&self.store)?;
        let succession = Succession { successors: [own].into(), replaced: self.dirs.clone() };
        let fenced_off = || if self.is_confirmed { Replacement::Confirmed } else { Replacement::Quiet };
        let needs_confirmation = |reason: &str| {
            Ok(Replacement::NeedsConfirmation(format!(
                "this data directory was restored from {store}, and {reason}. To make this node the one that sells and \
                 stop that cluster for good, run `onsale confirm-replacement {}` and start again. For a test copy, \
                 restore with --no-fence",
                data_dir.display()
            )))
        };
        for _ in 0..ATTEMPTS_MAX {
            let chain = Chain::read(&store)?;
            let newest = chain.newest.clone().unwrap_or_default();
            // After a crash, the fence may be there already. If a later one names this node, the node will find it.
            if newest.successors.contains(&own) || newest.replaced.contains(&own) {
                return Ok(fenced_off());
            }
            if !self.is_confirmed {
                if chain.length > self.accepted_fences && newest.successors.is_disjoint(&self.dirs) {
                    return needs_confirmation(
                        "another cluster has already replaced the one in that backup, and may have sold since",
                    );
                }
                if self.has_written(&store, quiet_ms)? {
                    return needs_confirmation(
                        "the old cluster has written to that backup since. It may still be selling, and this node lacks \
                         its latest orders. To keep them, stop it and restore again",
                    );
                }
            }
            if chain.append(&store, &succession)? {
                return Ok(fenced_off());
            }
        }
        bail!("another replacement is writing its fence to {store}")
    }
}

fn read_heads(store: &Store) -> Result<Heads> {
    let mut heads = Heads::new();
    for (number, generation) in generations::all(store)? {
        for (node, _) in generation.list(HEADS)? {
            let bytes = generation.get_plain(&format!("{HEADS}/{node}"))?.unwrap_or_default();
            heads.insert(format!("{number}/{node}"), xxh3_64(&bytes));
        }
    }
    Ok(heads)
}

/// A restored node whose predecessor is not fenced off yet.
#[derive(Clone)]
pub struct Unfenced {
    data_dir: PathBuf,
    /// For how long a cluster must write nothing to count as stopped.
    quiet_ms: u64,
}

impl Unfenced {
    /// Returns `None` unless a restore has left a note. `config` is the node's own.
    pub fn find(data_dir: &Path, config: &BackupConfig) -> Result<Option<Unfenced>> {
        let quiet_ms = (config.every_ms * QUIET_ROUNDS).max(QUIET_MS_MIN);
        Ok(Predecessor::read(data_dir)?.map(|_| Unfenced { data_dir: data_dir.to_owned(), quiet_ms }))
    }

    /// Returns how long `replace` may watch the store before it decides.
    pub fn watch_time(&self) -> Duration {
        Duration::from_millis(self.quiet_ms)
    }

    /// Writes the fence for the data directory `own`. An error means that the attempt should be repeated.
    pub async fn replace(self, own: (NodeId, u64)) -> Result<Replacement> {
        on_thread(move || {
            let Some(note) = Predecessor::read(&self.data_dir)? else {
                return Ok(Replacement::Quiet);
            };
            let replacement = note.replace(own, self.quiet_ms, &self.data_dir)?;
            if !matches!(replacement, Replacement::NeedsConfirmation(_)) {
                fs::remove_file(self.data_dir.join(PREDECESSOR_FILE))?;
            }
            Ok(replacement)
        })
        .await
    }

    /// Records that the node sells although the fence is not written yet.
    pub fn start_anyway(&self) -> Result<()> {
        Predecessor::change(&self.data_dir, |note| note.has_started = true).map(drop)
    }
}

/// Lets the next start fence off a cluster that may still be running. Returns `false` if there is nothing to fence off.
pub fn confirm(data_dir: &Path) -> Result<bool> {
    Predecessor::change(data_dir, |note| note.is_confirmed = true)
}
