//! Writes credits and reversals to the organiser's bank book, and checks that each reaches its order once.

use onsale_core::ids::{HoldId, OrderId};
use onsale_core::orders::Money;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Service};
use onsale_domain::payments::PaymentNote;
use onsale_domain::payments::slow::transfer::Transfer;
use onsale_domain::reconciliation::bank::{Booking, Reason, Share, Status};
use onsale_domain::sale::after_sale::FundSource;

use super::Actors;
use super::draw::Draw;
use super::fixture::{self, REHEARSAL};

/// Only a transfer that was reopened keeps its seats for longer than this.
const WAIT_MS_MAX: u64 = 120_000;
const RETURNED: Status = Status::Open { reason: Reason::Returned };

/// Books the price, a part of it, or its reversal, unless the buyer gives the transfer up. An expired one is reopened
/// first. An event refuses money for an order without a transfer.
pub fn generate(d: &Draw<'_>) -> Option<()> {
    let payment = d.pick(d.sale.bank_transfers());
    if let Some(it) = payment.filter(|_| d.one_in(8)) {
        return d.send(Service::NotePayment { order: it.order, provider: it.provider, note: PaymentNote::Abandoned });
    }
    if let Some((it, others)) = payment.and_then(|it| Some((it, Transfer::of(it)?.expired_with?))) {
        for event in [d.event].into_iter().chain(others).flat_map(|event| [event; 2]) {
            d.at(event)?.send(Service::ReopenTransfer { order: it.order, bookings: vec![(0, it.money.amount)] })?;
        }
    }
    let (order, price) = payment.map_or((OrderId(1), 100), |it| (it.order, it.money.amount));
    match d.below(6) {
        0 if payment.is_some() && !d.sale.funds(order).is_empty() => list_reversal(d, order, price),
        1 if decide_reversal(d).is_some() => Some(()),
        _ => book(d, order, d.pick([price, price / 2, -price, -price / 2])?),
    }
}

fn list_reversal(d: &Draw<'_>, order: OrderId, price: i64) -> Option<()> {
    let (id, orders) = (d.id(), vec![(d.event, order)]);
    let (d, organiser) = d.organiser().filter(|_| d.event != REHEARSAL)?;
    let (number, money, status) = (organiser.bank.count(), Money::new("EUR", -price), RETURNED);
    let bookings = vec![Booking { number, id, money, orders, status, ..Booking::default() }.into()];
    d.send(Service::WriteBookings { version: organiser.bank.version(), bookings, texts: Default::default() })
}

/// Accepts or dismisses a reversal.
fn decide_reversal(d: &Draw<'_>) -> Option<()> {
    let (d, organiser) = d.organiser()?;
    let all = (0..organiser.bank.count()).filter_map(|it| organiser.bank.get(it));
    let mut booking = Booking::clone(d.pick(all.filter(|it| it.status == RETURNED))?);
    booking.status = d.pick([Status::Recorded, Status::Dismissed])?;
    if booking.status == Status::Recorded {
        let (name, amount) = (format!("{:x}", booking.id), booking.money.amount);
        booking.shares.push(Share { order: booking.orders[0], name, amount });
    }
    let bookings = vec![booking.into()];
    d.send(Service::WriteBookings { version: organiser.bank.version(), bookings, texts: Default::default() })
}

/// Returns the holds of reopened transfers that still lack their money. They last ten minutes, which outlives a run.
pub(crate) fn reopened_holds(sale: &Sale, now_ms: u64) -> Vec<HoldId> {
    let awaited = sale.bank_transfers().map(|it| it.hold).chain(sale.awaited_basket_parts().map(|(_, hold)| hold));
    awaited.filter(|id| sale.hold(*id).is_some_and(|it| it.deadline_ms > now_ms + WAIT_MS_MAX)).collect()
}

pub(crate) fn release_reopened_holds(d: &Draw<'_>) -> Option<()> {
    for event in fixture::events().filter_map(|it| d.at(it)) {
        for hold in reopened_holds(event.sale, d.now_ms) {
            event.send(Command::ReleaseHold { hold })?;
        }
    }
    Some(())
}

pub(crate) fn book(d: &Draw<'_>, order: OrderId, amount: i64) -> Option<()> {
    let (id, order) = (d.id(), (d.event, order));
    let (d, organiser) = d.organiser().filter(|_| d.event != REHEARSAL)?;
    let booking = Booking {
        number: organiser.bank.count(),
        id,
        money: Money::new("EUR", amount),
        shares: vec![Share { order, name: format!("{id:x}"), amount }],
        ..Booking::default()
    };
    d.send(Service::WriteBookings {
        version: organiser.bank.version(),
        bookings: vec![booking.into()],
        texts: [(id, d.person())].into(),
    })
}

pub fn check(actors: &Actors) -> impl Iterator<Item = String> {
    let books = actors.values().filter_map(|it| Some(&it.organiser()?.bank));
    let bookings = books.flat_map(|book| (0..book.count()).filter_map(|it| book.get(it)));
    bookings.flat_map(|it| it.counted_shares()).filter_map(|share| {
        let transfer = actors[&share.order.0].payment(share.order.1).and_then(Transfer::of);
        let entries = transfer.into_iter().flat_map(|it| it.entries);
        let counted: i64 = entries.filter(|it| it.0 == share.name).map(|it| it.1.amount).sum();
        (counted != share.amount).then(|| format!("the order counts {counted} for {share:?}"))
    })
}

/// An order that has only its price on the account is suspended exactly while a reversal of it is undecided.
pub fn check_suspensions(actors: &Actors) -> Vec<String> {
    let books = actors.values().filter_map(|it| Some(&it.organiser()?.bank));
    let bookings = books.flat_map(|book| (0..book.count()).filter_map(|it| book.get(it)));
    let reversed = Vec::from_iter(bookings.filter(|it| it.status == RETURNED).map(|it| it.orders[0]));
    let mut violations = Vec::new();
    for (event, sale) in actors {
        for payment in sale.bank_transfers().filter(|it| it.charges.iter().all(|charge| charge.dispute().is_none())) {
            let (order, price) = (payment.order, payment.money.amount);
            let is_plain = payment.charges.iter().all(|it| it.owed() == 0)
                && Transfer::of(payment).is_some_and(|it| it.held_in(*b"EUR") == price)
                && sale.funds(order).iter().map(|it| it.source).eq([FundSource::Payment { order }]);
            if is_plain && sale.is_disputed(order) != reversed.contains(&(*event, order)) {
                violations.push(format!("the suspension of {order:?} in {event:?} differs from the bank book"));
            }
        }
    }
    violations
}
