//! Compares each payment account with its provider, and records what is missing. It runs daily, and after
//! every *rewind*: a restore or takeover that has lost log entries.
//!
//! ```text
//! provider's changes ──► gaps ──► commands ──► gaps again ──► differences, in the cluster map
//! ```
//!
//! The root group's leader does the work, one period at a time. Each account's position is in the map, so another node
//! can continue. Repeating a period changes nothing.

mod fate;
mod fees;
mod repair;
pub(crate) mod requests;
mod state;
mod unmatched;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
use onsale_api::problem::Problem;
use onsale_api::responses::{ComparisonReport, UnreadAccount};
use onsale_engine::providers::{Provider, stored};
use onsale_map::ROOT_GROUP;
use onsale_map::level::PROVIDER_COMPARISONS;
use onsale_payments::PaymentId;
use onsale_payments::account::changes::Changes;
use tokio::time::{Instant, sleep_until};

use self::repair::Scope;
use self::state::{Findings, MARGIN_MS, Period, order_of};
use crate::MoneyAdmin;

const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The accounts that are compared at once.
const CONCURRENCY: usize = 4;

/// The result of comparing one account as far as its provider allows.
#[derive(Default)]
struct Outcome {
    found: Findings,
    until_ms: u64,
    failure: Option<String>,
}

impl MoneyAdmin {
    /// Starts the daily comparison, and the refunds of money that has matched no order for `refund_after`.
    pub fn watch_providers(self: &Arc<Self>, refund_after: Duration) {
        self.unmatched_refund_delay_ms.get_or_init(|| refund_after.as_millis() as u64);
        tokio::spawn(Arc::clone(self).compare_when_due().boxed());
        tokio::spawn(Arc::clone(self).refund_unmatched_when_due(refund_after).boxed());
    }

