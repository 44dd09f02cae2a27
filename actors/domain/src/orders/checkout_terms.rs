//! Keeps the terms that a buyer accepted at checkout, if the policy changes before their money arrives.
//!
//! Policies apply by order number, and an unpaid order has none. Commissions still follow the time of payment.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::ids::{HoldId, OrderId};
use onsale_core::orders::Payments;
use onsale_core::stored;

use crate::event::policy::Policy;
use crate::sale::Sale;

/// The buyers' part of each replaced policy, with the orders that were unpaid at the time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CheckoutTerms {
    replaced: Vec<(Arc<Policy>, BTreeSet<OrderId>)>,
}

stored!(CheckoutTerms: replaced);

impl CheckoutTerms {
    fn get(&self, order: OrderId) -> Option<&Arc<Policy>> {
        self.replaced.iter().find(|(_, orders)| orders.contains(&order)).map(|(terms, _)| terms)
    }

    /// Adds the orders that have no terms yet.
    fn add(&mut self, terms: &Arc<Policy>, orders: impl Iterator<Item = OrderId>) {
        let orders = BTreeSet::from_iter(orders.filter(|order| self.get(*order).is_none()));
        if let Some((_, known)) = self.replaced.iter_mut().find(|(policy, _)| *policy == *terms) {
            known.extend(orders);
        } else if !orders.is_empty() {
            self.replaced.push((Arc::clone(terms), orders));
        }
    }
}

fn buyer_terms(policy: &Policy) -> Policy {
    Policy { returns: policy.returns.clone(), transfer: policy.transfer, ..Policy::default() }
}

impl Sale {
    /// Returns the refund, exchange and transfer terms of the order with this number. Other fields may be unset.
    pub(crate) fn accepted_policy(&self, number: u32) -> &Arc<Policy> {
        let kept = self.nth_order(number).and_then(|order| self.extensions.checkout_terms.get(order));
        kept.unwrap_or_else(|| self.after_sale.policy_at(number))
    }

    /// Works like `accepted_policy` for the order that a hold would become.
    pub(crate) fn policy_of_hold(&self, hold: HoldId) -> &Arc<Policy> {
        let order = self.orders.payments().and_then(|it| it.awaited_by(hold));
        let order = order.or_else(|| self.commitments().awaited_basket(hold));
        let kept = order.and_then(|order| self.extensions.checkout_terms.get(order));
        kept.unwrap_or_else(|| self.policy())
    }

    /// Keeps the terms of a policy that was just replaced for the orders that can still be paid, and forgets the orders
    /// that have ended unpaid.
    pub(crate) fn keep_checkout_terms(&mut self, replaced: &Policy) {
        let terms = Arc::new(buyer_terms(replaced));
        if *terms == buyer_terms(self.policy()) {
            return;
        }
        let open = self.orders.payments().into_iter().flat_map(Payments::open);
        let unpaid = open.map(|payment| payment.order).chain(self.awaited_basket_parts().map(|(order, _)| order));
        // While a basket is paid by card, its later events know only its checkout.
        let checkouts = self.vault.checkouts(OrderId(0)..=OrderId(u128::MAX));
        let unpaid = unpaid.chain(checkouts.map(|(order, ..)| order));
        let is_placed = |order: &OrderId| self.orders.get(*order).is_some();
        let unpaid = BTreeSet::from_iter(unpaid.filter(|order| !is_placed(order)));
        let mut kept = CheckoutTerms::default();
        for (terms, orders) in &self.extensions.checkout_terms.replaced {
            kept.add(terms, orders.iter().copied().filter(|it| is_placed(it) || unpaid.contains(it)));
        }
        kept.add(&terms, unpaid.into_iter());
        self.extensions.checkout_terms = Arc::new(kept);
    }

    /// Gives reinstated orders the terms that they had.
    pub fn reinstate_checkout_terms(&mut self, recorded: &CheckoutTerms, changed: &BTreeSet<OrderId>) {
        for (terms, orders) in &recorded.replaced {
            Arc::make_mut(&mut self.extensions.checkout_terms).add(terms, orders.intersection(changed).copied());
        }
    }
}
