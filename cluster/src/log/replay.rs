//! Rebuilds each group's in-memory state from the frames that recovery reads.

use std::collections::BTreeMap;

use onsale_map::GroupId;

use super::codec::{GroupMeta, decode_entry, decode_meta, decode_vote, log_id};
use super::format::{COUNT_MAX, Kind};
use super::scan::Frame;
use super::state::{GroupState, Location, SegmentUse, lower_highest};
use super::{OpenError, corrupt};
use crate::types::LogId;

#[derive(Default)]
pub struct Replay {
    groups: BTreeMap<GroupId, ReplayedGroup>,
    /// Truncations that `trim` has yet to apply to earlier segments. `None` removes all of the group's entries.
    truncations: Vec<(GroupId, Option<LogId>)>,
}

#[derive(Default)]
struct ReplayedGroup {
    state: GroupState,
    /// Entries up to this index were in removed segments, so later frames must purge or truncate all of them.
    missing_up_to: Option<u64>,
}

impl Replay {
    /// Replays the batch at offset `from` of segment `number`. `highest` collects each group's highest index in the
    /// segment, and `is_oldest` says that no earlier segment exists.
    pub fn apply_batch(
        &mut self,
        number: u64,
        from: u64,
        frames: &[Frame],
        highest: &mut BTreeMap<GroupId, u64>,
        is_oldest: bool,
    ) -> Result<(), OpenError> {
        let to_error = |reason| corrupt(number, from, reason);
        let begins_segment = from == super::format::SECTOR as u64;
        let mut frames = frames.iter();
        if begins_segment {
            self.apply_checkpoint(&mut frames, is_oldest).map_err(to_error)?;
        }
        for frame in frames {
            self.apply_frame(number, frame, highest).map_err(to_error)?;
        }
        Ok(())
    }

    /// Reads the metadata of all groups with which each segment begins. The oldest segment's is the initial state, and
    /// later ones must match what has been replayed.
    fn apply_checkpoint(
        &mut self,
        frames: &mut std::slice::Iter<'_, Frame>,
        is_oldest: bool,
    ) -> Result<(), &'static str> {
        let Some(head) = frames.next().filter(|f| f.header.kind == Kind::Checkpoint) else {
            return Err("the segment does not begin with a checkpoint");
        };
        let mut checkpoint: BTreeMap<GroupId, GroupMeta> = BTreeMap::new();
        // A checkpoint frame stores the number of groups in its `index` field.
        for _ in 0..head.header.index {
            let frame = frames.next().filter(|f| f.header.kind == Kind::GroupState);
            let frame = frame.ok_or("the checkpoint is not complete")?;
            let meta = decode_meta(&frame.body).ok_or("a group state cannot be read")?;
            checkpoint.insert(frame.header.group, meta);
        }
        if is_oldest {
            for (group, meta) in checkpoint {
                let first_live = meta.purged.map_or(0, |purged| purged.index + 1);
                let last = meta.last.map(|last| last.index);
                let replayed = ReplayedGroup {
                    state: GroupState::new(meta),
                    missing_up_to: last.filter(|last| *last >= first_live),
                };
                self.groups.insert(group, replayed);
            }
            return Ok(());
        }
        let replayed = self.groups.iter();
        let is_consistent = replayed.map(|(group, replayed)| (*group, replayed.state.meta)).eq(checkpoint);
        is_consistent.then_some(()).ok_or("the checkpoint contradicts earlier segments")
    }

    fn apply_frame(
        &mut self,
        number: u64,
        frame: &Frame,
        highest: &mut BTreeMap<GroupId, u64>,
    ) -> Result<(), &'static str> {
        let header = frame.header;
        let group = header.group;
        if header.index > COUNT_MAX {
            return Err("an index is out of range");
        }
        let id = log_id(header.term, header.index);
        let replayed = self.groups.entry(group).or_default();
        let state = &mut replayed.state;
        match header.kind {
            Kind::Application | Kind::Blank | Kind::Membership => {
                decode_entry(header.kind, header.term, header.index, frame.body.clone())
                    .ok_or("an entry cannot be read")?;
                let location = Location { segment: number, offset: frame.offset, len: header.len };
                state.push_slot(id, header.len, 0, Some(location)).ok_or("an entry is out of order")?;
                let highest = highest.entry(group).or_insert(id.index);
                *highest = id.index.max(*highest);
            }
            Kind::Vote => {
                let vote = decode_vote(header.term, &frame.body).ok_or("a vote cannot be read")?;
                state.meta.vote = Some(vote);
            }
            Kind::TruncateAfter | Kind::TruncateAll => {
                let after = (header.kind == Kind::TruncateAfter).then_some(id);
                state.truncate_after(after);
                let last_index = state.meta.last.map(|last| last.index);
                replayed.missing_up_to = replayed.missing_up_to.min(last_index);
                lower_highest(highest, group, after);
                self.truncations.push((group, after));
            }
            Kind::Purge => {
                state.purge(id);
            }
            Kind::Committed => state.meta.committed = Some(id),
            Kind::Forget => {
                self.groups.remove(&group);
                highest.remove(&group);
                self.truncations.push((group, None));
            }
            Kind::Checkpoint | Kind::GroupState => {
                return Err("a checkpoint appears in the middle of a segment");
            }
        }
        Ok(())
    }

    /// Applies the newest segment's truncations to earlier segments, so that removed entries do not pin them.
    pub fn trim(&mut self, used: &mut BTreeMap<u64, SegmentUse>) {
        let Some((&newest, _)) = used.last_key_value() else {
            return;
        };
        for (group, after) in self.truncations.drain(..) {
            for (_, used) in used.range_mut(..newest) {
                lower_highest(&mut used.highest, group, after);
            }
        }
    }

    /// Checks, after the last frame, that no group is missing a live entry.
    pub fn finish(&self, number: u64, offset: u64) -> Result<(), OpenError> {
        for replayed in self.groups.values() {
            let purged = replayed.state.meta.purged.map(|purged| purged.index);
            if replayed.missing_up_to > purged {
                let reason = "entries of removed segments are missing";
                return Err(corrupt(number, offset, reason));
            }
        }
        Ok(())
    }

    pub fn groups(self) -> BTreeMap<GroupId, GroupState> {
        let groups = self.groups.into_iter();
        groups.map(|(group, replayed)| (group, replayed.state)).collect()
    }
}
