//! The generator for baskets over several dates, paid by card or by bank transfer.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::ids::{HoldId, OrderId};
use onsale_core::orders::{ChargeName, Payment};
use onsale_core::price::PurchaseOptions;
use onsale_domain::command::{Command, Service};
use onsale_domain::event::policy::{BankTransferPolicy, Policy};
use onsale_domain::orders::basket_part::{Basket, BasketPart};

use super::Generator;
use super::transactions::some_dates;
use crate::product::draw::{Draw, provider, reference, word};
use crate::product::fixture::{PARTNER, cost};
use crate::product::gift_cards;
use crate::product::oracle::Intent;

pub(crate) const GENERATORS: &[Generator] = &[(12, buy_basket)];

fn buy_basket(d: &Draw<'_>) -> Option<()> {
    d.sale.has(Feature::Protocol).then_some(())?;
    let (order, events, is_transfer) = (OrderId(d.id()), some_dates(d), d.one_in(3));
    d.intend(Intent::Basket(order, events.clone()));
    let mut parts = Vec::new();
    for event in events {
        let date = d.at(event)?;
        if is_transfer && date.sale.policy().bank_transfer.is_none() {
            let bank_transfer = Some(BankTransferPolicy { within_ms: 5_000, ..BankTransferPolicy::default() });
            date.send(Service::SetPolicyWithOptions {
                policy: Arc::new(Policy { bank_transfer, ..Policy::clone(date.sale.policy()) }),
                options: Arc::new(date.sale.options().clone()),
            })?;
        }
        let (hold, seats) = (HoldId(d.id()), date.seats());
        date.hold_seats(hold, seats, &PurchaseOptions::default())?;
        date.send(Service::DescribeCheckout {
            order,
            hold: Some(hold),
            contact: Some(crate::product::invoices::company(d)),
            holders: Vec::new(),
            group: 0,
        })?;
        let by_card = d.one_in(3).then(|| gift_cards::reserve(&date, hold, order, 500));
        parts.push(BasketPart { event, hold, total: cost(date.sale, seats)? - by_card.flatten().map_or(0, |_| 500) });
    }
    let basket =
        Arc::new(Basket { order, partner: PARTNER, currency: *b"EUR", is_test: d.sale.rules().test_mode, parts });
    let provider = if is_transfer { word(Payment::BANK_TRANSFER) } else { provider() };
    for part in basket.parts.iter().rev() {
        let (event, basket) = (part.event, Arc::clone(&basket));
        d.at(event)?.send(Service::PayBasket { event, basket, provider })?;
    }
    if is_transfer && d.at(basket.first())?.sale.has(Feature::BookingDays) {
        // This changes nothing while the transfer is awaited.
        d.at(basket.first())?.send(Service::ReopenTransfer { order, bookings: Vec::new() })?;
    }
    if d.one_in(5) {
        let part = d.pick(&basket.parts)?;
        d.at(part.event)?.send(Command::ReleaseHold { hold: part.hold })?;
    }
    // Some buyers never pay.
    if d.one_in(6) {
        return Some(());
    }
    let charge = Box::new(ChargeName { provider, reference: reference() });
    d.send(Command::RecordCharge { order, charge, money: basket.total(), is_open: false })
}
