//! `NoteDispute`: what `Message::SeasonDispute` does, as a command.

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::outcome::SeatRuns;

use crate::orders::season_part::DisputeStatus;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn apply_note_dispute(&mut self, order: OrderId, first: SaleId, status: DisputeStatus) -> SeatRuns {
        self.note_dispute(order, first, status);
        SeatRuns::default()
    }
}
