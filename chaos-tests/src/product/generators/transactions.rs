//! Generators for work that spans events: exchanges, season tickets and imports, and the resolver. Below the protocol's
//! log level, they send the commands of release 0.3.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::ids::{ChannelId, HoldId, OrderId, SaleId};
use onsale_core::orders::Money;
use onsale_core::outcome::SeatRun;
use onsale_core::price::PurchaseOptions;
use onsale_domain::administration::import::{
    ImportedOrder, ImportedTicket, Item, Manifest, NO_HOME, Places, StagedPart, Step,
};
use onsale_domain::command::Service;
use onsale_domain::exchanges::between_events::Exchange;
use onsale_domain::exchanges::{RebookStep, Rebooking, TradeIn};
use onsale_domain::protocol::Finding;

use super::Generator;
use crate::product::draw::{Draw, cart, provider, reference};
use crate::product::fixture::{self, DATES, PARTNER, cost};
use crate::product::oracle::Intent;

pub(crate) const GENERATORS: &[Generator] = &[
    (22, exchange),
    (16, buy_season),
    (6, cancel_season),
    (5, import),
    (1, import_voucher),
    (3, undo_import),
    (1, resolve),
    (2, dismiss),
];

/// Returns this date, followed by one or both of the others.
pub(super) fn some_dates(d: &Draw<'_>) -> Vec<SaleId> {
    let mut dates = Vec::from_iter(DATES.into_iter().filter(|it| *it != d.event));
    dates.rotate_left(d.below(2) as usize);
    dates.truncate(1 + usize::from(!d.one_in(3)));
    dates.insert(0, d.event);
    dates
}

fn exchange(old: &Draw<'_>) -> Option<()> {
    let (new, order) = (old.at(some_dates(old)[1])?, old.order()?);
    let (tickets, seats) = (old.sale.tickets(order).ok()?, old.seats());
    let places = Vec::from_iter(tickets.iter().map(|it| it.number.place).take(seats.count.into()));
    let seats = SeatRun { count: places.len() as u16, ..seats };
    let (price, is_overridden) = (cost(new.sale, seats)?, old.one_in(3));
    // The cart does not exist yet, so estimate `Sale::exchange_cost`. A wrong total aborts the exchange.
    let mut total = price;
    if old.sale.has(Feature::Protocol) {
        let basis = old.sale.exchange_basis(order, &places).ok()?;
        let discount: i64 = basis.discounts.iter().map(|(_, amount)| amount).sum();
        total = (price - basis.goodwill).max(0);
        total -= discount.min(total - basis.worth).max(0);
    }
    let quote = old.sale.quote_trade_in(order, &places, total, is_overridden, old.now_ms).ok()?;
    let rebooking = Box::new(Rebooking {
        old_event: old.event,
        contact: Some(old.person()),
        holders: vec![("adult".into(), None); places.len()],
        trade_in: TradeIn {
            order,
            places,
            new_event: new.event,
            new_order: OrderId(old.id()),
            total,
            credit: quote.credit,
            refund: quote.refund,
            is_overridden,
            note: None,
            tender: old.tender(),
        },
    });
    old.intend(Intent::Exchange(old.event, Box::new(rebooking.trade_in.clone())));

    let (hold, cart, price) = (HoldId(old.id()), Box::new(cart(seats)), Money::new("EUR", price));
    new.send(Service::HoldAtCounter { hold, cart })?;
    if !old.sale.has(Feature::Protocol) {
        let step = Box::new(RebookStep::Begin { hold, price, payment: reference(), rebooking });
        return new.send(Service::Rebook { step });
    }
    let exchange = Box::new(Exchange::new(&rebooking, hold, PARTNER, price, reference()));
    new.send(Service::StageExchange { exchange: exchange.clone(), contact: rebooking.contact, holders: Vec::new() })?;
    let note = old.one_in(2).then(|| old.person());
    old.send(Service::BeginExchange { exchange, note })
}

