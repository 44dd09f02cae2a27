//! Sends each webhook its feed at least once, and in order except for `retries`. A position is stored only after its
//! page was sent.
//!
//! The root group's leader gives each webhook a task and a connection, so a slow receiver delays no other.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use onsale_api::text::id_text;
use onsale_core::features::Feature;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{PartnerWebhook, RefusedEntry, WebhookProgress};
use onsale_map::ROOT_GROUP;
use onsale_post::{DeliveryError, Endpoint, Notification};
use onsale_proto::channel::v1::{FeedEntry, ReadFeedResponse};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use super::retries::Retries;
use super::{READ_TIMEOUT, Webhooks, progress_of};
use crate::account::{Account, AccountError};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(300);
/// How often the position is stored while the pages contain no entries for this partner.
const IDLE_SAVE_INTERVAL: Duration = Duration::from_secs(600);
/// A new leader repeats at most one page.
const PAGE_ENTRIES: u32 = 200;
const ANSWERED_MAX: usize = 2_000;
/// Allows for an event's clock being behind the one that timestamped a new webhook, so that no entry is skipped.
const CLOCK_MARGIN_MS: u64 = 3_000;

/// Returns whether an entry is known to be from before the webhook.
fn predates(entry: &FeedEntry, progress: &WebhookProgress) -> bool {
    let margin_ms = if progress.is_established { 0 } else { CLOCK_MARGIN_MS };
    entry.at_ms != 0 && entry.at_ms < progress.since_ms.saturating_sub(margin_ms)
}

pub(super) async fn run(node: Arc<Webhooks>) {
    let mut tasks = BTreeMap::<String, JoinHandle<Option<()>>>::new();
    loop {
        sleep(POLL_INTERVAL).await;
        tasks.retain(|_, task| !task.is_finished());
        for id in node.cluster.map().webhooks.keys() {
            if let Some(webhook) = node.deliverable(id) {
                let start = || tokio::spawn(Sender::new(&node, webhook).run());
                tasks.entry(id.clone()).or_insert_with(start);
            }
        }
    }
}

impl Webhooks {
    /// Returns a webhook if this node has to deliver it.
    fn deliverable(&self, id: &str) -> Option<Arc<PartnerWebhook>> {
        // The feed of a cluster that was replaced may announce orders that no longer exist.
        let leads =
            self.cluster.leader(ROOT_GROUP) == Some(self.cluster.node_id()) && self.cluster.sales_stop().is_none();
        let map = self.cluster.map();
        map.webhooks.get(id).filter(|it| leads && !it.is_paused && map.has_key_of(it)).cloned()
    }
}

/// Why the rest of a page must wait.
#[derive(Default)]
struct Interruption {
    /// Empty if the partner need not know.
    error: String,
    retry_after: Duration,
    /// The receiver has asked for no more messages.
    is_gone: bool,
}

impl From<String> for Interruption {
    fn from(error: String) -> Self {
        Interruption { error, ..Default::default() }
    }
}

impl From<DeliveryError> for Interruption {
    fn from(error: DeliveryError) -> Self {
        let retry_after = match &error {
            DeliveryError::Deferred { after, .. } | DeliveryError::Later { after, .. } => after.unwrap_or_default(),
            DeliveryError::Refused(_) => Duration::ZERO,
        };
        Interruption { error: error.reason(), retry_after, is_gone: error.is_gone() }
    }
}

struct Sender {
    node: Arc<Webhooks>,
    webhook: Arc<PartnerWebhook>,
    /// Ahead of the stored progress, but with its revision.
    progress: WebhookProgress,
    /// The entries after the position that the receiver has already accepted or refused.
    answered: BTreeSet<String>,
    /// The connection, with the URL and secrets for which it was opened.
    endpoint: Option<((String, Vec<String>), Endpoint)>,
    backoff: Duration,
    retries: Retries,
}

impl Sender {
    fn new(node: &Arc<Webhooks>, webhook: Arc<PartnerWebhook>) -> Sender {
        Sender {
            node: Arc::clone(node),
            progress: progress_of(&webhook),
            webhook,
            answered: BTreeSet::new(),
            endpoint: None,
            backoff: Duration::ZERO,
            retries: Retries::default(),
        }
    }

    /// Returns the latest settings, or `None` after a pause, a removal, a redelivery or a change of leader.
    fn latest(&self) -> Option<Arc<PartnerWebhook>> {
        let webhook = self.node.deliverable(&self.webhook.id)?;
        (webhook.progress.as_ref()?.revision == self.progress.revision).then_some(webhook)
    }

    fn is_current(&self) -> bool {
        self.latest().is_some_and(|it| it.revision == self.webhook.revision)
    }

