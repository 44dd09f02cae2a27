//! `RemoveHall`: deletes an organiser's hall, if it exists.

use super::Halls;
use crate::command::service::{SeatsResult, no_seats};

impl Halls {
    pub(crate) fn remove_hall(&mut self, id: &str) -> SeatsResult {
        self.by_id.remove(id);
        no_seats()
    }
}
