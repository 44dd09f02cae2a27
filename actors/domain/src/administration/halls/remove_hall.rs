//! `RemoveHall`: deletes an organiser's hall, if it exists.

use super::Halls;
use crate::command::service::{CommandResult, success};

impl Halls {
    pub(crate) fn remove_hall(&mut self, id: &str) -> CommandResult {
        self.by_id.remove(id);
        success()
    }
}
