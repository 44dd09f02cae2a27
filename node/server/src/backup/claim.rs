//! Keeps a second cluster from writing into a backup.
//!
//! A cluster is known by the folders of its nodes, whose lives are drawn at random. The first one to come writes them down.
//! Later a node may write if its cluster has one of the folders that are written down, and it adds the others. So the
//! claim outlasts the replacement of every node, and needs nothing in the cluster's own logs.

use std::collections::BTreeSet;

use anyhow::ensure;
use bytes::Bytes;
use cluster::types::NodeId;

use super::Store;
use super::layout::{CLUSTER, NODES};

/// Stands before the time at which the place was claimed.
const BEGUN: &str = "begun_ms ";

/// A place that was found to be this cluster's.
#[derive(Clone, Debug)]
pub struct Claim(Bytes);

impl Claim {
    /// Takes a place that is nobody's, or checks that it is this cluster's.
    pub fn take(store: &Store, folders: &BTreeSet<(NodeId, u64)>) -> anyhow::Result<Claim> {
        let spell = |(node, life): &(NodeId, u64)| format!("{node}-{life:016x}");
        let ours: Vec<String> = folders.iter().map(spell).collect();
        if store.get(CLUSTER)?.is_none() {
            let is_used = |name: &String| super::layout::group_of(name).is_some();
            for folder in store.folders()?.iter().filter(|name| is_used(name)) {
                // Another node may have begun just now.
                ensure!(
                    store.list(folder)?.is_empty() || store.get(CLUSTER)?.is_some(),
                    "{store} holds parts of a backup without the file `{CLUSTER}`: empty it, or name another place"
                );
            }
            let text = format!("{BEGUN}{}\n{}\n", super::now_ms(), ours.join("\n"));
            store.put_if_absent(CLUSTER, text.into())?;
        }
        let claim = store.read(CLUSTER)?;
        let first = String::from_utf8_lossy(&claim);
        let later = store.list(NODES)?.into_iter().map(|(name, _)| name);
        let known: BTreeSet<String> = first.lines().map(str::to_owned).chain(later).collect();
        ensure!(
            ours.iter().any(|name| known.contains(name)),
            "{store} holds the backup of another cluster, and is left as it is: name an empty place as backup.to. \
             A restored cluster is a new one, too"
        );
        for name in ours.iter().filter(|name| !known.contains(*name)) {
            store.put(&format!("{NODES}/{name}"), Bytes::new())?;
        }
        Ok(Claim(claim))
    }

    /// Returns when the backup began, Unix milliseconds.
    pub fn begun_ms(&self) -> u64 {
        let text = String::from_utf8_lossy(&self.0);
        let time = text.lines().find_map(|line| line.strip_prefix(BEGUN));
        time.and_then(|time| time.parse().ok()).unwrap_or(0)
    }

    /// Returns whether the place is still the one that was claimed: not emptied, unmounted or exchanged.
    pub fn holds(&self, store: &Store) -> anyhow::Result<bool> {
        let found = store.get(CLUSTER)?.map(Claim);
        Ok(found.is_some_and(|found| found.folders().eq(self.folders())))
    }

    fn folders(&self) -> impl Iterator<Item = &[u8]> {
        let lines = self.0.split(|byte| *byte == b'\n');
        lines.filter(|line| !line.starts_with(BEGUN.as_bytes()))
    }
}
