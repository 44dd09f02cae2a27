//! `SetBeacon`: supplies the public random value that the waiting room needs to shuffle its lobby.

use onsale_core::change::Change;
use onsale_core::outcome::Done;
use onsale_core::rejection::Rejection;
use onsale_core::waiting_room::merkle::Hash;

use crate::sale::Sale;

impl Sale {
    pub(crate) fn set_beacon(&mut self, beacon: Hash, changes: &mut Vec<Change>) -> Result<Done, Rejection> {
        self.update_room(|room, _| room.set_beacon(beacon))?;
        self.open_with_room(changes);
        Ok(self.done_without_seats())
    }
}
