//! Orders, their payments and their prices. An order's seats are in `seating`, under the number in its `OrderRecord`.
//!
//! As in `seating`, a check returns a value that only it can construct, and the change that follows consumes it.

mod deal;
mod feed;
mod invariants;
mod payments;
mod price_list;
mod prices;
mod shared_uses;

pub use deal::Deal;
pub(crate) use feed::Feed;
pub use feed::{FeedState, OrderMark, OrderUpdates};
pub use payments::{BankTransfer, PaymentDetails, Wait, mod_97};
pub use payments::{
    Charge, ChargeDisposition, ChargeHistory, ChargeName, Dispute, DisputeStage, Lapsed, Money,
    Outside, OutsideKind, OutsideRefund, Payment, Refund, RefundStop, Stage,
};
pub(crate) use payments::{Payments, Verdict};
pub use price_list::PriceList;
pub use prices::{Forfeit, PricesState};
pub(crate) use prices::{NewPrice, Owners, Prices, PricesImage, Wanted};

use std::sync::Arc;

use crate::bugs::{Bug, planted};
use crate::hold::Hold;
use crate::id_table::{IdTable, Slab};
use crate::ids::{HoldId, OrderId, PartnerId};
use crate::order::{Order, OrderState};
use crate::payment_reference::PaymentReference;
use crate::price::{Price, Word};
use crate::rejection::Rejection;
use crate::seating::{Seating, Sold, SoldNumber};
use crate::warm::Lines;
use payments::NewPayment;

/// An order without its seats.
#[derive(Clone, Debug)]
pub(crate) struct OrderRecord {
    /// The hold that became the order.
    pub(crate) hold: HoldId,
    pub(crate) partner: PartnerId,
    pub(crate) payment: PaymentReference,
    /// Log time, Unix milliseconds.
    pub(crate) placed_at_ms: u64,
    pub(crate) state: OrderState,
    pub(crate) sold: SoldNumber,
}

#[derive(Clone, Debug)]
pub(crate) struct Orders {
    /// Nothing is ever removed singly, so its sequence is the sequence of placing.
    bills: IdTable<OrderRecord>,
    /// Derived, not exported.
    cancelled: usize,
    /// Of a sale that has a price list.
    prices: Option<Box<Prices>>,
    /// Of a sale in which somebody has paid through a provider.
    payments: Option<Box<Payments>>,
    feed: Feed,
}

/// An order id that a check found free.
#[must_use]
pub(crate) struct NewOrder(OrderId);

/// An order that a check found fit to be cancelled.
#[must_use]
pub(crate) struct Cancellable {
    order: OrderId,
    sold: SoldNumber,
}

impl Cancellable {
    pub(crate) fn sold(&self) -> SoldNumber {
        self.sold
    }
}

impl Orders {
    pub(crate) fn new(hash_seed: u64) -> Orders {
        Orders {
            bills: IdTable::new(hash_seed),
            cancelled: 0,
            prices: None,
            payments: None,
            feed: Feed::default(),
        }
    }

    /// See `Sale::warm`.
    pub(crate) fn warm(&self) {
        self.bills.warm();
    }

