//! `AppendToTill`: opens one of an organiser's cash sessions, or adds a step to it.

use std::sync::Arc;

use super::service::{SeatsResult, no_seats};
use crate::organiser::tills::Session;
use crate::sale::Sale;

impl Sale {
    pub(super) fn append_to_till(&mut self, change: &Session) -> SeatsResult {
        Arc::make_mut(&mut self.organiser_mut()?.tills).append(change)?;
        no_seats()
    }
}
