//! `SetAnswers`: replaces the answers for a paid order or some of its tickets. It notifies nobody.

use std::sync::Arc;

use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, success};
use crate::orders::vault::{ENVELOPES_PER_COMMAND_MAX, Envelope};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn set_answers(
        &mut self,
        partner: PartnerId,
        order: OrderId,
        answers: &[(u16, Arc<Envelope>)],
    ) -> CommandResult {
        check_len(answers.len(), ENVELOPES_PER_COMMAND_MAX)?;
        self.vault.check_all(answers.iter().map(|(_, it)| it))?;
        self.orders.check_paid(order, partner)?;
        for (position, envelope) in answers {
            if !envelope.has_answers() {
                return Err(Rejection::NotSealed);
            }
            if let Some(place) = position.checked_sub(1) {
                self.ticket_book().ticket_of(order, place)?;
            }
        }

        self.checks_passed = true;
        for (position, envelope) in answers {
            self.store_answers(order, *position, envelope);
        }
        self.mark_order_changed(order);
        success()
    }
}
