//! Lets operators see and remove the webhooks that partners have created.

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::messages::partners::{ListPartnerWebhooks, RemovePartnerWebhook};
use onsale_api::partner_webhooks::{PartnerWebhook, PartnerWebhookList};
use onsale_api::problem::{Problem, Reason};
use onsale_api::text::time_text;
use onsale_log::v1::map_change::Change;

use crate::MessageAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, MessageAdmin>) {
    routes.add(MessageAdmin::list_partner_webhooks);
    routes.add(MessageAdmin::remove_partner_webhook);
}

impl MessageAdmin {
    async fn list_partner_webhooks(&self, _: &Call, _: ListPartnerWebhooks) -> Answer<PartnerWebhookList> {
        let map = self.node.map();
        let mut webhooks = Vec::from_iter(map.webhooks.values().map(|webhook| {
            let progress = webhook.progress.clone().unwrap_or_default();
            PartnerWebhook {
                webhook_id: webhook.id.clone(),
                partner_id: webhook.partner_id,
                organiser: Some(webhook.organiser.clone()).filter(|name| !name.is_empty()),
                key_id: webhook.key_id.clone(),
                origin: Vec::from_iter(webhook.url.split(['/', '?', '#']).take(3)).join("/"),
                paused: webhook.is_paused || !map.has_key_of(webhook),
                delivered_at: (progress.delivered_at_ms > 0).then(|| time_text(progress.delivered_at_ms)),
                failure_count: progress.failure_count,
                error: Some(progress.error).filter(|error| !error.is_empty()),
            }
        }));
        webhooks.sort_by_key(|it| it.partner_id);
        Ok(PartnerWebhookList { webhooks })
    }

    async fn remove_partner_webhook(
        &self,
        _: &Call,
        RemovePartnerWebhook { webhook_id }: RemovePartnerWebhook,
    ) -> Answer<()> {
        let id = webhook_id.trim().to_ascii_lowercase();
        if !self.node.map().webhooks.contains_key(&id) {
            let reason = "there is no such webhook. It may have been removed already";
            return Err(Problem::new(Reason::UnknownPath, reason).into());
        }
        self.node.change_map(Change::RemoveWebhook(id)).await
    }
}