    /// See `Sale::warm_for`.
    #[inline]
    pub(crate) fn warm_order<'a>(&'a self, order: OrderId, lines: &mut Lines<'a>) {
        self.bills.warm_id(order.0, lines);
        if let Some(payments) = &self.payments {
            payments.table().warm_id(order.0, lines);
        }
    }

    /// How many orders there are, cancelled ones included.
    pub(crate) fn len(&self) -> usize {
        self.bills.len()
    }

    pub(crate) fn cancelled(&self) -> usize {
        self.cancelled
    }

    pub(crate) fn bill(&self, id: OrderId) -> Option<&OrderRecord> {
        self.bills.get(id.0)
    }

    /// The order that was placed as the n-th, counted from 0.
    pub(crate) fn nth(&self, number: u32) -> Option<OrderId> {
        self.bills.nth(number).map(|(id, _)| OrderId(id))
    }

    /// In the sequence in which they were placed.
    pub(crate) fn bills(&self) -> impl Iterator<Item = (OrderId, &OrderRecord)> {
        self.bills.entries().map(|(id, bill)| (OrderId(id), bill))
    }

    /// The last first.
    pub(crate) fn latest(&self) -> impl Iterator<Item = (OrderId, &OrderRecord)> {
        self.bills.latest().map(|(id, bill)| (OrderId(id), bill))
    }

    /// All bills as they are now.
    pub(crate) fn slab(&self) -> Slab<OrderRecord> {
        self.bills.slab()
    }

    pub(crate) fn check_new(&self, id: OrderId) -> Result<NewOrder, Rejection> {
        let is_awaited = |payments: &Payments| payments.contains(id);
        match self.bills.contains(id.0) || self.payments().is_some_and(is_awaited) {
            true => Err(Rejection::OrderIdInUse),
            false => Ok(NewOrder(id)),
        }
    }

    /// Works like `check_new` for an id that was promised before. Money that has come for it since fits no order.
    pub(crate) fn check_unbilled(&self, id: OrderId) -> Result<NewOrder, Rejection> {
        if self.bills.contains(id.0) {
            return Err(Rejection::OrderIdInUse);
        }
        Ok(NewOrder(id))
    }

    pub(crate) fn check_cancel(
        &self,
        order: OrderId,
        partner: PartnerId,
    ) -> Result<Cancellable, Rejection> {
        let sold = self.check_paid(order, partner)?;
        Ok(Cancellable { order, sold })
    }

    /// Finds the partner's order, if it is paid. Returns where its seats stand.
    pub(crate) fn check_paid(
        &self,
        id: OrderId,
        partner: PartnerId,
    ) -> Result<SoldNumber, Rejection> {
        match self.bill(id) {
            None => Err(Rejection::UnknownOrder),
            Some(bill) if bill.partner != partner => Err(Rejection::OrderOfAnotherPartner),
            Some(bill) if bill.state == OrderState::Cancelled && !planted(Bug::CancelTwice) => {
                Err(Rejection::OrderCancelled)
            }
            Some(bill) => Ok(bill.sold),
        }
    }

    pub(crate) fn prices(&self) -> Option<&Prices> {
        self.prices.as_deref()
    }

    /// Returns what the price list and its rules ask for the tickets that an order has now.
    pub(crate) fn price_of(&self, order: OrderId) -> Option<&Arc<Price>> {
        self.prices()?.of_order(self.bill(order)?.sold)
    }

    pub(crate) fn prices_mut(&mut self) -> Option<&mut Prices> {
        self.prices.as_deref_mut()
    }

    /// Returns whether this is the price list by which is sold.
    pub(crate) fn sells_by(&self, list: &PriceList) -> bool {
        let prices = self.prices();
        let present = prices.and_then(|prices| prices.list(prices.version()));
        present.is_some_and(|present| **present == *list)
    }

    /// Forgets price lists that nobody has bought by.
    pub(crate) fn forget_prices(&mut self, seating: &Seating) {
        let lapsed = self.lapsed_versions();
        let bills = &self.bills;
        if let Some(prices) = &mut self.prices {
            prices.forget_unused(&lapsed, &Owners { seating, bills });
        }
    }

    /// Counts anew what discounts have given away, after the rules have changed who is one person.
    pub(crate) fn recount_prices(&mut self, seating: &Seating) {
        let bills = &self.bills;
        if let Some(prices) = &mut self.prices {
            prices.recount(&Owners { seating, bills });
        }
    }

    /// Returns whether one more price list may be kept.
    pub(crate) fn has_room_for(&self, list: &PriceList) -> bool {
        list.fits_beside(self.prices().map_or((0, 0), Prices::size))
    }

    /// As `has_room_for`, once those are forgotten that nobody has bought by.
    pub(crate) fn can_make_room_for(&self, list: &PriceList, abridges: bool) -> bool {
        let lapsed = self.lapsed_versions();
        if abridges && let Some(prices) = self.prices() {
            return prices.fits_abridged(list, &lapsed);
        }
        let used = self.prices().map(|prices| prices.size_of_used(&lapsed));
        list.fits_beside(used.unwrap_or((0, 0)))
    }

    /// The price lists of orders whose hold has ended while their money may still come.
    fn lapsed_versions(&self) -> Vec<u32> {
        let payments = self.payments().into_iter().flat_map(Payments::all);
        let lapsed = payments.filter_map(|payment| payment.lapsed.as_ref());
        let mut versions: Vec<u32> = lapsed.map(|lapsed| lapsed.price.version).collect();
        versions.sort_unstable();
        versions.dedup();
        versions
    }

    /// Sells by this list from now on.
    pub(crate) fn put_prices(&mut self, list: &Arc<PriceList>, hash_seed: u64, seating: &Seating) {
        match &mut self.prices {
            None => self.prices = Some(Box::new(Prices::new(Arc::clone(list), hash_seed))),
            Some(prices) => {
                if prices.put(Arc::clone(list)) {
                    self.recount_prices(seating);
                }
            }
        }
    }

    /// Notes that a hold ended unpaid.
    #[inline]
    pub(crate) fn end_hold(&mut self, hold: &Hold, seating: &Seating) {
        if let Some(prices) = &mut self.prices {
            let price = prices.give_back(hold.id, seating.buyer(hold.partner, hold.buyer));
            if let Some(payments) = &mut self.payments {
                payments.end_hold(hold, price);
            }
        }
    }

    /// As `end_hold`, of one that was let go: money that comes late goes back, and takes no seats again.
    pub(crate) fn let_go(&mut self, hold: &Hold, seating: &Seating) {
        if let Some(prices) = &mut self.prices {
            prices.give_back(hold.id, seating.buyer(hold.partner, hold.buyer));
            if let Some(payments) = &mut self.payments {
                payments.end_hold(hold, None);
            }
        }
    }

    pub(crate) fn payments(&self) -> Option<&Payments> {
        self.payments.as_deref()
    }

    /// Refuses what would change a hold whose money may come at any moment.
    #[inline]
    pub(crate) fn check_unawaited(&self, hold: HoldId) -> Result<(), Rejection> {
        match self.payments() {
            Some(payments) if payments.awaited_by(hold).is_some() && !planted(Bug::PaidTwoWays) => {
                Err(Rejection::PaymentOpen)
            }
            _ => Ok(()),
        }
    }

    /// Returns what a hold costs; `None`: it has no price.
    pub(crate) fn owed_for(&self, hold: HoldId) -> Option<Money> {
        let prices = self.prices()?;
        let price = prices.of_hold(hold)?;
        let list = prices.list(price.version)?;
        Some(Money::new(&list.list.currency, price.total))
    }

    pub(crate) fn check_payments(&self) -> Result<(), Rejection> {
        self.payments().map_or(Ok(()), Payments::check)
    }

    /// Has an order wait for money from a provider.
    pub(crate) fn await_payment(
        &mut self,
        NewOrder(order): NewOrder,
        hold: &Hold,
        (provider, money, deal): (Word, Money, Option<Box<Deal>>),
        (at_ms, hash_seed): (u64, u64),
    ) {
        let new = NewPayment::new(order, hold, provider, money, deal, at_ms);
        self.payments_or_new(hash_seed).begin(new);
    }

    fn payments_or_new(&mut self, hash_seed: u64) -> &mut Payments {
        let payments = &mut self.payments;
        payments.get_or_insert_with(|| Box::new(Payments::new(hash_seed)))
    }

    /// Says what is to happen with money that came for an order.
    pub(crate) fn judge(
        &self,
        order: OrderId,
        name: &ChargeName,
        money: Money,
    ) -> Result<Verdict, Rejection> {
        match self.payments() {
            Some(payments) => payments.judge(order, name, money),
            None => Ok(Verdict::Kept(ChargeDisposition::Unmatched)),
        }
    }

    /// Keeps money that was judged. What pays makes the order fit to be placed.
    pub(crate) fn record_charge(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        judged: (Money, ChargeDisposition),
        (at_ms, hash_seed): (u64, u64),
    ) -> NewOrder {
        let payments = self.payments_or_new(hash_seed);
        payments.record(order, name, judged, at_ms);
        NewOrder(order)
    }

    /// Notes that a provider takes no more money for an order.
    pub(crate) fn close_unless(&mut self, is_open: bool, order: OrderId, provider: Word) {
        if !is_open && let Some(payments) = &mut self.payments {
            payments.close(order, provider);
        }
    }

    /// The changes of payments that a command asks for by name.
    pub(crate) fn payments_mut(&mut self) -> Result<&mut Payments, Rejection> {
        self.payments
            .as_deref_mut()
            .ok_or(Rejection::UnknownPayment)
    }

    #[inline]
    pub(crate) fn place(&mut self, NewOrder(id): NewOrder, bill: OrderRecord) {
        if bill.state == OrderState::Cancelled {
            self.cancelled = self.cancelled.saturating_add(1);
        }
        if let Some(prices) = &mut self.prices {
            prices.sell(bill.hold, id, bill.sold);
        }
        self.bills.insert(id.0, bill);
    }

    /// Notes the order as cancelled. Returns where its seats stand.
    pub(crate) fn cancel(
        &mut self,
        Cancellable { order, sold }: Cancellable,
        seating: &Seating,
    ) -> SoldNumber {
        if let Some(bill) = self.bills.get_mut(order.0) {
            bill.state = OrderState::Cancelled;
        }
        self.cancelled = self.cancelled.saturating_add(1);
        if let Some(prices) = &mut self.prices {
            prices.cancel(sold, seating.buyer_of_sold(sold));
        }
        sold
    }

    pub(crate) fn payments_slab(&self) -> Option<Slab<Payment>> {
        self.payments().map(Payments::slab)
    }

    /// Returns whether each payment fits its hold or its order, and no two wait for one hold.
    pub(crate) fn payments_are_sound(&self) -> bool {
        let Some(payments) = self.payments() else {
            return true;
        };
        let pays = |payment: &Payment| match payment.stage {
            Stage::Awaiting => {
                payments.awaited_by(payment.hold) == Some(payment.order)
                    && (payment.deal.is_some()
                        || self.owed_for(payment.hold) == Some(payment.money))
            }
            // It comes before its order: see `check_seasons`.
            _ if payment.is_for_season() => true,
            // Money that was kept, credited or lost outlives its order.
            _ if payment
                .paying()
                .is_some_and(|charge| charge.later.is_some()) =>
            {
                true
            }
            _ => (self.bill(payment.order)).is_some_and(|bill| bill.state == OrderState::Paid),
        };
        payments.is_filed() && payments.unsound(pays).next().is_none()
    }

    /// Adds payments whose holds and orders are there.
    pub(crate) fn restore_payments(&mut self, payments: Vec<Payment>, hash_seed: u64) -> bool {
        (payments.into_iter()).all(|payment| self.payments_or_new(hash_seed).add(payment))
    }

    pub(crate) fn prices_image(&self) -> Option<PricesImage> {
        self.prices.as_ref().map(|prices| prices.image())
    }

    /// Adds the prices of holds and of orders that are there.
    pub(crate) fn restore_prices(
        &mut self,
        state: PricesState,
        hash_seed: u64,
        seating: &Seating,
    ) -> bool {
        let PricesState {
            lists,
            of_holds,
            of_orders,
            codes,
        } = state;
        for list in lists {
            if !list.list.is_sound() || !self.has_room_for(&list) {
                return false;
            }
            match &mut self.prices {
                None => self.prices = Some(Box::new(Prices::new(list, hash_seed))),
                Some(prices) => {
                    // All is counted below.
                    let _ = prices.put(list);
                }
            }
        }
        let bills = &self.bills;
        let Some(prices) = &mut self.prices else {
            return of_holds.is_empty() && of_orders.is_empty() && codes.0.is_empty();
        };
        prices.codes.added = codes;
        let fits = |places: Option<u32>, tickets: usize| {
            places.and_then(|places| usize::try_from(places).ok()) == Some(tickets)
        };
        let is_sound = of_holds.into_iter().all(|(id, price)| {
            let places = seating.hold(id).map(|hold| seating.tickets_in(&hold.seats));
            fits(places, price.tickets.len()) && prices.restore_hold(id, price)
        }) && of_orders.into_iter().all(|(id, price)| {
            bills.get(id.0).is_some_and(|bill| {
                let sold = seating.sold(bill.sold);
                let places = sold.map(|sold| seating.tickets_in(&sold.seats));
                fits(places, price.tickets.len()) && prices.restore_order(id, bill.sold, price)
            })
        });
        prices.recount(&Owners { seating, bills });
        is_sound
    }

    /// Forgets all orders.
    pub(crate) fn clear(&mut self, seating: &Seating, at_ms: u64) {
        self.bills.clear();
        self.cancelled = 0;
        let bills = &self.bills;
        if let Some(prices) = &mut self.prices {
            prices.clear_orders(&Owners { seating, bills });
        }
        if let Some(payments) = &mut self.payments {
            payments.cancel_all(at_ms);
        }
        self.feed.later.clear();
    }

    pub(crate) fn end_test_payments(&mut self, hash_seed: u64) {
        let kept = self
            .payments
            .take()
            .map(|known| Box::new(known.after_test(hash_seed)));
        self.payments = kept.filter(|kept| kept.all().next().is_some());
    }

    /// Notes that a trial begins anew.
    pub(crate) fn begin_trial(&mut self) {
        self.feed.trials = self.feed.trials.saturating_add(1);
    }
}

impl Order {
    pub(crate) fn of(id: OrderId, bill: &OrderRecord, sold: &Sold) -> Order {
        let OrderRecord {
            hold,
            partner,
            payment,
            placed_at_ms,
            state,
            sold: _,
        } = bill;
        let Sold {
            partner: _,
            buyer,
            channel,
            seats,
            is_back: _,
        } = sold;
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
