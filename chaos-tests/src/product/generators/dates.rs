//! Generators for buyers' exchanges between dates, and for changes that meet an awaited bank transfer.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::ids::{HoldId, OrderId};
use onsale_core::orders::{ChargeName, Money, Payment};
use onsale_core::price::PurchaseOptions;
use onsale_domain::command::{Command, Service};
use onsale_domain::event::policy::{BankTransferPolicy, Policy};
use onsale_domain::event::queries::EventQuery as _;
use onsale_domain::exchanges::between_events::Exchange;
use onsale_domain::exchanges::between_events::queries::{CartCost, GetOldTickets};

use super::Generator;
use crate::product::draw::{Draw, provider, reference, word};
use crate::product::fixture::{self, DATES, PARTNER, STARTS_MS, cost};
use crate::product::oracle::Intent;

pub(crate) const GENERATORS: &[Generator] = &[(10, request_exchange), (2, change_during_transfer)];

fn request_exchange(old: &Draw<'_>) -> Option<()> {
    let new = old.at(old.pick(DATES.into_iter().filter(|it| *it != old.event))?)?;
    let ticket = old.ticket().filter(|_| old.sale.has(Feature::Protocol))?;
    let (order, places, seats) = (ticket.order, vec![ticket.number.place], old.single_seat());
    let query = GetOldTickets { order, places, partner: PARTNER };
    let tickets = query.run(old.sale, old.now_ms).ok()?;
    // The hold does not exist yet, so its cost is an estimate. A wrong one ends in a refusal and a refund.
    let price = Money::new("EUR", cost(new.sale, seats)?);
    let cart = CartCost { price, cost: price.amount, tickets: 1 };
    let quote = old.sale.quote_trade_in(order, &tickets.places, cart.cost, false, old.now_ms).ok()?;
    let (hold, new_order) = (HoldId(old.id()), OrderId(old.id()));
    let links = [(old.event, order), (new.event, new_order)];
    let exchange = Exchange::quoted(links, hold, PARTNER, &tickets, &cart, quote).ok()?;
    old.intend(Intent::Exchange(old.event, Box::new(exchange.trade_in.clone())));
    new.hold_seats(hold, seats, &PurchaseOptions::default())?;
    new.send(Service::RequestExchange {
        exchange: Arc::new(exchange),
        provider: provider(),
        contact: Some(old.person()),
        check: None,
        email_changes: tickets.email_changes,
        holders: Vec::new(),
    })?;
    if quote.due > 0 && !old.one_in(4) {
        new.record_charge(new_order, Money::new("EUR", quote.due))?;
    }
    Some(())
}

/// Replaces the terms, and sometimes the date, between a checkout and its bank transfer.
fn change_during_transfer(d: &Draw<'_>) -> Option<()> {
    let (hold, order, seats) = (HoldId(d.id()), OrderId(d.id()), d.seats());
    let amount = cost(d.sale, seats).filter(|_| d.sale.has(Feature::AwaitedBuyers))?;
    let set = |policy| d.send(Service::SetPolicyWithOptions { policy, options: Arc::new(d.sale.options().clone()) });
    let bank_transfer = Some(BankTransferPolicy { within_ms: 5_000, ..BankTransferPolicy::default() });
    set(Arc::new(Policy { bank_transfer, ..Policy::clone(&fixture::policy_of(d.event, 90)) }))?;
    d.hold_seats(hold, seats, &PurchaseOptions::default())?;
    let provider = word(Payment::BANK_TRANSFER);
    d.send(Command::StartPayment { hold, order, provider })?;
    set(Arc::clone(d.sale.policy()))?;
    if d.one_in(3) {
        d.send(Service::PostponeEvent { starts_at_ms: STARTS_MS, answer_until_ms: d.now_ms + 1_000 })?;
    }
    if d.one_in(2) {
        return crate::product::bank::book(d, order, amount);
    }
    d.send(Command::RecordCharge {
        order,
        charge: Box::new(ChargeName { provider, reference: reference() }),
        money: Money::new("EUR", amount),
        is_open: false,
    })
}
