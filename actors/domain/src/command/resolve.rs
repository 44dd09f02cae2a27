//! `Resolve`: starts the resolver in one actor, in a new epoch. If no data was lost, it changes nothing.

use super::service::{SeatsResult, no_seats};
use crate::change::Change;
use crate::sale::Sale;

impl Sale {
    pub(super) fn start_resolver(&mut self, epoch: u64, since_ms: u64, changes: &mut Vec<Change>) -> SeatsResult {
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
            // The lost part of the log may have sent or cancelled them.
            if self.organiser().is_some_and(|it| it.mailings.has_active())
                && let Ok(organiser) = self.organiser_mut()
            {
                organiser.mailings.pause();
            }
        }
        no_seats()
    }
}
