//! `CancelMailing`: stops a mailing for good, unless it has finished.

use super::service::{SeatsResult, no_seats};
use crate::organiser::mailings::Status;
use crate::sale::Sale;

impl Sale {
    pub(super) fn cancel_mailing(&mut self, id: u128) -> SeatsResult {
        if let Some(mailing) = self.organiser_mut()?.mailings.get_mut(id)
            && mailing.is_open()
        {
            mailing.finish(Status::Cancelled);
        }
        no_seats()
    }
}
