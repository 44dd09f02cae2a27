//! `InviteRenewals`: tells an event of the old season about a renewal, and emails each of these orders once.

use std::sync::Arc;

use onsale_core::ids::OrderId;

use super::renewal::{BATCH_MAX, Invitation};
use crate::command::service::{CommandResult, check_len, check_texts, success};
use crate::orders::outbox::OutboxTopic;
use crate::protocol::EVENTS_MAX;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn invite_renewals(&mut self, invitation: &Arc<Invitation>, orders: &[OrderId]) -> CommandResult {
        check_texts([&invitation.period.previous, &invitation.season, &invitation.shop_url])?;
        check_len(orders.len(), BATCH_MAX)?;
        check_len(invitation.events.len(), EVENTS_MAX)?;

        self.checks_passed = true;
        let renewals = &mut self.extensions.renewals;
        let old = renewals.invitation.replace(Arc::clone(invitation));
        let is_changed = old.as_ref() != Some(invitation);
        if old.is_some_and(|it| it.period.secret != invitation.period.secret) {
            renewals.invited = Arc::default();
        } else if is_changed {
            // Events may have been added, or addresses corrected after an earlier deadline.
            self.restate_renewals();
        }
        for &order in orders {
            if self.renewal_invitation(order, self.now_ms).is_some()
                && self.contact(order).is_some_and(|it| it.tags.mail != 0)
                && Arc::make_mut(&mut self.extensions.renewals.invited).insert(order)
            {
                self.notify(order, OutboxTopic::RenewalInvited);
            }
        }
        success()
    }
}
