//! `SetTicketSecret`: what all codes of the event's tickets are computed from. The first one stays, whoever asks for
//! tickets at the same time: their codes are printed.

use crate::outcome::{Done, SeatRuns};
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn set_ticket_secret(&mut self, secret: [u8; 32]) -> Result<Done, Rejection> {
        self.changing = true;
        self.ticket_codes.secret.get_or_insert(secret);
        Ok(self.done(0, SeatRuns::default()))
    }
}
