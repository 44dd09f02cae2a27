//! `LeaveSeries`: removes a date from its series in the organiser. A series ends with its last date.

use onsale_core::ids::SaleId;

use super::SeriesTable;
use crate::command::service::{CommandResult, success};

impl SeriesTable {
    pub(crate) fn leave_series(&mut self, date: SaleId) -> CommandResult {
        self.all.retain(|_, series| {
            series.dates.remove(&date);
            !series.dates.is_empty()
        });
        for report in self.edits.iter_mut().filter_map(|it| it.reports.get_mut(&date)) {
            report.get_or_insert_default();
        }
        success()
    }
}
