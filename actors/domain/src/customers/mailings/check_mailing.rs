//! `CheckMailing`: records the events of a mailing's audience. If one was moved or cancelled since the last record, a
//! message that has not begun is paused. A reminder follows its event by itself.

use std::sync::Arc;

use super::{Events, Mailings, Status};
use crate::command::service::{CommandResult, success};

impl Mailings {
    pub(crate) fn check_mailing(&mut self, id: u128, events: &Events) -> CommandResult {
        if let Some(mailing) = self.get_mut(id)
            && mailing.is_open()
        {
            let has_changed = events.iter().any(|(event, new)| mailing.events.get(event).is_some_and(|old| old != new));
            let has_begun = mailing.next != Some(0);
            if has_changed && !has_begun && !mailing.content.is_reminder() {
                (mailing.status, mailing.is_outdated) = (Status::Paused, true);
            }
            mailing.events = Arc::new(events.clone());
        }
        success()
    }
}
