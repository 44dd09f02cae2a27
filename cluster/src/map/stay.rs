//! Which group has a sale that has been moved, and where its last move stands. The groups follow what stands here.

use std::collections::BTreeMap;

use proto::cluster::v1::{Inventory, ListedSale};
use proto::log::v1 as pb;

use super::{Map, MapRejection, SaleState};
use crate::level::{self, Level};
use crate::types::GroupId;

/// The log level from which on sales can be moved.
pub const MOVES_LEVEL: Level = level::MOVES;

/// The low bits of a sale's log index: its place in its group's log. Above them stands the move that brought the sale
/// to that group, so that the index never goes back.
const INDEX_BITS: u32 = 42;

/// The most moves of one sale: its log index stays below 2^53, which JSON carries.
pub const MOVES_MAX: u32 = (1 << (53 - INDEX_BITS)) - 1;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stay {
    pub group: GroupId,
    /// The number of the move that brought the sale to its group; 0: it was created there.
    pub came_by: u32,
    /// The moves that were begun, which is the number of the last.
    pub moves: u32,
    /// The last move, until both groups have tidied up after it.
    pub moving: Option<Move>,
    /// The groups that had a copy, each with the index up to which files have to be scrubbed to be rid of it.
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

/// Returns the log index that a sale reports for an entry of the group to which a move has brought it.
pub fn sale_index(came_by: u32, group_index: u64) -> u64 {
    (u64::from(came_by) << INDEX_BITS) + group_index
}

impl Stay {
    /// Returns the place in the group's log of an index that the sale has reported; `None`: it is of another stay.
    pub fn group_index(&self, sale_index: u64) -> Option<u64> {
        let is_own = sale_index >> INDEX_BITS == u64::from(self.came_by);
        is_own.then_some(sale_index % (1 << INDEX_BITS))
    }

    /// Returns the change that replaces this stay, unless another has done so before.
    pub fn replace(&self, sale_id: u64, next: &Stay) -> pb::map_change::Change {
        pb::map_change::Change::MoveSale(pb::MoveSale {
            sale_id,
            expected: Some(self.write()),
            next: Some(next.write()),
        })
    }

    pub(super) fn write(&self) -> pb::Stay {
        let Stay {
            group,
            came_by,
            moves,
            moving,
            traces,
        } = self;
        let moving = moving.map(|Move { from, to, stage }| pb::Move {
            from_group_id: from,
            to_group_id: to,
            stage: match stage {
                MoveStage::Copying => pb::MoveStage::Copying,
                MoveStage::Committed => pb::MoveStage::Committed,
                MoveStage::Undone => pb::MoveStage::Undone,
            } as i32,
        });
        let traces = traces.iter().map(|(group, index)| pb::MoveTrace {
            group_id: *group,
            erased_index: *index,
        });
        pb::Stay {
            group_id: *group,
            came_by: *came_by,
            moves: *moves,
            moving,
            traces: traces.collect(),
        }
    }

    fn read(stored: Option<&pb::Stay>) -> Result<Stay, MapRejection> {
        let pb::Stay {
            group_id,
            came_by,
            moves,
            moving,
            traces,
        } = stored.ok_or(MapRejection::BadValue)?;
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
        Ok(Stay {
            group: *group_id,
            came_by: *came_by,
            moves: *moves,
            moving: moving.transpose()?,
            traces: traces.collect(),
        })
    }

    /// Returns whether its numbers fit, and its group is the one that the stage of its move says.
    fn is_sound(&self) -> bool {
        let fits = self.moving.is_none_or(|Move { from, to, stage }| {
            let is_committed = stage == MoveStage::Committed;
            from != to
                && self.group == if is_committed { to } else { from }
                && is_committed == (self.came_by == self.moves)
        });
        fits && self.came_by <= self.moves && (1..=MOVES_MAX).contains(&self.moves)
    }
}

impl Map {
    /// Returns a sale's stay, also of one that was never moved.
    pub fn stay(&self, sale_id: u64) -> Option<Stay> {
        let group = self.sales.get(&sale_id)?.group;
        let created = || Stay {
            group,
            ..Stay::default()
        };
        Some(self.stays.get(&sale_id).cloned().unwrap_or_else(created))
    }

    /// Returns the sales whose creation was finished, and where their moves stand.
    pub fn inventory(&self) -> Inventory {
        let sales = self.sales.values();
        let finished = sales.filter(|sale| sale.state != SaleState::Reserved);
        let listed = finished.filter_map(|sale| {
            let stay = self.stay(sale.sale_id)?;
            let is_open = stay.moving.is_some_and(|it| it.stage == MoveStage::Copying);
            Some(ListedSale {
                sale_id: sale.sale_id,
                group_id: stay.group,
                came_by: stay.came_by,
                decided: stay.moves - u32::from(is_open),
            })
        });
        Inventory {
            sales: Vec::new(),
            listed: listed.collect(),
        }
    }

    pub(super) fn move_sale(&mut self, change: &pb::MoveSale) -> Result<(), MapRejection> {
        let known = self.stay(change.sale_id).ok_or(MapRejection::UnknownSale)?;
        if Stay::read(change.expected.as_ref())? != known {
            return Err(MapRejection::EpochMoved);
        }
        self.put_stay(change)
    }

    pub(super) fn put_stay(&mut self, change: &pb::MoveSale) -> Result<(), MapRejection> {
        let next = Stay::read(change.next.as_ref())?;
        let known = self.stay(change.sale_id).ok_or(MapRejection::UnknownSale)?;
        if self.log_level() < MOVES_LEVEL || !next.is_sound() || next.moves < known.moves {
            return Err(MapRejection::BadValue);
        }
        let mut groups = next.moving.iter().map(|it| it.to).chain([next.group]);
        if !groups.all(|group| self.groups.contains_key(&group)) {
            return Err(MapRejection::UnknownGroup);
        }
        let sale = self.sales.get_mut(&change.sale_id);
        let sale = sale.filter(|sale| sale.state != SaleState::Reserved);
        sale.ok_or(MapRejection::BadSaleState)?.group = next.group;
        self.stays.insert(change.sale_id, next);
        Ok(())
    }
}
