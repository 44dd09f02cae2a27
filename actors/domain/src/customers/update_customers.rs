//! `UpdateCustomers`: replaces some blocks of an event's contacts in its organiser.

use std::sync::Arc;

use onsale_core::features::Feature;

use super::Update;
use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn update_customers(&mut self, update: &Update) -> CommandResult {
        let (now_ms, takes_all) = (self.now_ms, self.has(Feature::AllLateRecipients));
        let organiser = self.organiser_mut()?;
        let mut late = Vec::new();
        for mailing in &mut organiser.mailings.all {
            if mailing.content.send_at_ms <= now_ms && mailing.events.contains_key(&update.event) {
                let keys = organiser.customers.joining(update, &mailing.events);
                late.push((mailing, keys));
            }
        }
        let ended = Arc::make_mut(&mut organiser.customers).update(update, now_ms)?;
        for (mailing, keys) in late {
            for (key, is_correction) in keys {
                Arc::make_mut(mailing).add_late(key, is_correction, takes_all);
            }
        }
        for number in ended {
            self.vault.remove(number);
        }
        success()
    }
}
