//! Queries for payments made through providers, including the work that the payment worker has to do.

use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::orders::{Charge, Money, OrderCursor, OrderUpdates, Payment, Payments, Stage};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::ShortString;

use crate::sale::Sale;
use crate::sale::parts::{OrderBook, OrderEditor};

/// A request to make to a payment provider. It is safe to repeat, because the provider deduplicates it by its IDs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PaymentTask {
    /// Polls a payment's status. If `is_over`, the payment is no longer awaited and should be closed.
    Poll { order: OrderId, provider: ShortString, is_over: bool },
    Refund {
        order: OrderId,
        provider: ShortString,
        reference: PaymentReference,
        /// The zero-based index among the charge's refunds.
        number: u16,
        money: Money,
        /// Whether the refund is partial. Otherwise the whole charge is refunded, whatever amount the provider has for
        /// it.
        is_part: bool,
        /// The number of partial refunds of the payment so far.
        parts: usize,
    },
}

/// The kind of a `PaymentTask`. Together with the order, it identifies the task for retries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    Poll,
    /// Closes a payment that is no longer awaited.
    Close,
    /// Each partial refund is a distinct step, so it need not wait for the previous one's retry delay.
    Refund {
        parts: usize,
    },
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PaymentCounts {
    pub open: u32,
    /// Orders with a pending refund.
    pub owing: u32,
    /// Orders with unmatched money that staff must review.
    pub unmatched: u32,
}

impl PaymentTask {
    pub fn order(&self) -> OrderId {
        match self {
            PaymentTask::Poll { order, .. } | PaymentTask::Refund { order, .. } => *order,
        }
    }

    pub fn step(&self) -> Step {
        match self {
            PaymentTask::Poll { is_over: false, .. } => Step::Poll,
            PaymentTask::Poll { is_over: true, .. } => Step::Close,
            PaymentTask::Refund { parts, .. } => Step::Refund { parts: *parts },
        }
    }

    pub fn provider(&self) -> &ShortString {
        match self {
            PaymentTask::Poll { provider, .. } | PaymentTask::Refund { provider, .. } => provider,
        }
    }
}

impl Sale {
    /// Returns whether any payment is open or any refund is pending.
    #[inline]
    pub fn has_payments_due(&self) -> bool {
        self.orders.payments().is_some_and(Payments::is_busy)
    }

    pub fn payment(&self, order: OrderId) -> Option<&Payment> {
        self.order_book().payment(order)
    }

    /// Returns the payment at an index below `payment_slot_count`. Indexes are stable, but differ between replicas.
    pub fn payment_at(&self, index: u32) -> Option<&Payment> {
        Some(self.orders.payments()?.table().nth(index)?.1)
    }

    /// Returns the exclusive upper bound of the indexes for `payment_at`.
    pub fn payment_slot_count(&self) -> u32 {
        self.orders.payments().map_or(0, |it| it.table().slot_count())
    }

    pub(crate) fn mark_order_changed(&mut self, order: OrderId) {
        self.mark_passes_changed(order);
        self.edit_orders().mark_order_changed(order)
    }

    /// Returns up to `limit` orders that were placed or changed after the cursor. Cursors never expire.
    pub fn orders_after(&self, cursor: OrderCursor, limit: usize) -> OrderUpdates {
        self.orders.orders_after(cursor, limit)
    }

    /// Returns the tasks that are due: closing payments that are no longer awaited, polling those with no activity
    /// since `before_ms`, and refunds. Returns at most `limit` polls and `limit` refunds, and only those that
    /// `is_ready` accepts.
    pub fn payments_due(
        &self,
        before_ms: u64,
        limit: usize,
        is_ready: impl Fn(OrderId, Step) -> bool,
    ) -> Vec<PaymentTask> {
        let Some(payments) = self.orders.payments() else {
            return Vec::new();
        };
        // Bank transfers have no provider to poll.
        let stale = payments
            .open()
            .filter(|payment| payment.transfer().is_none())
            .filter(|payment| payment.stage != Stage::Awaiting || payment.asked_at_ms < before_ms);
        let polls = stale
            .map(|payment| PaymentTask::Poll {
                order: payment.order,
                provider: payment.provider,
                is_over: !payment.is_awaited_at(before_ms),
            })
            .filter(|task| is_ready(task.order(), task.step()));
        let owing = payments.owing().filter(|payment| {
            let parts = refund_count(payment);
            is_ready(payment.order, Step::Refund { parts })
        });
        let refunds = owing.flat_map(|payment| {
            let owed =
                payment.charges.iter().flat_map(|charge| charge.due_refunds().map(move |refund| (charge, refund)));
            owed.map(|(charge, refund)| PaymentTask::Refund {
                order: payment.order,
                provider: payment.provider_of(charge),
                reference: charge.reference.clone(),
                number: refund.number,
                money: Money { amount: refund.amount, ..charge.money },
                parts: refund_count(payment),
                is_part: !charge.partial_refunds().is_empty(),
            })
        });
        refunds.take(limit).chain(polls.take(limit)).collect()
    }

