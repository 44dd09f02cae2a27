//! `RemoveHall`: deletes an organiser's hall, if it exists.

use std::sync::Arc;

use crate::command::service::{SeatsResult, no_seats};
use crate::sale::organiser::Organiser;

impl Organiser {
    pub(crate) fn remove_hall(&mut self, id: &str) -> SeatsResult {
        Arc::make_mut(&mut self.halls).remove(id);
        no_seats()
    }
}
