//! Fences a sale that is moving to another group. A fenced copy does not propose, apply or serve reads.

use super::message::Delivery;
use super::owner::Owner;
use crate::codec::answer::FailureReason;

impl Owner {
    pub(super) fn fence(&mut self, is_fenced: bool) {
        self.is_fenced = is_fenced;
        // Recompute leadership, because a fenced sale does not lead even if its group does.
        self.set_leader_term(self.group_term);
        // Wake the watchers, so that their feeds end.
        self.change_log.wake();
    }

    /// Skips a log entry that follows the fence. Every replica does so, so its calls definitely have no effect.
    pub(super) fn skip(&mut self, delivery: &Delivery) {
        if delivery.proposer == self.context.proposer
            && let Some(in_flight) = self.in_flight.take(delivery.proposal)
        {
            in_flight.fail(FailureReason::NoLeader);
        }
        self.count_applied();
    }
}
