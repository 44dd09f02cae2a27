//! `Resolve`: starts recovery from a possible loss of data, in a new epoch. The actor resends its state and recent
//! transactions to its peers. If no data was lost, that changes nothing.

use onsale_core::change::Change;

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn start_resolver(&mut self, epoch: u64, since_ms: u64, changes: &mut Vec<Change>) -> CommandResult {
        if self.protocol().serial.epoch != epoch {
            // A serial number has its timestamp above 16 bits of counter.
            let latest = self.now_ms.saturating_add(1) << 16;
            let protocol = self.protocol_mut();
            // A restore may have set the clock back, and deadlines follow the serial.
            if epoch > protocol.serial.epoch {
                protocol.serial.number = protocol.serial.number.min(latest);
            }
            protocol.serial.epoch = epoch;
            protocol.reinstated_at_ms = None;
            self.restate(since_ms, changes);
            self.on_data_lost();
        }
        success()
    }
}
