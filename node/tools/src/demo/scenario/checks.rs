//! The scenario's final checks: reads every replica, and runs each audit on it.

use std::collections::BTreeMap;

use super::Scenario;
use crate::audit::{self, Findings, Replica};
use crate::demo::report::{Admissions, Revenue};
use crate::demo::takings::{self, PaymentAudit};
use crate::demo::{HOLD_TTL_S, after_sale, queue};
use crate::local::api;

impl Scenario {
    /// Audits the sale, runs the after-sale phase, and audits the money again. Returns the findings, the number of
    /// overspent passes, and the revenue.
    pub(super) async fn audit(&self) -> anyhow::Result<(Findings, u64, Revenue)> {
        let replicas = audit::read_replicas(&self.cluster.local, self.sale.event).await?;
        let standing: BTreeMap<u16, u32> = self.sale.offer.standing.iter().copied().collect();
        let confirmed = std::mem::take(&mut self.sale.record.stats().orders);
        let mut findings = audit::audit(&confirmed, &replicas, &standing);
        self.sale.record.stats().orders = confirmed;
        // The sections of multi-day passes and add-ons do not count towards the sell-out.
        let uncounted = self.sale.record.stats().uncounted.clone();
        let runs = replicas[0].orders.iter().flat_map(|order| &order.seats);
        let excluded = runs.filter(|run| uncounted.contains(&run.section));
        findings.seats_sold -= excluded.map(|run| u64::from(run.count)).sum::<u64>();

        // Check that nobody bought more tickets than a waiting-room pass allows. A multi-day ticket or a train journey
        // occupies several places, so first reduce each ticket to one place.
        let one_place_per_ticket = |with_add_ons| -> Vec<Replica> {
            let convert = |replica: &Replica| match &self.sale.kinds {
                Some(kinds) => kinds.by_tickets(replica, with_add_ons),
                None => replica.clone(),
            };
            replicas.iter().map(convert).collect()
        };
        let overspent_passes = audit::passes_spent_twice(&one_place_per_ticket(false), queue::PASS_TICKETS);

        // Compare each replica's orders with the price list and the provider's statement, and keep the worst result.
        let checked = replicas.iter().map(|replica| self.prices.check(replica));
        let (revenue, discrepancy) = checked.max_by_key(|(_, discrepancy)| *discrepancy).unwrap_or_default();
        let (api, event) = (self.api.clone(), self.sale.event);
        let earnings = api::run_blocking(move || api.earnings(event)).await?;
        let statement = self.cluster.provider.statement()?;
        let hold_ttl_ms = u64::from(HOLD_TTL_S) * 1_000;
        let compared =
            (one_place_per_ticket(true).into_iter()).map(|replica| takings::compare(&replica, &statement, hold_ttl_ms));
        let mismatches = |takings: &PaymentAudit| takings.paid_without_ticket + takings.ticket_without_payment;

        eprintln!("  Refunding some tickets and checking in at two gates ...");
        let (before, has_kinds) = (&replicas[0], self.sale.kinds.is_some());
        let mut results = after_sale::run(&self.cluster, &before.orders, has_kinds).await?;
        // After the refunds and exchanges, the replicas must still agree and the money must still add up.
        let later = audit::read_replicas(&self.cluster.local, self.sale.event).await?;
        findings.replicas_agree &= later.iter().all(|it| it.digest == later[0].digest);
        let (remaining, later_discrepancy) = self.prices.check(&later[0]);
        let unexplained = after_sale::audit(&self.cluster, &mut results, before, &later[0], remaining)?;
        let summary = Revenue {
            after_sale: results,
            takings: compared.max_by_key(mismatches).unwrap_or_default(),
            revenue,
            imbalance: discrepancy + later_discrepancy + unexplained + (revenue - earnings.total).abs(),
            earnings,
        };
        Ok((findings, overspent_passes, summary))
    }

    /// Checks the waiting room's published evidence against the joins that were acknowledged.
    pub(super) async fn audit_room(&self, crowds: &[queue::Crowd]) -> anyhow::Result<Admissions> {
        let (api, event) = (self.api.clone(), self.sale.event);
        let file = api::run_blocking(move || api.evidence(event)).await?;
        queue::audit(event, &file, crowds).await
    }
}
