//! Joins the log entries of a moved sale from all its groups into one sequence. It ignores the state that the moves
//! copied, so the replay shows whether those copies were correct.
//!
//! A sale's moves are numbered. A move first *fences* the sale in its old group, which then ignores its commands. It
//! either aborts and *lifts* the fence, or *opens* the sale in the new group and *discards* the old copy. A *part* is
//! the portion of a log entry that concerns one sale.

use std::collections::BTreeMap;

use onsale_log::v1 as log;
use onsale_log::v1::move_step::Step;
use onsale_log::v1::part::Body;
use onsale_map::level::Level;
use onsale_map::{GroupId, sale_index};

#[derive(Default)]
pub(super) struct MoveTracker {
    /// The state of each sale in each group.
    assignments: BTreeMap<(GroupId, u64), Assignment>,
    deferred: Vec<(u64, Level, log::Part)>,
}

/// The numbers of the moves that brought a sale to a group and fenced it there, or 0. A sale that has left stays
/// fenced.
#[derive(Default)]
struct Assignment {
    arrived_by: u32,
    fenced_by: u32,
    is_discarded: bool,
}

impl MoveTracker {
    /// Returns the part if it applies in the sale's original group. Parts from later groups are deferred, and parts for
    /// a fenced sale are dropped.
    pub(crate) fn route(&mut self, group: GroupId, index: u64, level: Level, part: log::Part) -> Option<log::Part> {
        let state = self.assignments.entry((group, part.sale_id)).or_default();
        let Some(Body::MoveStep(log::MoveStep { number, step })) = &part.body else {
            if state.fenced_by == 0 && state.arrived_by > 0 {
                self.deferred.push((sale_index(state.arrived_by, index), level, part));
                return None;
            }
            return (state.fenced_by == 0).then_some(part);
        };
        // Steps may be repeated or arrive late, so each counts only if its move number fits the current state.
        match step.as_ref()? {
            Step::Fence(fence) if state.fenced_by == 0 && fence.came_by == state.arrived_by => {
                state.fenced_by = *number;
            }
            Step::Lift(_) if state.fenced_by == *number && !state.is_discarded => state.fenced_by = 0,
            Step::Discard(_) if state.fenced_by == *number => state.is_discarded = true,
            Step::Open(_) if *number > state.arrived_by.max(state.fenced_by) => {
                *state = Assignment { arrived_by: *number, ..Assignment::default() };
            }
            _ => {}
        }
        None
    }

    /// Returns the deferred parts with their log levels, sorted by the log index that their sale reports for them.
    pub(crate) fn into_deferred(mut self) -> Vec<(u64, Level, log::Part)> {
        self.deferred.sort_by_key(|(index, ..)| *index);
        self.deferred
    }
}
