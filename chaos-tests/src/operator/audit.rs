//! Checks the cluster against what was acknowledged to buyers, and against the provider's statement. The checks are the
//! same for every routine.
//!
//! Each step of a purchase is a `Fact`: it did not happen, it is certain, or a disaster has left it as `Maybe`.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, ensure};
use onsale_tools::local::provider::Row;
use serde_json::{Value, json};

use super::Operator;
use super::fleet::Fleet;
use super::network::MACHINES;
use super::purchase::{Fact, Purchase};
use super::shop::Shop;

impl Operator {
    /// Returns all purchases. The crowd must be stopped.
    pub(super) fn purchases(&mut self) -> impl Iterator<Item = &mut Purchase> {
        let buyers = self.crowd.buyers.iter_mut().chain([&mut self.buyer]);
        buyers.flat_map(|buyer| &mut buyer.purchases)
    }

    pub(super) fn audit(&mut self) -> Result<()> {
        self.fleet.log("audit");
        let (shop, statement) = (self.shop.clone(), self.fleet.provider.statement()?);
        let buyers = self.crowd.buyers.iter_mut().chain([&mut self.buyer]);
        let mut purchases: Vec<&mut Purchase> = buyers.flat_map(|buyer| &mut buyer.purchases).collect();
        // The money must be right before anybody repeats anything.
        let is_at_risk = |it: &Purchase| it.uses_provider() && (it.is_uncertain() || it.is_disputed);
        for purchase in purchases.iter().filter(|it| is_at_risk(it)) {
            check_never_both(&shop, purchase, &statement)?;
        }
        for purchase in &mut purchases {
            resolve_payment(&shop, purchase)?;
        }
        for purchase in purchases.iter().filter(|it| is_at_risk(it)) {
            await_tickets_or_money(&self.fleet, &shop, purchase)?;
        }
        for purchase in purchases {
            repeat_refund(&shop, purchase)?;
            check_tickets(&shop, purchase)?;
        }
        let buyers = self.crowd.buyers.iter().chain([&self.buyer]);
        let purchases: Vec<&Purchase> = buyers.flat_map(|buyer| &buyer.purchases).collect();
        check_seats(&shop, &purchases)?;
        // The last release has no feed.
        if self.fleet.installed == self.fleet.current {
            self.feed.check(&shop, &purchases)?;
        }
        // Refunds reach the provider after they are acknowledged.
        self.fleet.retry_until("the money matches the provider's", |fleet| check_money(fleet, &shop, &purchases))?;
        for email in self.people.iter().chain(&self.erased) {
            let found = shop.http("/v1/subjects/search", Some(&json!({ "email": email })))?;
            let is_erased = self.erased.contains(email);
            ensure!(found["entries"][0].is_null() == is_erased, "{email} (erased: {is_erased}) has {found}");
        }
        Ok(())
    }

