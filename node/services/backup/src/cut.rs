//! Replays a backup into a [`RestoreState`]: the cluster's state at the restore point and at the end of the backup.
//!
//! Each log is cut before its first entry with a later timestamp. A cause in one group is committed before its effect
//! in another is timestamped, so the cut has no effect without its cause, provided that the clocks agree.
//!
//! A *start* is a position from which a group can be replayed: a snapshot, or the beginning of its log. Its `span` is
//! the range of restore points that such a replay reaches.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use anyhow::{Context as _, Result};
use onsale_actors::codec::command::Scratch;
use onsale_actors::codec::record::{self, Records};
use onsale_actors::codec::snapshot;
use onsale_cluster::machine::Committed;
use onsale_core::ids::{HoldId, SaleId};
use onsale_core::price::PurchaseOptions;
use onsale_domain::Sale;
use onsale_domain::command::{Command, CommandKind, Service};
use onsale_log::v1 as log;
use onsale_log::v1::map_change::Change;
use onsale_map::{GroupId, Map, ROOT_GROUP, RootAuditLog, SaleState};
use prost::Message as _;

use crate::entries::stamp_ms;
use crate::playback::Playback;
use crate::read_ahead::ReadAhead;
use crate::{Backup, ReplayStart, format_time};

pub type Groups = BTreeMap<GroupId, log::GroupSnapshot>;

#[derive(Default)]
pub struct RestoreState {
    pub map: Map,
    pub audit: RootAuditLog,
    pub groups: Groups,
    /// The `later_` fields are the state at the end of the backup.
    pub later_map: Map,
    pub later_audit: RootAuditLog,
    pub later_groups: Groups,
    /// The events that are restored with their last settings instead of those at the restore point.
    pub adopted: BTreeSet<SaleId>,
    /// The events that the restore keeps off sale.
    pub stopped: BTreeSet<SaleId>,
    /// Whether events with later orders are paused until those are reinstated.
    pub awaits_reinstatement: bool,
    /// Whether the restore reinstates them itself.
    pub reinstates: bool,
    /// The sections that the restore then cancels again, by event.
    pub cancelled_sections: BTreeMap<SaleId, Vec<u16>>,
    /// The term of the last forced takeover in the restored map.
    pub takeover_term: u64,
    pub facts: LogFacts,
    /// The number of state digests that the replay verified.
    pub digests: u64,
}

/// Facts that the replay collects because the resulting states do not show them.
#[derive(Default)]
pub struct LogFacts {
    /// The promo codes, membership classes and trips with which holds were requested, by event and hold.
    pub options: BTreeMap<(SaleId, HoldId), PurchaseOptions>,
    /// The personal data that is erased by entries after a missing object, by event. No state includes those entries.
    pub erased: BTreeMap<SaleId, BTreeSet<u32>>,
    /// The commands in such entries that withdraw or erase consents, by organiser.
    pub withdrawals: BTreeMap<SaleId, Vec<Service>>,
    /// The keys that such entries revoke.
    pub revoked: BTreeSet<String>,
    /// The feature flag changes in such entries.
    pub flags: Vec<log::PutRelease>,
    /// The events that such entries unpublish.
    pub drafts: BTreeSet<SaleId>,
    /// The groups whose last changes are unknown, because an object is missing.
    pub incomplete: BTreeSet<GroupId>,
    /// The events whose last time is beyond `horizon_ms`.
    pub future_dated: BTreeSet<SaleId>,
    /// The events in which retention erased something after the restore point.
    pub expired: BTreeSet<SaleId>,
    /// The ranges of real time that the log's clock jumped over. While the cluster's time is unconfirmed, that clock is
    /// *provisional* and runs behind; confirming the time makes it jump. The key is the log time at which it became
    /// provisional.
    skipped: BTreeMap<u64, Range<u64>>,
}

/// Returns the latest timestamp that a correct clock can have written, allowing five minutes of skew.
pub(crate) fn horizon_ms() -> u64 {
    crate::now_ms() + 300_000
}

impl RestoreState {
    /// Replays all groups. The backup must cover `at_ms`.
    pub async fn at(backup: &Backup, at_ms: u64) -> Result<RestoreState> {
        let mut state = RestoreState::default();
        for group in backup.groups() {
            state.replay_group(backup, group, at_ms).await?;
            state.facts.read_unreachable(backup, group)?;
        }
        Ok(state)
    }

