//! `AdvanceSeasons`: turns what the season-ticket records have for other events into transactions and messages.
//!
//! The work is derived from the records alone. So it does not matter which command caused it, or whether an earlier
//! release or a reinstatement has left it half done.

use std::collections::BTreeSet;

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::ids::OrderId;

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;
use crate::sale::parts::Commitments;

/// The most season tickets that one command handles, so that buyers' commands are not delayed.
const ADVANCE_MAX: usize = 128;

impl Sale {
    pub fn can_advance_seasons(&self) -> bool {
        self.has(Feature::Protocol)
            && self.has_seasons_due()
            && self.commitments().seasons_to_advance().next().is_some()
    }

    pub(crate) fn advance_seasons(&mut self, changes: &mut Vec<Change>) -> CommandResult {
        for (order, begins_round) in Vec::from_iter(self.commitments().seasons_to_advance().take(ADVANCE_MAX)) {
            self.report_share(order);
            self.announce_dispute(order);
            if begins_round {
                self.begin_round(order, None, changes);
            }
        }
        success()
    }
}

impl Commitments<'_> {
    /// Returns the orders with something to send, and whether each has a round that lacks its transaction.
    fn seasons_to_advance(self) -> impl Iterator<Item = (OrderId, bool)> {
        let open = BTreeSet::from_iter(self.protocol.open_rounds());
        self.seasons_due(OrderId(0)).filter_map(move |order| {
            let season = self.season(order)?;
            let begins_round = season.is_coordinator() && !season.is_idle() && !open.contains(&(order, season.round));
            let has_message = season.unreported().is_some() || season.has_dispute_to_announce();
            (begins_round || has_message).then_some((order, begins_round))
        })
    }
}
