//! Counts what rules have given away, in all and to each buyer, over the holds and orders there are. No snapshot has
//! it, because it follows from them.

use std::collections::BTreeMap;

use super::{Forfeit, Prices, Version};
use crate::bugs::{Bug, planted};
use crate::id_table::IdTable;
use crate::ids::{HoldId, OrderId};
use crate::order::OrderState;
use crate::orders::OrderRecord;
use crate::orders::shared_uses::SharedUses;
use crate::price::{Off, Price, Stock};
use crate::seating::{Buyer, Seating};

/// The tickets, money and orders that one rule has been good for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Given {
    rule: String,
    tickets: u32,
    amount: i64,
    orders: u32,
    /// Orders by person; who has none is not there. `None`: no list limits them, and nobody counts.
    by_buyer: Option<BTreeMap<u128, u32>>,
    /// Orders that share a use. They are not in `by_buyer`.
    shared: SharedUses,
}

/// Finds the buyers of holds and orders.
#[derive(Clone, Copy)]
pub(crate) struct Owners<'a> {
    pub(crate) seating: &'a Seating,
    pub(crate) bills: &'a IdTable<OrderRecord>,
}

impl Owners<'_> {
    fn of_hold(&self, id: HoldId) -> Option<Buyer> {
        self.seating.buyer_of_hold(id)
    }

    /// Returns also whether the order was cancelled.
    fn of_order(&self, id: OrderId) -> (Option<Buyer>, bool) {
        self.bills.get(id.0).map_or((None, false), |bill| {
            let is_cancelled = bill.state == OrderState::Cancelled;
            (self.seating.buyer_of_sold(bill.sold), is_cancelled)
        })
    }
}

impl Given {
    /// Nothing yet.
    pub(super) fn new(rule: String) -> Given {
        Given {
            rule,
            ..Given::default()
        }
    }

    pub(crate) fn is_of(&self, rule: &str) -> bool {
        self.rule.eq_ignore_ascii_case(rule)
    }

    pub(crate) fn tickets(&self) -> u32 {
        self.tickets
    }

    pub(crate) fn amount(&self) -> i64 {
        self.amount
    }

    pub(crate) fn orders(&self) -> u32 {
        self.orders
    }

    /// The most orders that one buyer has with it, where that is counted.
    pub(crate) fn most_of_a_buyer(&self) -> u32 {
        let counts = self.by_buyer.iter().flat_map(BTreeMap::values);
        counts.copied().max().unwrap_or(0)
    }

    /// Counts buyers from now on. Returns whether some have had it before.
    pub(super) fn count_buyers(&mut self) -> bool {
        let is_new = self.by_buyer.is_none();
        self.by_buyer.get_or_insert_default();
        is_new && self.orders > 0
    }

    /// Returns whether a buyer has it in so many orders. Who gives no key cannot be counted, and is taken to have.
    fn is_had_by(&self, buyer: Option<Buyer>, most: u32) -> bool {
        let person = buyer.and_then(Buyer::person);
        person.is_none_or(|person| {
            let counted = self.by_buyer.as_ref();
            let orders = counted.and_then(|counted| counted.get(&person));
            orders
                .copied()
                .unwrap_or(0)
                .saturating_add(self.shared.of_person(person))
                >= most
        })
    }

    /// Counts a forfeit, if it is of this rule.
    pub(super) fn add(&mut self, forfeit: &Forfeit) {
        if self.is_of(&forfeit.rule) {
            self.tickets = self.tickets.saturating_add(forfeit.tickets);
            self.amount = self.amount.saturating_add(forfeit.amount);
            self.orders = self.orders.saturating_add(forfeit.orders);
        }
    }

    /// Returns whether an order of this origin counts as a use.
    pub(super) fn is_shared_by(&self, origin: u32) -> bool {
        self.shared.has(origin)
    }

    fn count_shared(&mut self, of_rule: &[Off], origin: u32, buyer: Option<Buyer>, takes: bool) {
        let orders = self.orders;
        if takes {
            self.take(of_rule, None);
        } else {
            self.give_back(of_rule, None);
        }
        let person = buyer
            .and_then(Buyer::person)
            .filter(|_| self.by_buyer.is_some());
        if !self.shared.count(origin, person, takes) {
            self.orders = orders;
        }
    }

    fn take(&mut self, of_rule: &[Off], buyer: Option<Buyer>) {
        self.tickets = self.tickets.saturating_add(of_rule.len() as u32);
        self.amount = self.amount.saturating_add(amount(of_rule));
        self.orders = self.orders.saturating_add(1);
        if let Some(counted) = &mut self.by_buyer
            && let Some(person) = buyer.and_then(Buyer::person)
        {
            let orders = counted.entry(person).or_default();
            *orders = orders.saturating_add(1);
        }
    }

