//! `ResolveTakeover`: works like `Resolve` after a recovery or a forced takeover, and records that it has run.

use onsale_core::change::Change;
use onsale_core::ids::SaleId;

use crate::command::service::CommandResult;
use crate::sale::Sale;

impl Sale {
    /// `events` are those of an organiser, according to the directory.
    pub(crate) fn resolve_takeover(
        &mut self,
        epoch: u64,
        term: u64,
        events: &[SaleId],
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        if self.protocol().serial.epoch != epoch {
            self.distrust_gift_book(events);
        }
        self.protocol_mut().takeover_term = term;
        // Nobody knows how far the lost logs reached.
        self.start_resolver(epoch, 0, changes)
    }
}
