//! Shares the accounts' request budgets with the other nodes, and exports their metrics.

use std::sync::Weak;
use std::time::Duration;

use onsale_actors::Sales;
use onsale_cluster::Cluster;
use prometheus::{
    Registry, register_int_counter_vec_with_registry, register_int_counter_with_registry,
    register_int_gauge_vec_with_registry, register_int_gauge_with_registry,
};
use tokio::time::{Instant, sleep};

use super::Providers;
use super::budget::Priority;
use super::comparison::{unread_accounts, unsettled_differences};
use super::unsettled::Work;

const INTERVAL: Duration = Duration::from_millis(250);

/// Spawns a task that runs until `sales` is dropped.
pub fn spawn(
    providers: Providers,
    sales: Weak<Sales>,
    cluster: Cluster,
    registry: &Registry,
) -> prometheus::Result<()> {
    let requests = register_int_counter_vec_with_registry!(
        "onsale_provider_requests_total",
        "Requests sent to payment providers, by priority: buyer, bulk or poll.",
        &["priority"],
        registry
    )?;
    let rate_limited = register_int_counter_with_registry!(
        "onsale_provider_rate_limited_total",
        "Requests that a payment provider answered with HTTP 429.",
        registry
    )?;
    let webhooks = register_int_counter_vec_with_registry!(
        "onsale_provider_webhooks_total",
        "Webhooks received for payment accounts, by outcome: accepted or rejected.",
        &["outcome"],
        registry
    )?;
    let failing = register_int_gauge_vec_with_registry!(
        "onsale_provider_failing_accounts",
        "Payment accounts at which this node cannot finish work, by its kind: payment, refund or webhook.",
        &["work"],
        registry
    )?;
    let differences = register_int_gauge_with_registry!(
        "onsale_provider_differences",
        "Differences between the cluster's records and its payment providers that a person must settle.",
        registry
    )?;
    let unread = register_int_gauge_with_registry!(
        "onsale_provider_unread_accounts",
        "Payment accounts whose comparison with their provider keeps failing.",
        registry
    )?;
    let failing = Work::NAMES.map(|(work, name)| (work, failing.with_label_values(&[name])));
    let requests = Priority::NAMES.map(|name| requests.with_label_values(&[name]));
    let [accepted, rejected] = ["accepted", "rejected"].map(|name| webhooks.with_label_values(&[name]));
    tokio::spawn(async move {
        while sales.strong_count() > 0 {
            let (all, now) = (providers.all(), Instant::now());
            let own = all.iter().flat_map(|it| it.budget.usage(it.name.as_str(), now)).collect();
            let peers = cluster.exchange_usage(own);
            for provider in all {
                let usage = peers.iter().filter(|it| provider.name.is(&it.account));
                provider.budget.set_peers(usage.cloned().collect());
                let (counts, received) = (provider.budget.take_counts(), provider.take_webhooks());
                for (counter, sent) in requests.iter().zip(counts.sent) {
                    counter.inc_by(sent);
                }
                rate_limited.inc_by(counts.rate_limited);
                accepted.inc_by(received.accepted);
                rejected.inc_by(received.rejected);
            }
            rejected.inc_by(providers.misaddressed.take());
            for (work, gauge) in &failing {
                gauge.set(providers.unsettled().causes(*work, now).len() as i64);
            }
            let map = cluster.map();
            differences.set(map.comparisons.values().map(|it| unsettled_differences(it) as i64).sum());
            unread.set(unread_accounts(&providers, &map).count() as i64);
            sleep(INTERVAL).await;
        }
    });
    Ok(())
}
