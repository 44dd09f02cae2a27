//! The phase after a season has sold out: compares the provider's statement with the season tickets, refunds some
//! parts, scans tickets at each event, and checks every event's ledger. A season ticket's *part* is its order in one
//! event.

use std::collections::BTreeMap;

use anyhow::ensure;
use serde::Serialize;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::crowd::Crowd;
use super::{STEP, TIMEOUT};
use crate::audit::{Replica, StoredOrder, read_replicas};
use crate::buyer::COLLECTED;
use crate::demo::after_sale::{self, AfterSale, TicketCode};
use crate::demo::{HOLD_TTL_S, scenario, takings};
use crate::load::call::Id;
use crate::local::LocalCluster;
use crate::local::api::Api;
use crate::local::provider::{Row, RunningProvider};

/// The number of season tickets to scan. The organiser refunds one part of every second one.
const SAMPLE: usize = 12;

/// Amounts are minor units.
#[derive(Debug, Default, Serialize)]
pub struct Settlement {
    /// The total over all events at the sell-out.
    pub tickets_issued: u64,
    /// The provider's final balance.
    pub at_provider: i64,
    /// Payments that were refunded in full, because they were late, rejected or cancelled.
    pub refunds: u64,
    /// Refunded payments that did not get exactly one refund of the full amount.
    pub wrong_refunds: u64,
    pub paid_without_ticket: u64,
    pub ticket_without_payment: u64,
    /// The sum of all discrepancies between the ledgers, the earnings, the orders and the statement.
    pub ledger_imbalance: i64,
    #[serde(flatten)]
    pub after_sale: AfterSale,
}

impl Settlement {
    /// `replicas` has each event's replicas at the sell-out, when no payment is pending.
    pub async fn run(
        local: &LocalCluster,
        provider: &RunningProvider,
        crowd: &Crowd,
        replicas: &[Vec<Replica>],
    ) -> anyhow::Result<Settlement> {
        let (api, events) = (local.api(), &crowd.shop.events);
        let parts: Vec<&Replica> = replicas.iter().map(|copies| &copies[0]).collect();
        let mut settlement = Settlement::from_statement(&parts, &provider.statement()?);
        settlement.check_in(local, crowd, parts[0]).await?;

        // Read the events again, now that the refunds have settled.
        let mut later = Vec::new();
        for event in events {
            later.push(read_replicas(local, *event).await?.swap_remove(0));
        }
        after_sale::reconcile(local, provider, events[0], &mut settlement.after_sale)?;
        settlement.at_provider = provider.statement()?.iter().map(|row| row.amount).sum();
        settlement.check_ledgers(&api, events, &later)?;
        Ok(settlement)
    }

    /// Compares the statement with the season tickets, each as the sum of its parts. Those that the shop collected the
    /// money for (`COLLECTED`) never reach the provider, and are left out.
    fn from_statement(parts: &[&Replica], statement: &[Row]) -> Settlement {
        let mut totals: BTreeMap<Id, i64> = BTreeMap::new();
        for part in parts.iter().flat_map(|event| active_orders(event)) {
            *totals.entry(part.order).or_default() += part.total.unwrap_or(0);
        }
        let paid = active_orders(parts[0]).filter(|part| part.payment != COLLECTED);
        let combined = paid.map(|part| StoredOrder { total: totals.get(&part.order).copied(), ..part.clone() });
        let combined = Replica { orders: combined.collect(), ..Replica::default() };
        let takings = takings::compare(&combined, statement, u64::from(HOLD_TTL_S) * 1_000);
        let mut by_payment: BTreeMap<&str, Vec<i64>> = BTreeMap::new();
        for row in statement {
            by_payment.entry(&row.payment).or_default().push(row.amount);
        }
        let is_wrong = |rows: &&Vec<i64>| match rows[..] {
            [_charge] => false,
            [charge, refund] => charge + refund != 0,
            _ => true,
        };
        Settlement {
            tickets_issued: parts.iter().map(|event| event.marked_sold).sum(),
            refunds: takings.auto_refunds,
            wrong_refunds: by_payment.values().filter(is_wrong).count() as u64,
            paid_without_ticket: takings.paid_without_ticket,
            ticket_without_payment: takings.ticket_without_payment,
            ..Settlement::default()
        }
    }

