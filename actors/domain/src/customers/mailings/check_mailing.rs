//! `CheckMailing`: records the events of a mailing's audience. If one was moved or cancelled since the last record, a
//! message that has not begun is paused. A reminder follows its event by itself.

use std::sync::Arc;

use crate::command::service::{CommandResult, success};
use crate::customers::mailings::{Events, Mailings, Status};

impl Mailings {
    pub(crate) fn check_mailing(&mut self, id: u128, events: &Events) -> CommandResult {
        if let Some(mailing) = self.get_mut(id)
            && mailing.is_open()
        {
            let has_changed = events.iter().any(|(event, new)| mailing.events.get(event).is_some_and(|old| old != new));
            if has_changed && mailing.next == Some(0) && !mailing.content.is_reminder() {
                (mailing.status, mailing.is_outdated) = (Status::Paused, true);
            }
            mailing.events = Arc::new(events.clone());
        }
        success()
    }
}
