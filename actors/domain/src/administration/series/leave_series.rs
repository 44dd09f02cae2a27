//! `LeaveSeries`: removes a date from its series in the organiser.

use onsale_core::ids::SaleId;

use crate::command::service::{SeatsResult, no_seats};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn leave_series(&mut self, date: SaleId) -> SeatsResult {
        self.organiser_mut()?;
        self.forget_series_date(date);
        no_seats()
    }
}
