//! Finds open events that cannot be paid for online, because all their accounts are barred for taking test money.

use std::time::Duration;

use onsale_admin::LocalNode;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Phase;
use onsale_domain::Sale;
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::providers::Providers;
use tokio::time::timeout;

const READ_TIMEOUT: Duration = Duration::from_secs(1);

/// Returns such events that this node leads, and logs each one that is not yet `known`. Archived sales are not loaded.
pub(super) async fn barred_events(node: &LocalNode, known: &[SaleId]) -> Vec<SaleId> {
    let (map, providers, now_ms) = (node.map(), node.providers(), node.now_ms());
    if !providers.all().iter().any(|it| it.is_test_mode()) {
        return Vec::new();
    }
    let mut reads = Vec::new();
    for sale in node.router().sales.in_memory() {
        let id = sale.id();
        if map.sales.contains_key(&id.0)
            && let Ok(replica) = node.leading_replica(id)
            && providers.of_event(id).is_empty()
            && !providers.named_by_event(id).is_empty()
        {
            reads.push(async move {
                let read =
                    replica.read_or_cached(move |sale, _| takes_money(sale, now_ms), |_: &ArchiveSummary| Some(false));
                timeout(READ_TIMEOUT, read).await.ok()?.ok()?.then_some(id)
            });
        }
    }
    let found = Vec::from_iter(futures::future::join_all(reads).await.into_iter().flatten());
    for event in found.iter().filter(|it| !known.contains(it)) {
        tracing::warn!(event = event.0, why = Providers::BARRED, "buyers cannot pay online");
    }
    found
}

fn takes_money(sale: &Sale, now_ms: u64) -> bool {
    sale.phase_at(now_ms) == Phase::Open
        && sale.price_list().is_some_and(|(_, it)| it.list.prices.iter().flatten().flatten().any(|price| *price > 0))
}
