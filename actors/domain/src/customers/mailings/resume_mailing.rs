//! `ResumeMailing`: continues a paused mailing.

use crate::command::service::{SeatsResult, no_seats};
use crate::customers::mailings::{Mailings, Status};

impl Mailings {
    pub(crate) fn resume_mailing(&mut self, id: u128) -> SeatsResult {
        if let Some(mailing) = self.get_mut(id)
            && mailing.status == Status::Paused
        {
            (mailing.status, mailing.is_outdated) = (Status::Active, false);
        }
        no_seats()
    }
}
