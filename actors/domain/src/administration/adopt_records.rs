//! `AdoptRecords`: gives an organiser cash sessions and halls that an earlier release kept in the cluster map.

use std::sync::Arc;

use super::halls::Hall;
use crate::box_office::tills::Session;
use crate::command::service::{CommandResult, success};
use crate::sale::organiser::Organiser;

impl Organiser {
    pub(crate) fn adopt_records(&mut self, sessions: &[Arc<Session>], halls: &[Hall], is_last: bool) -> CommandResult {
        self.adopt(sessions, halls);
        self.is_migrated |= is_last;
        success()
    }
}
