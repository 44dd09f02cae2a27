//! Decides a leader's next step for a sale, from what its group has and what the map says. Pure.
//!
//! One rule covers crashes and restores alike: the group that the map names has the sale if it has a whole copy. Only if
//! it has none, which takes a restore from logs that end at different times, another group's copy is written into the map.

use cluster::map::{MoveStage, Stay};
use cluster::types::GroupId;

use crate::sales::Copy;

/// The numbers are those of moves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NextStep {
    /// Undoes a move that nobody carries.
    Undo,
    Lift(u32),
    Open(u32),
    Discard(u32),
    /// Has the target of an undone move discard its pieces, and ends the move.
    ClearTarget(GroupId),
    /// Gives up a whole copy if the group that the map names has one, and otherwise claims the sale.
    GiveWay,
    /// Ends a decided move whose source has nothing left.
    End,
}

/// Returns what is due in a group while no task of its leader carries a move of the sale.
pub(super) fn due(group: GroupId, copy: Copy, stay: Option<&Stay>) -> Option<NextStep> {
    let Some(stay) = stay else {
        return match copy {
            Copy::Arriving(number) => Some(NextStep::Discard(number)),
            _ => None,
        };
    };
    let stage = stay.moving.map(|moving| moving.stage);
    if stay.group == group {
        return match (copy, stage) {
            (_, Some(MoveStage::Copying)) => Some(NextStep::Undo),
            (Copy::Fenced { by, .. }, _) => Some(NextStep::Lift(by)),
            (Copy::Arrived(number), _) => Some(NextStep::Open(number)),
            (Copy::Arriving(number), _) => Some(NextStep::Discard(number)),
            // The target may have the only copy.
            (Copy::None, Some(MoveStage::Undone)) => Some(NextStep::End),
            (_, Some(MoveStage::Undone)) => Some(NextStep::ClearTarget(stay.moving?.to)),
            _ => None,
        };
    }
    match (copy, stage) {
        (_, Some(MoveStage::Copying)) => None,
        (Copy::None, Some(MoveStage::Committed)) if stay.moving?.from == group => {
            Some(NextStep::End)
        }
        (Copy::None, _) => None,
        (Copy::Arriving(number), _) => Some(NextStep::Discard(number)),
        (Copy::Arrived(_) | Copy::Fenced { .. } | Copy::Deciding { .. }, _) => {
            Some(NextStep::GiveWay)
        }
    }
}
