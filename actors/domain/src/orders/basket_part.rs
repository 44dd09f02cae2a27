//! The record that an order is part of a *basket*: holds in several events that are bought with one payment, under one
//! order ID. `packages::baskets` sells baskets.

use std::sync::Arc;

use onsale_core::bounds::PINNED_MS;
use onsale_core::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId, SaleId};
use onsale_core::orders::{Deal, ExpiredHold, Money, Payment};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::price::{Price, sum};
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use crate::command::Work;
use crate::protocol::{Protocol, Status, Transaction};
use crate::sale::Sale;
use crate::sale::parts::{Commitments, OrderBook, Seats};

/// A part whose hold has expired, but which a late bank transfer can still buy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LatePart {
    pub(crate) basket: Arc<Basket>,
    pub own: BasketPart,
    pub(crate) buyer: BuyerId,
    pub channel: ChannelId,
    pub(crate) seats: Vec<SeatRun>,
    pub(crate) price: Arc<Price>,
    /// The gift cards that pay a part of the price, with their amounts.
    pub(crate) gift_cards: Vec<(u128, i64)>,
    /// A bank statement that arrives after this time is too late.
    pub(crate) until_ms: u64,
}

stored!(LatePart: basket own buyer channel seats price gift_cards until_ms);

impl LatePart {
    pub(crate) fn expired_hold(&self) -> ExpiredHold {
        ExpiredHold { seats: SeatRuns::from_slice(&self.seats), price: Arc::clone(&self.price) }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Basket {
    pub order: OrderId,
    pub partner: PartnerId,
    pub currency: [u8; 3],
    pub is_test: bool,
    /// The first one takes the payment.
    pub parts: Vec<BasketPart>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BasketPart {
    pub event: SaleId,
    pub hold: HoldId,
    /// The price that the buyer was shown, less what a gift card pays, in minor units.
    pub total: i64,
}

/// An event's record of a basket, with its own part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Record {
    pub(crate) basket: Arc<Basket>,
    pub(crate) own: BasketPart,
    /// The first event's confirmation has this order's tickets too.
    pub(crate) shares_email: bool,
}

stored!(Basket: order partner currency is_test parts);
stored!(BasketPart: event hold total);
stored!(Record: basket own shares_email);

impl Basket {
    /// Returns the event that takes the payment.
    pub fn first(&self) -> SaleId {
        self.parts.first().map_or(SaleId(0), |part| part.event)
    }

    pub fn others(&self) -> impl Iterator<Item = &BasketPart> {
        self.parts.iter().skip(1)
    }

    pub fn total(&self) -> Money {
        Money { currency: self.currency, amount: sum(self.parts.iter().map(|part| part.total)) }
    }

    pub(crate) fn part(&self, event: SaleId) -> Result<BasketPart, Rejection> {
        self.parts.iter().find(|part| part.event == event).copied().ok_or(Rejection::UnknownHold)
    }

    /// Returns the deal of its payment.
    pub(crate) fn deal(&self) -> Deal {
        let parts = self.parts.iter().map(|part| (part.event, part.total));
        Deal::AcrossEvents { parts: parts.collect() }
    }
}

impl Sale {
    pub fn awaited_basket_parts(&self) -> impl Iterator<Item = (OrderId, HoldId)> {
        self.commitments().awaited_basket_parts()
    }

    pub fn basket(&self, order: OrderId) -> Option<&Arc<Basket>> {
        self.commitments().basket(order)
    }

    pub fn coordinated_basket(&self, order: OrderId) -> Option<&Arc<Basket>> {
        self.commitments().coordinated_basket(order)
    }
}

impl<'a> Commitments<'a> {
    pub(crate) fn late_part(self, order: OrderId, now_ms: u64) -> Option<&'a LatePart> {
        let part = self.baskets.late.get(&order);
        part.filter(|it| now_ms < it.until_ms && self.book.orders.get(order).is_none())
    }

    pub(crate) fn baskets_pinning(self, hold: HoldId) -> impl Iterator<Item = &'a Arc<Basket>> {
        let prepared = self.book.seats().has_no_deadline(hold).then(|| self.protocol.prepared_baskets());
        prepared.into_iter().flatten().filter(move |(pinned, _)| *pinned == hold).map(|(_, basket)| basket)
    }

    /// Returns the holds that wait for a bank transfer to another event, each with its future order.
    pub(crate) fn awaited_basket_parts(self) -> impl Iterator<Item = (OrderId, HoldId)> {
        self.baskets.waiting.keys().filter_map(move |hold| Some((self.awaited_basket(*hold)?, *hold)))
    }

    pub(crate) fn awaited_basket(self, hold: HoldId) -> Option<OrderId> {
        let order = *self.baskets.waiting.get(&hold)?;
        self.book.seating.hold(hold).map(|_| order)
    }

    /// Returns the basket of an order, a payment or a waiting hold.
    pub(crate) fn basket(self, order: OrderId) -> Option<&'a Arc<Basket>> {
        self.basket_record(order).map(|record| &record.basket)
    }

    /// Returns the basket if this is its first event.
    pub(crate) fn coordinated_basket(self, order: OrderId) -> Option<&'a Arc<Basket>> {
        let record = self.basket_record(order)?;
        (record.own.event == record.basket.first()).then_some(&record.basket)
    }

    pub(crate) fn basket_record(self, order: OrderId) -> Option<&'a Record> {
        self.baskets.records.get(&order).filter(|record| self.is_current_record(record))
    }

    /// A record counts only while something refers to it, so nothing that ends a basket has to remove it.
    pub(crate) fn is_current_record(self, Record { basket, own, .. }: &Record) -> bool {
        let is_its_payment = |it: &Payment| it.hold == own.hold && it.spans_events();
        self.book.has_basket_order(basket, *own)
            || self.book.payment(basket.order).is_some_and(is_its_payment)
            || self.awaited_basket(own.hold) == Some(basket.order)
            || self.baskets_pinning(own.hold).any(|it| it == basket)
    }
}

impl Seats<'_> {
    pub(crate) fn has_no_deadline(self, hold: HoldId) -> bool {
        self.seating.hold(hold).is_some_and(|it| it.deadline_ms == PINNED_MS)
    }
}

impl Protocol {
    pub(crate) fn prepared_baskets(&self) -> impl Iterator<Item = (HoldId, &Arc<Basket>)> {
        let prepared = self.open_baskets().filter(|(it, _)| it.status == Status::Prepared);
        prepared.filter_map(|(it, basket)| Some((basket.part(it.actor).ok()?.hold, basket)))
    }

    pub(crate) fn open_baskets(&self) -> impl Iterator<Item = (&Transaction, &Arc<Basket>)> {
        self.open.values().filter_map(|transaction| match &transaction.plan.work {
            Work::Basket(work) => Some((transaction, &work.basket)),
            _ => None,
        })
    }
}

impl OrderBook<'_> {
    pub(crate) fn has_basket_order(self, basket: &Basket, own: BasketPart) -> bool {
        self.orders.get(basket.order).is_some_and(|it| (it.hold, it.partner) == (own.hold, basket.partner))
    }
}
