//! Counts an account's webhooks, and warns of rejected ones. Sales work without webhooks, which hides a wrong secret.

use std::fmt::Display;
use std::sync::Mutex;
use std::time::Duration;

use onsale_units::lock;
use tokio::time::Instant;

use super::Provider;

/// Anyone can send a webhook, so the warning is rate-limited for each account.
const WARN_EVERY: Duration = Duration::from_secs(60);

/// The webhooks that this node has received for one account.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WebhookCounts {
    pub accepted: u64,
    pub rejected: u64,
}

#[derive(Default)]
pub(super) struct Webhooks {
    counts: WebhookCounts,
    exported: WebhookCounts,
    warned: Option<Instant>,
}

impl Webhooks {
    /// Counts a rejection, and returns whether to log it.
    fn reject(&mut self) -> bool {
        self.counts.rejected += 1;
        let is_due = self.warned.is_none_or(|at| at.elapsed() >= WARN_EVERY);
        if is_due {
            self.warned = Some(Instant::now());
        }
        is_due
    }
}

/// The webhooks whose address names no usable account.
#[derive(Default)]
pub(super) struct Misaddressed(Mutex<Webhooks>);

impl Misaddressed {
    pub(super) fn note(&self, name: &str) {
        if lock(&self.0).reject() {
            tracing::warn!(
                provider = String::from_iter(name.chars().take(64)),
                "a payment webhook was rejected, because its address names no usable account. Correct the \
                 webhook's address at the provider"
            );
        }
    }

    /// Returns the count since the last call.
    pub(super) fn take(&self) -> u64 {
        std::mem::take(&mut lock(&self.0).counts.rejected)
    }
}

impl Provider {
    pub fn webhooks(&self) -> WebhookCounts {
        lock(&self.webhooks).counts
    }

    pub fn note_accepted_webhook(&self) {
        lock(&self.webhooks).counts.accepted += 1;
    }

    pub fn note_rejected_webhook(&self, reason: &dyn Display) {
        let mut webhooks = lock(&self.webhooks);
        if webhooks.reject() {
            let WebhookCounts { accepted, rejected } = webhooks.counts;
            tracing::warn!(
                provider = self.name.as_str(), why = %reason, accepted, rejected,
                "a payment webhook was rejected, so disputes and refunds may go unnoticed. Check \
                 the account's webhook secret, keys and permissions, and this node's clock"
            );
        }
    }

    /// Returns the counts since the last call.
    pub(super) fn take_webhooks(&self) -> WebhookCounts {
        let mut webhooks = lock(&self.webhooks);
        let now = webhooks.counts;
        let before = std::mem::replace(&mut webhooks.exported, now);
        WebhookCounts { accepted: now.accepted - before.accepted, rejected: now.rejected - before.rejected }
    }
}
