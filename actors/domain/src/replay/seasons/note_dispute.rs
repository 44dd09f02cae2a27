//! `NoteDispute`: what `Message::SeasonDispute` does, as a command.

use crate::ids::{OrderId, SaleId};
use crate::outcome::SeatRuns;
use crate::sale::Sale;
use crate::season::DisputeStatus;

impl Sale {
    pub(crate) fn apply_note_dispute(&mut self, order: OrderId, first: SaleId, status: DisputeStatus) -> SeatRuns {
        self.note_dispute(order, first, status);
        SeatRuns::default()
    }
}
