//! Counts each party's cash, and has the steps of the platform walk that move money between parties.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::site::{account, text};
use super::{Amounts, CLUB, Event, OPERA, PLATFORM, Party, RESELLER, TOUR, Walk};
use crate::admin::client::until;
use crate::admin::matrix::fixture::{id_text, now_ms, rfc3339};
use crate::money_walk::site::{BANK, decimal, eventually};
use crate::providers::mock_apis::{State, Store};

fn rows(list: &Value) -> &[Value] {
    list.as_array().unwrap()
}

/// Returns what buyers have paid into a Stripe account, and how much of it went to the platform as its fee. Only
/// payments whose request mentions `filter` count.
fn takings_and_fees(store: &Store, filter: &str) -> (i64, i64) {
    let (mut takings, mut fees) = (0, 0);
    let trades = store.trades.iter().enumerate();
    for (index, trade) in trades.filter(|(_, it)| it.state == State::Paid && it.request.contains(filter)) {
        let mut fields = trade.request.split('&');
        let fee = fields.find_map(|it| it.split_once("application_fee_amount%5D="));
        let fee: i64 = fee.map_or(0, |(_, fee)| fee.parse().unwrap());
        takings += trade.amount;
        fees += fee;
        for refund in store.refunds.iter().filter(|it| it.trade == index) {
            takings -= refund.amount;
            // Only Onsale's own refunds, which have a note, return the fee.
            if !refund.note.is_empty() {
                fees -= fee * refund.amount / trade.amount;
            }
        }
    }
    (takings, fees)
}

impl Walk<'_> {
    /// Returns the tour's Connect fees. Like a commission, a returned fee goes to the organiser that bears the refund.
    fn tour_fees(&self) -> i64 {
        takings_and_fees(&self.site.stripe[CLUB].server.store(), &self.events[TOUR].id.to_string()).1
    }

    /// Returns each party's cash, and its share. An organiser keeps the money of its unspent gift cards.
    fn count(&self) -> Result<[Amounts; 2]> {
        let (mut cash, mut shares) = (self.banked.clone(), self.earned.clone());
        for (&organiser, &amount) in &self.in_tills.0 {
            cash.add(organiser, amount);
        }
        for (&holder, stripe) in &self.site.stripe {
            let (takings, fees) = takings_and_fees(&stripe.server.store(), "");
            cash.add(holder, takings);
            cash.transfer(holder, PLATFORM, fees);
            shares.transfer(holder, PLATFORM, fees);
        }
        shares.transfer(self.events[TOUR].organiser, CLUB, self.tour_fees());
        for (organiser, code) in &self.gift_cards {
            shares.add(organiser, self.site.gift_card_balance(organiser, code)?);
        }
        Ok([cash, shares])
    }

    /// Pays the refunds that Onsale lists for an event, and returns how many were due, including those at Stripe.
    fn pay_refunds(&mut self, event: Event) -> usize {
        let (site, mut due) = (self.site, 0);
        for payment in rows(&site.get(event, "payments")["payments"]) {
            for charge in rows(&payment["charges"]) {
                let (order, amount) = (text(&payment["order_id"]), charge["refund_due"].as_i64().unwrap());
                due += usize::from(amount > 0);
                if charge["provider"] == BANK && amount > 0 {
                    let body = json!({ "charge": charge["charge"], "amount": amount, "method": "bank" });
                    site.post(event, &format!("payments/{order}/record-refund"), body);
                    self.banked.add(self.payees[&order], -amount);
                }
            }
        }
        for debt in rows(&site.get(event, "debts")["debts"]) {
            due += 1;
            if let Some(partner) = debt["partner_id"].as_u64() {
                assert_ne!(partner, 1, "the shop has collected nothing: {debt}");
                let amount = debt["amount"].as_i64().unwrap();
                let body = json!({ "kind": debt["kind"], "amount": decimal(amount) });
                site.post(event, &format!("debts/{}/paid", text(&debt["debt_id"])), body);
                self.banked.add(if partner == 2 { RESELLER } else { event.organiser }, -amount);
            }
        }
        due
    }

    /// Pays refunds until the buyers have paid exactly for their tickets and unspent gift cards.
    pub(super) fn pay_buyers(&mut self) {
        eventually(|| {
            let counted = self.count()?;
            let due: usize = self.events.clone().into_iter().map(|it| self.pay_refunds(it)).sum();
            let [cash, shares] = counted.map(|it| it.0.values().sum::<i64>());
            ensure!(due == 0 && cash == shares, "buyers have paid {cash} for {shares}, and {due} refunds are due");
            Ok(())
        });
    }

    fn record(&self, event: Event, amount: i64, mut entry: Value) {
        let sign = if amount < 0 { "-" } else { "" };
        entry["amount"] = json!(format!("{sign}{}", decimal(amount.abs())));
        entry["reference"] = json!(id_text(&self.site.next_id()));
        self.site.post(event, "ledger/transfers", entry);
    }

    /// Pays a party from the platform's bank account, and records it. A negative amount is paid in.
    fn pay_out(&mut self, event: Event, party: Party, amount: i64) {
        let entry = match party {
            RESELLER => json!({ "kind": "partner_paid", "partner_id": 2 }),
            _ => json!({ "kind": "organiser_paid", "organiser": party }),
        };
        self.record(event, amount, entry);
        self.banked.transfer(PLATFORM, party, amount);
    }

    /// Returns what an event's settlement tells the platform to pay.
    fn payouts(&self, event: Event) -> Amounts {
        let (settlement, mut payouts) = (self.site.get(event, "ledger/settlement"), Amounts::default());
        for row in rows(&settlement["payouts"]) {
            let organiser = [OPERA, CLUB].into_iter().find(|it| row["organiser"] == *it);
            payouts.add(organiser.unwrap(), row["net"].as_i64().unwrap());
        }
        for row in rows(&settlement["parties"]).iter().filter(|it| it["account"] == "partner:2") {
            payouts.add(RESELLER, row["owed"].as_i64().unwrap());
        }
        payouts
    }
}

