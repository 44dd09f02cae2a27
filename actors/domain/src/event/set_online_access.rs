//! `SetOnlineAccess`: makes an event or some of its sections online, changes their link, or ends that.

use std::sync::Arc;

use onsale_core::change::{Change, Fact};
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, success};
use crate::event::online::{NOTE_BYTES_MAX, OnlineAccess, OnlineChange, URL_BYTES_MAX};
use crate::sale::Sale;

impl Sale {
    /// Without a `change`, the event is attended only in person again.
    pub(crate) fn set_online_access(
        &mut self,
        change: Option<&OnlineChange>,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let mut online = None;
        if let Some(change) = change.cloned() {
            let current = self.extensions.online.as_deref().cloned().unwrap_or_default();
            let last_section = change.sections.as_ref().and_then(|it| it.last().copied());
            if let Some(section) = last_section.filter(|it| usize::from(*it) >= self.venue.sections.len()) {
                return Err(Rejection::UnknownSection { section });
            }
            let access = OnlineAccess {
                url: change.url.unwrap_or(current.url),
                note: change.note.unwrap_or(current.note),
                sections: change.sections.unwrap_or(current.sections),
                admits_at_venue: change.admits_at_venue.unwrap_or(current.admits_at_venue),
            };
            check_len(access.url.len(), URL_BYTES_MAX)?;
            check_len(access.note.len(), NOTE_BYTES_MAX)?;
            let is_safe = access.url.is_empty() || access.url.starts_with("https://");
            if !is_safe || !self.kind().is_event() || self.extensions.organiser.is_some() {
                return Err(Rejection::RulesInvalid);
            }
            online = Some(Arc::new(access));
        }

        self.checks_passed = true;
        self.extensions.online = online;
        self.emit(changes, Fact::RulesSet);
        success()
    }
}
