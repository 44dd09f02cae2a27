//! `ResolveTakeover`: starts the resolver after a recovery or a forced takeover, and records that it has run.

use super::service::SeatsResult;
use crate::change::Change;
use crate::sale::Sale;

impl Sale {
    pub(super) fn resolve_takeover(
        &mut self,
        epoch: u64,
        term: u64,
        changes: &mut Vec<Change>,
    ) -> SeatsResult {
        self.protocol_mut().takeover_term = term;
        // Nobody knows how far the lost logs reached.
        self.start_resolver(epoch, 0, changes)
    }
}
