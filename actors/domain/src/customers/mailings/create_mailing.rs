//! `CreateMailing`: schedules a message, a campaign or a reminder. Each start time gets only one reminder.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::rejection::Rejection;
use onsale_core::stored::Stored as _;

use super::{Audience, Content, Mailing, OPEN_MAX, Status, TEXT_BYTES_MAX};
use crate::command::service::{CommandResult, check_len, success};
use crate::sale::Sale;

/// Leaves room for the audience.
const BYTES_MAX: usize = TEXT_BYTES_MAX + 8_000;
const REMINDED_MAX: usize = 100_000;

impl Sale {
    pub(crate) fn create_mailing(&mut self, content: &Content) -> CommandResult {
        check_len(content.to_bytes().len(), BYTES_MAX)?;
        let (now_ms, is_reminder) = (self.now_ms, content.is_reminder());
        let mut mailings = self.organiser().map(|it| it.mailings.clone()).unwrap_or_default();
        if let Some(known) = mailings.get(content.id) {
            if known.content.texts != content.texts || !is_reminder && known.content.audience != content.audience {
                return Err(Rejection::ReferenceInUse);
            }
            return success();
        }
        let mut content = content.clone();
        if is_reminder && let Audience::Holders { event, filter, .. } = &mut content.audience {
            let first_ms = filter.reminded_starts_ms.first().copied().unwrap_or(0);
            let reminded = Arc::make_mut(&mut mailings.reminded);
            reminded.retain(|(starts_ms, _)| *starts_ms > now_ms);
            filter.reminded_starts_ms.retain(|it| *it > now_ms && reminded.insert((*it, *event)));
            let Some(new_ms) = filter.reminded_starts_ms.first() else {
                return success();
            };
            // It fell due with its first new start.
            content.send_at_ms = content.send_at_ms.saturating_add(new_ms.saturating_sub(first_ms));
            check_len(reminded.len(), REMINDED_MAX)?;
        }
        for old in &mut mailings.all {
            if old.status == Status::Paused && old.content.reminds_of_ms().is_some_and(|it| it <= now_ms) {
                Arc::make_mut(old).finish(Status::Cancelled);
            }
        }
        // The epoch is the time of the last restore or takeover, which may have lost an earlier reminder.
        let may_be_repeat = is_reminder && content.send_at_ms < self.protocol().serial.epoch;
        content.send_at_ms = content.send_at_ms.max(now_ms);
        mailings.all.push(Arc::new(Mailing {
            content: Arc::new(content),
            status: if may_be_repeat { Status::Paused } else { Status::Active },
            step: 0,
            next: Some(0),
            sent: 0,
            failed: 0,
            retries: BTreeMap::new(),
            failures: Vec::new(),
            problem: String::new(),
            late: BTreeSet::new(),
            events: Arc::default(),
            is_outdated: false,
        }));
        let open = mailings.all.iter().filter(|it| it.is_open() && it.content.is_reminder() == is_reminder);
        check_len(open.count(), OPEN_MAX)?;
        mailings.trim();
        self.organiser_mut()?.mailings = mailings;
        success()
    }
}
