//! The end of an evening: reads every replica, and hands it to each of the audits.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Evening;
use crate::demo::audit::{self, Findings, Replica};
use crate::demo::report::{Admissions, Revenue};
use crate::demo::takings::{self, Takings};
use crate::demo::{HOLD_TTL_S, doors, queue};
use crate::load::call::Id;
use crate::local::api::{self, Api};

impl Evening {
    /// Reads every replica when all stand at the same index.
    async fn replicas(&self) -> anyhow::Result<Vec<Replica>> {
        let nodes: Vec<(String, u64)> = self
            .kept
            .local
            .nodes()
            .iter()
            .map(|node| (node.http_address.clone(), node.id))
            .collect();
        // The last expiries and leader changes may still be on their way.
        for _ in 0..60 {
            let (api, nodes, event) = (self.api.clone(), nodes.clone(), self.sale.event);
            let replicas = api::off(move || read_all(&api, &nodes, event)).await?;
            let first = replicas.first().map(|replica| replica.applied_index);
            if replicas
                .iter()
                .all(|replica| Some(replica.applied_index) == first)
            {
                return Ok(replicas);
            }
            tokio::time::sleep(Duration::from_millis(250)).await;
        }
        anyhow::bail!("cannot compare the replicas: they were never read at the same log index")
    }

    /// Audits the sale, opens the doors, and audits the money again.
    pub(super) async fn audit(&self) -> anyhow::Result<(Findings, u64, Revenue)> {
        let replicas = self.replicas().await?;
        let standing: BTreeMap<u16, u32> = self.sale.offer.standing.iter().copied().collect();
        let told = std::mem::take(&mut self.sale.ledger.book().orders);
        let mut findings = audit::audit(&told, &replicas, &standing);
        self.sale.ledger.book().orders = told;
        let uncounted = self.sale.ledger.book().uncounted.clone();
        let runs = replicas[0].orders.iter().flat_map(|order| &order.seats);
        let beside = runs.filter(|run| uncounted.contains(&run.section));
        findings.seats_sold -= beside.map(|run| u64::from(run.count)).sum::<u64>();
        let by_tickets = |with_additions| -> Vec<Replica> {
            let of = |replica: &Replica| match &self.sale.kinds {
                Some(kinds) => kinds.by_tickets(replica, with_additions),
                None => replica.clone(),
            };
            replicas.iter().map(of).collect()
        };
        let spent_twice = audit::passes_spent_twice(&by_tickets(false), queue::PASS_TICKETS);
        let checked = replicas.iter().map(|replica| self.prices.check(replica));
        let (revenue, off) = checked.max_by_key(|(_, off)| *off).unwrap_or_default();
        let (api, event) = (self.api.clone(), self.sale.event);
        let earnings = api::off(move || api.earnings(event)).await?;
        let statement = self.kept.provider.statement()?;
        let hold_ttl_ms = u64::from(HOLD_TTL_S) * 1_000;
        let compared = (by_tickets(true).into_iter())
            .map(|replica| takings::compare(&replica, &statement, hold_ttl_ms));
        let wrong =
            |takings: &Takings| takings.paid_without_ticket + takings.ticket_without_payment;
        eprintln!("  Refunding some tickets and checking in at two gates ...");
        let mut doors =
            doors::open(&self.kept, &replicas[0].orders, self.sale.kinds.is_some()).await?;
        let later = self.replicas().await?;
        findings.replicas_agree &= later
            .iter()
            .all(|replica| replica.digest == later[0].digest);
        let (left, off_later) = self.prices.check(&later[0]);
        let off = off
            + off_later
            + doors::audit(&self.kept, &mut doors, (&replicas[0], &later[0]), left)?;
        let till = Revenue {
            doors,
            takings: compared.max_by_key(wrong).unwrap_or_default(),
            revenue,
            imbalance: off + (revenue - earnings.total).abs(),
            earnings,
        };
        Ok((findings, spent_twice, till))
    }

    /// Compares the published evidence of the room with what visitors were told.
    pub(super) async fn audit_room(&self, joined: Vec<Id>) -> anyhow::Result<Admissions> {
        let (api, event) = (self.api.clone(), self.sale.event);
        let file = api::off(move || api.evidence(event)).await?;
        queue::audit(&file, &joined)
    }
}

fn read_all(api: &Api, nodes: &[(String, u64)], event: u64) -> anyhow::Result<Vec<Replica>> {
    nodes
        .iter()
        .map(|(address, node)| {
            let dump = api.dump(address, *node, event)?;
            Ok(audit::read(dump.node, &dump.bytes)?)
        })
        .collect()
}
