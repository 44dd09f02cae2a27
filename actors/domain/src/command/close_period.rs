//! `ClosePeriod`: a settlement period ends. Postings have log time, so none can ever fall into it again.

use super::service::{Served, at_most, served};
use crate::rejection::Rejection;
use crate::sale::Sale;

const PERIODS_MAX: usize = 10_000;

impl Sale {
    /// An end of 0 is now.
    pub(super) fn close_period(&mut self, until_ms: u64) -> Served {
        let until_ms = if until_ms == 0 { self.now_ms } else { until_ms };
        let closed = &self.desk().closed_ms;
        if closed.contains(&until_ms) {
            return served();
        }
        let closed_until_ms = closed.last().copied().unwrap_or(0);
        if !(closed_until_ms..=self.now_ms).contains(&until_ms) {
            return Err(Rejection::PeriodInvalid { closed_until_ms });
        }
        at_most(closed.len(), PERIODS_MAX)?;

        self.changing = true;
        self.after_sale.desk.closed_ms.push(until_ms);
        served()
    }
}