    /// Scans every code that was ever issued. This uses up the tickets, so it must come last.
    pub(super) fn final_audit(&mut self) -> Result<()> {
        let (shop, mut tally) = (self.shop.clone(), std::mem::take(&mut self.tally));
        let mut seats = BTreeSet::new();
        for purchase in self.purchases() {
            let tickets = purchase.tickets.iter().chain(&purchase.lost_tickets);
            for (index, ticket) in tickets.enumerate() {
                let refusal = shop.scan(ticket)?;
                let was_used = refusal.as_deref() == Some("already_redeemed");
                let is_valid = refusal.is_none() || was_used;
                ensure!(
                    !is_valid || seats.insert((ticket.event, ticket.seat.clone())),
                    "a seat has two valid tickets: {ticket:?}"
                );
                // Buyers scan only their first ticket. The gate must recognise exactly the valid tickets, and report
                // one as used exactly if its earlier scan was acknowledged. An uncertain scan allows either.
                let scan = if index == 0 { purchase.scan } else { Fact::No };
                let is_right = is_valid == purchase.valid_tickets().any(|it| it == ticket)
                    && (scan == Fact::Maybe || was_used == scan.is_certain());
                ensure!(is_right, "the gate answers {refusal:?} to ticket {}: {purchase:?}", ticket.number);
            }
            // Count what was checked and what was excused, for the report.
            let is_checked = purchase.order.is_certain();
            for (label, applies) in [
                ("checked orders", is_checked),
                ("checked orders paid at the provider", is_checked && purchase.payment.is_certain()),
                ("checked season tickets", is_checked && purchase.is_season()),
                ("checked refunds", is_checked && purchase.refund.is_certain()),
                ("checked partial refunds for which a recovery chose the ticket", purchase.is_other_ticket_voided),
                ("checked chargebacks", purchase.is_charged_back),
                ("checked scans", is_checked && purchase.scan.is_certain()),
                ("checked orders whose lost or refunded codes are refused", !purchase.lost_tickets.is_empty()),
                (
                    "excused: lost orders for which the shop took the money",
                    !purchase.uses_provider() && !is_checked && !purchase.lost_tickets.is_empty(),
                ),
                ("checked payments that were lost in the last seconds", purchase.is_payment_lost),
            ] {
                *tally.entry(label.into()).or_default() += usize::from(applies);
            }
        }
        self.tally = tally;
        self.fleet.retry_until("all erasures are complete", |_| {
            let erasure = shop.http("/v1/erasures", None)?;
            ensure!(erasure["is_complete"] == true, "{erasure}");
            Ok(())
        })?;
        for node in MACHINES {
            let log = std::fs::read_to_string(self.fleet.data_dir(node).with_extension("log"));
            ensure!(!log.is_ok_and(|log| log.contains("panicked at")), "node {node} has panicked");
        }
        Ok(())
    }
}

/// Returns what the provider keeps of a purchase's money.
fn net_amount(purchase: &Purchase, statement: &[Row]) -> i64 {
    let name = purchase.reference();
    statement.iter().filter(|row| row.payment == name).map(|row| row.amount).sum()
}

/// Checks that a buyer has no ticket whose money they had got back at the time of `statement`. This does not wait,
/// because the doors are open.
fn check_never_both(shop: &Shop, purchase: &Purchase, statement: &[Row]) -> Result<()> {
    let (net, tickets) = (net_amount(purchase, statement), shop.tickets(purchase)?);
    ensure!(
        tickets.len() as i64 * purchase.price <= net,
        "a buyer has both tickets and their money: the provider keeps {net} for {tickets:?} of {purchase:?}"
    );
    Ok(())
}

/// Waits until the provider keeps exactly the price of the tickets that the cluster has for a purchase.
pub(super) fn await_tickets_or_money(fleet: &Fleet, shop: &Shop, purchase: &Purchase) -> Result<()> {
    super::retry_until("a buyer has either tickets or their money", || {
        let (net, tickets) = (net_amount(purchase, &fleet.provider.statement()?), shop.tickets(purchase)?);
        let is_even = tickets.len() as i64 * purchase.price == net;
        Ok(is_even.then_some(()).with_context(|| format!("the provider keeps {net} for {tickets:?} of {purchase:?}")))
    })
}

/// Looks up an uncertain payment. A buyer who still has the page of a lost one pays there, knowing of no disaster.
fn resolve_payment(shop: &Shop, purchase: &mut Purchase) -> Result<()> {
    if !purchase.is_uncertain() || purchase.payment == Fact::No {
        return Ok(());
    }
    let is_known = shop.payment(purchase)?.is_some();
    ensure!(is_known || purchase.payment == Fact::Maybe, "an acknowledged payment is lost: {purchase:?}");
    (purchase.payment, purchase.is_payment_lost) = (Fact::acknowledged(is_known), !is_known);
    if !is_known && purchase.payment_page.is_some() {
        purchase.pay_on_page()?;
    }
    Ok(())
}

