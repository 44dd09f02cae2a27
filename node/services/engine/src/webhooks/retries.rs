//! Decides when the entries that a webhook's receiver has rejected are sent again. It does no I/O.
//!
//! Such an entry is listed in the stored progress with the position of its page, and later entries continue. The list
//! is short. To make room, an entry loses its retries only if it is *blamed*: the receiver rejected it before and after
//! it accepted another. A receiver with a wrong secret rejects all, and so the feed waits instead.

use std::collections::BTreeMap;

use onsale_log::v1::{RefusedEntry, WebhookProgress};
use prost::Message as _;

const FAILURES_MAX: usize = 20;
/// Below the map's limit, with room for a longer position and an error.
const BYTES_MAX: usize = 24 << 10;
const PAUSE_MS_MIN: u64 = 2_000;
const PAUSE_MS_MAX: u64 = 300_000;
const RETRY_PERIOD_MS: u64 = 3 * 86_400_000;

/// The schedule by entry ID. A new leader has none, and retries every listed entry at once.
#[derive(Default)]
pub(super) struct Retries(BTreeMap<String, Retry>);

#[derive(Default)]
struct Retry {
    due_ms: u64,
    pause_ms: u64,
    /// The receiver has accepted another entry since it rejected this one.
    is_overtaken: bool,
    is_blamed: bool,
}

impl Retries {
    /// Returns the entries to send now, oldest first.
    pub fn due<'a>(&self, progress: &'a WebhookProgress, now_ms: u64) -> impl Iterator<Item = &'a RefusedEntry> {
        let listed = progress.failures.iter().rev().filter(|it| it.retry_from.is_some());
        listed.filter(move |it| self.0.get(&it.entry_id).is_none_or(|retry| retry.due_ms <= now_ms))
    }

    pub fn accept(&mut self, progress: &mut WebhookProgress, entry_id: &str) {
        if let Some(index) = progress.failures.iter().position(|it| it.entry_id == entry_id) {
            self.remove(progress, index);
            progress.failure_count = progress.failure_count.saturating_sub(1);
        }
        // The receiver may just have been repaired.
        for retry in self.0.values_mut().filter(|it| !it.is_overtaken && !it.is_blamed) {
            (retry.is_overtaken, retry.due_ms) = (true, 0);
        }
    }

    /// Records a rejection at `entry.at_ms`. Returns `false` if the list has no room, so that later entries must wait.
    pub fn reject(&mut self, progress: &mut WebhookProgress, entry: RefusedEntry) -> bool {
        let (id, now_ms) = (entry.entry_id.clone(), entry.at_ms);
        if let Some(listed) = progress.failures.iter_mut().find(|it| it.entry_id == id) {
            listed.retry_from.take_if(|_| now_ms >= listed.at_ms + RETRY_PERIOD_MS);
        } else if self.make_room(progress, entry.encoded_len()) {
            if progress.failure_count == 0 {
                progress.first_failure_position.clone_from(&progress.position);
            }
            progress.failure_count += 1;
            progress.failures.insert(0, entry);
        } else {
            return false;
        }
        self.postpone(&id, now_ms);
        self.0.entry(id).and_modify(|it| it.is_blamed |= it.is_overtaken);
        true
    }

    pub fn postpone(&mut self, entry_id: &str, now_ms: u64) {
        let retry = self.0.entry(entry_id.to_owned()).or_default();
        retry.pause_ms = (2 * retry.pause_ms).clamp(PAUSE_MS_MIN, PAUSE_MS_MAX);
        retry.due_ms = now_ms + retry.pause_ms;
    }

    fn make_room(&mut self, progress: &mut WebhookProgress, bytes: usize) -> bool {
        while progress.failures.len() >= FAILURES_MAX
            || !progress.failures.is_empty() && progress.encoded_len() + bytes > BYTES_MAX
        {
            let is_blamed = |it: &RefusedEntry| self.0.get(&it.entry_id).is_some_and(|retry| retry.is_blamed);
            let ended = progress.failures.iter().rposition(|it| it.retry_from.is_none());
            let Some(index) = ended.or_else(|| progress.failures.iter().rposition(is_blamed)) else {
                return false;
            };
            self.remove(progress, index);
        }
        true
    }

    fn remove(&mut self, progress: &mut WebhookProgress, index: usize) {
        self.0.remove(&progress.failures.remove(index).entry_id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(id: usize, at_ms: u64) -> RefusedEntry {
        RefusedEntry { entry_id: id.to_string(), at_ms, retry_from: Some(String::new()), ..Default::default() }
    }

    #[test]
    fn rejected_entry_is_retried_for_three_days() {
        let (mut retries, mut progress, mut attempts) = (Retries::default(), WebhookProgress::default(), vec![0]);
        assert!(retries.reject(&mut progress, entry(1, 0)));
        for now_ms in (0..RETRY_PERIOD_MS + 3 * PAUSE_MS_MAX).step_by(2_000) {
            if retries.due(&progress, now_ms).next().is_some() {
                retries.reject(&mut progress, entry(1, now_ms));
                attempts.push(now_ms);
            }
        }
        assert_eq!(attempts[..4], [0, 2_000, 6_000, 14_000]);
        assert_eq!(attempts.iter().filter(|it| **it >= RETRY_PERIOD_MS).count(), 1);
        assert_eq!(progress.failure_count, 1);
    }

    #[test]
    fn full_list_gives_up_only_an_entry_that_fails_while_others_pass() {
        let (mut retries, mut progress) = (Retries::default(), WebhookProgress::default());
        assert!((0..FAILURES_MAX).all(|id| retries.reject(&mut progress, entry(id, 0))));
        assert!(!retries.reject(&mut progress, entry(98, 0)));
        retries.accept(&mut progress, "98");
        assert_eq!(retries.due(&progress, 0).count(), FAILURES_MAX);
        assert!(!retries.reject(&mut progress, entry(99, 0)));
        assert!(retries.reject(&mut progress, entry(5, 1)) && retries.reject(&mut progress, entry(99, 1)));
        assert!(progress.failures.iter().all(|it| it.entry_id != "5"));
        retries.accept(&mut progress, "0");
        assert_eq!((progress.failure_count, progress.failures.len()), (20, 19));
    }
}
