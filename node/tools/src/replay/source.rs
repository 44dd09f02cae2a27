//! Finds an event in a backup and reads its log, under the eyes of a witness.

use std::collections::BTreeMap;

use anyhow::{Context as _, bail, ensure};
use bytes::Bytes;
use cluster::map::{Map, SaleEntry};
use onsale::backup::{Backup, Item};
use serde::Serialize;

use super::log::{SaleLog, Sieve};
use super::witness::Witness;
use super::words::{listed, printable};

pub struct Source {
    pub event: SaleEntry,
    /// The names of the partners that sell through each channel.
    pub channels: BTreeMap<u16, Vec<String>>,
    pub log: SaleLog,
    pub proof: Proof,
}

/// How far the replay is known to be the night that the cluster had.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Proof {
    pub commands: usize,
    /// Digests that the cluster recorded since the event was made. The replay reached each of them.
    pub digests_equal: u64,
    /// The last of them, in hexadecimal, and the entry of the log that it stands behind.
    pub last_digest: String,
    pub last_digest_index: u64,
    /// Commands behind the last digest.
    pub commands_unchecked: usize,
    /// The sale's own digest at the end, as a replica has it.
    #[serde(skip)]
    pub sale_digest: u64,
}

pub fn read(from: &str, event: Option<u64>) -> anyhow::Result<Source> {
    let backup = Backup::open(from)?;
    let map = backup.map()?;
    let event = choose(&map, event)?.clone();
    let id = event.sale_id;
    let read = || {
        let history = backup.history(event.group)?;
        let start = history.starts().first().copied();
        let start = start.context("the backup has no beginning of its group")?;
        let snapshot = backup.snapshot(event.group, &start)?;
        let items = backup.items(event.group, start.first()..history.end())?;
        follow(&event, snapshot.map(|snapshot| snapshot.state), items)
    };
    let (log, proof) = read().with_context(|| format!("event {id} cannot be replayed"))?;
    let mut channels = BTreeMap::<u16, Vec<String>>::new();
    for partner in map.partners.values() {
        let names = channels.entry(partner.channel).or_default();
        names.push(printable(&partner.name));
    }
    Ok(Source {
        event,
        channels,
        log,
        proof,
    })
}

fn choose(map: &Map, wanted: Option<u64>) -> anyhow::Result<&SaleEntry> {
    let only = map.sales.values().next().filter(|_| map.sales.len() == 1);
    if let Some(event) = wanted.map_or(only, |id| map.sales.get(&id)) {
        return Ok(event);
    }
    ensure!(!map.sales.is_empty(), "the backup has no event");
    let events = map.sales.values().rev();
    let events = listed(events.map(|one| format!("{} ({})", one.sale_id, printable(&one.name))));
    match wanted {
        Some(id) => bail!("the backup has no event {id}; it has {events}"),
        None => bail!("name an event with --event: the backup has {events}"),
    }
}

/// Reads a group's log once, and fails at the first recorded digest that a replica does not reach.
pub fn follow(
    event: &SaleEntry,
    snapshot: Option<Bytes>,
    items: impl Iterator<Item = anyhow::Result<Item>>,
) -> anyhow::Result<(SaleLog, Proof)> {
    let witness = Witness::start(event.group)?;
    let mut sieve = Sieve::new(event.sale_id);
    if let Some(state) = snapshot {
        sieve.restore(state.clone())?;
        witness.restore(state)?;
    }
    let (mut proof, mut checked) = (Proof::default(), 0);
    for item in items {
        match item? {
            Item::Entry { entry, .. } => {
                sieve.add(entry.payload.clone())?;
                witness.deliver(entry)?;
            }
            Item::Digest { index, digest } => {
                let reached = witness.digest()?;
                ensure!(
                    reached == digest,
                    "the digests DIFFER behind entry {index} of group {}: the cluster recorded {digest:016x}, the replay \
                     reached {reached:016x}",
                    event.group
                );
                if let Some(commands) = sieve.commands() {
                    proof.digests_equal += 1;
                    (proof.last_digest, proof.last_digest_index) =
                        (format!("{digest:016x}"), index);
                    checked = commands;
                }
            }
        }
    }
    proof.commands = sieve.commands().unwrap_or(0);
    let log = sieve.finish()?;
    ensure!(
        proof.digests_equal > 0,
        "the backup has no digest yet to compare with: try again when the sale is at rest"
    );
    proof.commands_unchecked = proof.commands - checked;
    proof.sale_digest = witness.sale_digest(event.sale_id)?;
    Ok((log, proof))
}
