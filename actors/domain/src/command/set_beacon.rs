//! `SetBeacon`: supplies the public random value that the waiting room needs to shuffle its lobby.

use crate::change::Change;
use crate::outcome::{Done, SeatRuns};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::waiting_room::merkle::Hash;

impl Sale {
    pub(crate) fn set_beacon(&mut self, beacon: Hash, changes: &mut Vec<Change>) -> Result<Done, Rejection> {
        self.update_room(|room, _| room.set_beacon(beacon))?;
        self.open_with_room(changes);
        Ok(self.done(0, SeatRuns::default()))
    }
}
