//! Keeps a second cluster from writing into a backup.
//!
//! A cluster is known by the folders of its nodes, whose lives are drawn at random. The first one to come writes them down.
//! Later a node may write if its cluster has one of the folders that are written down, and it adds the others. So the
//! claim outlasts the replacement of every node, and needs nothing in the cluster's own logs.
//!
//! A forced takeover keeps some folders, but goes on from shorter logs. So the claim also names the term of the last one,
//! and a place that holds anything serves only that term.

use std::collections::BTreeSet;

use anyhow::ensure;
use bytes::Bytes;
use cluster::types::{NodeId, Term};

use crate::Store;
use crate::layout::{CLUSTER, NODES, group_of};

/// Stands before the time at which the place was claimed.
const BEGUN: &str = "begun_ms ";
/// Stands before the term of the last forced takeover; without the line it is 0.
const SEIZED: &str = "seized_in ";

/// A place that was found to be this cluster's.
#[derive(Clone, Debug)]
pub struct Claim(Bytes);

/// The last forced takeover that has begun.
#[derive(Clone, Copy, Debug, Default)]
pub struct Takeover {
    /// 0: there was none.
    pub term: Term,
    /// It has to be repeated, which gives it another term.
    pub is_unfinished: bool,
}

impl Claim {
    /// Takes a place that is nobody's, or checks that it is this cluster's since its last forced takeover.
    pub fn take(
        store: &Store,
        folders: &BTreeSet<(NodeId, u64)>,
        takeover: Takeover,
    ) -> anyhow::Result<Claim> {
        let spell = |(node, life): &(NodeId, u64)| format!("{node}-{life:016x}");
        let ours: Vec<String> = folders.iter().map(spell).collect();
        if store.get(CLUSTER)?.is_none() {
            // Another node may have begun just now.
            ensure!(
                !has_parts(store)? || store.get(CLUSTER)?.is_some(),
                "{store} contains parts of a backup but no `{CLUSTER}` file. Empty it, or \
                 set backup.to to another location"
            );
            let text = format!("{BEGUN}{}\n{}\n", crate::now_ms(), ours.join("\n"));
            store.put_if_absent(CLUSTER, text.into())?;
        }
        let mut claim = Claim(store.read(CLUSTER)?);
        let first = String::from_utf8_lossy(&claim.0);
        let later = store.list(NODES)?.into_iter().map(|(name, _)| name);
        let known: BTreeSet<String> = first.lines().map(str::to_owned).chain(later).collect();
        ensure!(
            ours.iter().any(|name| known.contains(name)),
            "{store} contains the backup of another cluster and was not changed. Set \
             backup.to to an empty location. A restored cluster also counts as a new \
             cluster"
        );
        if claim.term() != takeover.term {
            claim = Claim::renew(store, takeover)?;
        }
        for name in ours.iter().filter(|name| !known.contains(*name)) {
            store.put(&format!("{NODES}/{name}"), Bytes::new())?;
        }
        Ok(claim)
    }

    /// Has a place that holds nothing yet follow a takeover. Standbys claim theirs long before they write there.
    fn renew(store: &Store, takeover: Takeover) -> anyhow::Result<Claim> {
        // In this sequence, because another node may renew the claim and begin to write just now.
        let (is_used, found) = (has_parts(store)?, Claim(store.read(CLUSTER)?));
        if found.term() == takeover.term {
            return Ok(found);
        }
        ensure!(
            found.term() < takeover.term,
            "{store} contains the backup of a site that has taken over by force, and this \
             node does not know about that takeover"
        );
        ensure!(
            !is_used,
            "{store} contains the backup from before the forced takeover and was not \
             changed, because it may contain lost orders. Set backup.to to an empty \
             location on every node"
        );
        ensure!(
            !takeover.is_unfinished,
            "the backup at {store} will start when the forced takeover is finished"
        );
        let text = String::from_utf8_lossy(&found.0);
        let kept: Vec<&str> = text
            .lines()
            .filter(|line| !line.starts_with(SEIZED))
            .collect();
        let renewed = Bytes::from(format!("{}\n{SEIZED}{}\n", kept.join("\n"), takeover.term));
        store.put(CLUSTER, renewed.clone())?;
        Ok(Claim(renewed))
    }

    /// Writes the claim again into a place that has lost it.
    pub fn put_back(&self, store: &Store) -> anyhow::Result<()> {
        store.put_if_absent(CLUSTER, self.0.clone())
    }

    /// Returns when the backup began, Unix milliseconds.
    pub fn begun_ms(&self) -> u64 {
        self.number(BEGUN)
    }

    /// Returns the term of the forced takeover whose history the place serves, or 0.
    pub fn term(&self) -> Term {
        self.number(SEIZED)
    }

    /// Returns the claim as it stands in the store now; `None`: the place was emptied, unmounted or exchanged.
    pub fn find(&self, store: &Store) -> anyhow::Result<Option<Claim>> {
        let found = store.get(CLUSTER)?.map(Claim);
        Ok(found.filter(|found| found.folders().eq(self.folders())))
    }

    fn number(&self, label: &str) -> u64 {
        let text = String::from_utf8_lossy(&self.0);
        let number = text.lines().find_map(|line| line.strip_prefix(label));
        number.and_then(|number| number.parse().ok()).unwrap_or(0)
    }

    fn folders(&self) -> impl Iterator<Item = &[u8]> {
        let lines = self.0.split(|byte| *byte == b'\n');
        lines.filter(|line| {
            ![BEGUN, SEIZED]
                .iter()
                .any(|label| line.starts_with(label.as_bytes()))
        })
    }
}

/// Returns the data directories that the backed-up cluster has ever had, each as its node and its incarnation ID.
pub fn incarnations(store: &Store) -> anyhow::Result<BTreeSet<(NodeId, u64)>> {
    let first = store.get(CLUSTER)?.unwrap_or_default();
    let first = String::from_utf8_lossy(&first);
    let later = store.list(NODES)?;
    let names = first
        .lines()
        .chain(later.iter().map(|(name, _)| name.as_str()));
    let read = |name: &str| {
        let (node, life) = name.split_once('-')?;
        Some((node.parse().ok()?, u64::from_str_radix(life, 16).ok()?))
    };
    Ok(names.filter_map(read).collect())
}

/// Returns whether a place holds anything of a group.
pub fn has_parts(store: &Store) -> anyhow::Result<bool> {
    for folder in store.folders()? {
        if group_of(&folder).is_some() && !store.list(&folder)?.is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}
