//! `CountVisits`: adds a shop's report to the organiser's counts of visits.

use std::sync::Arc;

use onsale_core::ids::{PartnerId, SaleId};

use super::{REPORT_EVENTS_MAX, Visits};
use crate::command::service::{CommandResult, check_len, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn count_visits(&mut self, shop: PartnerId, report: u128, events: &[(SaleId, Visits)]) -> CommandResult {
        check_len(events.len(), REPORT_EVENTS_MAX)?;
        let now_ms = self.now_ms;
        Arc::make_mut(&mut self.organiser_mut()?.visits).add(shop, report, events, now_ms);
        success()
    }
}
