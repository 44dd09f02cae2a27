//! Keeps the payers' names and texts of open bookings in the organiser's vault, where key rotation reaches them.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::ids::PartnerId;

use crate::orders::vault::{ENVELOPES_PER_COMMAND_MAX, Envelope, Origin, Purpose};
use crate::sale::Sale;

const KEEP_MS: u64 = 60 * 86_400_000;

/// By the booking's ID.
pub type Texts = BTreeMap<u128, Arc<Envelope>>;

impl Sale {
    pub(crate) fn store_booking_texts(&mut self, texts: &Texts) {
        for (id, text) in texts {
            // The booking stands without a text that the vault refuses.
            if self.vault.booking_text(*id).is_none() && self.vault.check_new(text).is_ok() {
                self.store_staff_envelope(PartnerId(0), Origin::Booking { id: *id }, text);
            }
        }
    }

    pub fn expired_booking_texts(&self, now_ms: u64) -> Vec<u32> {
        let is_expired = |number: &u32| {
            self.organiser().is_some()
                && self.vault.get(*number).is_some_and(|it| it.at_ms.saturating_add(KEEP_MS) <= now_ms)
        };
        self.vault.with_purpose(Purpose::Admission).take_while(is_expired).take(ENVELOPES_PER_COMMAND_MAX).collect()
    }
}
