//! `ChangeOfferCodes`: removes and then adds promo codes of an offer that several events share. `remove` lists
//! normalized codes, and `None` removes all.

use std::sync::Arc;

use onsale_core::price::ID_MAX;
use onsale_core::promo_codes::Codes;
use onsale_core::rejection::Rejection;

use super::offers::CODES_MAX;
use crate::command::service::{CommandResult, check_len, success};
use crate::protocol::Serial;
use crate::sale::Sale;

/// Each event that has the offer keeps a copy of its codes. No code is added beyond this many copies.
const COPIES_MAX: usize = 1_000_000;

impl Sale {
    pub(crate) fn change_offer_codes(&mut self, id: Serial, add: &Codes, remove: Option<&[String]>) -> CommandResult {
        let offer = self.shared_offer(id)?;
        let old = &offer.added;
        let mut codes = remove.map_or_else(Codes::new, |_| Codes::clone(&old.codes));
        for key in remove.unwrap_or_default() {
            codes.remove(key);
        }
        for (key, code) in add {
            check_len(key.len().max(code.len()), ID_MAX)?;
            // An existing code keeps its spelling, under which the events count its uses.
            codes.entry(key.clone()).or_insert_with(|| code.clone());
        }
        let copies = offer.accounts.values().filter(|it| it.participation.is_offered && !it.has_left);
        let max = COPIES_MAX.checked_div(copies.count()).map_or(CODES_MAX, |max| max.min(CODES_MAX));
        if codes.len() > max.max(old.codes.len()) {
            return Err(Rejection::TooMuchToKeep { max: max as u32 });
        }
        self.extensions.protocol.check_capacity()?;

        if codes != *old.codes {
            let version = self.offer_version_after(old.version);
            self.change_offer(id, |offer, _, outbox| {
                (offer.added.version, offer.added.codes) = (version, Arc::new(codes));
                offer.send_codes(outbox);
            });
        }
        success()
    }
}