    /// Refunds some parts, then scans a sample and all cancelled season tickets at each event.
    async fn check_in(&mut self, local: &LocalCluster, crowd: &Crowd, first: &Replica) -> anyhow::Result<()> {
        let (api, events) = (local.api(), &crowd.shop.events);
        let sold: Vec<&StoredOrder> = active_orders(first).collect();
        let sample = sold.iter().step_by(sold.len() / SAMPLE + 1);
        for (event_index, event) in events.iter().copied().enumerate() {
            let void = crowd.tally().void_codes.remove(&event).unwrap_or_default();
            let mut codes: Vec<_> = void.into_iter().map(|code| TicketCode { code, is_valid: false }).collect();
            for (index, stored) in sample.clone().enumerate() {
                let issued = crowd.shop.codes(event, stored.order).await?;
                let seats: usize = stored.seats.iter().map(|run| usize::from(run.count)).sum();
                ensure!(issued.len() == seats, "event {event} has issued {} tickets for {seats} seats", issued.len());
                // Every second sampled season ticket is refunded in one event, and the events take turns.
                let is_valid = index % (2 * events.len()) != 2 * event_index;
                if !is_valid {
                    let route = format!("orders/{}/refund", uuid::Uuid::from_bytes(stored.order));
                    api.post::<Value>(event, &route, &json!({ "reason": "goodwill" }))?;
                    self.after_sale.returned_tickets += seats as u64;
                }
                codes.extend(issued.into_iter().map(|code| TicketCode { code, is_valid }));
            }
            after_sale::scan_twice(local, event, codes, &mut self.after_sale).await?;
        }
        settle(&api, events).await
    }

    fn check_ledgers(&mut self, api: &Api, events: &[u64], parts: &[Replica]) -> anyhow::Result<()> {
        let (mut booked, mut paid_for) = (0, 0);
        for (event, part) in events.iter().zip(parts) {
            let sales = |is_collected: bool| -> i64 {
                let orders = active_orders(part).filter(|it| (it.payment == COLLECTED) == is_collected);
                orders.filter_map(|it| it.total).sum()
            };
            let balances = after_sale::balances(api, *event)?;
            let balance = |kind: &str| -> i64 {
                let accounts = balances.iter().filter(|(name, _)| name.starts_with(kind));
                accounts.map(|(_, amount)| amount).sum()
            };
            let (via_shop, via_provider) = (sales(true), sales(false));
            // Each must be 0. The `seasons` account holds the transfers between the events.
            let differences = [
                balances.values().sum(),
                balance("partner:") - via_shop,
                balance("provider:") + balance("seasons") - via_provider,
                api.earnings(*event)?.total - via_shop - via_provider,
            ];
            self.ledger_imbalance += differences.map(i64::abs).iter().sum::<i64>();
            booked += balance("provider:");
            paid_for += via_provider;
        }
        self.ledger_imbalance += (self.at_provider - booked).abs() + (self.at_provider - paid_for).abs();
        Ok(())
    }
}

fn active_orders(replica: &Replica) -> impl Iterator<Item = &StoredOrder> {
    replica.orders.iter().filter(|order| !order.cancelled)
}

/// Waits until the first event has recorded all refunded parts, and no payment or refund is pending.
pub async fn settle(api: &Api, events: &[u64]) -> anyhow::Result<()> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        // The `seasons` accounts sum to 0 once both sides have recorded every transfer between the events.
        let mut in_transit = 0;
        for event in events {
            let balances = after_sale::balances(api, *event)?;
            in_transit += balances.get("seasons").unwrap_or(&0);
        }
        if in_transit == 0 {
            return scenario::settle(api, events[0]).await;
        }
        ensure!(Instant::now() < deadline, "the events' season ticket accounts are unbalanced by {in_transit}");
        sleep(STEP).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn payment_must_cover_all_parts_or_be_refunded_once() {
        let event = Replica {
            orders: vec![StoredOrder { payment: "ch_1".into(), total: Some(50), ..StoredOrder::default() }],
            ..Replica::default()
        };
        let row = |order: u8, reference: &str, amount: i64| Row {
            payment: format!("7-{order:032}"),
            is_refund: amount < 0,
            fee: 0,
            reference: reference.into(),
            amount,
        };
        let check = |statement: &[Row]| {
            let settlement = Settlement::from_statement(&[&event, &event], statement);
            [settlement.ticket_without_payment, settlement.paid_without_ticket, settlement.wrong_refunds]
        };
        let (paid, late) = (row(0, "ch_1", 100), row(1, "ch_2", 100));
        assert_eq!(check(&[paid.clone(), late.clone(), row(1, "ch_2/0", -100)]), [0, 0, 0]);
        assert_eq!(check(&[row(0, "ch_1", 50), late.clone()]), [1, 1, 0]);
        assert_eq!(check(&[paid, late, row(1, "ch_2/0", -50)]), [0, 0, 1]);
    }
}
