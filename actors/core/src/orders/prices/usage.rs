//! Counts the usage of each discount rule, in total and per buyer, to enforce its budget and limits. The counts are
//! derived from holds and orders, so snapshots omit them.

use std::collections::BTreeMap;

use super::{Forfeit, Prices, Version};
use crate::bugs::{Bug, planted};
use crate::collections::IdTable;
use crate::order::OrderState;
use crate::orders::OrderRecord;
use crate::orders::shared_uses::SharedUses;
use crate::price::{AppliedDiscount, Price, RuleStock};
use crate::seating::{Buyer, Seating};

/// The tickets, money and orders that one rule has discounted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RuleUsage {
    rule: String,
    tickets: u32,
    amount: i64,
    orders: u32,
    /// The number of orders of each person who has any. `None` if no list version has a per-buyer limit.
    by_buyer: Option<BTreeMap<u128, u32>>,
    /// Orders that share a use. They are not in `by_buyer`.
    shared: SharedUses,
}

/// Finds the buyers of holds and orders.
#[derive(Clone, Copy)]
pub struct BuyerLookup<'a> {
    pub seating: &'a Seating,
    pub records: &'a IdTable<OrderRecord>,
}

impl RuleUsage {
    pub fn new(rule: String) -> RuleUsage {
        RuleUsage { rule, ..RuleUsage::default() }
    }

    pub(crate) fn is_for(&self, rule: &str) -> bool {
        self.rule.eq_ignore_ascii_case(rule)
    }

    pub fn tickets(&self) -> u32 {
        self.tickets
    }

    pub fn amount(&self) -> i64 {
        self.amount
    }

    pub fn orders(&self) -> u32 {
        self.orders
    }

    /// Returns the highest number of uses by one buyer, or 0 if buyers are not counted.
    pub(crate) fn max_per_buyer(&self) -> u32 {
        let counts = self.by_buyer.iter().flat_map(BTreeMap::values);
        counts.copied().max().unwrap_or(0)
    }

    /// Starts counting per buyer. Returns whether there are earlier uses, which need a recount.
    pub(super) fn count_buyers(&mut self) -> bool {
        let is_new = self.by_buyer.is_none();
        self.by_buyer.get_or_insert_default();
        is_new && self.orders > 0
    }

    /// Returns whether a buyer has used the rule `max` times. Anonymous buyers cannot be counted, so they get `true`.
    fn is_used_up_by(&self, buyer: Option<Buyer>, max: u32) -> bool {
        let person = buyer.and_then(Buyer::person);
        person.is_none_or(|person| {
            let orders = self.by_buyer.as_ref().and_then(|it| it.get(&person)).copied().unwrap_or(0);
            orders.saturating_add(self.shared.of_person(person)) >= max
        })
    }

    pub(super) fn add_forfeit(&mut self, forfeit: &Forfeit) {
        if self.is_for(&forfeit.rule) {
            self.tickets = self.tickets.saturating_add(forfeit.tickets);
            self.amount = self.amount.saturating_add(forfeit.amount);
            self.orders = self.orders.saturating_add(forfeit.orders);
        }
    }

    /// Returns whether an order that shares the discounts of the purchase `origin` counts as a use.
    pub(super) fn counts_origin(&self, origin: u32) -> bool {
        self.shared.has(origin)
    }

    /// Adds or removes discounts like `reserve` and `release`, but counts all orders of one origin as a single use.
    fn count_shared(&mut self, discounts: &[AppliedDiscount], origin: u32, buyer: Option<Buyer>, is_added: bool) {
        let orders_before = self.orders;
        if is_added {
            self.reserve(discounts, None);
        } else {
            self.release(discounts, None);
        }
        let person = buyer.and_then(Buyer::person).filter(|_| self.by_buyer.is_some());
        // Only an origin's first or last order changes the number of uses. For any other, undo that change.
        if !self.shared.count(origin, person, is_added) {
            self.orders = orders_before;
        }
    }

