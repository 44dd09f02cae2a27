//! `EraseEnvelopes`: erases encrypted personal data with its keys and search tags. Orders and tickets stay valid.
//!
//! Every node then rewrites or deletes the logs and snapshots that contain erased data, even if the list is empty.

use std::collections::BTreeSet;

use crate::command::service::{CommandResult, check_len, success};
use crate::orders::vault::{ENVELOPES_PER_COMMAND_MAX, Origin};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn erase_envelopes(&mut self, numbers: &[u32]) -> CommandResult {
        check_len(numbers.len(), ENVELOPES_PER_COMMAND_MAX)?;

        self.checks_passed = true;
        self.keep_counting_erased(numbers);
        // Also remove the waiting-room visitors who joined under these names, and staff notes about these orders.
        self.withdraw_entrants(numbers);
        self.erase_reversal_notes(numbers);
        self.erase_devices(numbers);
        self.vault.erase_and_count(numbers);
        success()
    }

    /// Removes the notes of the orders to which these vault entries belong, and of their successors through exchanges.
    pub(crate) fn erase_reversal_notes(&mut self, envelopes: &[u32]) {
        let order_of = |number: &u32| match self.vault.get(*number)?.origin {
            Origin::Order { order } | Origin::Ticket { order, .. } | Origin::Recipient { order, .. } => Some(order),
            _ => None,
        };
        let mut orders = Vec::from_iter(envelopes.iter().filter_map(order_of));
        let (mut visited, mut notes) = (BTreeSet::new(), Vec::new());
        while let Some(order) = orders.pop() {
            if let Some(record) = self.after_sale_record(order).filter(|_| visited.insert(order)) {
                orders.extend(record.exchanges.iter().map(|(_, new)| new).chain(&record.funded_orders));
                notes.extend(self.reversals(order).iter().filter_map(|it| it.note));
                notes.extend(self.exchange_notes(order));
                // A gift card's message is the buyer's too. One that has yet to be sent stays, because it is paid for.
                let is_sent = |number: &u32| {
                    self.vault
                        .get(*number)
                        .is_some_and(|it| it.addressed_card().is_some() && it.card_due_ms().is_none())
                };
                notes.extend(self.vault.of_order(order).filter(is_sent));
            }
        }
        for note in notes {
            self.vault.remove(note);
        }
    }
}