    /// Replays every group to the end of its log. The logs end at different times: see `converge`.
    pub async fn latest(backup: &Backup) -> Result<RestoreState> {
        let mut state = RestoreState::default();
        for group in backup.groups() {
            let start = backup.history(group)?.starts().pop();
            let start = start.with_context(|| format!("the backup has no data for group {group} yet"))?;
            let mut playback = Playback::begin(backup, group, &start).await?;
            playback.play_to_end().await?;
            state.digests += playback.digests;
            state.facts.record_future_clocks(&playback).await?;
            if group == ROOT_GROUP {
                (state.map, state.audit) = playback.root.state();
            } else {
                state.groups.insert(group, playback.sales().await?);
            }
        }
        (state.later_map, state.later_groups) = (state.map.clone(), state.groups.clone());
        Ok(state)
    }

    /// Finds the moved sales that one group's log shows leaving, but the other's does not yet show arriving. They would
    /// otherwise count as deleted. Their last state is taken from `complete_ms`, which all groups cover.
    pub(crate) async fn find_moved(&mut self, backup: &Backup, complete_ms: u64) -> Result<()> {
        let entries = self.later_map.actors().filter(|entry| entry.state != SaleState::Reserved);
        let mut missing: BTreeSet<u64> = entries.map(|entry| entry.sale_id).collect();
        for state in self.later_groups.values() {
            let deleted = state.retired.iter().map(|sale| sale.sale_id);
            for event in state.sales.iter().map(|sale| sale.sale_id).chain(deleted) {
                missing.remove(&event);
            }
        }
        if missing.is_empty() || !backup.spans().iter().any(|span| span.contains(complete_ms)) {
            return Ok(());
        }
        for (group, mut state) in RestoreState::at(backup, complete_ms).await?.groups {
            state.sales.retain(|sale| missing.contains(&sale.sale_id));
            state.moved.retain(|sale| missing.contains(&sale.sale_id));
            let later = self.later_groups.entry(group).or_default();
            later.sales.extend(state.sales);
            later.moved.extend(state.moved);
        }
        Ok(())
    }

    /// Replays one group to `at_ms` and then to the end of its log, and stores both states.
    async fn replay_group(&mut self, backup: &Backup, group: GroupId, at_ms: u64) -> Result<()> {
        let starts = backup.history(group)?.starts();
        let start = starts.iter().rfind(|start| start.span.is_some_and(|span| span.contains(at_ms)));
        let start =
            start.with_context(|| format!("the backup of group {group} does not cover {}", format_time(at_ms)))?;
        // An entry cannot be newer than its copy in the backup, regardless of its own timestamp.
        let is_later = move |entry: &Committed, written_ms| written_ms > at_ms && stamp_ms(entry) > at_ms;
        self.replay_both_states(backup, group, start, is_later).await
    }

    /// Replays one group to the entry `index` and then to the end of its log, and stores both states.
    pub(crate) async fn replay_from_index(&mut self, backup: &Backup, group: GroupId, index: u64) -> Result<()> {
        let history = backup.history(group)?;
        let starts = history.starts();
        let start = starts.iter().rfind(|it| it.first() <= index + 1);
        if start.is_none() || history.describe_hole(group).is_some() {
            self.facts.incomplete.insert(group);
        }
        let start = start.or(starts.first()).with_context(|| format!("the backup has no data for group {group}"))?;
        self.replay_both_states(backup, group, start, move |entry: &Committed, _| entry.index > index).await?;
        self.facts.read_facts_from(backup, group, index + 1)
    }

    async fn replay_both_states(
        &mut self,
        backup: &Backup,
        group: GroupId,
        start: &ReplayStart,
        is_later: impl Fn(&Committed, u64) -> bool,
    ) -> Result<()> {
        let starts = backup.history(group)?.starts();
        let mut playback = Playback::begin(backup, group, start).await?;
        let facts = &mut self.facts;
        let mut has_more = playback.play(is_later, |entry| facts.observe(entry)).await?;
        if group == ROOT_GROUP {
            (self.map, self.audit) = playback.root.state();
        } else {
            self.groups.insert(group, playback.sales().await?);
        }

        // Continue to the end of the backup. The counts of expired personal data, before and after, show in which
        // events retention erased something meanwhile.
        let expired = |sale: &Sale| sale.vault().header().expired;
        let before = BTreeSet::from_iter(playback.read(None, expired).await?);
        // Jump to the newest snapshot, and only scan the entries in between for facts.
        if let Some(newest) = starts.last().filter(|newest| *newest != start) {
            self.digests += playback.digests;
            let skipped = playback.index + 1..newest.first();
            each_entry(backup, group, skipped, |entry| {
                facts.observe(entry);
                Ok(())
            })?;
            (playback, has_more) = (Playback::begin(backup, group, newest).await?, true);
        }
        playback.play(|_, _| false, |entry| facts.observe(entry)).await?;
        self.digests += playback.digests;
        facts.record_future_clocks(&playback).await?;
        for (event, count) in playback.read(None, expired).await? {
            if count > 0 && !before.contains(&(event, count)) {
                facts.expired.insert(event);
            }
        }
        if group == ROOT_GROUP {
            (self.later_map, self.later_audit) = playback.root.state();
        } else if has_more {
            self.later_groups.insert(group, playback.sales().await?);
        } else {
            self.later_groups.insert(group, self.groups[&group].clone());
        }
        Ok(())
    }
}

