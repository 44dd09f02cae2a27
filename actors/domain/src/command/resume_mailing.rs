//! `ResumeMailing`: continues a paused mailing.

use super::service::{SeatsResult, no_seats};
use crate::organiser::mailings::Status;
use crate::sale::Sale;

impl Sale {
    pub(super) fn resume_mailing(&mut self, id: u128) -> SeatsResult {
        if let Some(mailing) = self.organiser_mut()?.mailings.get_mut(id)
            && mailing.status == Status::Paused
        {
            (mailing.status, mailing.is_outdated) = (Status::Active, false);
        }
        no_seats()
    }
}
