//! Finds an event in a backup and reads its log, under the eyes of a witness. A moved event is followed back from group to group.

use std::collections::BTreeMap;

use anyhow::{Context as _, bail, ensure};
use bytes::Bytes;
use cluster::map::{Map, SaleEntry};
use cluster::types::{GroupId, ROOT_GROUP};
use onsale_backup::{Backup, Item};
use serde::Serialize;

use super::log::{Origin, SaleLog, Sieve, Stay};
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
    let followed = follow(&event, backup.groups(), |group| {
        let history = backup.history(group)?;
        let starts = history.starts();
        // The oldest that no hole parts from the newest.
        let end = starts.last().map(|start| start.end);
        let start = starts.iter().find(|start| Some(start.end) == end);
        let start =
            start.with_context(|| format!("the backup has no starting point for group {group}"))?;
        let snapshot = backup.snapshot(group, start)?;
        let items = backup.items(group, start.first()..history.end())?;
        Ok((snapshot.map(|snapshot| snapshot.state), items))
    });
    let (log, proof) = followed.with_context(|| format!("event {id} cannot be replayed"))?;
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
    ensure!(!map.sales.is_empty(), "the backup contains no events");
    let events = map.sales.values().rev();
    let events = listed(events.map(|one| format!("{} ({})", one.sale_id, printable(&one.name))));
    match wanted {
        Some(id) => bail!("the backup has no event {id}; it has {events}"),
        None => bail!("choose an event with --event: the backup has {events}"),
    }
}

/// Puts an event's log together. `open` returns the snapshot with which a group's log begins, if any, and that log.
pub fn follow<Items: Iterator<Item = anyhow::Result<Item>>>(
    event: &SaleEntry,
    groups: Vec<GroupId>,
    open: impl Fn(GroupId) -> anyhow::Result<(Option<Bytes>, Items)>,
) -> anyhow::Result<(SaleLog, Proof)> {
    let read = |group| read_group(event.sale_id, group, open(group)?);
    let (mut stays, mut proof, witness) = read(event.group)?;
    let mut stay = stays
        .pop()
        .context("the backup of its group does not have it yet")?;
    ensure!(
        stay.fenced_by == 0,
        "the backup ends while it is being moved: try again when the move has finished"
    );
    ensure!(
        stay.digests > 0,
        "the backup has no digest to compare with yet: try again when the sale is idle"
    );
    // A sale's digest runs on through its moves, so the last group's digests cover the earlier stays.
    proof.commands_unchecked = stay.commands - stay.commands_checked;
    proof.sale_digest = witness.sale_digest(event.sale_id)?;
    drop(witness);
    let mut unread = groups
        .into_iter()
        .filter(|it| ![ROOT_GROUP, event.group].contains(it));
    let mut lines = Vec::new();
    loop {
        proof.commands += stay.commands;
        proof.digests_equal += stay.digests;
        stay.lines.append(&mut lines);
        lines = stay.lines;
        match stay.origin {
            Origin::Unsold(start, layout) => {
                let start = *start;
                return Ok((
                    SaleLog {
                        start,
                        layout,
                        lines,
                    },
                    proof,
                ));
            }
            Origin::Midway => bail!(
                "its on-sale had begun before the backup started, or continued after a gap \
                 in the backup. A snapshot does not record what buyers did."
            ),
            Origin::Move => {}
        }
        let by = stay.came_by;
        stay = loop {
            if let Some(at) = stays.iter().position(|earlier| earlier.fenced_by == by) {
                break stays.swap_remove(at);
            }
            let gone =
                "it was moved, and the backup does not have its history from the previous group";
            stays.extend(read(unread.next().context(gone)?)?.0);
        };
    }
}

/// Reads a group's log once, and fails at the first recorded digest that a replica does not reach. The proof has only the last
/// digest.
fn read_group(
    event: u64,
    group: GroupId,
    (snapshot, items): (Option<Bytes>, impl Iterator<Item = anyhow::Result<Item>>),
) -> anyhow::Result<(Vec<Stay>, Proof, Witness)> {
    let witness = Witness::start(group)?;
    let mut sieve = Sieve::new(event);
    if let Some(state) = snapshot {
        sieve.restore(state.clone())?;
        witness.restore(state)?;
    }
    let mut proof = Proof::default();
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
                    "the digests DIFFER after entry {index} of group {group}: the cluster \
                     recorded {digest:016x}, but the replay computed {reached:016x}"
                );
                if sieve.note_digest() {
                    (proof.last_digest, proof.last_digest_index) =
                        (format!("{digest:016x}"), index);
                }
            }
        }
    }
    Ok((sieve.finish(), proof, witness))
}
