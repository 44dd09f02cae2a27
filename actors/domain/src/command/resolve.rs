//! `Resolve`: starts the resolver in one actor. After a loss of data, every actor gets it with the same new epoch.

use super::service::{SeatsResult, no_seats};
use crate::change::Change;
use crate::ids::SaleId;
use crate::sale::Sale;

impl Sale {
    pub(super) fn start_resolver(
        &mut self,
        actor: SaleId,
        epoch: u64,
        since_ms: u64,
        changes: &mut Vec<Change>,
    ) -> SeatsResult {
        if self.protocol().serial.epoch != epoch {
            self.protocol_mut().serial.epoch = epoch;
            self.restate(actor, since_ms, changes);
        }
        no_seats()
    }
}
