//! `PutHall`: saves the next version of an organiser's hall.

use std::sync::Arc;

use crate::administration::halls::Hall;
use crate::command::service::{SeatsResult, no_seats};
use crate::sale::organiser::Organiser;

impl Organiser {
    pub(crate) fn put_hall(&mut self, hall: &Hall) -> SeatsResult {
        Arc::make_mut(&mut self.halls).save(hall)?;
        no_seats()
    }
}
