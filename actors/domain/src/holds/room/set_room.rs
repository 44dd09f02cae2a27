//! `SetRoom`: changes the settings of an existing waiting room, atomically.

use onsale_core::outcome::Done;
use onsale_core::rejection::Rejection;
use onsale_core::waiting_room::pace::AdmissionLimits;

use crate::sale::Sale;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SetRoom<'a> {
    /// Stops admissions.
    pub is_paused: bool,
    /// Stops new visitors from joining.
    pub is_closed: bool,
    pub ceilings: AdmissionLimits,
    /// The weight of each lane, or empty to keep the current weights.
    pub weights: &'a [u16],
}

impl Sale {
    pub(crate) fn set_room(&mut self, settings: &SetRoom<'_>) -> Result<Done, Rejection> {
        self.update_room(|room, _| {
            if !settings.weights.is_empty() {
                room.set_weights(settings.weights)?;
            }
            room.set_paused(settings.is_paused);
            room.set_closed(settings.is_closed);
            room.set_ceilings(settings.ceilings);
            Ok(())
        })
    }
}