    fn reserve(&mut self, discounts: &[AppliedDiscount], buyer: Option<Buyer>) {
        self.tickets = self.tickets.saturating_add(discounts.len() as u32);
        self.amount = self.amount.saturating_add(total_discount(discounts));
        self.orders = self.orders.saturating_add(1);
        if let Some(counted) = &mut self.by_buyer
            && let Some(person) = buyer.and_then(Buyer::person)
        {
            let orders = counted.entry(person).or_default();
            *orders = orders.saturating_add(1);
        }
    }

    fn release(&mut self, discounts: &[AppliedDiscount], buyer: Option<Buyer>) {
        self.tickets = self.tickets.saturating_sub(discounts.len() as u32);
        self.amount = self.amount.saturating_sub(total_discount(discounts));
        self.orders = self.orders.saturating_sub(1);
        if let Some(counted) = &mut self.by_buyer
            && let Some(person) = buyer.and_then(Buyer::person)
            && let Some(orders) = counted.get_mut(&person)
        {
            *orders = orders.saturating_sub(1);
            if *orders == 0 {
                counted.remove(&person);
            }
        }
    }
}

pub(super) fn total_discount(discounts: &[AppliedDiscount]) -> i64 {
    discounts.iter().map(|it| it.amount).fold(0, i64::saturating_add)
}

impl Prices {
    /// Fills `stock` with what is left of each rule for a buyer. The discounts that are already `held` by the hold or
    /// order being repriced always count as available.
    pub(super) fn count_stock(
        &self,
        version: u32,
        buyer: Option<Buyer>,
        held: &[AppliedDiscount],
        stock: &mut Vec<RuleStock>,
    ) {
        stock.clear();
        // Versions count from 1. `held` is sorted by rule, so each rule takes its discounts off the front.
        let at = (version as usize).wrapping_sub(1);
        let Some(version) = self.versions.get(at) else {
            return;
        };
        let mut rest = held;
        stock.extend((0_u8..=u8::MAX).map_while(|rule| {
            let (held, later) = rest.split_at(rest.iter().take_while(|it| it.rule == rule).count());
            rest = later;
            self.stock_of(version, rule.into(), buyer, held)
        }));
    }

    /// Returns one entry of `count_stock`, or `None` if the list has no such rule.
    #[inline]
    pub(super) fn stock_of(
        &self,
        version: &Version,
        rule: usize,
        buyer: Option<Buyer>,
        held: &[AppliedDiscount],
    ) -> Option<RuleStock> {
        let limits = version.stored.list.limits.get(rule)?;
        let usage = self.usage.get(usize::from(*version.usage.get(rule)?))?;
        // Leave out the caller's own usage, and never offer less budget than it already holds.
        // Example: a budget of 100 with 90 used, 20 of it by the caller, leaves the caller 30.
        let held_amount = total_discount(held);
        let orders = usage.orders.saturating_sub(u32::from(!held.is_empty()));
        let is_used_up = limits.uses.is_some_and(|uses| orders >= uses);
        let spent = usage.amount.saturating_sub(held_amount);
        let left = limits.budget.map(|budget| budget.saturating_sub(spent));
        let budget = if is_used_up { Some(0) } else { left };
        let budget = budget.map(|left| left.max(held_amount));
        let at_limit = |max| held.is_empty() && usage.is_used_up_by(buyer, max);
        Some(RuleStock {
            sold: usage.tickets.saturating_sub(held.len() as u32),
            // `planted` is a deliberate bug for mutation tests, and is always false in production.
            budget: budget.filter(|_| !planted(Bug::BudgetOverspent)),
            is_at_buyer_limit: limits.uses_per_buyer.is_some_and(at_limit),
        })
    }

    /// Updates which of a price's promo codes count as used. See `CodeBook::settle`.
    #[inline]
    pub(super) fn settle_codes(&self, price: &mut Price, paid: Option<&Price>) {
        if !price.codes.is_empty()
            && let Some(stored) = self.list(price.version)
        {
            self.codes.settle(&stored.list, price, paid);
        }
    }

    /// Counts a price's discounts and promo codes as used.
    pub(super) fn add_usage(&mut self, price: &Price, buyer: Option<Buyer>) {
        self.change_usage(price, buyer, true);
    }

