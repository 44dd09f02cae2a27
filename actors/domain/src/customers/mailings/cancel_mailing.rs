//! `CancelMailing`: stops a mailing for good, unless it has finished.

use crate::command::service::{SeatsResult, no_seats};
use crate::customers::mailings::{Mailings, Status};

impl Mailings {
    pub(crate) fn cancel_mailing(&mut self, id: u128) -> SeatsResult {
        if let Some(mailing) = self.get_mut(id)
            && mailing.is_open()
        {
            mailing.finish(Status::Cancelled);
        }
        no_seats()
    }
}
