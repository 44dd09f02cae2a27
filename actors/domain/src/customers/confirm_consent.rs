//! `ConfirmConsent`: records a consent to marketing that an address's owner has confirmed. An active one stays as it is,
//! unless it was suppressed before this order.

use std::sync::Arc;

use super::Key;
use super::consents::Source;
use crate::command::service::{CommandResult, success};
use crate::orders::vault::{Envelope, Origin};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn confirm_consent(&mut self, key: Key, source: Source, envelope: &Arc<Envelope>) -> CommandResult {
        self.vault.check_new(envelope)?;
        let customers = &self.organiser_mut()?.customers;
        if customers.has_confirmed(key, source) {
            return success();
        }
        customers.check_request(key, source)?;

        let (origin, now_ms) = (Origin::Order { order: source.order }, self.now_ms);
        let number = self.store_envelope(source.partner, origin, envelope);
        let customers = Arc::make_mut(&mut self.organiser_mut()?.customers);
        for old in customers.confirm(key, source, number, now_ms) {
            self.vault.remove(old);
        }
        success()
    }
}
