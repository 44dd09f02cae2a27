//! Tracks which group owns a sale, and the progress of its latest move between groups. This record is authoritative,
//! and both groups follow it. It is stored as `pb::Stay`.

use std::collections::BTreeMap;

use onsale_log::peer::v1::{Inventory, ListedSale};
use onsale_log::v1 as pb;

use super::{Map, MapRejection, SaleState};
use crate::{GroupId, level};

/// The low bits of a sale's log index are its position in the group's log. The high bits are the number of the move
/// that brought it to that group, so the index never decreases.
const INDEX_BITS: u32 = 42;

/// The limit on moves of one sale. It keeps the log index below 2^53, which JSON represents exactly.
pub const MOVES_MAX: u32 = (1 << (53 - INDEX_BITS)) - 1;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Assignment {
    pub group: GroupId,
    /// The number of the move that brought the sale to `group`, or 0 if it was created there.
    pub came_by: u32,
    /// The number of moves started, which is also the number of the latest one.
    pub moves: u32,
    /// The latest move, until both groups have cleaned up after it.
    pub moving: Option<Move>,
    /// The groups that once held a copy, each with the log index up to which its log and snapshots must be removed to
    /// erase that copy.
    pub traces: BTreeMap<GroupId, u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Move {
    pub from: GroupId,
    pub to: GroupId,
    pub stage: MoveStage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MoveStage {
    Copying,
    Committed,
    Undone,
}

/// Converts an index in a group's log into the index that a sale reports after it arrived by move `move_number`.
pub fn sale_index(move_number: u32, group_index: u64) -> u64 {
    (u64::from(move_number) << INDEX_BITS) + group_index
}

/// Returns the index in the group's log that a [`sale_index`] contains.
#[inline]
pub fn index_in_group(sale_index: u64) -> u64 {
    sale_index % (1 << INDEX_BITS)
}

impl Assignment {
    /// The inverse of [`sale_index`]. Returns `None` if the index belongs to another assignment.
    pub fn group_index(&self, sale_index: u64) -> Option<u64> {
        let is_own = sale_index >> INDEX_BITS == u64::from(self.came_by);
        is_own.then_some(index_in_group(sale_index))
    }

    /// Returns a compare-and-swap change that replaces this assignment with `next`.
    pub fn change_to(&self, sale_id: u64, next: &Assignment) -> pb::map_change::Change {
        pb::map_change::Change::MoveSale(pb::MoveSale {
            sale_id,
            expected: Some(self.to_proto()),
            next: Some(next.to_proto()),
        })
    }

    pub(super) fn to_proto(&self) -> pb::Stay {
        let Assignment { group, came_by, moves, moving, traces } = self;
        let moving = moving.map(|Move { from, to, stage }| pb::Move {
            from_group_id: from,
            to_group_id: to,
            stage: match stage {
                MoveStage::Copying => pb::MoveStage::Copying,
                MoveStage::Committed => pb::MoveStage::Committed,
                MoveStage::Undone => pb::MoveStage::Undone,
            } as i32,
        });
        let traces = traces.iter().map(|(group, index)| pb::MoveTrace { group_id: *group, erased_index: *index });
        pb::Stay { group_id: *group, came_by: *came_by, moves: *moves, moving, traces: traces.collect() }
    }

    fn from_proto(stored: Option<&pb::Stay>) -> Result<Assignment, MapRejection> {
        let pb::Stay { group_id, came_by, moves, moving, traces } = stored.ok_or(MapRejection::BadValue)?;
        let moving = moving.map(|moving| {
            Ok(Move {
                from: moving.from_group_id,
                to: moving.to_group_id,
                stage: match moving.stage() {
                    pb::MoveStage::Copying => MoveStage::Copying,
                    pb::MoveStage::Committed => MoveStage::Committed,
                    pb::MoveStage::Undone => MoveStage::Undone,
                    pb::MoveStage::Unspecified => return Err(MapRejection::BadValue),
                },
            })
        });
        let traces = traces.iter().map(|it| (it.group_id, it.erased_index));
        Ok(Assignment {
            group: *group_id,
            came_by: *came_by,
            moves: *moves,
            moving: moving.transpose()?,
            traces: traces.collect(),
        })
    }

    /// Returns whether the move numbers are in range, and the group matches the stage of the move.
    fn is_valid(&self) -> bool {
        let matches_stage = self.moving.is_none_or(|Move { from, to, stage }| {
            // The sale belongs to the target, and counts as brought by the latest move, exactly if that move is
            // committed.
            let is_committed = stage == MoveStage::Committed;
            from != to
                && self.group == if is_committed { to } else { from }
                && is_committed == (self.came_by == self.moves)
        });
        matches_stage && self.came_by <= self.moves && (1..=MOVES_MAX).contains(&self.moves)
    }
}

impl Map {
    /// Returns a sale's assignment, even if it was never moved.
    pub fn assignment(&self, sale_id: u64) -> Option<Assignment> {
        let group = self.actor(sale_id)?.group;
        let initial = || Assignment { group, ..Assignment::default() };
        Some(self.assignments.get(&sale_id).cloned().unwrap_or_else(initial))
    }

    /// Returns the fully created sales, with the progress of their moves.
    pub fn inventory(&self) -> Inventory {
        let sales = self.actors();
        let finished = sales.filter(|sale| sale.state != SaleState::Reserved);
        let listed = finished.filter_map(|sale| {
            let current = self.assignment(sale.sale_id)?;
            let is_undecided = current.moving.is_some_and(|it| it.stage == MoveStage::Copying);
            Some(ListedSale {
                sale_id: sale.sale_id,
                group_id: current.group,
                came_by: current.came_by,
                // The number of the last move that was committed or undone.
                decided: current.moves - u32::from(is_undecided),
            })
        });
        Inventory { sales: Vec::new(), listed: listed.collect() }
    }

    /// Applies a compare-and-swap. `EpochMoved` means that the assignment has changed since the proposer read it.
    pub(super) fn move_sale(&mut self, change: &pb::MoveSale) -> Result<(), MapRejection> {
        let stored = self.assignment(change.sale_id).ok_or(MapRejection::UnknownSale)?;
        if Assignment::from_proto(change.expected.as_ref())? != stored {
            return Err(MapRejection::EpochMoved);
        }
        self.put_assignment(change)
    }

    pub(super) fn put_assignment(&mut self, change: &pb::MoveSale) -> Result<(), MapRejection> {
        let next = Assignment::from_proto(change.next.as_ref())?;
        let stored = self.assignment(change.sale_id).ok_or(MapRejection::UnknownSale)?;
        if self.log_level() < level::MOVES || !next.is_valid() || next.moves < stored.moves {
            return Err(MapRejection::BadValue);
        }
        let mut groups = next.moving.iter().map(|it| it.to).chain([next.group]);
        if !groups.all(|group| self.groups.contains_key(&group)) {
            return Err(MapRejection::UnknownGroup);
        }
        let sale = self.actor_mut(change.sale_id);
        let sale = sale.filter(|sale| sale.state != SaleState::Reserved);
        sale.ok_or(MapRejection::BadSaleState)?.group = next.group;
        self.assignments.insert(change.sale_id, next);
        Ok(())
    }
}
