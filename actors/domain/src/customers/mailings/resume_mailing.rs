//! `ResumeMailing`: continues a paused mailing.

use super::{Mailings, Status};
use crate::command::service::{CommandResult, success};

impl Mailings {
    pub(crate) fn resume_mailing(&mut self, id: u128) -> CommandResult {
        if let Some(mailing) = self.get_mut(id)
            && mailing.status == Status::Paused
        {
            (mailing.status, mailing.is_outdated) = (Status::Active, false);
        }
        success()
    }
}
