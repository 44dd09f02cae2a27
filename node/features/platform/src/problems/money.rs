//! Finds money at payment providers that has become neither tickets nor a refund, and reports why.

use std::time::Duration;

use onsale_core::orders::Payment;
use onsale_domain::Sale;
use onsale_engine::providers::comparison::{unread_accounts, unsettled_differences};
use onsale_engine::providers::unsettled::Work;
use prometheus::proto::MetricFamily;
use tokio::time::{Instant, timeout};

use super::Kind;
use crate::PlatformAdmin;

const SCAN_EVERY: Duration = Duration::from_secs(15);
const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// The result of the latest scan of the events that this node leads.
#[derive(Default)]
pub(super) struct MoneyProblems {
    scanned: Option<Instant>,
    stopped_refunds: Vec<String>,
    unmatched: Vec<String>,
}

impl MoneyProblems {
    pub(super) async fn find(&mut self, admin: &PlatformAdmin, metrics: &[MetricFamily]) -> [(Kind, Vec<String>); 6] {
        if !has_money_to_settle(metrics) {
            *self = MoneyProblems::default();
        } else if self.scanned.is_none_or(|at| at.elapsed() >= SCAN_EVERY) {
            *self = MoneyProblems::scan(admin).await;
        }
        let causes = |work| admin.node.providers().unsettled().causes(work, Instant::now());
        let map = admin.node.map();
        let differing =
            map.comparisons.values().filter(|it| unsettled_differences(it) > 0).map(|it| it.account.clone());
        let unread =
            unread_accounts(admin.node.providers(), &map).map(|(account, cause)| format!("{account} ({cause})"));
        let (differing, unread) = (Vec::from_iter(differing), Vec::from_iter(unread));
        [
            (Kind::PAYMENTS_UNCONFIRMED, causes(Work::Payment)),
            (Kind::PAYMENT_WEBHOOKS, causes(Work::Webhook)),
            (Kind::REFUNDS_FAILING, [causes(Work::Refund), self.stopped_refunds.clone()].concat()),
            (Kind::MONEY_UNMATCHED, self.unmatched.clone()),
            (Kind::PROVIDER_DIFFERENCES, differing),
            (Kind::PROVIDER_UNREAD, unread),
        ]
    }

    async fn scan(admin: &PlatformAdmin) -> MoneyProblems {
        let mut reads = Vec::new();
        for sale in admin.node.router().sales.all() {
            let id = sale.id();
            if !sale.is_archived_and_settled() && admin.node.leading_replica(id).is_ok() {
                reads.push(async move { Some((id, timeout(READ_TIMEOUT, sale.read(inspect)).await.ok()?.ok()?)) });
            }
        }
        let results = futures::future::join_all(reads).await;
        let unmatched_payments = admin.money.unmatched_payments(None).payments.into_iter();
        let mut unmatched = Vec::from_iter(unmatched_payments.filter_map(|it| it.event_id));
        let mut stopped_refunds = Vec::new();
        for (id, (stop, has_unmatched)) in results.into_iter().flatten() {
            stopped_refunds.extend(stop.map(|cause| format!("#{id} {cause}")));
            unmatched.extend(has_unmatched.then_some(id.0));
        }
        unmatched.dedup();
        MoneyProblems {
            scanned: Some(Instant::now()),
            stopped_refunds,
            unmatched: unmatched.iter().map(u64::to_string).collect(),
        }
    }
}

fn has_money_to_settle(metrics: &[MetricFamily]) -> bool {
    metrics
        .iter()
        .filter(|family| family.name() == "onsale_sale_payments")
        .flat_map(MetricFamily::get_metric)
        .filter(|metric| metric.get_label().iter().all(|it| it.value() != "open"))
        .any(|metric| metric.get_gauge().get_value() > 0.0)
}

/// Returns the cause of a stopped refund, and whether any money is unmatched. Staff always settle bank transfers by
/// hand, so those are no problem.
fn inspect(sale: &Sale) -> (Option<String>, bool) {
    let at_provider = |it: &&Payment| !it.provider.is(Payment::BANK_TRANSFER);
    let stop = sale.stopped_payments().filter(at_provider).find_map(|payment| {
        let (_, stop) = payment.charges.iter().find_map(|it| it.stopped_refunds().next())?;
        Some(format!("{} ({})", payment.provider.as_str(), stop.reason))
    });
    (stop, sale.unmatched_payments().any(|it| at_provider(&it)))
}