impl LogFacts {
    /// Converts a real time that the log's clock jumped over into the provisional time that the clock showed then.
    pub(crate) fn provisional_ms(&self, at_ms: u64) -> Option<u64> {
        let (since_ms, gap) = self.skipped.iter().find(|(_, gap)| gap.contains(&at_ms) && gap.end <= horizon_ms())?;
        // The clock was behind by the length of the jump. If it jumped from 100 to 130, it showed 90 at the real time
        // 120. The result is never earlier than the start of the provisional period.
        Some(gap.start.saturating_sub(gap.end - at_ms).max(*since_ms))
    }

    async fn record_future_clocks(&mut self, playback: &Playback) -> Result<()> {
        for (event, at_ms) in playback.read(None, Sale::now_ms).await? {
            self.future_dated.extend((at_ms > horizon_ms()).then_some(event));
        }
        Ok(())
    }

    /// Collects the clock jumps and the holds' purchase options from a log entry.
    fn observe(&mut self, entry: &Committed) {
        if entry.group == ROOT_GROUP {
            return;
        }
        let mut scratch = Scratch::default();
        each_record(&entry.payload, |event, bytes| {
            if record::kind_number(bytes) == CommandKind::SkipGap as u8
                && let Some(Service::SkipGap { since_ms, to_ms }) = decode_service(bytes, &mut scratch)
            {
                // The jump starts at the time of this event's first part. Later parts may already have the confirmed
                // time.
                let parts = log::Entry::decode(entry.payload.clone()).unwrap_or_default().parts;
                if let Some(part) = parts.iter().find(|part| part.sale_id == event.0) {
                    self.skipped.insert(since_ms, part.at_ms..to_ms);
                }
            }
            // A record with purchase options declares a minimum log level, so the others need not be decoded.
            if record::split(bytes).is_some_and(|(header, _)| header.body_level > 0)
                && let Ok(request) = record::decode(bytes, &mut scratch)
                && let Command::PlaceHold(hold) = request.command
                && let Some(options) = hold.options
                && (!options.codes.is_empty() || !options.member.is_empty() || options.trip.is_some())
            {
                self.options.insert((event, hold.hold), options.clone());
            }
            if record::kind_number(bytes) == CommandKind::HoldAtCounter as u8
                && let Some(Service::HoldAtCounter { hold, cart }) = decode_service(bytes, &mut scratch)
            {
                for hold in cart.replaces.into_iter().chain([hold]) {
                    self.options.insert((event, hold), cart.options.clone());
                }
            }
            if record::kind_number(bytes) == CommandKind::ChangeHold as u8
                && let Ok(request) = record::decode(bytes, &mut scratch)
                && let Command::ChangeHold(change) = request.command
                // A change without lines leaves the recorded options as they are.
                && let Some(options) = change.options.filter(|_| !change.lines.is_empty())
            {
                self.options.insert((event, change.hold), options.clone());
            }
        });
    }

    /// Reads the erasures, withdrawals, revocations, drafts and feature flags in chunks that no replay reaches.
    fn read_unreachable(&mut self, backup: &Backup, group: GroupId) -> Result<()> {
        let history = backup.history(group)?;
        self.incomplete.extend(history.describe_hole(group).map(|_| group));
        self.read_facts_from(backup, group, history.starts().last().map_or(0, |start| start.end))
    }