fn buy_season(d: &Draw<'_>) -> Option<()> {
    let (hold, order) = (HoldId(d.id()), OrderId(d.id()));
    let (events, seats, is_online) = (some_dates(d), d.seats(), d.one_in(2));
    d.intend(Intent::Season(order, events.clone()));
    let mut parts = Vec::new();
    for event in &events {
        let date = d.at(*event)?;
        let options = if !is_online && d.one_in(3) { date.options() } else { PurchaseOptions::default() };
        date.hold_seats(hold, seats, &options)?;
        parts.push((*event, cost(date.sale, seats)?));
    }
    if !is_online {
        return d.send(Service::BuySeason { hold, order, events, payment: reference() });
    }
    let total = parts.iter().map(|(_, price)| price).sum();
    d.send(Service::PaySeason { hold, order, parts, provider: provider() })?;
    d.record_charge(order, Money::new("EUR", total))
}

fn cancel_season(d: &Draw<'_>) -> Option<()> {
    let orders = d.sale.orders().map(|it| it.id);
    let order = d.pick(orders.filter(|it| d.sale.season_of(*it, PARTNER).is_ok()))?;
    d.send(Service::CancelSeason { order, by_tiers: d.one_in(2) })
}

/// Imports an order into each of some dates. Sometimes they form a season ticket.
fn import(d: &Draw<'_>) -> Option<()> {
    let (id, seat, has_protocol) = (d.id(), d.single_seat(), d.sale.has(Feature::Protocol));
    // Without the protocol, the importing node collects the votes. A script cannot, so it uses only one event.
    let events = if has_protocol { some_dates(d) } else { vec![d.event] };
    let (order, is_season) = (OrderId(id), has_protocol && d.one_in(3));
    d.intend(if is_season { Intent::Season(order, events.clone()) } else { Intent::Import(order, events.clone()) });
    let home = if has_protocol { NO_HOME } else { d.event };
    let mut parts = Vec::new();
    for &event in &events {
        let date = d.at(event)?;
        let row = Box::new(ImportedOrder {
            id: order,
            partner: PARTNER,
            channel: ChannelId(1),
            reference: reference(),
            places: Places::Named { seats: vec![seat] },
            price_version: date.sale.price_list()?.0,
            tickets: vec![ImportedTicket { kind: 0, price: 1_000, barcode: id as u64 }],
            contact: Some(d.person()),
            is_announced: false,
            season: if is_season { events.clone() } else { Vec::new() },
        });
        let items = Arc::new(vec![Item::Order { order: row }]);
        for step in [Step::Begin { event, home }, Step::Stage { batch: 0, items }] {
            date.send(Service::Import { id, step })?;
        }
        parts.push(StagedPart { event, batches: 1, orders: vec![order] });
    }
    if !has_protocol {
        let step = Step::Decide { is_committed: true };
        return d.send(Service::Import { id, step });
    }
    let manifest = Box::new(Manifest { id, parts, card_issuer: None });
    d.send(Service::CommitImport { manifest })?;
    // An importing node that gets no answer gives up, in a race with the votes.
    d.at(d.pick(events).filter(|_| d.one_in(4))?)?.send(Service::AbortImport { id })
}

fn import_voucher(d: &Draw<'_>) -> Option<()> {
    let (id, event, home) = (d.id(), d.event, NO_HOME);
    let organiser = d.organiser()?.0.event;
    let card_issuer = d.one_in(2).then_some(organiser);
    let (key, amount) = (d.pick([1, id])?, 4_000);
    let items = Arc::new(vec![Item::Voucher { key, amount }]);
    for step in [Step::Begin { event, home }, Step::Stage { batch: 0, items }] {
        d.send(Service::Import { id, step })?;
    }
    let parts = vec![StagedPart { event, batches: 1, orders: Vec::new() }];
    let manifest = Box::new(Manifest { id, parts, card_issuer });
    d.send(Service::CommitImport { manifest })
}

fn undo_import(d: &Draw<'_>) -> Option<()> {
    d.send(Service::UndoImport {
        id: d.pick(d.sale.extensions().imports.iter())?.id,
        event: d.event,
        deleted: Vec::new(),
    })
}

/// An operator may start the resolver although nothing was lost.
fn resolve(d: &Draw<'_>) -> Option<()> {
    let actor = d.pick(fixture::actors())?;
    d.at(actor)?.send(Service::Resolve { epoch: d.now_ms, since_ms: 0 })
}

/// Leaves the findings that the oracle needs to explain a difference.
fn dismiss(d: &Draw<'_>) -> Option<()> {
    let found = d.sale.protocol().discrepancies.iter();
    let serial = d.pick(found.filter(|it| it.finding == Finding::Redone))?.serial;
    d.send(Service::DismissDiscrepancy { serial })
}
