//! `CancelMailing`: stops a mailing for good, unless it has finished.

use super::{Mailings, Status};
use crate::command::service::{CommandResult, success};

impl Mailings {
    pub(crate) fn cancel_mailing(&mut self, id: u128) -> CommandResult {
        if let Some(mailing) = self.get_mut(id)
            && mailing.is_open()
        {
            mailing.finish(Status::Cancelled);
        }
        success()
    }
}
