//! `SetNote`: sets the event's note for the box office. Buyers never see it.

use onsale_core::outcome::Done;
use onsale_core::rejection::Rejection;

use crate::sale::Sale;

impl Sale {
    pub(crate) fn set_note(&mut self, note: &str) -> Result<Done, Rejection> {
        self.checks_passed = true;
        self.note = note.to_owned();
        Ok(self.done_without_seats())
    }
}
