//! `FinishSeriesUpdate`: records that a date has carried out an update from its series, and reports to the organiser.

use super::service::{SeatsResult, no_seats};
use crate::protocol::Message;
use crate::sale::Sale;

impl Sale {
    pub(super) fn finish_series_update(&mut self, number: u64, report: &[u8]) -> SeatsResult {
        if self
            .next_series_update()
            .is_none_or(|(due, _)| due != number)
        {
            return no_seats();
        }
        let inbox = self.series_inbox_mut();
        inbox.finished = number.wrapping_add(1);
        if let Some(update) = inbox.updates.pop_front()
            && let Some(edit) = update.edit
        {
            let (id, report) = (edit.id, report.to_vec());
            self.send(update.organiser, Message::SeriesReport { id, report });
        }
        no_seats()
    }
}
