//! Lets operators see and remove the webhooks that partners have created.

use onsale_api::operation::Answer;
use onsale_api::partner_webhooks::{PartnerWebhook, PartnerWebhookList};
use onsale_api::problem::{Problem, Reason};
use onsale_api::timestamp;
use onsale_proto::log::v1::map_change::Change;

use crate::Admin;

impl Admin {
    pub fn partner_webhooks(&self) -> PartnerWebhookList {
        let map = self.map();
        let mut webhooks = Vec::from_iter(map.webhooks.values().map(|it| {
            let progress = it.progress.clone().unwrap_or_default();
            PartnerWebhook {
                webhook_id: it.id.clone(),
                partner_id: it.partner_id,
                organiser: Some(it.organiser.clone()).filter(|name| !name.is_empty()),
                key_id: it.key_id.clone(),
                origin: Vec::from_iter(it.url.split(['/', '?', '#']).take(3)).join("/"),
                paused: it.is_paused || !map.has_key_of(it),
                delivered_at: (progress.delivered_at_ms > 0)
                    .then(|| timestamp::format(progress.delivered_at_ms as i64)),
                failure_count: progress.failure_count,
                error: Some(progress.error).filter(|error| !error.is_empty()),
            }
        }));
        webhooks.sort_by_key(|it| it.partner_id);
        PartnerWebhookList { webhooks }
    }

    pub async fn remove_partner_webhook(&self, id: &str) -> Answer<()> {
        let id = id.trim().to_ascii_lowercase();
        if !self.map().webhooks.contains_key(&id) {
            let reason = "there is no such webhook. It may have been removed already";
            return Err(Problem::new(Reason::UnknownPath, reason).into());
        }
        self.change_map(Change::RemoveWebhook(id)).await
    }
}
