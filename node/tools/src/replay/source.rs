//! Finds an event in a backup and reads its log, while a shadow replica verifies the recorded digests. If the event was
//! moved, its log is traced back through the earlier groups.
//!
//! A *segment* is the part of the log that is in one Raft group. A move ends one segment and begins the next: the first
//! has the move's number in `fenced_by`, and the second in `arrived_by`. The number 0 means no move.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context as _, bail, ensure};
use bytes::Bytes;
use onsale_backup::{Backup, Item, Store};
use onsale_map::{GroupId, Map, ROOT_GROUP, SaleEntry};
use serde::Serialize;

use super::formatting::{printable, short_list};
use super::log::{Extractor, Origin, SaleLog, Segment};
use super::shadow_replica::ShadowReplica;

pub struct Source {
    pub event: SaleEntry,
    /// The names of the partners that sell through each channel.
    pub channels: BTreeMap<u16, Vec<String>>,
    pub log: SaleLog,
    pub proof: Proof,
}

/// Evidence that the replay matches what the cluster computed.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Proof {
    pub commands: usize,
    /// The number of digests recorded since the event was created. The replay matched all of them.
    pub digests_equal: u64,
    /// The last digest in hexadecimal. It was taken after the log entry `last_digest_index`.
    pub last_digest: String,
    pub last_digest_index: u64,
    /// The number of commands after the last digest.
    pub commands_unchecked: usize,
    /// The sale's own final digest, according to the shadow replica.
    #[serde(skip)]
    pub sale_digest: u64,
}

pub fn read(from: &str, master_key: Option<&Path>, event: Option<u64>) -> anyhow::Result<Source> {
    let backup = match master_key {
        Some(path) => Backup::newest(&onsale_server::backup_keys::of_file(Store::at(from)?, path)?)?,
        None => Backup::open(from)?,
    };
    let map = backup.map()?;
    let event = choose(&map, event)?.clone();
    let id = event.sale_id;
    let assembled = assemble(&event, backup.groups(), |group| {
        let history = backup.history(group)?;
        let starts = history.starts();
        // Use the oldest starting point whose log continues to the newest one without a gap.
        let end = starts.last().map(|start| start.end);
        let start = starts.iter().find(|start| Some(start.end) == end);
        let start = start.with_context(|| format!("the backup has no starting point for group {group}"))?;
        let snapshot = backup.snapshot(group, start)?;
        let items = backup.items(group, start.first()..history.end())?;
        Ok((snapshot.map(|snapshot| snapshot.state), items))
    });
    let (log, proof) = assembled.with_context(|| format!("event {id} cannot be replayed"))?;
    let mut channels = BTreeMap::<u16, Vec<String>>::new();
    for partner in map.partners.values() {
        let names = channels.entry(partner.channel).or_default();
        names.push(printable(&partner.name));
    }
    Ok(Source { event, channels, log, proof })
}

fn choose(map: &Map, wanted: Option<u64>) -> anyhow::Result<&SaleEntry> {
    let only = map.sales.values().next().filter(|_| map.sales.len() == 1);
    if let Some(event) = wanted.map_or(only, |id| map.sales.get(&id)) {
        return Ok(event);
    }
    ensure!(!map.sales.is_empty(), "the backup contains no events");
    let events = map.sales.values().rev();
    let events = short_list(events.map(|it| format!("{} ({})", it.sale_id, printable(&it.name))));
    match wanted {
        Some(id) => bail!("the backup has no event {id}; it has {events}"),
        None => bail!("choose an event with --event: the backup has {events}"),
    }
}

/// Assembles an event's log from all its groups. `open` returns a group's initial snapshot, if any, and its log.
pub(crate) fn assemble<Items: Iterator<Item = anyhow::Result<Item>>>(
    event: &SaleEntry,
    groups: Vec<GroupId>,
    open: impl Fn(GroupId) -> anyhow::Result<(Option<Bytes>, Items)>,
) -> anyhow::Result<(SaleLog, Proof)> {
    let read = |group| open(group).and_then(|(snapshot, items)| read_group(event.sale_id, group, snapshot, items));
    let (mut segments, mut proof, replica) = read(event.group)?;
    let mut segment = segments.pop().context("the backup of its group does not have it yet")?;
    ensure!(segment.fenced_by == 0, "the backup ends while it is being moved: try again when the move has finished");
    ensure!(segment.digests > 0, "the backup has no digest to compare with yet: try again when the sale is idle");
    // A sale's digest carries over when it moves, so the last group's digests also cover the earlier segments.
    proof.commands_unchecked = segment.commands - segment.commands_checked;
    proof.sale_digest = replica.sale_digest(event.sale_id)?;
    drop(replica);
    let mut unread = groups.into_iter().filter(|it| ![ROOT_GROUP, event.group].contains(it));
    // Prepend segments until one begins with the unsold event. Read further groups only when a segment is missing.
    let mut lines = Vec::new();
    loop {
        proof.commands += segment.commands;
        proof.digests_equal += segment.digests;
        segment.lines.append(&mut lines);
        lines = segment.lines;
        match segment.origin {
            Origin::Unsold(start, layout) => {
                let log = SaleLog { start: *start, layout, lines };
                return Ok((log, proof));
            }
            Origin::Midway => bail!(
                "its on-sale had begun before the backup started, or continued after a gap \
                 in the backup. A snapshot does not record what buyers did."
            ),
            Origin::Move => {}
        }
        let move_id = segment.arrived_by;
        segment = loop {
            if let Some(at) = segments.iter().position(|it| it.fenced_by == move_id) {
                break segments.swap_remove(at);
            }
            let missing = "it was moved, and the backup does not have its history from the previous group";
            let (more_segments, ..) = read(unread.next().context(missing)?)?;
            segments.extend(more_segments);
        };
    }
}

/// Reads one group's log, and fails at the first recorded digest that the shadow replica does not match. The returned
/// proof contains only the last digest.
fn read_group(
    event: u64,
    group: GroupId,
    snapshot: Option<Bytes>,
    items: impl Iterator<Item = anyhow::Result<Item>>,
) -> anyhow::Result<(Vec<Segment>, Proof, ShadowReplica)> {
    let replica = ShadowReplica::start(group)?;
    let mut extractor = Extractor::new(event);
    if let Some(state) = snapshot {
        extractor.restore(state.clone())?;
        replica.restore(state)?;
    }
    let mut proof = Proof::default();
    for item in items {
        match item? {
            Item::Entry { entry, .. } => {
                extractor.add(entry.payload.clone())?;
                replica.deliver(entry)?;
            }
            Item::Digest { index, digest } => {
                let computed = replica.digest()?;
                ensure!(
                    computed == digest,
                    "the digests DIFFER after entry {index} of group {group}: the cluster \
                     recorded {digest:016x}, but the replay computed {computed:016x}"
                );
                if extractor.note_digest() {
                    (proof.last_digest, proof.last_digest_index) = (format!("{digest:016x}"), index);
                }
            }
        }
    }
    Ok((extractor.finish(), proof, replica))
}
