//! Baskets: holds in several events that are bought with one payment, all of them or none.
//!
//! The first event takes the payment. When the money arrives, a `transaction` turns each hold into an ordinary order
//! with the same ID, whose money is a share of that payment. Until then, the other events `wait` with their holds.

mod late;
mod transaction;
mod wait;

pub use transaction::BasketWork;
pub use wait::BasketUpdate;

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;

use crate::after_sale::EventStatus;
use crate::ids::{HoldId, OrderId, PartnerId, SaleId};
use crate::orders::{Deal, Money, Payment};
use crate::price::sum;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::seating::CheckedHold;

/// The most events in one basket.
pub const EVENTS_MAX: usize = 10;
/// Each new record examines this many others, and removes those whose basket is over.
const SWEPT_PER_RECORD: usize = 4;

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

/// The baskets in which an event has a part.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Baskets {
    records: BTreeMap<OrderId, Record>,
    /// The holds that wait for a bank transfer to another event.
    waiting: BTreeMap<HoldId, OrderId>,
    /// The record that was examined last.
    swept: u128,
    late: BTreeMap<OrderId, late::LatePart>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Record {
    basket: Arc<Basket>,
    own: BasketPart,
    /// The first event's confirmation has this order's tickets too.
    shares_email: bool,
}

stored!(Basket: order partner currency is_test parts);
stored!(BasketPart: event hold total);
stored!(Baskets: [634 bounded: 1 late] records waiting swept);
stored!(Record: basket own shares_email);

impl Baskets {
    /// Returns the future order of each hold that waits for a bank transfer to another event. A hold may have ended.
    pub fn waiting(&self) -> &BTreeMap<HoldId, OrderId> {
        &self.waiting
    }
}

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
        let part = self.parts.iter().find(|part| part.event == event);
        part.copied().ok_or(Rejection::UnknownHold)
    }

    /// Returns the deal of its payment.
    pub(crate) fn deal(&self) -> Deal {
        let parts = self.parts.iter().map(|part| (part.event, part.total));
        Deal::AcrossEvents { parts: parts.collect() }
    }
}

impl Sale {
    /// Returns the basket of an order, a payment or a waiting hold.
    pub fn basket(&self, order: OrderId) -> Option<&Arc<Basket>> {
        self.basket_record(order).map(|record| &record.basket)
    }

    /// Returns the basket if this is its first event.
    pub fn coordinated_basket(&self, order: OrderId) -> Option<&Arc<Basket>> {
        let record = self.basket_record(order)?;
        (record.own.event == record.basket.first()).then_some(&record.basket)
    }

    /// Returns the basket for whose payment or decision a hold waits.
    pub fn basket_of_hold(&self, hold: HoldId) -> Option<&Arc<Basket>> {
        let waiting = self.extensions.baskets.waiting.get(&hold).copied();
        match waiting.or_else(|| self.orders.payments()?.awaited_by(hold)) {
            Some(order) => self.basket(order),
            None => self.baskets_pinning(hold).next(),
        }
    }

    /// Returns whether an order's confirmation is part of the email of its basket's first event.
    pub fn shares_basket_email(&self, order: OrderId) -> bool {
        self.basket_record(order).is_some_and(|it| it.shares_email)
    }

    /// Brings back the records of the orders, payments and holds that a reinstatement has brought back.
    pub fn reinstate_baskets(&mut self, recorded: &Baskets, is_reinstated: impl Fn(OrderId) -> bool) {
        for (&order, record) in &recorded.records {
            let hold = record.own.hold;
            let starts_waiting = is_reinstated(order)
                && recorded.waiting.get(&hold) == Some(&order)
                && self.seating.hold(hold).is_some()
                && self.awaited_basket(hold).is_none();
            let is_sold = is_reinstated(order) && self.has_basket_order(&record.basket, record.own);
            let is_missing = self.basket(order).is_none() && self.is_current_record(record);
            if starts_waiting || is_sold || is_missing {
                self.remove_basket(order);
                self.baskets_mut().records.insert(order, record.clone());
            }
            if starts_waiting {
                self.baskets_mut().waiting.insert(hold, order);
            }
        }
    }

    fn basket_record(&self, order: OrderId) -> Option<&Record> {
        let record = self.extensions.baskets.records.get(&order);
        record.filter(|record| self.is_current_record(record))
    }

