//! `PutHall`: saves the next version of an organiser's hall.

use std::sync::Arc;

use super::service::{SeatsResult, no_seats};
use crate::organiser::halls::Hall;
use crate::sale::Sale;

impl Sale {
    pub(super) fn put_hall(&mut self, hall: &Hall) -> SeatsResult {
        Arc::make_mut(&mut self.organiser_mut()?.halls).save(hall)?;
        no_seats()
    }
}