    fn give_back(&mut self, of_rule: &[Off], buyer: Option<Buyer>) {
        self.tickets = self.tickets.saturating_sub(of_rule.len() as u32);
        self.amount = self.amount.saturating_sub(amount(of_rule));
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

/// What a rule took off in all.
pub(super) fn amount(of_rule: &[Off]) -> i64 {
    let amounts = of_rule.iter().map(|off| off.amount);
    amounts.fold(0, i64::saturating_add)
}

impl Prices {
    /// Fills `stock` with what is left of each rule of a list for a buyer whose hold `had` something of them: at least
    /// that.
    pub(super) fn count_stock(
        &self,
        version: u32,
        buyer: Option<Buyer>,
        had: &[Off],
        stock: &mut Vec<Stock>,
    ) {
        stock.clear();
        let at = (version as usize).wrapping_sub(1);
        let Some(version) = self.versions.get(at) else {
            return;
        };
        let mut rest = had;
        stock.extend((0_u8..=u8::MAX).map_while(|rule| {
            let (had, later) =
                rest.split_at(rest.iter().take_while(|off| off.rule == rule).count());
            rest = later;
            self.stock_of(version, rule.into(), buyer, had)
        }));
    }

    /// Returns one entry of `count_stock`; `None`: the list has no such rule.
    #[inline]
    pub(super) fn stock_of(
        &self,
        version: &Version,
        rule: usize,
        buyer: Option<Buyer>,
        had: &[Off],
    ) -> Option<Stock> {
        let limits = version.known.list.limits.get(rule)?;
        let given = self.given.get(usize::from(*version.given.get(rule)?))?;
        let had_amount = amount(had);
        let orders = given.orders.saturating_sub(u32::from(!had.is_empty()));
        let is_used_up = limits.uses.is_some_and(|uses| orders >= uses);
        let spent = given.amount.saturating_sub(had_amount);
        let left = limits.budget.map(|budget| budget.saturating_sub(spent));
        let budget = match is_used_up {
            true => Some(0),
            false => left,
        };
        let budget = budget.map(|left| left.max(had_amount));
        let is_had = |most| had.is_empty() && given.is_had_by(buyer, most);
        Some(Stock {
            sold: given.tickets.saturating_sub(had.len() as u32),
            budget: budget.filter(|_| !planted(Bug::BudgetOverspent)),
            is_had: limits.uses_per_buyer.is_some_and(is_had),
        })
    }

    /// See `CodeBook::settle`.
    #[inline]
    pub(super) fn settle_codes(&self, price: &mut Price, paid: Option<&Price>) {
        if !price.codes.is_empty()
            && let Some(known) = self.list(price.version)
        {
            self.codes.settle(&known.list, price, paid);
        }
    }

    /// Counts what a price has of each rule, or takes it back.
    pub(super) fn count(&mut self, price: &Price, buyer: Option<Buyer>, takes: bool) {
        if !price.codes.is_empty() {
            self.codes.count(&price.codes, takes);
        }
        let at = (price.version as usize).wrapping_sub(1);
        let Some(version) = self.versions.get(at) else {
            return;
        };
        for of_rule in price.off.chunk_by(|a, b| a.rule == b.rule) {
            let place = of_rule
                .first()
                .and_then(|off| version.given.get(usize::from(off.rule)));
            let Some(given) = place.and_then(|place| self.given.get_mut(usize::from(*place)))
            else {
                continue;
            };
            if price.origin > 0 {
                given.count_shared(of_rule, price.origin, buyer, takes);
            } else if takes {
                given.take(of_rule, buyer);
            } else {
                given.give_back(of_rule, buyer);
            }
        }
    }

    /// What of a price comes back when its order is cancelled.
    pub(super) fn returned(&self, price: &Price) -> Price {
        let limits = self.list(price.version).map(|known| &known.list.limits);
        let reopens = |rule: u8| {
            let limits = limits.and_then(|limits| limits.get(usize::from(rule)));
            limits.is_none_or(|limits| limits.reopens)
        };
        let off = price.off.iter().filter(|off| reopens(off.rule));
        Price {
            version: price.version,
            origin: price.origin,
            off: off.copied().collect(),
            codes: self
                .list(price.version)
                .map(|known| price.codes.reopening(&known.list))
                .unwrap_or_default(),
            ..Price::default()
        }
    }

    /// Recounts the use of rules and codes. The result has those counts, but no prices.
    pub(crate) fn counted(&self, owners: &Owners<'_>) -> Prices {
        self.counted_by(owners, |buyer| buyer)
    }

    /// As `counted`, of buyers as `whom` has them.
    pub(crate) fn counted_by(&self, owners: &Owners<'_>, whom: impl Fn(Buyer) -> Buyer) -> Prices {
        let nothing = self.given.iter().map(|given| Given {
            by_buyer: given.by_buyer.as_ref().map(|_| BTreeMap::new()),
            ..Given::new(given.rule.clone())
        });
        let mut anew = Prices {
            recent: Default::default(),
            cache: Default::default(),
            versions: self.versions.clone(),
            given: nothing.collect(),
            codes: self.codes.uncounted(),
            of_holds: IdTable::new(0),
            of_orders: Default::default(),
            forfeits: Vec::new(),
            scratch: Default::default(),
            stock: Vec::new(),
        };
        let counts_buyers = self.given.iter().any(|given| given.by_buyer.is_some());
        for (id, price) in self.of_holds() {
            let buyer = counts_buyers.then(|| owners.of_hold(id)).flatten();
            anew.count(price, buyer.map(&whom), true);
        }
        for (id, price) in self.of_orders() {
            let (buyer, is_cancelled) = owners.of_order(id);
            let buyer = buyer.map(&whom);
            anew.count(price, buyer, true);
            if is_cancelled {
                let returned = anew.returned(price);
                anew.count(&returned, buyer, false);
            }
        }
        for forfeit in &self.forfeits {
            anew.forfeit(forfeit.clone());
        }
        anew
    }

    pub(crate) fn recount(&mut self, owners: &Owners<'_>) {
        Prices {
            given: self.given,
            codes: self.codes,
            ..
        } = self.counted(owners);
    }

    pub(crate) fn given(&self) -> &[Given] {
        &self.given
    }
}
