//! `AppendToTill`: opens one of an organiser's cash sessions, or adds a step to it.

use std::sync::Arc;

use crate::box_office::tills::Session;
use crate::command::service::{SeatsResult, no_seats};
use crate::sale::organiser::Organiser;

impl Organiser {
    pub(crate) fn append_to_till(&mut self, change: &Session) -> SeatsResult {
        Arc::make_mut(&mut self.tills).append(change)?;
        no_seats()
    }
}
