//! `SetTicketSecret`: sets the secret from which the event's ticket codes are derived. If several nodes race, the first
//! secret wins, because codes derived from it may already be printed.

use onsale_core::outcome::{Done, SeatRuns};
use onsale_core::rejection::Rejection;

use crate::sale::Sale;

impl Sale {
    pub(crate) fn set_ticket_secret(&mut self, secret: [u8; 32]) -> Result<Done, Rejection> {
        self.checks_passed = true;
        if self.ticket_codes.secret.is_none() {
            self.ticket_codes.secret = Some(secret);
            if self.ticket_book().has_keyed_numbers() {
                self.keep_public_numbers();
            }
            self.send_season_key();
        }
        Ok(self.done(0, SeatRuns::default()))
    }
}
