//! A pure function that chooses the next step of a sale's move, from a group's copy and the cluster map.
//!
//! One rule covers both crashes and restores: the group assigned by the map owns the sale if it has a complete copy.
//! Otherwise the map is changed to a group that has one. That can only happen after a restore from logs that end at
//! different times.
//!
//! A copy is `Arriving` while incomplete, `Arrived` when complete but not yet active, and `Fenced` once a move has
//! stopped its writes. The *driver* is the task that copies the sale.

use onsale_map::{Assignment, GroupId, MoveStage};

use crate::sales::CopyState;

/// Each `u32` is the number of the move that the step belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NextStep {
    /// Rolls back a move that has no driver.
    Undo,
    /// Lifts the fence, so that the source accepts writes again.
    Lift(u32),
    /// Activates a copy that has arrived completely.
    Open(u32),
    Discard(u32),
    /// Makes the target of a rolled-back move discard its copy, and ends the move.
    ClearTarget(GroupId),
    /// Discards a complete copy if the assigned group has one too, and otherwise claims the sale.
    GiveWay,
    /// Ends a committed or rolled-back move whose source has no copy left.
    End,
}

/// Returns a group's next step, assuming that its leader is not driving a move of the sale.
pub(super) fn next_step(group: GroupId, copy: CopyState, assignment: Option<&Assignment>) -> Option<NextStep> {
    // The map does not know the sale, so only an incomplete copy is safe to discard.
    let Some(assignment) = assignment else {
        return match copy {
            CopyState::Arriving(number) => Some(NextStep::Discard(number)),
            _ => None,
        };
    };
    let stage = assignment.moving.map(|moving| moving.stage);
    if assignment.group == group {
        return match (copy, stage) {
            (_, Some(MoveStage::Copying)) => Some(NextStep::Undo),
            (CopyState::Fenced { number: by, .. }, _) => Some(NextStep::Lift(by)),
            (CopyState::Arrived(number), _) => Some(NextStep::Open(number)),
            (CopyState::Arriving(number), _) => Some(NextStep::Discard(number)),
            // This group has no copy, so the target may have the only one. End the move without clearing the target.
            (CopyState::None, Some(MoveStage::Undone)) => Some(NextStep::End),
            (_, Some(MoveStage::Undone)) => Some(NextStep::ClearTarget(assignment.moving?.to)),
            _ => None,
        };
    }
    // The sale is assigned to another group. While it is being copied, that group's leader is in charge.
    match (copy, stage) {
        (_, Some(MoveStage::Copying)) => None,
        (CopyState::None, Some(MoveStage::Committed)) if assignment.moving?.from == group => Some(NextStep::End),
        (CopyState::None, _) => None,
        (CopyState::Arriving(number), _) => Some(NextStep::Discard(number)),
        (CopyState::Arrived(_) | CopyState::Fenced { .. } | CopyState::Active { .. }, _) => Some(NextStep::GiveWay),
    }
}