/// Pays what the settlements say. Then everybody has their share, the tills agree, and no closed period has changed.
pub(super) fn settle(walk: &mut Walk<'_>) -> Result<()> {
    let site = walk.site;
    walk.pay_buyers();
    for (index, event) in walk.events.clone().into_iter().enumerate() {
        for (party, amount) in walk.payouts(event).0 {
            print!("event {index} pays {party} {amount}; ");
            walk.pay_out(event, party, amount);
        }
        assert_eq!(walk.payouts(event), Amounts::default());
    }
    let [cash, shares] = walk.count().unwrap();
    assert_eq!(cash, shares, "cash and shares differ");
    let mut expected = Amounts::default();
    for (&organiser, till) in &site.tills {
        let report = site.ok(organiser, "GET", &format!("tills/{till}"), Value::Null);
        expected.add(organiser, report["expected"].as_i64().unwrap());
    }
    assert_eq!(expected, walk.in_tills);
    for (caller, route, field, value) in &walk.closed {
        assert_eq!(site.ok(caller, "GET", route, Value::Null)[field], *value, "{route}");
    }
    Ok(())
}

/// Stripe pays out to an account's holder, and charges it a fee.
pub(super) fn provider_payout(walk: &mut Walk<'_>) -> Result<()> {
    let event = walk.pick(&walk.events.clone())?;
    let holder = walk.pick(&[event.organiser, PLATFORM])?;
    print!("to {holder}: ");
    for (kind, amount) in [("provider_payout", 5_000), ("provider_fee", 123)] {
        walk.record(event, amount, json!({ "kind": kind, "provider": account(holder) }));
    }
    walk.banked.add(holder, -123);
    walk.earned.add(holder, -123);
    Ok(())
}

pub(super) fn advance(walk: &mut Walk<'_>) -> Result<()> {
    let event = walk.pick(&walk.events.clone())?;
    walk.pay_out(event, event.organiser, 100_001);
    Ok(())
}

/// Moves the tour to the other organiser, with that organiser's accounts and another time zone.
pub(super) fn move_tour(walk: &mut Walk<'_>) -> Result<()> {
    walk.pay_buyers();
    let zone = walk.pick(&["Pacific/Niue", "Pacific/Apia"])?;
    let (former, fees) = (walk.events[TOUR].organiser, walk.tour_fees());
    let tour = &mut walk.events[TOUR];
    tour.organiser = if tour.organiser == OPERA { CLUB } else { OPERA };
    // The fees so far stay with the former organiser.
    walk.earned.transfer(former, tour.organiser, fees);
    tour.bank = tour.organiser;
    let change = json!({ "organiser": tour.organiser, "time_zone": zone, "take_over_orders": true });
    walk.site.ok(PLATFORM, "PATCH", &format!("events/{}", tour.id), change);
    walk.site.set_policy(*tour);
    walk.site.offer_accounts(*tour);
    Ok(())
}

pub(super) fn close_period(walk: &mut Walk<'_>) -> Result<()> {
    let end_ms = now_ms() + 1;
    until("the period is over", || (now_ms() > end_ms).then_some(()));
    let end = rfc3339(end_ms);
    let accounting = format!("reports/accounting?by=day&until={end}");
    let mut reports = Vec::from([OPERA, CLUB].map(|it| (it, accounting.clone(), "rows")));
    for event in &walk.events {
        walk.site.post(*event, "ledger/close", json!({ "until": end }));
        let route = format!("events/{}/ledger/settlement?until={end}", event.id);
        reports.extend(["organiser", "time_zone", "accounts", "payouts"].map(|it| (PLATFORM, route.clone(), it)));
    }
    for (caller, route, field) in reports {
        let value = walk.site.ok(caller, "GET", &route, Value::Null)[field].take();
        walk.closed.push((caller, route, field, value));
    }
    Ok(())
}
