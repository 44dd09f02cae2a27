//! `RecordMailing`: records the outcomes of some emails. Those in flight at a cancellation are counted too.

use onsale_core::features::Feature;

use super::{FAILURES_MAX, Mailing, Progress, RETRIES_MAX, Status, WINDOW};
use crate::command::service::{CommandResult, check_len, success};
use crate::orders::outbox::CAUSE_MAX;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn record_mailing(&mut self, progress: &Progress) -> CommandResult {
        check_len(progress.retries.len().max(progress.failures.len()), WINDOW)?;
        for cause in progress.failures.iter().map(|(_, cause)| cause).chain([&progress.problem]) {
            check_len(cause.len(), CAUSE_MAX)?;
        }
        let (now_ms, has_quota) = (self.now_ms, self.has(Feature::DailyQuotas));
        let organiser = self.organiser_mut()?;
        let is_next = |it: &Mailing| it.step == progress.step && it.status != Status::Sent;
        if has_quota && progress.sent > 0 && organiser.mailings.get(progress.id).is_some_and(|it| is_next(it)) {
            organiser.mailings.count_sent(progress.sent, now_ms);
        }
        let Some(mailing) = organiser.mailings.get_mut(progress.id).filter(|it| is_next(it)) else {
            return success();
        };
        mailing.step = mailing.step.wrapping_add(1);
        mailing.sent = mailing.sent.saturating_add(progress.sent);
        mailing.failed = mailing.failed.saturating_add(progress.failures.len() as u32);
        for (key, cause) in &progress.failures {
            mailing.failures.push((organiser.customers.id_of_key(*key), cause.clone()));
        }
        mailing.failures.truncate(FAILURES_MAX);
        if !mailing.is_open() {
            return success();
        }
        mailing.next = progress.next;
        mailing.problem.clone_from(&progress.problem);
        for &(key, retry) in &progress.retries {
            mailing.retries.remove(&key);
            mailing.late.remove(&key);
            // The customer may have been erased meanwhile. A leader stays within the bound.
            if let Some(retry) = retry
                && organiser.customers.id_of_key(key).is_some()
                && mailing.retries.len() < RETRIES_MAX + WINDOW
            {
                mailing.retries.insert(key, retry);
            }
        }
        mailing.retry_passed();
        if mailing.next.is_none() && mailing.retries.is_empty() {
            mailing.finish(Status::Sent);
            organiser.mailings.trim();
        }
        success()
    }
}
