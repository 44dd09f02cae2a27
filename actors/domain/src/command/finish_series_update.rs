//! `FinishSeriesUpdate`: records that a date has carried out an update from its series, and reports to the organiser.

use super::service::{SeatsResult, no_seats};
use crate::protocol::Message;
use crate::sale::Sale;

impl Sale {
    pub(super) fn finish_series_update(&mut self, number: u64, report: &[u8]) -> SeatsResult {
        let inbox = &self.extensions.series;
        let index = usize::try_from(number.wrapping_sub(inbox.finished)).unwrap_or(usize::MAX);
        if index >= inbox.updates.len() {
            return no_seats();
        }
        let inbox = self.series_inbox_mut();
        // No number is used again, so a repeated command ends no other update.
        inbox.finished = inbox.finished.wrapping_add(inbox.updates.len() as u64);
        if let Some(update) = inbox.updates.remove(index)
            && let Some(edit) = update.edit
        {
            let (id, report) = (edit.id, report.to_vec());
            self.send(update.organiser, Message::SeriesReport { id, report });
        }
        no_seats()
    }
}
