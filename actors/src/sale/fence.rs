//! The fence of a sale that is being moved. Behind it this copy neither leads, nor applies, nor is read.

use std::sync::atomic::Ordering;

use super::message::Delivery;
use super::owner::Owner;
use crate::codec::answer::FailureReason;

impl Owner {
    pub(super) fn fence(&mut self, is_fenced: bool) {
        self.is_fenced = is_fenced;
        self.lead(self.group_term);
        // Watchers learn that nothing more comes from here.
        self.change_log.wake();
    }

    /// Passes over a part behind the fence. Every replica does, so its calls are certainly without effect.
    pub(super) fn pass_over(&mut self, delivery: &Delivery) {
        if delivery.proposer == self.around.proposer
            && let Some(in_flight) = self.in_flight.take(delivery.proposal)
        {
            for mut piece in in_flight.pieces {
                piece.answer_failed(FailureReason::NoLeader, 0);
            }
        }
        self.shared.applied.fetch_add(1, Ordering::Relaxed);
    }
}
