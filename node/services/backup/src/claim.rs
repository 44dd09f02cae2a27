//! Keeps a second cluster from writing into a backup.
//!
//! A cluster is identified by the random incarnation IDs of its nodes' data directories. The first node to reach a
//! store records them as its *claim*. From then on, a node may write if its cluster has one of the recorded IDs, and it
//! adds the others. The claim thus survives the replacement of every node, and needs no state in the cluster's logs.
//!
//! A forced takeover keeps some data directories, but continues from shorter logs. The claim therefore also names the
//! term of the last takeover, and a store that has any data serves only that term.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use bytes::Bytes;
use onsale_map::{NodeId, Term};

use crate::Store;
use crate::layout::{CLUSTER, NODES, group_of};

/// Prefixes the time at which the store was claimed.
const START_LABEL: &str = "begun_ms ";
/// Prefixes the term of the last forced takeover. Without this line, the term is 0.
const TERM_LABEL: &str = "seized_in ";

/// The content of a store's `cluster` object, verified to belong to this cluster.
#[derive(Clone, Debug)]
pub struct Claim(Bytes);

/// The last forced takeover that has begun.
#[derive(Clone, Copy, Debug, Default)]
pub struct Takeover {
    /// 0 if there was none.
    pub term: Term,
    /// An unfinished takeover has to be repeated, which gives it another term.
    pub is_unfinished: bool,
}

impl Claim {
    /// Claims an unclaimed store, or checks that it belongs to this cluster and its last forced takeover.
    pub fn acquire(store: &Store, incarnations: &BTreeSet<(NodeId, u64)>, takeover: Takeover) -> Result<Claim> {
        let names = Vec::from_iter(incarnations.iter().map(|(node, incarnation)| format!("{node}-{incarnation:016x}")));
        if store.get(CLUSTER)?.is_none() {
            // Another node may have claimed the store in the meantime.
            ensure!(
                !has_data(store)? || store.get(CLUSTER)?.is_some(),
                "{store} contains parts of a backup but no `{CLUSTER}` file. Empty it, or \
                 set backup.to to another location"
            );
            let text = format!("{START_LABEL}{}\n{}\n", crate::now_ms(), names.join("\n"));
            store.put_if_absent(CLUSTER, text.into())?;
        }
        let mut claim = Claim(store.read(CLUSTER)?);
        let first = String::from_utf8_lossy(&claim.0);
        let later = store.list(NODES)?.into_iter().map(|(name, _)| name);
        let recorded: BTreeSet<String> = first.lines().map(str::to_owned).chain(later).collect();
        ensure!(
            names.iter().any(|name| recorded.contains(name)),
            "{store} contains the backup of another cluster and was not changed. Set backup.to to an empty location"
        );
        if claim.term() != takeover.term {
            claim = Claim::renew(store, takeover)?;
        }
        for name in names.iter().filter(|name| !recorded.contains(*name)) {
            store.put(&format!("{NODES}/{name}"), Bytes::new())?;
        }
        Ok(claim)
    }

    /// Reads a store's claim, which may be that of another cluster.
    pub(crate) fn read(store: &Store) -> Result<Option<Claim>> {
        Ok(store.get(CLUSTER)?.map(Claim))
    }

    /// Updates the term of a store that has no data yet. Standbys claim their store long before they write to it.
    fn renew(store: &Store, takeover: Takeover) -> Result<Claim> {
        // Check for data before reading the claim. If another node renews the claim and starts writing in between, this
        // sees its new term, instead of mistaking its data for the old backup.
        let (is_used, stored) = (has_data(store)?, Claim(store.read(CLUSTER)?));
        if stored.term() == takeover.term {
            return Ok(stored);
        }
        ensure!(
            stored.term() < takeover.term,
            "{store} contains the backup of a site that has taken over by force, and this \
             node does not know about that takeover"
        );
        ensure!(
            !is_used,
            "{store} contains the backup from before the forced takeover and was not \
             changed. The backup continues in a new generation when the takeover is finished"
        );
        ensure!(!takeover.is_unfinished, "the backup at {store} will start when the forced takeover is finished");
        let text = String::from_utf8_lossy(&stored.0);
        let lines: Vec<&str> = text.lines().filter(|line| !line.starts_with(TERM_LABEL)).collect();
        let renewed = Bytes::from(format!("{}\n{TERM_LABEL}{}\n", lines.join("\n"), takeover.term));
        store.put(CLUSTER, renewed.clone())?;
        Ok(Claim(renewed))
    }

    pub(crate) fn rewrite_if_missing(&self, store: &Store) -> Result<()> {
        store.put_if_absent(CLUSTER, self.0.clone())
    }

    /// Returns when the backup started, in Unix milliseconds.
    pub fn started_ms(&self) -> u64 {
        self.number(START_LABEL)
    }

    /// Returns the term of the forced takeover whose history the store holds, or 0.
    pub fn term(&self) -> Term {
        self.number(TERM_LABEL)
    }

    /// Reads the claim from the store again. Returns `None` if the store was emptied, unmounted or replaced.
    pub fn reload(&self, store: &Store) -> Result<Option<Claim>> {
        Ok(Claim::read(store)?.filter(|stored| stored.incarnations().eq(self.incarnations())))
    }

    fn number(&self, label: &str) -> u64 {
        let text = String::from_utf8_lossy(&self.0);
        let number = text.lines().find_map(|line| line.strip_prefix(label));
        number.and_then(|number| number.parse().ok()).unwrap_or(0)
    }

    fn incarnations(&self) -> impl Iterator<Item = &[u8]> {
        let lines = self.0.split(|byte| *byte == b'\n');
        lines.filter(|it| !it.starts_with(START_LABEL.as_bytes()) && !it.starts_with(TERM_LABEL.as_bytes()))
    }
}

/// Returns the data directories that the backed-up cluster has ever had, each as its node and its incarnation ID.
pub fn incarnations(store: &Store) -> Result<BTreeSet<(NodeId, u64)>> {
    let first = store.get(CLUSTER)?.unwrap_or_default();
    let first = String::from_utf8_lossy(&first);
    let later = store.list(NODES)?;
    let names = first.lines().chain(later.iter().map(|(name, _)| name.as_str()));
    let parse = |name: &str| {
        let (node, incarnation) = name.split_once('-')?;
        let incarnation = u64::from_str_radix(incarnation, 16).ok()?;
        Some((node.parse().ok()?, incarnation))
    };
    Ok(names.filter_map(parse).collect())
}

/// Returns whether a claimed store can continue with this cluster's logs. It writes nothing.
pub fn is_own(store: &Store, own: &BTreeSet<(NodeId, u64)>, term: Term) -> Result<bool> {
    Ok(!incarnations(store)?.is_disjoint(own)
        && (Claim(store.read(CLUSTER)?).term() == term || !has_data(store)?)
        && store.get(crate::layout::DIVERGED)?.is_none())
}

/// Returns whether a store has objects of any group.
pub(crate) fn has_data(store: &Store) -> Result<bool> {
    for dir in store.dirs()? {
        if group_of(&dir).is_some() && !store.list(&dir)?.is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}