    async fn run(mut self) -> Option<()> {
        let mut saved_at = Instant::now();
        loop {
            self.webhook = self.latest()?;
            let is_past_margin = self.node.now_ms() > self.progress.since_ms + CLOCK_MARGIN_MS;
            let result = self.send_next_page().await;

            // Store the progress if it has changed. A webhook is established once it has caught up after the margin.
            let has_entries = result.as_ref().is_ok_and(|page| !page.entries.is_empty());
            self.progress.is_established |=
                self.progress.since_ms > 0 && is_past_margin && result.as_ref().is_ok_and(|page| page.caught_up);
            let is_gone = result.as_ref().is_err_and(|it| it.is_gone);
            let resume_at = Instant::now() + self.advance(result);
            let mut stored = progress_of(&self.webhook);
            // Make the positions equal, so that a new position alone causes no write.
            if !has_entries && saved_at.elapsed() < IDLE_SAVE_INTERVAL {
                stored.position.clone_from(&self.progress.position);
            }
            if stored != self.progress {
                self.progress.revision += 1;
                let change = Change::PutWebhookProgress(self.progress.clone());
                self.node.cluster.change_map(change).await.ok()?;
                saved_at = Instant::now();
            }
            if is_gone {
                // This fails if the partner has changed the webhook meanwhile, for example to another URL.
                let revision = self.webhook.revision + 1;
                let paused = PartnerWebhook { is_paused: true, revision, ..PartnerWebhook::clone(&self.webhook) };
                return self.node.cluster.change_map(Change::PutWebhook(paused)).await.ok().map(drop);
            }
            while Instant::now() < resume_at && self.is_current() {
                sleep(POLL_INTERVAL).await;
            }
        }
    }

    /// Sends the due retries, then the next page.
    async fn send_next_page(&mut self) -> Result<ReadFeedResponse, Interruption> {
        self.retry().await?;
        let page = self.read(&self.progress.position).await?;
        self.send(&page.entries).await?;
        Ok(page)
    }

    /// Sends the due retries of one page.
    async fn retry(&mut self) -> Result<(), Interruption> {
        let mut due = Vec::from_iter(self.retries.due(&self.progress, self.node.now_ms()).cloned());
        let Some(position) = due.first().and_then(|it| it.retry_from.clone()) else {
            return Ok(());
        };
        due.retain(|it| it.retry_from.as_ref() == Some(&position));
        let page = self.read(&position).await?;
        for refused in due {
            self.resend(&refused.entry_id, &page).await?;
        }
        Ok(())
    }

    async fn resend(&mut self, entry_id: &str, page: &ReadFeedResponse) -> Result<(), Interruption> {
        let found = page.entries.iter().find(|it| it.id == entry_id);
        if let Some(entry) = found {
            let result = self.attempt(entry).await;
            return result.inspect_err(|_| self.retries.postpone(entry_id, self.node.now_ms()));
        }
        // Newer entries of other groups may have pushed it to the next page, so retry from there. If this is the last
        // page, a later entry has replaced it, and its retries end.
        if let Some(listed) = self.progress.failures.iter_mut().find(|it| it.entry_id == entry_id) {
            if page.unavailable_event_ids.contains(&listed.sale_id) {
                self.retries.postpone(entry_id, self.node.now_ms());
            } else {
                listed.retry_from = (!page.caught_up).then(|| page.position.clone());
            }
        }
        Ok(())
    }

    /// Returns what the webhook's key may read now.
    fn account(&self) -> Result<Account, String> {
        let caller = self.node.auth.certified_partner(&self.webhook.key_id);
        Ok(Account::of(&caller.map_err(|error| error.to_string())?))
    }

    async fn read(&self, position: &str) -> Result<ReadFeedResponse, Interruption> {
        let (account, deadline) = (self.account()?, Instant::now() + READ_TIMEOUT);
        let page = account.read_feed(&*self.node.router, position, PAGE_ENTRIES, deadline).await;
        page.map_err(|error| match error {
            AccountError::Failed(_) => Interruption::default(),
            error => error.to_string().into(),
        })
    }

    /// Records how a page ended, and returns the pause before the next one.
    fn advance(&mut self, result: Result<ReadFeedResponse, Interruption>) -> Duration {
        let progress = &mut self.progress;
        match result {
            Ok(page) => {
                let is_idle = page.caught_up || page.position == progress.position;
                progress.position = page.position;
                (progress.error, progress.failing_since_ms) = (String::new(), 0);
                self.answered.clear();
                self.backoff = Duration::ZERO;
                if is_idle { POLL_INTERVAL } else { Duration::ZERO }
            }
            Err(Interruption { error, .. }) if error.is_empty() => POLL_INTERVAL,
            Err(Interruption { error, retry_after, .. }) => {
                if progress.error.is_empty() {
                    progress.failing_since_ms = self.node.now_ms();
                }
                progress.error = error;
                self.backoff = (self.backoff * 2).clamp(POLL_INTERVAL, BACKOFF_MAX);
                self.backoff.max(retry_after)
            }
        }
    }

