//! Reads payments that came through providers.

use crate::features::Feature;
use crate::ids::OrderId;
use crate::orders::{Money, OrderMark, OrderUpdates, Payment, Payments, Stage};
use crate::payment_reference::PaymentReference;
use crate::price::Word;
use crate::sale::Sale;

/// Names a step to take at a provider. Each may be done twice: its ids are those that a provider knows it by.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Due {
    /// Ask what became of a payment. One that nobody waits for is to be closed.
    Ask {
        order: OrderId,
        provider: Word,
        is_over: bool,
    },
    /// Send money back.
    Refund {
        order: OrderId,
        provider: Word,
        reference: PaymentReference,
        /// Counts the refunds of this charge, from 0 on.
        number: u16,
        money: Money,
        /// Otherwise the whole charge goes back, whatever the provider calls its amount.
        is_part: bool,
        /// The partial refunds that the payment has had.
        parts: usize,
    },
}

/// The kinds of steps that may be due for an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    Ask,
    /// To ask about a payment that nobody waits for is to close it.
    Close,
    /// A further partial refund is a new step, and need not wait for the last to be forgotten.
    Refund {
        parts: usize,
    },
}

/// How many payments stand how.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PaymentCounts {
    pub open: u32,
    /// Orders of which money is owed back.
    pub owing: u32,
    /// Orders with money that somebody has to look at.
    pub unmatched: u32,
}

impl Due {
    pub fn order(&self) -> OrderId {
        match self {
            Due::Ask { order, .. } | Due::Refund { order, .. } => *order,
        }
    }

    pub fn step(&self) -> Step {
        match self {
            Due::Ask { is_over: false, .. } => Step::Ask,
            Due::Ask { is_over: true, .. } => Step::Close,
            Due::Refund { parts, .. } => Step::Refund { parts: *parts },
        }
    }

    pub fn provider(&self) -> &Word {
        match self {
            Due::Ask { provider, .. } | Due::Refund { provider, .. } => provider,
        }
    }
}

impl Sale {
    /// Returns whether anything is open at a provider, or owed back.
    #[inline]
    pub fn has_payments_due(&self) -> bool {
        self.orders.payments().is_some_and(Payments::is_busy)
    }

    pub fn payment(&self, order: OrderId) -> Option<&Payment> {
        self.orders.payments()?.get(order)
    }

    /// Returns the payment at a place below `payment_places`. A payment keeps its place, but only on this replica.
    pub fn payment_at(&self, place: u32) -> Option<&Payment> {
        Some(self.orders.payments()?.table().nth(place)?.1)
    }

    pub fn payment_places(&self) -> u32 {
        self.orders
            .payments()
            .map_or(0, |known| known.table().places())
    }

    /// Tells whoever follows the orders that something has happened to one.
    pub(crate) fn note_change(&mut self, order: OrderId) {
        // Before that no snapshot held it.
        if self.has(Feature::OrderFeed) {
            self.orders.note_change(order);
        }
    }

    /// Returns new and changed orders behind a mark, at most `most` of them. No mark is ever too old to go on from.
    pub fn orders_after(&self, mark: OrderMark, most: usize) -> OrderUpdates {
        self.orders.orders_after(mark, most)
    }

    /// Returns the steps due at providers: close a payment that nobody waits for, ask about one that was last asked about
    /// before `before_ms`, send money back. Returns at most `most` questions and `most` refunds, and only steps that `is_free`
    /// lets through.
    pub fn payments_due(
        &self,
        before_ms: u64,
        most: usize,
        is_free: impl Fn(OrderId, Step) -> bool,
    ) -> Vec<Due> {
        let Some(payments) = self.orders.payments() else {
            return Vec::new();
        };
        let old = payments
            .open()
            .filter(|payment| payment.transfer().is_none())
            .filter(|payment| payment.stage != Stage::Awaiting || payment.asked_at_ms < before_ms);
        let asks = old
            .map(|payment| Due::Ask {
                order: payment.order,
                provider: payment.provider,
                is_over: !payment.is_awaited_at(before_ms),
            })
            .filter(|due| is_free(due.order(), due.step()));
        let owing = payments.owing().filter(|payment| {
            is_free(
                payment.order,
                Step::Refund {
                    parts: parts(payment),
                },
            )
        });
        let refunds = owing.flat_map(|payment| {
            let owed = (payment.charges.iter())
                .flat_map(|charge| charge.due().map(move |refund| (charge, refund)));
            owed.map(|(charge, refund)| Due::Refund {
                order: payment.order,
                provider: payment.taker(charge),
                reference: charge.reference.clone(),
                number: refund.number,
                money: Money {
                    amount: refund.amount,
                    ..charge.money
                },
                parts: parts(payment),
                is_part: !charge.parts().is_empty(),
            })
        });
        refunds.take(most).chain(asks.take(most)).collect()
    }

    /// Returns the payments with a refund that waits for staff, by order.
    pub fn stopped_payments(&self) -> impl Iterator<Item = &Payment> {
        let owing = self.orders.payments().into_iter().flat_map(Payments::owing);
        owing.filter(|payment| payment.has_stopped_refund())
    }

    /// Payments with money that fits no order, by order.
    pub fn unmatched_payments(&self) -> impl Iterator<Item = &Payment> {
        (self.orders.payments().into_iter()).flat_map(Payments::unmatched)
    }

    /// Payments that are not at rest: with money that fits no order, with money that goes back, and those that are open.
    pub fn busy_payments(&self) -> impl Iterator<Item = &Payment> {
        let payments = self.orders.payments().into_iter();
        payments.flat_map(|payments| {
            let unmatched = payments.unmatched();
            let owing = payments.owing().filter(|payment| !payment.is_unmatched());
            let is_plain = |payment: &&Payment| !payment.is_unmatched() && !payment.is_owing();
            unmatched
                .chain(owing)
                .chain(payments.open().filter(is_plain))
        })
    }

    /// Returns whether payments and what they are for say the same of one another.
    pub(crate) fn payments_are_sound(&self) -> bool {
        self.orders.payments_are_sound()
    }

    /// Counts the orders that are owed money and do not wait for staff.
    pub(crate) fn refunds_under_way(&self) -> u32 {
        self.payment_counts()
            .owing
            .saturating_sub(self.stopped_payments().count() as u32)
    }

    pub fn payment_counts(&self) -> PaymentCounts {
        let counts = self.orders.payments().map_or([0; 3], Payments::counts);
        let [open, owing, unmatched] = counts.map(|count| count as u32);
        PaymentCounts {
            open,
            owing,
            unmatched,
        }
    }
}

fn parts(payment: &Payment) -> usize {
    // A transfer often has several charges that go back, and staff should see each at once.
    if payment.transfer().is_some() {
        return payment.charges.iter().flat_map(|it| it.refunds()).count();
    }
    payment
        .charges
        .iter()
        .flat_map(|charge| charge.parts().iter().chain(&charge.outside().withdrawn))
        .count()
}