    /// A record counts only while something refers to it, so nothing that ends a basket has to remove it.
    fn is_current_record(&self, Record { basket, own, .. }: &Record) -> bool {
        let is_its_payment = |it: &Payment| it.hold == own.hold && it.spans_events();
        self.has_basket_order(basket, *own)
            || self.payment(basket.order).is_some_and(is_its_payment)
            || self.awaited_basket(own.hold) == Some(basket.order)
            || self.baskets_pinning(own.hold).any(|it| it == basket)
    }

    fn has_basket_order(&self, basket: &Basket, own: BasketPart) -> bool {
        let order = self.orders.get(basket.order);
        order.is_some_and(|it| (it.hold, it.partner) == (own.hold, basket.partner))
    }

    fn baskets_mut(&mut self) -> &mut Baskets {
        self.changing = true;
        Arc::make_mut(&mut self.extensions.baskets)
    }

    pub(crate) fn put_basket(&mut self, basket: &Arc<Basket>, own: BasketPart, shares_email: bool) {
        let Baskets { records, swept, .. } = &*self.extensions.baskets;
        let next = records.range((Excluded(OrderId(*swept)), Unbounded));
        let next = next.chain(records).take(SWEPT_PER_RECORD);
        let next = Vec::from_iter(next.map(|(order, it)| (*order, self.is_current_record(it))));
        for (order, is_current) in next {
            self.baskets_mut().swept = order.0;
            if !is_current {
                self.remove_basket(order);
            }
        }
        self.remove_basket(basket.order);
        let record = Record { basket: Arc::clone(basket), own, shares_email };
        self.baskets_mut().records.insert(basket.order, record);
    }

    fn remove_basket(&mut self, order: OrderId) {
        let baskets = self.baskets_mut();
        if let Some(record) = baskets.records.remove(&order)
            && baskets.waiting.get(&record.own.hold) == Some(&order)
        {
            baskets.waiting.remove(&record.own.hold);
        }
    }

    /// Checks that this event would sell its part at the price that the buyer was shown.
    pub(crate) fn check_basket_part(&self, basket: &Basket, own: BasketPart) -> Result<CheckedHold, Rejection> {
        let held = self.check_basket_hold(basket, own)?;
        self.check_checkout(held.hold())?;
        Ok(held)
    }

    /// Works like `check_basket_part`, but also after admission has ended.
    fn check_basket_hold(&self, basket: &Basket, own: BasketPart) -> Result<CheckedHold, Rejection> {
        let held = self.seating.check_hold(own.hold, basket.partner)?;
        if self.awaited_basket(own.hold) != Some(basket.order) {
            self.check_unpinned_checkout(own.hold, basket.order, basket.partner)?;
        }
        if self.coordinated_basket(basket.order).is_none_or(|it| **it != *basket) {
            self.orders.check_no_open_payment(own.hold)?;
            let _free = self.orders.check_new(basket.order)?;
        }
        if self.season(basket.order).is_some() {
            return Err(Rejection::OrderIdInUse);
        }
        if self.after_sale_header().status == EventStatus::Cancelled {
            return Err(Rejection::EventCancelled);
        }
        if basket.is_test != self.rules().test_mode {
            return Err(Rejection::OnlyInTestMode);
        }
        // A group that fails would cancel only this event's part.
        if self.price_of_hold(own.hold).is_some_and(|it| self.needs_group(&it.price)) {
            return Err(Rejection::GroupOpen);
        }
        self.basket_credit(basket, own)?;
        Ok(held)
    }

    /// Returns what a gift card pays for this event's part, which must be the rest of its price.
    pub(crate) fn basket_credit(&self, basket: &Basket, own: BasketPart) -> Result<i64, Rejection> {
        let price = self.orders.owed_for(own.hold).ok_or(Rejection::NoPrices)?;
        if price.currency != basket.currency {
            return Err(Rejection::AnotherCurrency);
        }
        let credit = price.amount.saturating_sub(own.total);
        let reserved = self.reserved_gift_card(own.hold, basket.order);
        if credit != 0 && reserved.is_none_or(|(_, amount)| amount != credit) {
            return Err(Rejection::SeasonPriceDiffers);
        }
        Ok(credit)
    }
}
