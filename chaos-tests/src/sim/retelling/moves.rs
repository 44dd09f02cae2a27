//! Puts the parts of a moved sale into one sequence over the logs of its groups. It reads no piece that was copied, so the
//! retelling shows whether the copies were true.

use std::collections::BTreeMap;

use cluster::map::sale_index;
use cluster::types::GroupId;
use proto::log::v1 as log;
use proto::log::v1::move_step::Step;
use proto::log::v1::part::Body;

#[derive(Default)]
pub(super) struct Stays {
    stays: BTreeMap<(GroupId, u64), Stay>,
    later: Vec<(u64, log::Part)>,
}

/// Numbers of moves. A sale that has left stays fenced here.
#[derive(Default)]
struct Stay {
    came_by: u32,
    fenced_by: u32,
    is_discarded: bool,
}

impl Stays {
    /// Returns a part that counts in the group where its sale was created. Those of later groups are kept.
    pub fn sort(&mut self, group: GroupId, index: u64, part: log::Part) -> Option<log::Part> {
        let stay = self.stays.entry((group, part.sale_id)).or_default();
        let Some(Body::MoveStep(log::MoveStep { number, step })) = &part.body else {
            if stay.fenced_by == 0 && stay.came_by > 0 {
                self.later.push((sale_index(stay.came_by, index), part));
                return None;
            }
            return (stay.fenced_by == 0).then_some(part);
        };
        match step.as_ref()? {
            Step::Fence(fence) if stay.fenced_by == 0 && fence.came_by == stay.came_by => {
                stay.fenced_by = *number;
            }
            Step::Lift(_) if stay.fenced_by == *number && !stay.is_discarded => stay.fenced_by = 0,
            Step::Discard(_) if stay.fenced_by == *number => stay.is_discarded = true,
            Step::Open(_) if *number > stay.came_by.max(stay.fenced_by) => {
                *stay = Stay {
                    came_by: *number,
                    ..Stay::default()
                };
            }
            _ => {}
        }
        None
    }

    /// Returns the parts that were kept, with the indices that their sales report, in the sequence of those.
    pub fn after_moves(mut self) -> Vec<(u64, log::Part)> {
        self.later.sort_by_key(|(index, _)| *index);
        self.later
    }
}
