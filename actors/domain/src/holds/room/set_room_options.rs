//! `SetRoomOptions`: sets the waiting room's message or its high-demand mode. `None` leaves a value unchanged.
//!
//! Enabling high-demand mode also tightens the passes, lanes, buyer limit and privacy terms, and replaces visitor IDs
//! by aliases in the published queue evidence. Disabling it does not undo these changes.

use std::sync::Arc;

use onsale_core::change::{Change, Fact};
use onsale_core::rejection::Rejection;
use onsale_core::waiting_room::options::{HIGH_DEMAND_TICKETS, MESSAGE_BYTES_MAX, MESSAGE_LANGUAGES_MAX};

use crate::command::service::{CommandResult, check_len, check_texts, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn set_room_options(
        &mut self,
        high_demand: Option<bool>,
        message: Option<&[(String, String)]>,
        alias_secret: [u8; 32],
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        self.room().ok_or(Rejection::NoRoom)?;
        let texts = message.unwrap_or_default();
        check_len(texts.len(), MESSAGE_LANGUAGES_MAX)?;
        for (language, text) in texts {
            check_texts([language])?;
            check_len(text.len(), MESSAGE_BYTES_MAX)?;
        }
        if high_demand == Some(true) && !self.is_high_demand() {
            self.tighten_for_high_demand(alias_secret, changes)?;
        }

        self.checks_passed = true;
        let options = &mut self.after_sale.header.room_options;
        options.is_high_demand = high_demand.unwrap_or(options.is_high_demand);
        if let Some(message) = message {
            options.message = message.to_vec();
        }
        success()
    }

    /// Changes nothing if it fails.
    fn tighten_for_high_demand(&mut self, alias_secret: [u8; 32], changes: &mut Vec<Change>) -> Result<(), Rejection> {
        let room = self.room().ok_or(Rejection::NoRoom)?;
        if room.visitor_counts().joined > 0 {
            return Err(Rejection::VisitorsJoined);
        }
        let room = room.for_high_demand(self.hash_seed, alias_secret)?;
        let mut terms = self.vault.terms().clone();
        terms.real_names = true;
        self.set_privacy(&Arc::new(terms))?;

        self.room = Some(Box::new(room));
        self.after_sale.header.room_options.alias_secret = Some(alias_secret);
        let mut rules = self.seating.rules().clone();
        let limit = u32::from(HIGH_DEMAND_TICKETS);
        // A buyer limit of 0 means unlimited, so it is tightened too.
        if !(1..=limit).contains(&rules.buyer_limit) {
            rules.buyer_limit = limit;
            self.seating.set_rules(&rules);
            self.emit(changes, Fact::RulesSet);
        }
        Ok(())
    }
}
