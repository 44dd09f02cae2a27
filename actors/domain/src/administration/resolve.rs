//! `Resolve`: starts the resolver in one actor, in a new epoch. If no data was lost, it changes nothing.

use onsale_core::change::Change;

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn start_resolver(&mut self, epoch: u64, since_ms: u64, changes: &mut Vec<Change>) -> CommandResult {
        if self.protocol().serial.epoch != epoch {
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