    /// Sends the entries that the receiver wants and has not answered yet.
    async fn send(&mut self, entries: &[FeedEntry]) -> Result<(), Interruption> {
        if self.answered.len() > ANSWERED_MAX {
            self.answered.clear();
        }
        for entry in entries {
            let kinds = &self.webhook.kinds;
            let is_wanted = kinds.is_empty() || kinds.contains(&entry.kind);
            if !is_wanted || predates(entry, &self.progress) || self.answered.contains(&entry.id) {
                continue;
            }
            self.attempt(entry).await?;
            self.answered.insert(entry.id.clone());
            self.backoff = Duration::ZERO;
        }
        Ok(())
    }

    /// Sends one entry, and succeeds if later ones may follow.
    #[tracing::instrument(
        target = "onsale::task",
        name = "deliver_webhook",
        skip_all,
        fields(onsale.event_id = entry.event_id.cast_signed())
    )]
    async fn attempt(&mut self, entry: &FeedEntry) -> Result<(), Interruption> {
        // A page can take minutes, during which the access may end.
        if !self.is_current() {
            return Err(Interruption::default());
        }
        self.account()?;
        let message = self.message(entry)?;
        let endpoint = self.endpoint().await?;
        let Err(error) = endpoint.deliver(&message).await else {
            self.progress.delivered_at_ms = self.node.now_ms();
            self.retries.accept(&mut self.progress, &entry.id);
            return Ok(());
        };
        let is_entry_refused = error.is_rejection() || matches!(error, DeliveryError::Refused(_));
        let can_retry = Feature::RetriedWebhooks.is_active_at(self.node.router.log_level());
        let refused = RefusedEntry {
            entry_id: entry.id.clone(),
            sale_id: entry.event_id,
            order_id: entry.order.as_ref().map(|it| it.order_id.clone()).unwrap_or_default(),
            at_ms: self.node.now_ms(),
            error: error.reason(),
            retry_from: can_retry.then(|| self.progress.position.clone()),
        };
        if is_entry_refused && self.retries.reject(&mut self.progress, refused) { Ok(()) } else { Err(error.into()) }
    }

    async fn endpoint(&mut self) -> Result<&mut Endpoint, String> {
        let secrets = self.node.secrets(&self.webhook);
        let secrets =
            secrets.ok_or("the sending node cannot decrypt the secret. Ask the operator to check its master key")?;
        let settings = (self.webhook.url.clone(), secrets);
        let endpoint = match self.endpoint.take() {
            Some((opened_for, endpoint)) if opened_for == settings => endpoint,
            _ => Endpoint::open(&settings.0, &settings.1, &self.node.allow_private).await?,
        };
        Ok(&mut self.endpoint.insert((settings, endpoint)).1)
    }

    fn message(&self, entry: &FeedEntry) -> Result<Notification, String> {
        let mut data = (self.node.to_json)(entry).ok_or("internal error: cannot encode an entry")?;
        let listed = self.progress.failures.iter().find(|it| it.entry_id == entry.id);
        let position = listed.and_then(|it| it.retry_from.as_ref()).unwrap_or(&self.progress.position);
        data["redeliver_from"] = position.as_str().into();
        let kind = entry.kind().as_str_name().trim_start_matches("FEED_ENTRY_KIND_");
        let order_id = entry.order.as_ref().and_then(|it| it.order_id.first_chunk());
        Ok(Notification {
            id: entry.id.clone(),
            kind: format!("onsale.feed.{}", kind.to_ascii_lowercase()),
            source: format!("/v1/events/{}", entry.event_id),
            subject: order_id.map(|id| id_text(u128::from_be_bytes(*id))).unwrap_or_default(),
            at_ms: if entry.at_ms == 0 { self.node.now_ms() } else { entry.at_ms },
            data,
            ..Notification::default()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn webhook_skips_only_entries_that_are_known_to_predate_it() {
        let skipped = |since_ms, is_established| {
            let progress = WebhookProgress { since_ms, is_established, ..Default::default() };
            [0, 1_000, 8_999, 9_000].map(|at_ms| predates(&FeedEntry { at_ms, ..Default::default() }, &progress))
        };
        assert_eq!(skipped(0, false), [false; 4]);
        assert_eq!(skipped(9_000, false), [false, true, false, false]);
        assert_eq!(skipped(9_000, true), [false, true, true, false]);
    }
}
