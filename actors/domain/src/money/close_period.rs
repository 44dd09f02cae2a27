//! `ClosePeriod`: ends a settlement period, the span of the ledger that one payout covers. Postings carry log time,
//! which never goes back, so a closed period's figures are final.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, success};
use crate::sale::Sale;
use crate::sale::after_sale::AfterSaleHeader;

const PERIODS_MAX: usize = 10_000;

impl Sale {
    /// Returns whether deleting the event would lose a real balance, or the figures of a closed period.
    pub fn has_financial_records(&self) -> bool {
        let has_closed_posting =
            self.ledger().posting(0).is_some_and(|first| first.at_ms < self.after_sale.header.closed_until_ms());
        !self.rules().test_mode && (has_closed_posting || self.ledger().balances().next().is_some())
    }

    /// An `until_ms` of 0 means now.
    pub(crate) fn close_period(&mut self, until_ms: u64) -> CommandResult {
        let until_ms = if until_ms == 0 { self.now_ms } else { until_ms };
        let period_ends = &self.after_sale_header().closed_ms;
        if period_ends.contains(&until_ms) {
            return success();
        }
        let closed_until_ms = self.after_sale.header.closed_until_ms();
        if !(closed_until_ms..=self.now_ms).contains(&until_ms) {
            return Err(Rejection::PeriodInvalid { closed_until_ms });
        }
        check_len(period_ends.len(), PERIODS_MAX)?;

        self.checks_passed = true;
        // The periods that were closed before this feature keep their payouts without tax.
        if self.has(Feature::OrganiserTax) && self.extensions.holders.tax_paid_out_from_ms.is_none() {
            Arc::make_mut(&mut self.extensions.holders).tax_paid_out_from_ms = Some(closed_until_ms);
        }
        self.after_sale.header.closed_ms.push(until_ms);
        success()
    }

    /// Returns whether a period's payout includes the tax, which the organiser then pays as the seller on the invoices.
    pub fn organiser_keeps_tax(&self, period_end_ms: u64) -> bool {
        let from_ms = self.extensions.holders.tax_paid_out_from_ms.unwrap_or(self.after_sale.header.closed_until_ms());
        self.has(Feature::OrganiserTax) && period_end_ms > from_ms
    }
}

impl AfterSaleHeader {
    /// Returns the end of the last closed period, or 0.
    pub(super) fn closed_until_ms(&self) -> u64 {
        self.closed_ms.last().copied().unwrap_or(0)
    }
}
