//! Pauses a scheduled sale as it opens, if its rehearsal failed and none of its payment accounts works yet.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use onsale_core::ids::SaleId;
use onsale_delivery::dispatcher::session::new_key;
use onsale_domain::command::Command;
use onsale_engine::providers::Provider;
use onsale_payments::account::probe::{Subject, Verdict};
use tokio::time::{sleep, timeout};

use super::steps::has_failed;
use crate::PlatformAdmin;

/// The accounts are tried again within this time before the opening.
const LEAD_MS: i64 = 30_000;
const PROBE_TIMEOUT: Duration = Duration::from_secs(15);
/// A sale refuses to pause until its own clock has reached the opening.
const ATTEMPTS: u32 = 50;
const RETRY_DELAY: Duration = Duration::from_millis(100);

impl PlatformAdmin {
    /// Returns whether an event is about to open after a failed rehearsal: its own, or that of its series.
    pub(super) fn opens_after_failure(&self, event_id: SaleId, opens_at_ms: i64) -> bool {
        let map = self.node.map();
        let series = |id: u64| map.series_of(id).unwrap_or(id);
        let mut results = map.rehearsals.values();
        (1..=LEAD_MS).contains(&(opens_at_ms - self.node.now_ms() as i64))
            && results.any(|it| series(it.sale_id) == series(event_id.0) && it.steps.iter().any(has_failed))
    }

    /// Takes events with their opening times. Each account is tried once.
    #[tracing::instrument(target = "onsale::task", skip_all)]
    pub(super) async fn pause_unpayable(self: Arc<Self>, on_sales: Vec<(SaleId, i64)>) {
        let (mut is_broken, mut unpayable) = (BTreeMap::<String, bool>::new(), Vec::new());
        for (event_id, opens_at_ms) in on_sales {
            let Ok(checklist) = self.events.checklist(event_id).await else { continue };
            let providers = self.node.providers().named_by_event(event_id);
            let untried = Vec::from_iter(providers.iter().filter(|it| !is_broken.contains_key(it.name.as_str())));
            let results = join_all(untried.iter().map(|it| self.cannot_sell(it, event_id))).await;
            is_broken.extend(untried.iter().map(|it| it.name.as_str().to_owned()).zip(results));
            let has_transfer =
                checklist.payment_providers.iter().any(|it| it == onsale_core::orders::Payment::BANK_TRANSFER);
            // An event without any account is sold at the counter, or by partners that take the money.
            if !checklist.is_free
                && !has_transfer
                && !providers.is_empty()
                && providers.iter().all(|it| is_broken[it.name.as_str()])
            {
                unpayable.push(self.pause_at(event_id, opens_at_ms));
            }
        }
        join_all(unpayable).await;
    }

    /// A sandbox has no probes, and an account that is merely slow counts as working.
    async fn cannot_sell(&self, provider: &Provider, event_id: SaleId) -> bool {
        let probes = timeout(PROBE_TIMEOUT, self.node.providers().probe(provider, event_id)).await;
        probes.unwrap_or_default().iter().any(|it| {
            it.verdict == Verdict::Failed && matches!(it.subject, Subject::Credentials | Subject::Sale | Subject::Mode)
        })
    }

    async fn pause_at(&self, event_id: SaleId, opens_at_ms: i64) {
        sleep(Duration::from_millis((opens_at_ms as u64).saturating_sub(self.node.now_ms()))).await;
        // Staff may have postponed the opening meanwhile.
        let opening = self.node.query(event_id, |sale, _| onsale_engine::offer::opens_at_ms(sale) as i64).await;
        if opening.is_ok_and(|at_ms| at_ms != opens_at_ms) {
            return;
        }
        for _ in 0..ATTEMPTS {
            if let Ok(key) = new_key(self.node.now_ms())
                && self.node.command(event_id, key, Command::PauseSale).await.is_ok()
            {
                tracing::warn!(event = event_id.0, "paused an on-sale, because none of its payment accounts works");
                return;
            }
            sleep(RETRY_DELAY).await;
        }
    }
}
