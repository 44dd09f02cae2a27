//! Notifies people without an order: visitors of a waiting room, and those on a waiting list.

use crate::orders::outbox::OutboxTopic;
use crate::orders::vault::Origin;
use crate::sale::Sale;

impl Sale {
    /// Notifies an admitted visitor who has a contact. The pass ends at `until_ms`.
    pub(crate) fn notify_visitor(&mut self, number: u32, until_ms: u64) {
        let topic = match self.vault.visitor(number).map(|contact| contact.origin) {
            Some(Origin::Visitor { is_waitlisted: true, .. }) => OutboxTopic::AvailableAgain { until_ms },
            Some(_) => OutboxTopic::Admitted { until_ms },
            None => return,
        };
        self.after_sale.notify(self.level, self.now_ms, number, topic);
    }

    /// Confirms a place on the waiting list.
    pub(crate) fn notify_waitlisted(&mut self, number: u32) {
        match self.vault.visitor(number).map(|contact| contact.origin) {
            Some(Origin::Visitor { is_waitlisted: true, .. }) => {
                self.after_sale.notify(self.level, self.now_ms, number, OutboxTopic::WaitlistJoined);
            }
            // A visitor of the waiting room has taken over the number.
            _ => self.notify_visitor(number, u64::MAX),
        }
    }
}
