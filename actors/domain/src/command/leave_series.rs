//! `LeaveSeries`: removes a date from its series in the organiser.

use super::service::{SeatsResult, no_seats};
use crate::ids::SaleId;
use crate::sale::Sale;

impl Sale {
    pub(super) fn leave_series(&mut self, date: SaleId) -> SeatsResult {
        self.organiser_mut()?;
        self.forget_series_date(date);
        no_seats()
    }
}
