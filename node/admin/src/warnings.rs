//! Warnings about settings that are valid but probably not what was meant.

use std::sync::Arc;

use onsale_api::operation::{Answer, Operator};
use onsale_api::responses::Applied;
use onsale_api::timestamp;
use prices::lint::{self, Times};

use crate::Admin;

impl Admin {
    /// Checks both the price list and the policy, because the policy decides when the event ends.
    pub(crate) async fn with_file_warnings(&self, mut applied: Applied) -> Applied {
        // The change is made, so a failed check must not look like a refusal.
        let warnings = self.file_warnings(applied.event_id).await;
        applied.warnings.extend(warnings.unwrap_or_default());
        applied
    }

    async fn file_warnings(&self, event_id: u64) -> Answer<Vec<String>> {
        let now_ms = self.now_ms();
        let (prices, policy, times) = self
            .look(&self.replica(event_id)?, move |sale, _| {
                let times = Times {
                    now_ms,
                    starts_ms: sale.event_starts_ms(),
                    ends_ms: sale.event_ends_ms(),
                };
                (sale.price_list(), Arc::clone(sale.policy()), times)
            })
            .await?;
        let mut all = match &prices {
            Some((_, list)) => self
                .idle_rules(event_id, list.source.clone())
                .await
                .unwrap_or_default(),
            None => Vec::new(),
        };
        let check = move || {
            let list = prices.iter().map(|(_, list)| ("price list", &list.source));
            for (file, source) in list.chain([("policy", &policy.source)]) {
                let warnings = lint::warnings(source, times, timestamp::read);
                all.extend(warnings.iter().map(|warning| format!("{file}, {warning}")));
            }
            all
        };
        Ok(self.parse(event_id, check).await?)
    }

    pub(crate) fn key_warnings(
        &self,
        by: &Operator,
        organiser: &str,
        until_ms: u64,
    ) -> Vec<String> {
        let mut warnings = Vec::new();
        if (1..=self.now_ms()).contains(&until_ms) {
            warnings.push("`until` has passed, so the key cannot be used".into());
        }
        // The name separates tenants, so a similar one must not grant access.
        let map = self.parts.cluster.map();
        let others = map.sales.values().map(|sale| &sale.organiser);
        let others =
            others.filter(|other| !organiser.is_empty() && *other != organiser && by.knows(other));
        let mut others = std::collections::BTreeSet::from_iter(others).into_iter();
        if let Some(other) = others.find(|other| units::text::same(other, organiser)) {
            warnings.push(format!(
                "the key does not cover the events of {other:?}, because that name is spelled or encoded differently. \
                 To cover them, create a key with a copy of that name"
            ));
        }
        warnings
    }
}
