//! `ClosePeriod`: ends a settlement period. Postings carry log time, so no later posting can fall into it.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, success};
use crate::sale::Sale;

const PERIODS_MAX: usize = 10_000;

impl Sale {
    /// Returns whether deleting the event would lose a real balance, or the figures of a closed period.
    pub fn has_financial_records(&self) -> bool {
        let closed_ms = self.after_sale_header().closed_ms.last();
        let first = self.ledger().posting(0).zip(closed_ms);
        let has_closed = first.is_some_and(|(posting, closed_ms)| posting.at_ms < *closed_ms);
        !self.rules().test_mode && (has_closed || self.ledger().balances().next().is_some())
    }

    /// An `until_ms` of 0 means now.
    pub(crate) fn close_period(&mut self, until_ms: u64) -> CommandResult {
        let until_ms = if until_ms == 0 { self.now_ms } else { until_ms };
        let closed = &self.after_sale_header().closed_ms;
        if closed.contains(&until_ms) {
            return success();
        }
        let closed_until_ms = closed.last().copied().unwrap_or(0);
        if !(closed_until_ms..=self.now_ms).contains(&until_ms) {
            return Err(Rejection::PeriodInvalid { closed_until_ms });
        }
        check_len(closed.len(), PERIODS_MAX)?;

        self.checks_passed = true;
        if self.has(Feature::OrganiserTax) && self.extensions.holders.untaxed_until_ms.is_none() {
            Arc::make_mut(&mut self.extensions.holders).untaxed_until_ms = Some(closed_until_ms);
        }
        self.after_sale.header.closed_ms.push(until_ms);
        success()
    }

    /// Returns whether the payouts of a period leave the tax with the organiser, which is the seller on the invoices.
    pub fn organiser_keeps_tax(&self, period_end_ms: u64) -> bool {
        let last_closed_ms = self.after_sale_header().closed_ms.last().copied().unwrap_or(0);
        let from_ms = self.extensions.holders.untaxed_until_ms.unwrap_or(last_closed_ms);
        self.has(Feature::OrganiserTax) && period_end_ms > from_ms
    }
}