/// Repeats an uncertain refund, as a partner does. If the provider has paid it already, that must pay nothing more.
fn repeat_refund(shop: &Shop, purchase: &mut Purchase) -> Result<()> {
    if purchase.refund == Fact::Maybe {
        let is_first_left = matches!(&shop.tickets(purchase)?[..], [only] if only.number.ends_with("-1"));
        purchase.is_other_ticket_voided = purchase.is_refund_partial && purchase.uses_provider() && is_first_left;
        if !purchase.is_other_ticket_voided {
            // A rejection means that the tickets are gone already, which is checked next.
            shop.refund(purchase)?;
        }
        purchase.refund = Fact::acknowledged(true);
    }
    Ok(())
}

/// Checks that an order has exactly the codes that its buyer received. An uncertain order must be complete or absent,
/// and is certain from then on.
fn check_tickets(shop: &Shop, purchase: &mut Purchase) -> Result<()> {
    let actual = shop.tickets(purchase)?;
    if purchase.order == Fact::Maybe {
        purchase.order = Fact::acknowledged(!actual.is_empty());
        purchase.lost_tickets = std::mem::take(&mut purchase.tickets);
        purchase.lost_tickets.retain(|it| !actual.contains(it));
    }
    let is_sold = purchase.order.is_certain();
    if is_sold && purchase.tickets.is_empty() {
        purchase.tickets.clone_from(&actual);
    }
    ensure!(
        purchase.valid_tickets().eq(&actual) && (!is_sold || actual.len() == purchase.ticket_count()),
        "an order has other tickets than its buyer was given: {actual:?} for {purchase:?}"
    );
    Ok(())
}

/// Checks that no seat is in two orders, and that the cluster has sold no others.
fn check_seats(shop: &Shop, purchases: &[&Purchase]) -> Result<()> {
    for event in &shop.events {
        let mut seats = BTreeSet::new();
        let tickets = purchases.iter().flat_map(|it| it.valid_tickets());
        for ticket in tickets.filter(|it| it.event == *event) {
            ensure!(seats.insert(&ticket.seat), "a seat has two valid tickets: {ticket:?}");
        }
        let view = shop.http(&format!("/v1/events/{event}?linearizable=true"), None)?;
        let sold = view["seats"]["sold"].as_u64().context("the event has no count of seats")?;
        let count = seats.len();
        ensure!(sold as usize == count, "event {event} has sold {sold} seats, but buyers have {count}");
    }
    Ok(())
}

/// Checks that the provider keeps the price of each order's valid tickets, and that the ledgers agree.
fn check_money(fleet: &Fleet, shop: &Shop, purchases: &[&Purchase]) -> Result<()> {
    // Sum the ledgers of all events by kind of account.
    let mut accounts = BTreeMap::<String, i64>::new();
    for event in &shop.events {
        let path = format!("/v1/events/{event}/ledger");
        let ledger: Value = fleet.network.get(fleet.members[0], &path)?;
        ensure!(ledger["imbalance"] == 0, "the ledger is unbalanced: {ledger}");
        for row in ledger["balances"].as_array().into_iter().flatten() {
            let kind = row["account"].as_str().and_then(|it| it.split(':').next());
            let (kind, amount) = kind.zip(row["amount"].as_i64()).context("a balance is unreadable")?;
            *accounts.entry(kind.into()).or_default() += amount;
        }
    }
    // Compute how much the provider and the partner's shop should have collected.
    let statement = fleet.provider.statement()?;
    let at_provider: i64 = statement.iter().map(|row| row.amount - row.fee).sum();
    let mut at_shop = 0;
    for purchase in purchases {
        if purchase.uses_provider() {
            let net = net_amount(purchase, &statement);
            ensure!(net == purchase.value(), "the provider keeps {net} for {purchase:?}");
        } else {
            at_shop += purchase.value();
        }
    }
    for (account, amount) in [("provider", at_provider), ("refunds_due", 0), ("partner", at_shop), ("seasons", 0)] {
        ensure!(
            accounts.get(account).unwrap_or(&0) == &amount,
            "the account {account} should have {amount}: {accounts:?}"
        );
    }
    Ok(())
}