    /// Compares all accounts from shortly before `since_ms`, the earliest time from which log entries may be lost.
    /// Lost orders must be reinstated first, or their payments match no order. Also describes each repair.
    pub fn compare_after_rewind(
        &self,
        since_ms: u64,
    ) -> BoxFuture<'_, Result<(ComparisonReport, Vec<String>), Problem>> {
        Box::pin(async move {
            let mut report = ComparisonReport::default();
            if self.node.map().is_copy() {
                return Ok((report, Vec::new()));
            }
            let now_ms = self.node.now_ms();
            let from_ms = state::start_of_loss(since_ms, now_ms);
            let mut comparisons = Vec::new();
            for account in self.accounts_to_compare() {
                comparisons.push(self.compare(account, Some(from_ms)));
            }
            let mut outcomes = futures::stream::iter(comparisons).buffered(CONCURRENCY);
            let mut findings = Vec::new();
            while let Some((account, Outcome { found, until_ms, failure })) = outcomes.next().await {
                report.repaired.extend(found.repairs.iter().map(|it| requests::show_finding(&account, it)));
                report.differences.extend(found.differences.iter().map(|it| requests::show_finding(&account, it)));
                report.repaired_count = report.repaired_count.saturating_add(found.repaired_count);
                findings.push((account.clone(), found));
                match failure {
                    Some(reason) => report.unread.push(UnreadAccount { account, reason }),
                    None if until_ms + MARGIN_MS < now_ms => report.pending.push(account),
                    None => {}
                }
            }
            let mut lines = Vec::new();
            for (account, found) in findings {
                lines.extend(self.describe_repairs(&account, &found).await);
            }
            Ok((report, lines))
        })
    }

    async fn compare_when_due(self: Arc<Self>) {
        let (mut running, mut busy) = (FuturesUnordered::new(), BTreeSet::new());
        while !*self.node.parts.leaving.borrow() {
            let cluster = &self.node.parts.cluster;
            let is_leader = self.may_move_money() && cluster.leader(ROOT_GROUP) == Some(cluster.node_id());
            let mut due = if is_leader { self.accounts_to_compare() } else { Vec::new() };
            let (map, now_ms) = (self.node.map(), self.node.now_ms());
            due.retain(|name| !busy.contains(name) && state::is_due(&map, name, now_ms));
            drop(map);
            let next_poll = Instant::now() + POLL_INTERVAL;
            loop {
                while running.len() < CONCURRENCY
                    && let Some(name) = due.pop()
                {
                    busy.insert(name.clone());
                    running.push(self.compare(name, None));
                }
                tokio::select! {
                    () = sleep_until(next_poll) => break,
                    Some((name, _)) = running.next() => {
                        busy.remove(&name);
                    }
                }
            }
        }
    }

    /// Returns whether this is the real cluster, with all the history that it can get.
    fn may_move_money(&self) -> bool {
        let (cluster, map) = (&self.node.parts.cluster, self.node.map());
        cluster.ready() && !cluster.is_recovering() && !map.is_copy() && map.log_level() >= PROVIDER_COMPARISONS
    }

    /// A Stripe Connect platform takes no payments itself.
    fn accounts_to_compare(&self) -> Vec<String> {
        let map = self.node.map();
        let stored = map.payment_accounts.values().filter(|it| it.kind != stored::PLATFORM).map(|it| it.name.as_str());
        let mut names = self.node.providers().names();
        names.retain(|name| !map.payment_accounts.contains_key(&name.to_ascii_lowercase()));
        names.into_iter().chain(stored).map(str::to_owned).collect()
    }

    /// Compares an account from `from_ms`, or else from its position if that is due. A failure is stored and retried.
    fn compare(&self, account: String, from_ms: Option<u64>) -> BoxFuture<'_, (String, Outcome)> {
        let work = async move {
            let mut outcome = Outcome::default();
            if let Err(reason) = self.compare_periods(&account, from_ms, &mut outcome).await {
                tracing::warn!(provider = account, why = reason, "cannot compare a payment account with its provider");
                // If the map is unavailable too, the account is still due.
                let _stored = self.update_comparison(&account, |it, now_ms| state::fail(it, &reason, now_ms)).await;
                outcome.failure = Some(reason);
            }
            (account, outcome)
        };
        work.boxed()
    }

    #[tracing::instrument(target = "onsale::task", name = "compare_payments", skip_all)]
    async fn compare_periods(&self, account: &str, from_ms: Option<u64>, outcome: &mut Outcome) -> Result<(), String> {
        let mut comparison = self.update_comparison(account, |_, _| {}).await.map_err(detail)?;
        if from_ms.is_none() && comparison.next_at_ms > self.node.now_ms() {
            return Ok(());
        }
        let provider = self.node.providers().get(account).ok_or("this node cannot open the account")?;
        let (mut from_s, mut is_latest) = (from_ms.unwrap_or(comparison.compared_until_ms) / 1_000, false);
        while !is_latest && !*self.node.parts.leaving.borrow() {
            let changes = self.read_changes(&provider, from_s).await?;
            let period = Period::new(from_s, &changes);
            let scope = period.loss_in(&comparison).map_or(Scope::Changes, Scope::AfterLoss);
            let mut found = self.repair(&provider, changes.payments, &scope).await?;
            found.add_unassigned(&changes.unassigned, self.node.now_ms());
            let store = self.update_comparison(account, |it, now_ms| state::advance(it, period, &found, now_ms));
            comparison = store.await.map_err(detail)?;
            outcome.found.extend(found);
            (from_s, is_latest, outcome.until_ms) = (changes.until_s, changes.is_latest, changes.until_s * 1_000);
        }
        // A recovery waits for its comparison, and an open dispute already blocks its tickets.
        if from_ms.is_none() {
            self.read_again(&provider, state::to_read_again(&comparison, &outcome.found)).await?;
            self.read_earlier_fees(&provider, &comparison).await?;
        }
        if outcome.found.repaired_count > 0 {
            let repaired = outcome.found.repaired_count;
            tracing::info!(provider = account, repaired, "recorded what only a payment provider knew");
        }
        let succeed = self.update_comparison(account, |it, _| (it.failure, it.failing_since_ms) = (String::new(), 0));
        succeed.await.map(drop).map_err(detail)
    }

    async fn read_changes(&self, provider: &Provider, from_s: u64) -> Result<Changes, String> {
        let now_s = self.node.now_ms() / 1_000;
        let read = self.node.provider_client.changes(provider, from_s, now_s, onsale_statements::entries);
        read.await.map_err(|failure| failure.to_string())
    }

    /// Reads single charges, so that a dispute's end is noticed and a settled difference disappears.
    async fn read_again(&self, provider: &Provider, charges: BTreeSet<(PaymentId, String)>) -> Result<(), String> {
        if charges.is_empty() {
            return Ok(());
        }
        let (mut statuses, mut complete) = (Vec::new(), BTreeSet::new());
        for (payment, charge) in &charges {
            match self.node.provider_client.look_up_charge(provider, *payment, charge.clone()).await {
                Ok(Some(status)) => {
                    statuses.push(status);
                    complete.insert(charge.clone());
                }
                // The provider has no such call, or no longer has the charge.
                Ok(None) | Err(onsale_payments::account::Failure::Refused(_)) => {}
                Err(failure) => return Err(failure.to_string()),
            }
        }
        let found = self.repair(provider, statuses, &Scope::Changes).await?;
        let store = self.update_comparison(provider.name.as_str(), |it, _| {
            it.unfinished.retain(|it| !charges.contains(&(order_of(it.sale_id, &it.order_id), it.charge.clone())));
            state::replace(it, &complete, &found);
        });
        store.await.map(drop).map_err(detail)
    }
}

fn detail(problem: Problem) -> String {
    problem.detail.to_string()
}
