//! `SetZeroRateReason`: sets the sentence with which an organiser's later invoices explain a tax rate of 0%.

use std::sync::Arc;

use crate::command::service::{CommandResult, check_len, success};
use crate::sale::Sale;
use crate::sale::after_sale::TEXT_MAX;

impl Sale {
    pub(crate) fn set_zero_rate_reason(&mut self, reason: &str) -> CommandResult {
        check_len(reason.len(), TEXT_MAX)?;

        Arc::make_mut(&mut self.organiser_mut()?.invoices).zero_rate_reason = reason.into();
        success()
    }
}
