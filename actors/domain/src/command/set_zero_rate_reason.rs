//! `SetZeroRateReason`: sets the sentence with which an organiser's later invoices explain a tax rate of 0%.

use std::sync::Arc;

use super::service::{SeatsResult, check_len, no_seats};
use crate::after_sale::TEXT_MAX;
use crate::sale::Sale;

impl Sale {
    pub(super) fn set_zero_rate_reason(&mut self, reason: &str) -> SeatsResult {
        check_len(reason.len(), TEXT_MAX)?;

        Arc::make_mut(&mut self.organiser_mut()?.invoices).zero_rate_reason = reason.into();
        no_seats()
    }
}