    /// Reads those changes in all entries from the index `first` on, without replaying them.
    fn read_facts_from(&mut self, backup: &Backup, group: GroupId, first: u64) -> Result<()> {
        let mut scratch = Scratch::default();
        each_entry(backup, group, first..u64::MAX, |entry| {
            if entry.index < first {
                return Ok(());
            }
            if group == ROOT_GROUP {
                let changes = log::MapEntry::decode(entry.payload.clone())?.changes;
                changes.into_iter().filter_map(|it| it.change).for_each(|change| self.add_map_change(change));
                return Ok(());
            }
            each_record(&entry.payload, |event, bytes| {
                if let Some(CommandKind::EraseEnvelopes | CommandKind::EraseConsents | CommandKind::WithdrawConsents) =
                    CommandKind::from_number(record::kind_number(bytes))
                    && let Some(service) = decode_service(bytes, &mut scratch)
                {
                    match service {
                        Service::EraseEnvelopes { numbers } => self.erased.entry(event).or_default().extend(numbers),
                        other => self.withdrawals.entry(event).or_default().push(other),
                    }
                }
            });
            Ok(())
        })
    }

    fn add_map_change(&mut self, change: Change) {
        match change {
            Change::RevokeKey(revoke) => {
                self.revoked.insert(revoke.key_id);
            }
            // Revoke a replaced key, so that the restore does not bring back its old password or roles.
            Change::ReplaceKey(replace) => {
                let before = replace.before.unwrap_or_default();
                let after = replace.after.filter(|after| !onsale_map::differs_only_by_attempts(&before, after));
                self.revoked.extend(after.map(|key| key.key_id));
            }
            Change::PutRelease(put) => self.flags.push(put),
            Change::PutListing(put) if put.is_draft => {
                self.drafts.insert(SaleId(put.sale_id));
            }
            _ => {}
        }
    }
}

/// Visits the entries of all chunks that overlap a range of indexes, without replaying them and across holes.
pub(crate) fn each_entry(
    backup: &Backup,
    group: GroupId,
    range: Range<u64>,
    mut visit: impl FnMut(&Committed) -> Result<()>,
) -> Result<()> {
    let mut chunks = backup.history(group)?.outer_chunks();
    chunks.retain(|(chunk, _)| chunk.last >= range.start && chunk.first < range.end);
    for (_, chunk) in ReadAhead::new(&backup.store, group, chunks) {
        for entry in chunk?.entries {
            visit(&Committed { group, term: entry.term, index: entry.index, payload: entry.payload })?;
        }
    }
    Ok(())
}

/// Visits each command record of an entry, with its event ID.
fn each_record(payload: &bytes::Bytes, mut visit: impl FnMut(SaleId, &[u8])) {
    let entry = log::Entry::decode(payload.clone()).unwrap_or_default();
    for part in entry.parts {
        if let Some(log::part::Body::Commands(commands)) = &part.body {
            Records::new(&commands.records).for_each(|bytes| visit(SaleId(part.sale_id), bytes));
        }
    }
}

pub(crate) fn decode_service(bytes: &[u8], scratch: &mut Scratch) -> Option<Service> {
    match record::decode(bytes, scratch).ok()?.command {
        Command::Service(service) => Some(*service),
        _ => None,
    }
}

/// Returns the sales and organisers of all groups. One that is being moved appears twice.
pub(crate) fn all_sales(groups: &Groups) -> impl Iterator<Item = &log::SaleSnapshot> {
    groups.values().flat_map(|group| &group.sales)
}

pub(crate) fn newest_copy(groups: &Groups, id: SaleId) -> Option<&log::SaleSnapshot> {
    all_sales(groups).filter(|it| it.sale_id == id.0).max_by_key(|it| it.applied_index)
}

/// Decodes a stored sale. A frozen sale gets its state from before the command that broke it.
pub fn unpack(stored: &log::SaleSnapshot) -> Result<Sale> {
    let sale = snapshot::read(stored.contents.as_ref(), &stored.chapters);
    let mut sale = sale.with_context(|| format!("event {}", stored.sale_id))?;
    let (mut scratch, mut changes) = (Scratch::default(), Vec::new());
    for entry in stored.frozen.iter().flat_map(|frozen| &frozen.journal) {
        for bytes in Records::new(&entry.records) {
            let Ok(request) = record::decode(bytes, &mut scratch) else {
                continue;
            };
            changes.clear();
            let apply = || match record::principal(bytes) {
                [] => sale.apply(entry.at_ms, &request, &mut changes),
                principal => sale.apply_audited(entry.at_ms, &request, principal, &mut changes),
            };
            // A command that panicked in the cluster fails here in the same way, with the same effect on the state.
            let _ = std::panic::catch_unwind(std::panic::AssertUnwindSafe(apply));
        }
    }
    Ok(sale)
}

/// Puts the holds in the order in which they expire.
pub(crate) fn sort_holds(state: &mut onsale_domain::sale::state::SaleState) {
    state.holds.sort_by_key(|hold| (hold.deadline_ms, hold.id));
}
