//! Orders, their payments and their prices. An order's seats are stored in `seating`, indexed by its `SoldNumber`.
//!
//! As in `seating`, a check returns a value that only it can construct, and the change that follows consumes it.
//!
//! `planted(..)` enables a deliberate bug for mutation tests, and is always false in production.

mod deal;
mod feed;
mod invariants;
pub mod payments;
mod price_list;
mod prices;
mod shared_uses;

use std::sync::Arc;

pub use deal::Deal;
pub use feed::{Feed, FeedState, FeedTag, OrderCursor, OrderUpdates};
pub use payments::details::LATE_PAYMENT_MS;
pub use payments::{
    BankTransfer, Charge, ChargeDisposition, ChargeHistory, ChargeMatch, ChargeName, Dispute, DisputeStage,
    ExpiredHold, LostRefund, Money, OutsideKind, OutsideRefund, OutsideRefunds, Payee, Payment, PaymentDetails,
    Payments, Refund, RefundStop, Repayment, Span, Stage, TicketMatch, WaitStage, mod_97,
};
pub use price_list::PriceList;
pub(crate) use prices::BuyerLookup;
pub use prices::{Forfeit, NewPrice, PriceQuery, Prices, PricesImage, PricesState};

use crate::bugs::{Bug, planted};
use crate::collections::prefetch::CacheLines;
use crate::collections::{IdTable, Slab};
use crate::hold::Hold;
use crate::ids::{HoldId, OrderId, PartnerId};
use crate::order::{Order, OrderState};
use crate::outcome::SeatRuns;
use crate::payment_reference::PaymentReference;
use crate::price::{List, Price, ShortString};
use crate::rejection::Rejection;
use crate::seating::{Seating, SoldNumber, SoldSeats};

/// An order without its seats.
#[derive(Clone, Debug)]
pub struct OrderRecord {
    /// The hold that became the order.
    pub hold: HoldId,
    pub partner: PartnerId,
    pub payment: PaymentReference,
    /// Log time, Unix milliseconds.
    pub placed_at_ms: u64,
    pub state: OrderState,
    pub sold: SoldNumber,
}

#[derive(Clone, Debug)]
pub struct Orders {
    /// Orders are never removed individually, so this is in placement order.
    records: IdTable<OrderRecord>,
    /// The number of cancelled orders. Derived from the records.
    cancelled: usize,
    /// `None` until the sale has a price list.
    prices: Option<Box<Prices>>,
    /// `None` until the first payment through a provider.
    payments: Option<Box<Payments>>,
    feed: Feed,
    hash_seed: u64,
}

/// An order ID that has been checked to be unused.
#[must_use]
pub struct NewOrder(OrderId);

#[must_use]
pub struct CancellableOrder {
    order: OrderId,
    sold: SoldNumber,
}

impl CancellableOrder {
    pub fn sold(&self) -> SoldNumber {
        self.sold
    }
}

impl Orders {
    pub fn new(hash_seed: u64) -> Orders {
        Orders {
            records: IdTable::new(hash_seed),
            cancelled: 0,
            prices: None,
            payments: None,
            feed: Feed::default(),
            hash_seed,
        }
    }

    #[inline]
    pub fn prefetch(&self) {
        self.records.prefetch();
    }