    pub fn owing_payments(&self) -> impl Iterator<Item = &Payment> {
        self.order_book().owing_payments()
    }

    pub fn stopped_payments(&self) -> impl Iterator<Item = &Payment> {
        self.order_book().stopped_payments()
    }

    /// Returns the payments with money that matches no order, sorted by order.
    pub fn unmatched_payments(&self) -> impl Iterator<Item = &Payment> {
        self.orders.payments().into_iter().flat_map(Payments::unmatched)
    }

    /// Returns each unsettled payment once: first the unmatched, then those with pending refunds, then the open ones.
    pub fn unsettled_payments(&self) -> impl Iterator<Item = &Payment> {
        let payments = self.orders.payments().into_iter();
        payments.flat_map(|payments| {
            let unmatched = payments.unmatched();
            let owing = payments.owing().filter(|payment| !payment.is_unmatched());
            let is_only_open = |payment: &&Payment| !payment.is_unmatched() && !payment.is_owing();
            unmatched.chain(owing).chain(payments.open().filter(is_only_open))
        })
    }

    pub fn payment_counts(&self) -> PaymentCounts {
        self.order_book().payment_counts()
    }
}

impl<'a> OrderBook<'a> {
    pub(crate) fn payment(self, order: OrderId) -> Option<&'a Payment> {
        self.orders.payments()?.get(order)
    }

    /// Returns the payments with a refund that is due or stopped.
    pub(crate) fn owing_payments(self) -> impl Iterator<Item = &'a Payment> {
        self.orders.payments().into_iter().flat_map(Payments::owing)
    }

    /// Returns the payments with a refund that needs staff attention, sorted by order.
    pub(crate) fn stopped_payments(self) -> impl Iterator<Item = &'a Payment> {
        self.owing_payments().filter(|payment| payment.has_stopped_refund())
    }

    /// Counts the orders with a pending refund that does not need staff attention.
    pub(crate) fn pending_refunds(self) -> u32 {
        let needing_staff = self.stopped_payments().count() as u32;
        self.payment_counts().owing.saturating_sub(needing_staff)
    }

    pub(crate) fn payment_counts(self) -> PaymentCounts {
        let counts = self.orders.payments().map_or([0; 3], Payments::counts);
        let [open, owing, unmatched] = counts.map(|count| count as u32);
        PaymentCounts { open, owing, unmatched }
    }

    pub(crate) fn charge_at(self, order: OrderId, index: usize) -> Option<&'a Charge> {
        self.payment(order)?.charges.get(index)
    }

    /// Returns an order and the orders that its payment has funded through exchanges.
    pub(crate) fn orders_funded_by(self, order: OrderId) -> Vec<OrderId> {
        let funded_orders = self.after_sale_record(order).into_iter().flat_map(|record| &record.funded_orders);
        [&order].into_iter().chain(funded_orders).copied().collect()
    }
}

impl OrderEditor<'_> {
    pub(crate) fn mark_order_changed(&mut self, order: OrderId) {
        // At earlier log levels, snapshots did not include the feed.
        if Feature::OrderFeed.is_active_at(self.level) {
            self.orders.note_change(order);
        }
    }

    pub(crate) fn change_payment(&mut self, order: OrderId, change: impl FnOnce(&mut Payment)) {
        if let Ok(payments) = self.orders.payments_mut() {
            payments.update(order, change);
        }
    }
}

/// Counts a payment's partial and withdrawn refunds. The count is part of `Step::Refund`, so a new refund does not wait
/// for an earlier one's retry delay.
fn refund_count(payment: &Payment) -> usize {
    // For a bank transfer, count full refunds too: it often has several charges, and staff should see each immediately.
    if payment.transfer().is_some() {
        return payment.charges.iter().flat_map(|it| it.refunds()).count();
    }
    let counts = payment.charges.iter().map(|charge| {
        let withdrawn = &charge.outside_refunds().withdrawn;
        let requested = charge.partial_refunds().len();
        requested.saturating_add(withdrawn.len())
    });
    counts.sum()
}