    pub(super) fn remove_usage(&mut self, price: &Price, buyer: Option<Buyer>) {
        self.change_usage(price, buyer, false);
    }

    fn change_usage(&mut self, price: &Price, buyer: Option<Buyer>, is_added: bool) {
        if !price.codes.is_empty() {
            self.codes.count(&price.codes, is_added);
        }
        let at = (price.version as usize).wrapping_sub(1);
        let Some(version) = self.versions.get(at) else {
            return;
        };
        self.shared.note_use(price, &version.stored.list);
        for discounts in price.discounts.chunk_by(|a, b| a.rule == b.rule) {
            let index = discounts.first().and_then(|it| version.usage.get(usize::from(it.rule)));
            let Some(usage) = index.and_then(|index| self.usage.get_mut(usize::from(*index))) else {
                continue;
            };
            // After an exchange or resale, orders that share one purchase's discounts have the same non-zero origin.
            if price.origin > 0 {
                usage.count_shared(discounts, price.origin, buyer, is_added);
            } else if is_added {
                usage.reserve(discounts, buyer);
            } else {
                usage.release(discounts, buyer);
            }
        }
    }

    /// Returns the discounts and codes that become available again when an order with this price is cancelled.
    pub(super) fn released_on_cancel(&self, price: &Price) -> Price {
        let list = self.list(price.version).map(|stored| &stored.list);
        let reopens = |rule: u8| list.and_then(|list| list.limits.get(usize::from(rule))).is_none_or(|it| it.reopens);
        Price {
            version: price.version,
            origin: price.origin,
            discounts: price.discounts.iter().filter(|discount| reopens(discount.rule)).copied().collect(),
            codes: list.map(|list| price.codes.released_on_cancel(list)).unwrap_or_default(),
            ..Price::default()
        }
    }

    /// Recounts the use of rules and codes. The result has those counts, but no prices.
    pub(crate) fn recounted(&self, owners: &BuyerLookup<'_>) -> Prices {
        self.recounted_by(owners, |buyer| buyer)
    }

    /// Works like `recounted`, but passes each buyer through `identify` first.
    pub(crate) fn recounted_by(&self, owners: &BuyerLookup<'_>, identify: impl Fn(Buyer) -> Buyer) -> Prices {
        let zeroed = self.usage.iter().map(|usage| RuleUsage {
            by_buyer: usage.by_buyer.as_ref().map(|_| BTreeMap::new()),
            ..RuleUsage::new(usage.rule.clone())
        });
        let mut fresh = Prices {
            recent: Default::default(),
            cache: Default::default(),
            versions: self.versions.clone(),
            usage: zeroed.collect(),
            codes: self.codes.uncounted(),
            shared: Default::default(),
            hold_prices: IdTable::new(0),
            order_prices: Default::default(),
            forfeits: Vec::new(),
            scratch: Default::default(),
            stock: Vec::new(),
        };
        let counts_buyers = self.usage.iter().any(|usage| usage.by_buyer.is_some());
        for (id, price) in self.hold_prices() {
            let buyer = if counts_buyers { owners.seating.buyer_of_hold(id) } else { None };
            fresh.add_usage(price, buyer.map(&identify));
        }
        for (id, price) in self.order_prices() {
            let record = owners.records.get(id.0);
            let buyer = record.and_then(|record| owners.seating.buyer_of_sold(record.sold)).map(&identify);
            fresh.add_usage(price, buyer);
            if record.is_some_and(|record| record.state == OrderState::Cancelled) {
                let reopened = fresh.released_on_cancel(price);
                fresh.remove_usage(&reopened, buyer);
            }
        }
        for forfeit in &self.forfeits {
            fresh.forfeit(forfeit.clone());
        }
        fresh
    }

    pub fn recount(&mut self, owners: &BuyerLookup<'_>) {
        Prices { usage: self.usage, codes: self.codes, .. } = self.recounted(owners);
        self.invalidate_shared();
    }

    pub fn usage(&self) -> &[RuleUsage] {
        &self.usage
    }
}
