//! `AdoptRecords`: gives an organiser cash sessions and halls that an earlier release kept in the cluster map.

use std::sync::Arc;

use super::service::{SeatsResult, no_seats};
use crate::organiser::halls::Hall;
use crate::organiser::tills::Session;
use crate::sale::Sale;

impl Sale {
    pub(super) fn adopt_records(&mut self, sessions: &[Arc<Session>], halls: &[Hall], is_last: bool) -> SeatsResult {
        let organiser = self.organiser_mut()?;
        organiser.adopt(sessions, halls);
        organiser.is_migrated |= is_last;
        no_seats()
    }
}
