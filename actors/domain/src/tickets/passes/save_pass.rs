//! `SavePass`: remembers a pass that a buyer has added to a wallet, so that it gets updates.
//!
//! The submitting node has checked that the caller holds the pass.

use std::sync::Arc;

use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, success};
use crate::orders::saved_passes::PassId;
use crate::sale::Sale;
use crate::sale::after_sale::TEXT_MAX;

impl Sale {
    /// Accepts a pass whose ticket has ended meanwhile, so that it gets voided.
    pub(crate) fn save_pass(&mut self, id: PassId, push_token: &str, language: &str) -> CommandResult {
        check_len(push_token.len().max(language.len()), TEXT_MAX)?;
        if self.nth_order(id.ticket.order) != Some(id.order) {
            return Err(Rejection::UnknownOrder);
        }
        if u32::from(id.ticket.place) >= self.issued_ticket_count(id.order)
            || id.generation > self.ticket_codes.generation(id.ticket)
        {
            return Err(Rejection::UnknownTicket);
        }
        let displaced = self.extensions.saved_passes.as_ref().map_or(Ok(None), |it| it.displaced_by(id))?;

        self.checks_passed = true;
        let passes = Arc::make_mut(self.extensions.saved_passes.get_or_insert_default());
        passes.insert(id, push_token, language, self.now_ms);
        if let Some(old) = displaced {
            passes.remove(old);
        }
        success()
    }
}
