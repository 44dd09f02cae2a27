//! The season after its sell-out: the provider's money against the season tickets, parts that the organiser takes back, two
//! gates at each event, and every event's books.

use std::collections::BTreeMap;

use anyhow::ensure;
use serde::Serialize;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::crowd::Crowd;
use super::shop::COLLECTED;
use super::{PATIENCE, STEP, at_rest};
use crate::demo::audit::{Held, Replica};
use crate::demo::doors::{self, Doors};
use crate::demo::{HOLD_TTL_S, evening, takings};
use crate::load::call::Id;
use crate::local::Local;
use crate::local::api::Api;
use crate::local::provider::{Row, Running};

/// The season tickets that come to the gates. The organiser takes back one part of every other one.
const SAMPLE: usize = 12;

/// Amounts are minor units.
#[derive(Debug, Default, Serialize)]
pub struct Night {
    /// Over all events, at the sell-out.
    pub tickets_issued: u64,
    /// The money that the provider has kept in the end.
    pub at_provider: i64,
    /// Payments that went back whole: late, refused or cancelled.
    pub refunds: u64,
    /// Those of them that did not go back in one refund of their amount.
    pub wrong_refunds: u64,
    pub paid_without_ticket: u64,
    pub ticket_without_payment: u64,
    /// The sum of all by which books, earnings, orders and statement differ.
    pub ledger_imbalance: i64,
    #[serde(flatten)]
    pub doors: Doors,
}

impl Night {
    /// `replicas` are those of each event at the sell-out, when no payment is open.
    pub async fn pass(
        local: &Local,
        provider: &Running,
        crowd: &Crowd,
        replicas: &[Vec<Replica>],
    ) -> anyhow::Result<Night> {
        let (api, events) = (local.api(), &crowd.shop.events);
        let parts: Vec<&Replica> = replicas.iter().map(|of_event| &of_event[0]).collect();
        let mut night = Night::of_takings(&parts, &provider.statement()?);
        night.open_doors(local, crowd, parts[0]).await?;

        let mut later = Vec::new();
        for event in events {
            later.push(at_rest(local, &api, *event).await?.swap_remove(0));
        }
        doors::reconcile(local, provider, events[0], &mut night.doors)?;
        night.at_provider = provider.statement()?.iter().map(|row| row.amount).sum();
        night.check_books(&api, events, &later)?;
        Ok(night)
    }

    /// Compares the statement with the season tickets that were not paid at the shop, each as the sum of its parts.
    fn of_takings(parts: &[&Replica], statement: &[Row]) -> Night {
        let mut totals: BTreeMap<Id, i64> = BTreeMap::new();
        for part in parts.iter().flat_map(|event| standing(event)) {
            *totals.entry(part.order).or_default() += part.total.unwrap_or(0);
        }
        let paid = standing(parts[0]).filter(|part| part.payment != COLLECTED);
        let whole = paid.map(|part| Held {
            total: totals.get(&part.order).copied(),
            ..part.clone()
        });
        let whole = Replica {
            orders: whole.collect(),
            ..Replica::default()
        };
        let takings = takings::compare(&whole, statement, u64::from(HOLD_TTL_S) * 1_000);
        let mut by_payment: BTreeMap<&str, Vec<i64>> = BTreeMap::new();
        for row in statement {
            by_payment.entry(&row.payment).or_default().push(row.amount);
        }
        let is_wrong = |rows: &&Vec<i64>| match rows[..] {
            [_kept] => false,
            [charge, refund] => charge + refund != 0,
            _ => true,
        };
        Night {
            tickets_issued: parts.iter().map(|event| event.sold_in_planes).sum(),
            refunds: takings.auto_refunds,
            wrong_refunds: by_payment.values().filter(is_wrong).count() as u64,
            paid_without_ticket: takings.paid_without_ticket,
            ticket_without_payment: takings.ticket_without_payment,
            ..Night::default()
        }
    }

