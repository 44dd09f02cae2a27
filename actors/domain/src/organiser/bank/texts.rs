//! Keeps the payers' names and texts of open bookings in the organiser's vault, where key rotation reaches them.
//!
//! The released `Origin` cannot grow. An organiser has no tickets, so that origin carries the booking's ID.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::ids::{OrderId, PartnerId};
use crate::sale::Sale;
use crate::vault::{ENVELOPES_PER_COMMAND_MAX, Envelope, Origin, Vault};

const KEEP_MS: u64 = 60 * 86_400_000;

/// By the booking's ID.
pub type Texts = BTreeMap<u128, Arc<Envelope>>;

fn origin(id: u128) -> Origin {
    Origin::Ticket {
        order: OrderId(id),
        place: 0,
    }
}

impl Vault {
    pub(super) fn booking_text(&self, id: u128) -> Option<&Arc<Envelope>> {
        let mut entries = self.of_order(OrderId(id)).filter_map(|it| self.get(it));
        Some(&entries.find(|it| it.origin == origin(id))?.envelope)
    }
}

impl Sale {
    pub(crate) fn store_booking_texts(&mut self, texts: &Texts) {
        for (id, text) in texts {
            // The booking stands without a text that the vault refuses.
            if self.vault.booking_text(*id).is_none() && self.vault.check_new(text).is_ok() {
                self.store_envelope((PartnerId(0), true), origin(*id), text, None, Vec::new());
            }
        }
    }

    /// Returns a batch of an organiser's envelopes to erase.
    pub fn expired_booking_texts(&self, now_ms: u64) -> Vec<u32> {
        let is_expired = |number: &u32| {
            self.organiser().is_some()
                && self
                    .vault
                    .get(*number)
                    .is_some_and(|it| it.at_ms.saturating_add(KEEP_MS) <= now_ms)
        };
        self.vault
            .with_purpose(origin(0).purpose())
            .take_while(is_expired)
            .take(ENVELOPES_PER_COMMAND_MAX)
            .collect()
    }
}
