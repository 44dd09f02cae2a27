//! `FinishSeriesUpdate`: an event has carried out an update from its series. This takes the update off the event's
//! queue, and reports the result to the organiser.

use crate::command::Message;
use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn finish_series_update(&mut self, number: u64, report: &[u8]) -> CommandResult {
        let queue = &self.extensions.series;
        let index = usize::try_from(number.wrapping_sub(queue.finished)).unwrap_or(usize::MAX);
        if index >= queue.updates.len() {
            return success();
        }
        let queue = self.series_inbox_mut();
        // No number is used again, so a repeated command ends no other update.
        queue.finished = queue.finished.wrapping_add(queue.updates.len() as u64);
        if let Some(update) = queue.updates.remove(index)
            && let Some(edit) = update.edit
        {
            let (id, report) = (edit.id, report.to_vec());
            self.send(update.organiser, Message::SeriesReport { id, report });
        }
        success()
    }
}