    /// Takes some parts back, and shows a sample and all cancelled season tickets at the gates of each event.
    async fn open_doors(
        &mut self,
        local: &Local,
        crowd: &Crowd,
        first: &Replica,
    ) -> anyhow::Result<()> {
        let (api, events) = (local.api(), &crowd.shop.events);
        let sold: Vec<&Held> = standing(first).collect();
        let sample = sold.iter().step_by(sold.len() / SAMPLE + 1);
        for (at, event) in events.iter().copied().enumerate() {
            let dead = crowd.tally().dead_codes.remove(&event).unwrap_or_default();
            let mut codes: Vec<_> = dead.into_iter().map(|code| (code, false)).collect();
            for (turn, held) in sample.clone().enumerate() {
                let issued = crowd.shop.codes(event, held.order).await?;
                let seats: usize = held.seats.iter().map(|run| usize::from(run.count)).sum();
                ensure!(
                    issued.len() == seats,
                    "event {event} has issued {} tickets for {seats} seats",
                    issued.len()
                );
                let is_good = turn % (2 * events.len()) != 2 * at;
                if !is_good {
                    let route = format!("orders/{}/take-back", uuid::Uuid::from_bytes(held.order));
                    api.post::<Value>(event, &route, &json!({ "reason": "goodwill" }))?;
                    self.doors.returned_tickets += seats as u64;
                }
                codes.extend(issued.into_iter().map(|code| (code, is_good)));
            }
            doors::show(local, event, codes, &mut self.doors).await?;
        }
        settle(&api, events).await
    }

    fn check_books(&mut self, api: &Api, events: &[u64], parts: &[Replica]) -> anyhow::Result<()> {
        let (mut booked, mut paid_for) = (0, 0);
        for (event, part) in events.iter().zip(parts) {
            let worth = |is_collected: bool| -> i64 {
                let orders = standing(part).filter(|it| (it.payment == COLLECTED) == is_collected);
                orders.filter_map(|it| it.total).sum()
            };
            let balances = doors::balances(api, *event)?;
            let of = |kind: &str| -> i64 {
                let accounts = balances.iter().filter(|(name, _)| name.starts_with(kind));
                accounts.map(|(_, amount)| amount).sum()
            };
            let differences = [
                balances.values().sum(),
                of("partner:") - worth(true),
                of("provider:") + of("seasons") - worth(false),
                api.earnings(*event)?.total - worth(true) - worth(false),
            ];
            self.ledger_imbalance += differences.map(i64::abs).iter().sum::<i64>();
            booked += of("provider:");
            paid_for += worth(false);
        }
        self.ledger_imbalance +=
            (self.at_provider - booked).abs() + (self.at_provider - paid_for).abs();
        Ok(())
    }
}

fn standing(replica: &Replica) -> impl Iterator<Item = &Held> {
    replica.orders.iter().filter(|order| !order.cancelled)
}

/// Waits until the first event has heard of all parts that went back, and nothing is open or owed at the provider.
pub async fn settle(api: &Api, events: &[u64]) -> anyhow::Result<()> {
    let until = Instant::now() + PATIENCE;
    loop {
        let mut between = 0;
        for event in events {
            between += doors::balances(api, *event)?.get("seasons").unwrap_or(&0);
        }
        if between == 0 {
            return evening::settle(api, events[0]).await;
        }
        ensure!(
            Instant::now() < until,
            "the events' season ticket accounts are unbalanced by {between}"
        );
        sleep(STEP).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_payment_has_to_cover_all_parts_and_go_back_once() {
        let event = Replica {
            orders: vec![Held {
                payment: "ch_1".into(),
                total: Some(50),
                ..Held::default()
            }],
            ..Replica::default()
        };
        let row = |order: u8, reference: &str, amount: i64| Row {
            payment: format!("7-{order:032}"),
            is_refund: amount < 0,
            reference: reference.into(),
            amount,
        };
        let found = |statement: &[Row]| {
            let night = Night::of_takings(&[&event, &event], statement);
            [
                night.ticket_without_payment,
                night.paid_without_ticket,
                night.wrong_refunds,
            ]
        };
        let (paid, late) = (row(0, "ch_1", 100), row(1, "ch_2", 100));
        assert_eq!(
            found(&[paid.clone(), late.clone(), row(1, "ch_2/0", -100)]),
            [0, 0, 0]
        );
        assert_eq!(found(&[row(0, "ch_1", 50), late.clone()]), [1, 1, 0]);
        assert_eq!(found(&[paid, late, row(1, "ch_2/0", -50)]), [0, 0, 1]);
    }
}
