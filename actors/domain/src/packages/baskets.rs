//! Baskets: holds in several events that are bought with one payment, all of them or none.
//!
//! The first event takes the payment. When the money arrives, a `transaction` turns each hold into an ordinary order
//! with the same ID, whose money is a share of that payment. Until then, the other events `wait` with their holds.

mod late;
mod pay_basket;
mod transaction;
mod wait;

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;

use onsale_core::ids::{HoldId, OrderId};
use onsale_core::rejection::Rejection;
use onsale_core::seating::CheckedHold;
use onsale_core::stored;
pub use transaction::BasketWork;
pub use wait::BasketUpdate;

use crate::orders::basket_part::{Basket, BasketPart, LatePart, Record};
use crate::sale::Sale;
use crate::sale::parts::StoredValue;

pub const EVENTS_MAX: usize = 10;
/// Each new record examines this many others, and removes those whose basket is over.
const SWEPT_PER_RECORD: usize = 4;

/// The baskets in which an event has a part.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Baskets {
    pub(crate) records: BTreeMap<OrderId, Record>,
    /// The holds that wait for a bank transfer to another event.
    pub(crate) waiting: BTreeMap<HoldId, OrderId>,
    /// The record that was examined last.
    swept: u128,
    pub(crate) late: BTreeMap<OrderId, LatePart>,
}
stored!(Baskets: [634 bounded: 1 late] records waiting swept);

impl Baskets {
    /// Returns the future order of each hold that waits for a bank transfer to another event. A hold may have ended.
    pub fn waiting(&self) -> &BTreeMap<HoldId, OrderId> {
        &self.waiting
    }
}

impl Sale {
    /// Returns the basket for whose payment or decision a hold waits.
    pub fn basket_of_hold(&self, hold: HoldId) -> Option<&Arc<Basket>> {
        let waiting = self.extensions.baskets.waiting.get(&hold).copied();
        match waiting.or_else(|| self.orders.payments()?.awaited_by(hold)) {
            Some(order) => self.basket(order),
            None => self.commitments().baskets_pinning(hold).next(),
        }
    }

    /// Returns whether an order's confirmation is part of the email of its basket's first event.
    pub fn shares_basket_email(&self, order: OrderId) -> bool {
        self.commitments().basket_record(order).is_some_and(|it| it.shares_email)
    }

    /// Brings back the records of the orders, payments and holds that a reinstatement has brought back.
    pub fn reinstate_baskets(&mut self, recorded: &Baskets, is_reinstated: impl Fn(OrderId) -> bool) {
        for (&order, record) in &recorded.records {
            let hold = record.own.hold;
            let starts_waiting = is_reinstated(order)
                && recorded.waiting.get(&hold) == Some(&order)
                && self.seating.hold(hold).is_some()
                && self.commitments().awaited_basket(hold).is_none();
            let is_sold = is_reinstated(order) && self.order_book().has_basket_order(&record.basket, record.own);
            let is_missing = self.basket(order).is_none() && self.commitments().is_current_record(record);
            if starts_waiting || is_sold || is_missing {
                self.remove_basket(order);
                self.baskets_mut().records.insert(order, record.clone());
            }
            if starts_waiting {
                self.baskets_mut().waiting.insert(hold, order);
            }
        }
    }

    fn baskets_mut(&mut self) -> &mut Baskets {
        self.checks_passed = true;
        Arc::make_mut(&mut self.extensions.baskets)
    }

    pub(crate) fn put_basket(&mut self, basket: &Arc<Basket>, own: BasketPart) -> &mut Record {
        let Baskets { records, swept, .. } = &*self.extensions.baskets;
        let next = records.range((Excluded(OrderId(*swept)), Unbounded)).chain(records).take(SWEPT_PER_RECORD);
        let next = Vec::from_iter(next.map(|(order, it)| (*order, self.commitments().is_current_record(it))));
        for (order, is_current) in next {
            self.baskets_mut().swept = order.0;
            if !is_current {
                self.remove_basket(order);
            }
        }
        self.remove_basket(basket.order);
        let record = Record { basket: Arc::clone(basket), own, shares_email: false };
        self.baskets_mut().records.entry(basket.order).or_insert(record)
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
        if self.commitments().awaited_basket(own.hold) != Some(basket.order) {
            self.check_unpinned_checkout(own.hold, basket.order, basket.partner)?;
        }
        if self.coordinated_basket(basket.order).is_none_or(|it| **it != *basket) {
            self.orders.check_no_open_payment(own.hold)?;
            let _free = self.orders.check_new(basket.order)?;
        }
        if self.season(basket.order).is_some() {
            return Err(Rejection::OrderIdInUse);
        }
        self.after_sale.header.check_not_cancelled()?;
        if basket.is_test != self.rules().test_mode {
            return Err(Rejection::OnlyInTestMode);
        }
        // A group that fails would cancel only this event's part.
        self.order_terms().check_needs_no_group(own.hold)?;
        self.stored_value().basket_credit(basket, own)?;
        Ok(held)
    }
}

impl StoredValue<'_> {
    /// Returns what gift cards pay for this event's part, which must be the rest of its price.
    pub(crate) fn basket_credit(self, basket: &Basket, own: BasketPart) -> Result<i64, Rejection> {
        let price = self.book.orders.owed_for(own.hold).ok_or(Rejection::NoPrices)?;
        if price.currency != basket.currency {
            return Err(Rejection::AnotherCurrency);
        }
        let credit = price.amount.saturating_sub(own.total);
        if credit != 0 && self.gift_card_part(own.hold, basket.order) != credit {
            return Err(Rejection::SeasonPriceDiffers);
        }
        Ok(credit)
    }
}