    #[inline]
    pub fn prefetch_order<'a>(&'a self, order: OrderId, lines: &mut CacheLines<'a>) {
        self.records.prefetch_id(order.0, lines);
        if let Some(payments) = &self.payments {
            payments.table().prefetch_id(order.0, lines);
        }
    }

    /// Returns the number of orders, including cancelled ones.
    pub fn len(&self) -> usize {
        self.records.len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn cancelled(&self) -> usize {
        self.cancelled
    }

    #[inline]
    pub fn get(&self, id: OrderId) -> Option<&OrderRecord> {
        self.records.get(id.0)
    }

    /// Returns how many orders were placed before this one.
    #[inline]
    pub fn number_of(&self, id: OrderId) -> Option<u32> {
        Some(self.get(id)?.sold.index())
    }

    /// Returns the nth order that was placed, counted from 0.
    pub fn nth(&self, number: u32) -> Option<OrderId> {
        self.records.nth(number).map(|(id, _)| OrderId(id))
    }

    /// Iterates from oldest to newest.
    pub fn records(&self) -> impl Iterator<Item = (OrderId, &OrderRecord)> {
        self.records.entries().map(|(id, record)| (OrderId(id), record))
    }

    pub fn newest_first(&self) -> impl Iterator<Item = (OrderId, &OrderRecord)> {
        self.records.newest_first().map(|(id, record)| (OrderId(id), record))
    }

    /// Returns a copy-on-write snapshot of all records.
    pub fn slab(&self) -> Slab<OrderRecord> {
        self.records.slab()
    }

    #[inline]
    pub fn check_new(&self, id: OrderId) -> Result<NewOrder, Rejection> {
        if self.records.contains(id.0) || self.payments().is_some_and(|payments| payments.contains(id)) {
            Err(Rejection::OrderIdInUse)
        } else {
            Ok(NewOrder(id))
        }
    }

    /// Works like `check_new` for an ID that was reserved earlier. Any money that has arrived for it since is
    /// unmatched, and does not block it.
    pub fn check_unplaced(&self, id: OrderId) -> Result<NewOrder, Rejection> {
        if self.records.contains(id.0) {
            return Err(Rejection::OrderIdInUse);
        }
        Ok(NewOrder(id))
    }

    pub fn check_cancel(&self, order: OrderId, partner: PartnerId) -> Result<CancellableOrder, Rejection> {
        let sold = self.check_paid(order, partner)?;
        Ok(CancellableOrder { order, sold })
    }

    /// Checks that an order is the partner's and not cancelled, and returns the index of its seats in `seating`.
    pub fn check_paid(&self, id: OrderId, partner: PartnerId) -> Result<SoldNumber, Rejection> {
        match self.get(id) {
            None => Err(Rejection::UnknownOrder),
            Some(record) if record.partner != partner => Err(Rejection::OrderOfAnotherPartner),
            Some(record) if record.state == OrderState::Cancelled && !planted(Bug::CancelTwice) => {
                Err(Rejection::OrderCancelled)
            }
            Some(record) => Ok(record.sold),
        }
    }

    #[inline]
    pub fn prices(&self) -> Option<&Prices> {
        self.prices.as_deref()
    }

    /// Returns the price of an order's current tickets according to its price list.
    #[inline]
    pub fn price_of(&self, order: OrderId) -> Option<&Arc<Price>> {
        self.prices()?.order_price(self.get(order)?.sold)
    }

    /// Returns a hold's price, which is locked against later changes to the list.
    #[inline]
    pub fn hold_price(&self, hold: HoldId) -> Option<&Arc<Price>> {
        self.prices()?.hold_price(hold)
    }

    #[inline]
    pub fn list_of(&self, price: &Price) -> Option<&List> {
        Some(&self.prices()?.list(price.version)?.list)
    }

    #[inline]
    pub fn prices_mut(&mut self) -> Option<&mut Prices> {
        self.prices.as_deref_mut()
    }

    pub fn is_current_list(&self, list: &PriceList) -> bool {
        self.prices().and_then(|it| it.list(it.version())).is_some_and(|current| **current == *list)
    }

    /// Drops the price lists that no hold, order or late payment uses.
    pub fn drop_unused_lists(&mut self, seating: &Seating) {
        let expired_holds = self.expired_hold_versions();
        let records = &self.records;
        if let Some(prices) = &mut self.prices {
            prices.drop_unused(&expired_holds, &BuyerLookup { seating, records });
        }
    }

    /// Recounts the usage of discounts, such as after the rules have changed which buyer IDs are one person.
    pub fn recount_prices(&mut self, seating: &Seating) {
        let records = &self.records;
        if let Some(prices) = &mut self.prices {
            prices.recount(&BuyerLookup { seating, records });
        }
    }

    /// Returns whether one more price list may be kept.
    pub fn has_room_for(&self, list: &PriceList) -> bool {
        list.fits_beside(self.prices().map(Prices::size).unwrap_or_default())
    }

    /// Works like `has_room_for`, assuming that unused lists are dropped first.
    pub fn can_make_room_for(&self, list: &PriceList, abridges: bool) -> bool {
        let expired_holds = self.expired_hold_versions();
        if abridges && let Some(prices) = self.prices() {
            return prices.fits_abridged(list, &expired_holds);
        }
        let used = self.prices().map(|prices| prices.size_of_used(&expired_holds));
        list.fits_beside(used.unwrap_or_default())
    }

    /// Returns the price list versions of expired holds whose payment may still arrive.
    fn expired_hold_versions(&self) -> Vec<u32> {
        let payments = self.payments().into_iter().flat_map(Payments::all);
        let lapsed = payments.filter_map(|payment| payment.lapsed.as_ref());
        let mut versions: Vec<u32> = lapsed.map(|lapsed| lapsed.price.version).collect();
        versions.sort_unstable();
        versions.dedup();
        versions
    }

    pub fn put_prices(&mut self, list: &Arc<PriceList>, seating: &Seating) {
        match &mut self.prices {
            None => self.prices = Some(Box::new(Prices::new(Arc::clone(list), self.hash_seed))),
            Some(prices) => {
                let needs_recount = prices.push_version(Arc::clone(list));
                if needs_recount {
                    self.recount_prices(seating);
                }
            }
        }
    }

    /// Releases an expired hold's discounts. A late payment may still buy its seats.
    #[inline]
    pub fn expire_hold(&mut self, hold: &Hold, seating: &Seating) {
        if let Some(prices) = &mut self.prices {
            let price = prices.release(hold.id, seating.buyer(hold.partner, hold.buyer));
            if let Some(payments) = &mut self.payments {
                payments.end_hold(hold, price);
            }
        }
    }

    /// Works like `expire_hold`, but a late payment is always refunded.
    #[inline]
    pub fn release_hold(&mut self, hold: &Hold, seating: &Seating) {
        if let Some(prices) = &mut self.prices {
            prices.release(hold.id, seating.buyer(hold.partner, hold.buyer));
            if let Some(payments) = &mut self.payments {
                payments.end_hold(hold, None);
            }
        }
    }

    #[inline]
    pub fn payments(&self) -> Option<&Payments> {
        self.payments.as_deref()
    }

    /// Rejects changes to a hold whose payment may arrive at any time.
    #[inline]
    pub fn check_no_open_payment(&self, hold: HoldId) -> Result<(), Rejection> {
        match self.payments() {
            Some(payments) if payments.awaited_by(hold).is_some() && !planted(Bug::PaidTwoWays) => {
                Err(Rejection::PaymentOpen)
            }
            _ => Ok(()),
        }
    }

    pub fn owed_for(&self, hold: HoldId) -> Option<Money> {
        let price = self.hold_price(hold)?;
        Some(Money::new(&self.list_of(price)?.currency, price.total))
    }

    #[inline]
    pub fn check_payment_capacity(&self) -> Result<(), Rejection> {
        self.payments().map_or(Ok(()), Payments::check_capacity)
    }

    /// Opens a provider payment for a future order.
    pub fn await_payment(
        &mut self,
        NewOrder(order): NewOrder,
        hold: &Hold,
        provider: ShortString,
        money: Money,
        deal: Option<Box<Deal>>,
        at_ms: u64,
    ) {
        self.payments_or_new().add(Payment {
            order,
            hold: hold.id,
            buyer: hold.buyer,
            partner: hold.partner,
            channel: hold.channel,
            provider,
            money,
            asked_at_ms: at_ms,
            stage: Stage::Awaiting,
            is_open: true,
            lapsed: None,
            charges: Vec::new(),
            deal,
            details: None,
        });
    }

    fn payments_or_new(&mut self) -> &mut Payments {
        self.payments.get_or_insert_with(|| Box::new(Payments::new(self.hash_seed)))
    }

    pub fn classify_charge(&self, order: OrderId, name: &ChargeName, money: Money) -> Result<ChargeMatch, Rejection> {
        match self.payments() {
            Some(payments) => payments.classify(order, name, money),
            None => Ok(ChargeMatch::Unused(ChargeDisposition::Unmatched)),
        }
    }

    /// Stores a classified charge. If it pays for the order, the caller places the order with the returned ID.
    pub fn record_charge(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        money: Money,
        disposition: ChargeDisposition,
        at_ms: u64,
    ) -> NewOrder {
        self.payments_or_new().record(order, name, money, disposition, at_ms);
        NewOrder(order)
    }

    pub fn close_payment_unless_open(&mut self, is_open: bool, order: OrderId, provider: ShortString) {
        if !is_open && let Some(payments) = &mut self.payments {
            payments.close(order, provider);
        }
    }

    pub fn payments_mut(&mut self) -> Result<&mut Payments, Rejection> {
        self.payments.as_deref_mut().ok_or(Rejection::UnknownPayment)
    }

    #[inline]
    pub fn place(&mut self, NewOrder(id): NewOrder, record: OrderRecord) {
        if record.state == OrderState::Cancelled {
            self.cancelled = self.cancelled.saturating_add(1);
        }
        if let Some(prices) = &mut self.prices {
            prices.sell(record.hold, id, record.sold);
        }
        self.records.insert(id.0, record);
    }

    /// Marks the order as cancelled, and returns the index of its seats in `seating`.
    pub fn cancel(&mut self, CancellableOrder { order, sold }: CancellableOrder, seating: &Seating) -> SoldNumber {
        if let Some(record) = self.records.get_mut(order.0) {
            record.state = OrderState::Cancelled;
        }
        self.cancelled = self.cancelled.saturating_add(1);
        if let Some(prices) = &mut self.prices {
            prices.cancel(sold, seating.buyer_of_sold(sold));
        }
        sold
    }

    pub fn payments_slab(&self) -> Option<Slab<Payment>> {
        self.payments().map(Payments::slab)
    }

    /// Returns whether each payment matches its hold or order, and no two are pending for the same hold.
    pub fn payments_are_valid(&self) -> bool {
        let Some(payments) = self.payments() else {
            return true;
        };
        let is_consistent = |payment: &Payment| match payment.stage {
            Stage::Awaiting => {
                // A deal, such as an exchange, may be partly paid by credit, so its amount need not be the hold's
                // price.
                payments.awaited_by(payment.hold) == Some(payment.order)
                    && (payment.deal.is_some() || self.owed_for(payment.hold) == Some(payment.money))
            }
            // A season ticket's payment precedes its order. `check_seasons` covers it.
            _ if payment.spans_events() => true,
            // A charge with a history, such as retained, credited or lost money, can outlive its order.
            _ if payment.paying_charge().is_some_and(|it| it.history.is_some()) => true,
            _ => (self.get(payment.order)).is_some_and(|record| record.state == OrderState::Paid),
        };
        payments.indexes_are_valid() && payments.inconsistent(is_consistent).next().is_none()
    }

    /// Restores payments, after their holds and orders. Returns `false` if there is a duplicate.
    pub fn restore_payments(&mut self, payments: Vec<Payment>) -> bool {
        payments.into_iter().all(|payment| self.payments_or_new().add(payment))
    }

    pub fn prices_image(&self) -> Option<PricesImage> {
        self.prices.as_ref().map(|prices| prices.image())
    }

    /// Restores prices, after their holds and orders. Returns `false` if they are inconsistent.
    pub fn restore_prices(&mut self, state: PricesState, seating: &Seating) -> bool {
        let PricesState { lists, of_holds, of_orders, codes } = state;
        for list in lists {
            if !list.list.is_sound() || !self.has_room_for(&list) {
                return false;
            }
            match &mut self.prices {
                None => self.prices = Some(Box::new(Prices::new(list, self.hash_seed))),
                Some(prices) => {
                    // Everything is recounted below.
                    let _ = prices.push_version(list);
                }
            }
        }
        let records = &self.records;
        let Some(prices) = &mut self.prices else {
            return of_holds.is_empty() && of_orders.is_empty() && codes.0.is_empty();
        };
        prices.codes.added = codes;
        // Each price must cover exactly the number of tickets in its hold or order.
        let fits = |seats: &SeatRuns, price: &Price| seating.tickets_in(seats) as usize == price.tickets.len();
        let is_valid = of_holds.into_iter().all(|(id, price)| {
            seating.hold(id).is_some_and(|hold| fits(&hold.seats, &price)) && prices.restore_hold(id, price)
        }) && of_orders.into_iter().all(|(id, price)| {
            records.get(id.0).is_some_and(|record| {
                seating.sold(record.sold).is_some_and(|sold| fits(&sold.seats, &price))
                    && prices.restore_order(id, record.sold, price)
            })
        });
        prices.recount(&BuyerLookup { seating, records });
        is_valid
    }

    /// Deletes all orders, and refunds their payments.
    pub fn clear(&mut self, seating: &Seating, at_ms: u64) {
        self.records.clear();
        self.cancelled = 0;
        let records = &self.records;
        if let Some(prices) = &mut self.prices {
            prices.clear_orders(&BuyerLookup { seating, records });
        }
        if let Some(payments) = &mut self.payments {
            payments.cancel_all(at_ms);
        }
        self.feed.changes.clear();
    }

    /// Drops the payments made in test mode, unless their money may be real or a season ticket refers to them.
    pub fn end_test_payments(&mut self, ends_transfers: bool) {
        let old = self.payments.take();
        let remaining = old.map(|old| Box::new(old.retained_after_test_mode(self.hash_seed, ends_transfers)));
        self.payments = remaining.filter(|it| it.all().next().is_some());
    }

    /// Starts a new epoch of the order feed, after a sale in test mode was reset.
    pub fn start_feed_epoch(&mut self) {
        self.feed.epoch = self.feed.epoch.saturating_add(1);
    }
}

impl Order {
    pub fn from_parts(id: OrderId, record: &OrderRecord, sold: &SoldSeats) -> Order {
        let OrderRecord { hold, partner, payment, placed_at_ms, state, sold: _ } = record;
        let SoldSeats { partner: _, buyer, channel, seats, is_returned: _ } = sold;
        Order {
            id,
            hold: *hold,
            buyer: *buyer,
            partner: *partner,
            channel: *channel,
            payment: payment.clone(),
            placed_at_ms: *placed_at_ms,
            seats: seats.clone(),
            state: *state,
        }
    }
}
