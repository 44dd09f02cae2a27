//! `RemoveHall`: deletes an organiser's hall, if it exists.

use std::sync::Arc;

use super::service::{SeatsResult, no_seats};
use crate::sale::Sale;

impl Sale {
    pub(super) fn remove_hall(&mut self, id: &str) -> SeatsResult {
        Arc::make_mut(&mut self.organiser_mut()?.halls).remove(id);
        no_seats()
    }
}
