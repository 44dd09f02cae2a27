//! Finds the debits that wait for a decision, so that events can suspend the tickets of a reversed transfer.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::orders::Money;

use super::{Book, Booking, EventOrder, Key, Reason};

impl Book {
    fn bookings_of(&self, order: EventOrder) -> impl Iterator<Item = &Arc<Booking>> {
        self.numbers_with(Key::Order { order }.digest()).filter_map(|number| self.get(number))
    }

    /// Returns what each undecided debit would take from an order.
    pub(super) fn open_debits(&self, order: EventOrder) -> Vec<Money> {
        let part = |debit: &Arc<Booking>| {
            let amount = if debit.orders == [order] {
                debit.unassigned().saturating_neg()
            } else {
                // A debit that names several orders counts only if it mirrors a credit that they shared.
                let mirrored = Money { amount: debit.money.amount.saturating_neg(), ..debit.money };
                let credits = self.bookings_of(order).filter(|it| it.money == mirrored);
                credits.flat_map(|it| &it.shares).find(|it| it.order == order)?.amount
            };
            Some(Money { amount, ..debit.money })
        };
        let open = self.bookings_of(order).filter(|it| {
            it.money.amount < 0
                && matches!(it.reason(), Some(Reason::Returned | Reason::Debit))
                && it.orders.contains(&order)
                && (it.orders == [order] || it.shares.iter().all(|share| share.order != order))
        });
        open.filter_map(part).collect()
    }

    /// Returns those orders of some bookings for which the book has or had a debit.
    pub(super) fn debited_orders<'a>(
        &self,
        bookings: impl Iterator<Item = &'a Arc<Booking>>,
        level: u32,
    ) -> BTreeSet<EventOrder> {
        if !Feature::SuspendedTickets.is_active_at(level) {
            return BTreeSet::new();
        }
        let stored = bookings.filter_map(|it| self.get(it.number));
        let mut orders = BTreeSet::from_iter(stored.flat_map(|it| it.all_orders()));
        orders.retain(|order| self.bookings_of(*order).any(|it| it.money.amount < 0));
        orders
    }
}
