//! `AddBuyerEmail`: adds the first mail server to a policy that listed its destinations while there was none.
//!
//! The server gets the event's messages from the outbox index `next` on.

use std::sync::Arc;

use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_texts, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn add_buyer_email(&mut self, destination: &String, next: u32) -> CommandResult {
        check_texts([destination])?;
        if !self.options().awaits_mail_server || self.policy().destinations.contains(destination) {
            return success();
        }
        let mut policy = Arc::clone(self.policy());
        Arc::make_mut(&mut policy).destinations.insert(0, destination.clone());
        if !policy.is_sound() {
            return Err(Rejection::RulesInvalid);
        }

        self.checks_passed = true;
        Arc::make_mut(&mut self.extensions.options).awaits_mail_server = false;
        // Orders do not depend on destinations, so the newest policy is changed in place.
        if let Some((_, newest)) = self.after_sale.header.policies.last_mut() {
            *newest = policy;
        }
        self.sync_positions();
        if let Ok(position) = self.after_sale.header.position_mut(destination) {
            position.next = position.next.min(next);
        }
        success()
    }
}
