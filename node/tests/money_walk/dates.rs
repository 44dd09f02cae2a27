//! The steps of the random walk that span both events, and the bank transfers that stay awaited between steps.

use anyhow::{Context as _, Result};
use bytes::Bytes;
use onsale_proto::channel::v1 as pb;
use serde_json::json;

use super::Walk;
use super::purchases::PARTIES;
use super::site::{BANK, eventually};
use crate::support::partner::rpc;

/// A checkout that is not paid yet.
pub struct Checkout {
    buyer: usize,
    payment: pb::Payment,
    /// Each event with its number of tickets. The first one has the payment.
    parts: Vec<(u64, u32)>,
}

impl Walk<'_> {
    /// Starts one payment for tickets of one or both events.
    fn check_out(&mut self, event_count: usize, provider: &str) -> Result<Checkout> {
        let [a, b] = self.events;
        let (mut requests, mut parts) = (Vec::new(), Vec::new());
        for event in self.pick(&[[a, b], [b, a]])?.into_iter().take(event_count) {
            let party = self.pick(&PARTIES)?;
            let (hold, total) = self.hold(event, party);
            let payment = Some(pb::StartPaymentRequest {
                provider: provider.into(),
                contact: Some(Box::new(self.contact("buyer", self.paid.len()))),
                ..self.checkout(event, hold)
            });
            requests.push(pb::BasketPart { payment, total, ..Default::default() });
            parts.push((event, party.iter().sum()));
        }
        let total: i64 = requests.iter().map(|part| part.total).sum();
        let payment = if event_count == 1 {
            let request = requests.remove(0).payment.unwrap();
            rpc!(self.site, Payments.start_payment, request).unwrap().payment
        } else {
            let request = pb::StartBasketPaymentRequest { parts: requests };
            rpc!(self.site, Baskets.start_basket_payment, request).unwrap().payment
        };
        let (payment, buyer) = (payment.unwrap(), self.paid.len());
        assert_eq!(payment.amount, total);
        self.paid.push(0);
        self.named.insert(buyer);
        Ok(Checkout { buyer, payment, parts })
    }

    fn record_checkout(&mut self, checkout: Checkout) {
        self.paid[checkout.buyer] += checkout.payment.amount;
        for (event, tickets) in checkout.parts {
            self.record_and_await(event, &checkout.payment.order_id, tickets, checkout.buyer);
        }
    }

    /// The events of a transaction apply it one after the other.
    fn record_and_await(&mut self, event: u64, id: &Bytes, tickets: u32, buyer: usize) {
        self.record(event, id.clone(), tickets, 0, Some(buyer));
        let order = self.orders.last().unwrap();
        eventually(|| self.site.tickets(order).pop().context("the order has no tickets"));
    }

    /// Sends the refunds of bank transfers back by hand, as staff do.
    pub fn pay_bank_refunds(&self) {
        for event in self.events {
            for payment in self.site.get(event, "payments")["payments"].as_array().unwrap() {
                for charge in payment["charges"].as_array().unwrap() {
                    let amount = charge["refund_due"].as_i64().unwrap();
                    if charge["provider"] == BANK && amount > 0 {
                        let route = format!("payments/{}/record-refund", payment["order_id"].as_str().unwrap());
                        let body = json!({ "charge": charge["charge"], "amount": amount, "method": "bank" });
                        self.site.post(event, &route, body).unwrap();
                        self.bank.update(|balance| balance - amount);
                    }
                }
            }
        }
    }
}

pub fn basket(walk: &mut Walk<'_>) -> Result<()> {
    let checkout = walk.check_out(2, "")?;
    walk.site.pay(checkout.parts[0].0, checkout.payment.clone());
    walk.record_checkout(checkout);
    Ok(())
}

pub fn order_by_transfer(walk: &mut Walk<'_>) -> Result<()> {
    let event_count = walk.pick(&[1, 2])?;
    let checkout = walk.check_out(event_count, BANK)?;
    walk.awaited.push(checkout);
    Ok(())
}

pub fn transfer_arrives(walk: &mut Walk<'_>) -> Result<()> {
    let checkout = walk.awaited.pop().context("no transfer is awaited")?;
    let (event, id) = (checkout.parts[0].0, &checkout.payment.order_id);
    let route = format!("bank-transfers/{}/receipts", uuid::Uuid::from_slice(id)?);
    walk.site.post(event, &route, json!({ "booked_on": "2026-09-05" })).unwrap();
    walk.site.await_payment(event, id, pb::PaymentState::Paid);
    walk.bank.update(|balance| balance + checkout.payment.amount);
    walk.record_checkout(checkout);
    Ok(())
}

/// Exchanges tickets for dearer or cheaper ones of the other event. The quote must predict the payment and the refund.
pub fn exchange(walk: &mut Walk<'_>) -> Result<()> {
    let (site, (old, places)) = (walk.site, walk.pick_tickets()?);
    let event_id = walk.events[usize::from(old.event == walk.events[0])];
    let count = places.len() as u32;
    let party = walk.pick(&[[count, 0, 0], [0, count, 0]])?;
    let (hold_id, _) = walk.hold(event_id, party);
    let tickets = Some(pb::OldTickets { event_id: old.event, order_id: old.id.clone(), places: places.clone() });
    let request = pb::QuoteDateExchangeRequest { event_id, hold_id: hold_id.clone(), tickets: tickets.clone() };
    let quote = rpc!(site, AfterSale.quote_date_exchange, request)?;
    let before = site.case(&old).returned;
    let request = pb::ExchangeDateRequest {
        order: Some(walk.checkout(event_id, hold_id)),
        tickets,
        total_max: Some(quote.due),
        refund_least: quote.refund,
    };
    let started = rpc!(site, AfterSale.exchange_date, request).unwrap();
    let paid = started.payment.map_or(0, |payment| site.pay(event_id, payment));
    print!("{quote:?}: ");
    walk.paid[old.buyer] += paid;
    walk.remove_tickets(&old, &places);
    walk.record_and_await(event_id, &started.order_id, count, old.buyer);
    assert_eq!((paid, site.case(&old).returned - before), (quote.due, quote.refund));
    Ok(())
}
