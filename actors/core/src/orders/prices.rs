//! A sale's price lists, the locked price of each hold and order, and the usage of each discount rule.
//!
//! A hold reserves its part of a rule's *stock* (budget, uses and tier), and releases it if it ends unpaid. Price lists
//! are immutable: a change adds a version, and a rule's usage carries over by its ID.
//!
//! `planted(..)` enables a deliberate bug for mutation tests, and is always false in production.

mod cache;
mod change;
mod history;
mod late_payment;
mod of_orders;
mod rejections;
mod remainder;
mod shared;
mod usage;

use std::sync::Arc;

use of_orders::OrderPrices;
pub use remainder::Forfeit;
pub(crate) use usage::{BuyerLookup, RuleUsage};

use crate::bugs::{Bug, planted};
use crate::collections::prefetch::CacheLines;
use crate::collections::{IdTable, RecentCache, Slab};
use crate::ids::{ChannelId, HoldId, OrderId, SeatRef};
use crate::orders::payments::Currency;
use crate::orders::price_list::ListsSize;
use crate::orders::{Money, PriceList};
use crate::price::{
    Basket, List, Price, PriceLocation, PricedTicket, PricingError, PurchaseOptions, RuleStock, Scratch, Step,
    TICKETS_MAX,
};
use crate::promo_codes::shared::Allowance;
use crate::promo_codes::{AddedCodes, CodeBook, EnteredCodes};
use crate::rejection::Rejection;
use crate::seating::{Buyer, SoldNumber};

#[derive(Clone, Debug)]
struct Version {
    stored: Arc<PriceList>,
    /// Whether every ticket type is sold in every category.
    sells_all: bool,
    /// The index in `Prices::usage` of each rule.
    usage: Vec<u16>,
    /// The rules that can run out.
    limited_rules: Vec<cache::LimitedRule>,
    currency: Currency,
}

#[derive(Clone, Debug)]
pub struct Prices {
    /// Never empty.
    versions: Vec<Version>,
    usage: Vec<RuleUsage>,
    pub codes: CodeBook,
    shared: shared::SharedOffers,
    hold_prices: IdTable<Arc<Price>>,
    /// Includes cancelled orders.
    order_prices: OrderPrices,
    forfeits: Vec<Forfeit>,
    /// Lets holds with equal prices share one allocation.
    recent: RecentCache<Arc<Price>>,
    cache: cache::PriceCache,
    scratch: Scratch,
    stock: Vec<RuleStock>,
}

#[derive(Clone, Copy)]
pub struct PriceQuery<'a> {
    pub now_ms: u64,
    /// See `Basket::date_ms`.
    pub date_ms: u64,
    pub channel: ChannelId,
    pub buyer: Buyer,
    pub options: &'a PurchaseOptions,
    /// The location of each ticket, in request order.
    pub spots: &'a [PriceLocation],
    /// See `Basket::fares`.
    pub fares: &'a [u16],
    /// See `Basket::add_ons`.
    pub add_ons: &'a [PriceLocation],
    /// What is left of the limits that the event shares with others, where that is known.
    pub allowances: &'a [Allowance],
}

/// A validated price that is not yet attached to its hold.
#[must_use]
pub struct NewPrice(Arc<Price>);

impl NewPrice {
    fn new(price: Price) -> NewPrice {
        NewPrice(Arc::new(price))
    }

    /// See `Price::reorder`.
    pub fn reorder(&mut self, places: &[u16]) {
        Arc::make_mut(&mut self.0).reorder(places);
    }

    /// Drops the promo codes, which log level 2 cannot store.
    pub fn clear_codes(&mut self) {
        if !self.0.codes.is_empty() {
            Arc::make_mut(&mut self.0).codes = EnteredCodes::default();
        }
    }

    #[inline]
    pub fn get(&self) -> &Price {
        &self.0
    }

    #[inline]
    pub fn total(&self) -> i64 {
        self.0.total
    }
}

/// A point-in-time copy of `Prices`.
#[derive(Clone, Debug)]
pub struct PricesImage {
    lists: Vec<Arc<PriceList>>,
    of_holds: Slab<Arc<Price>>,
    of_orders: OrderPrices,
    codes: AddedCodes,
}

/// The prices of a sale as plain values.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PricesState {
    /// Version 1 first.
    pub lists: Vec<Arc<PriceList>>,
    /// Sorted by id.
    pub of_holds: Vec<(HoldId, Arc<Price>)>,
    pub of_orders: Vec<(OrderId, Arc<Price>)>,
    pub codes: AddedCodes,
}

impl Prices {
    pub fn new(first: Arc<PriceList>, hash_seed: u64) -> Prices {
        let mut prices = Prices {
            versions: Vec::new(),
            usage: Vec::new(),
            codes: CodeBook::default(),
            shared: Default::default(),
            hold_prices: IdTable::new(hash_seed),
            order_prices: OrderPrices::default(),
            forfeits: Vec::new(),
            recent: RecentCache::default(),
            cache: cache::PriceCache::default(),
            scratch: Scratch::default(),
            stock: Vec::new(),
        };
        // There is no usage to recount yet.
        let _ = prices.push_version(first);
        prices
    }

    /// Makes a list the current version. Returns whether usage must be recounted, because the list adds a per-buyer
    /// limit to a rule that has been used.
    #[must_use]
    pub(crate) fn push_version(&mut self, list: Arc<PriceList>) -> bool {
        let mut indexes = Vec::with_capacity(list.list.limits.len());
        let mut needs_recount = false;
        for limits in &list.list.limits {
            let is_same = |usage: &RuleUsage| usage.is_for(&limits.id);
            let index = self.usage.iter().position(is_same).unwrap_or_else(|| {
                self.usage.push(RuleUsage::new(limits.id.clone()));
                self.usage.len().saturating_sub(1)
            });
            if limits.uses_per_buyer.is_some()
                && let Some(usage) = self.usage.get_mut(index)
            {
                needs_recount |= usage.count_buyers();
            }
            indexes.push(u16::try_from(index).unwrap_or(u16::MAX));
        }
        self.versions.push(Version {
            sells_all: list.list.prices.iter().flatten().all(Option::is_some),
            limited_rules: cache::LimitedRule::from_list(&list.list),
            currency: Money::new(&list.list.currency, 0).currency,
            stored: list,
            usage: indexes,
        });
        needs_recount
    }

    /// Replaces unused versions with tombstones, so that version numbers stay the same.
    pub(crate) fn drop_unused(&mut self, expired_holds: &[u32], owners: &BuyerLookup<'_>) {
        let used = self.used_versions(expired_holds);
        let tombstone = Arc::new(PriceList::tombstone());
        self.usage.clear();
        let versions = core::mem::take(&mut self.versions);
        for (version, used) in versions.into_iter().zip(used) {
            let list = if used { version.stored } else { Arc::clone(&tombstone) };
            // Everything is recounted below.
            let _ = self.push_version(list);
        }
        self.recount(owners);
    }

    /// Returns for each version whether a hold, an order or an expired hold that may still be paid uses it.
    fn used_versions(&self, expired_holds: &[u32]) -> Vec<bool> {
        let mut used = vec![false; self.versions.len()];
        let of_orders = self.order_prices.iter().map(|(_, price)| price);
        let prices = self.hold_prices.iter().chain(of_orders);
        let versions = prices.map(|price| price.version);
        for version in versions.chain(expired_holds.iter().copied()) {
            if let Some(used) = used.get_mut((version as usize).wrapping_sub(1)) {
                *used = true;
            }
        }
        used
    }

    /// Works like `size`, but skips unused versions. The number of rules is an upper bound.
    pub(crate) fn size_of_used(&self, expired_holds: &[u32]) -> ListsSize {
        let mut size = ListsSize::default();
        for (version, is_used) in self.versions.iter().zip(self.used_versions(expired_holds)) {
            if is_used {
                size.rules = size.rules.saturating_add(version.stored.list.limits.len());
                size.source_bytes = size.source_bytes.saturating_add(version.stored.source.len());
            }
        }
        size
    }

    /// Returns whether a hold or an order has a price.
    pub fn are_used(&self) -> bool {
        !self.hold_prices.is_empty() || !self.order_prices.is_empty()
    }

    pub(crate) fn size(&self) -> ListsSize {
        let sources = self.versions.iter().map(|it| it.stored.source.len());
        ListsSize { rules: self.usage.len(), source_bytes: sources.fold(0, usize::saturating_add) }
    }

    /// Returns the current version number, counted from 1.
    pub fn version(&self) -> u32 {
        self.versions.len() as u32
    }

    #[inline]
    pub fn currency(&self) -> Currency {
        self.versions.last().map_or([0; 3], |current| current.currency)
    }

    pub fn list(&self, version: u32) -> Option<&Arc<PriceList>> {
        let at = (version as usize).checked_sub(1)?;
        self.versions.get(at).map(|version| &version.stored)
    }

    #[inline]
    pub fn hold_price(&self, id: HoldId) -> Option<&Arc<Price>> {
        self.hold_prices.get(id.0)
    }

    /// See `Orders::price_of`.
    #[inline]
    pub fn order_price(&self, sold: SoldNumber) -> Option<&Arc<Price>> {
        self.order_prices.get(sold)
    }

    /// Returns whether each type of ticket is sold in each category.
    #[inline]
    pub fn sells_all(&self) -> bool {
        self.versions.last().is_none_or(|current| current.sells_all)
    }

    /// Returns for each line of a hold the categories in which its tickets are not sold.
    /// `counts` says how many tickets the lines have.
    pub fn exclusions(&self, options: &PurchaseOptions, counts: &[u16]) -> Vec<Vec<u16>> {
        let Some(current) = self.versions.last() else {
            return Vec::new();
        };
        let list = &current.stored.list;
        let tickets = counts.iter().map(|count| usize::from(*count));
        let Ok(kinds) = list.kinds(options, tickets.fold(0, usize::saturating_add)) else {
            return Vec::new();
        };
        // `kinds` has the ticket types of all lines in a row, so each line takes its own off the front.
        let mut rest = kinds.as_slice();
        let of_line = |count: &u16| {
            let (line, after) = rest.split_at_checked(usize::from(*count))?;
            rest = after;
            let is_sold = |row: &[Option<i64>]| {
                let mut prices = line.iter().map(|kind| row.get(usize::from(*kind)));
                prices.all(|price| price.copied().flatten().is_some())
            };
            let rows = (0_u16..).zip(&list.prices);
            let unsold = rows.filter(|(_, row)| !is_sold(row));
            Some(unsold.map(|(category, _)| category).collect())
        };
        counts.iter().map_while(of_line).collect()
    }

    /// Computes the current price of tickets, without reserving anything.
    pub fn quote(&self, query: &PriceQuery<'_>, on_step: impl FnMut(Step)) -> Result<Price, PricingError> {
        let mut stock = Vec::new();
        self.count_stock(self.version(), Some(query.buyer), &[], &mut stock);
        let basket = query.basket(&stock);
        let Some(current) = self.versions.last() else {
            return Ok(Price::default());
        };
        let list = &current.stored.list;
        let price = list.price_with_codes(&self.codes, query.allowances, &basket, &mut Scratch::default(), on_step)?;
        Ok(Price { version: self.version(), ..price })
    }

    /// Returns the stock of each current rule, for a buyer who has not used any.
    pub fn stock_for_new_buyer(&self) -> Vec<RuleStock> {
        let mut stock = Vec::new();
        self.count_stock(self.version(), None, &[], &mut stock);
        for rule in &mut stock {
            // Without a buyer, `count_stock` marks per-buyer limits as reached. A new buyer has not.
            rule.is_at_buyer_limit = false;
        }
        stock
    }

    /// Prices a basket with a draft list. The basket has each rule's full stock, from which existing usage is deducted.
    pub fn preview(&self, list: &List, basket: &Basket<'_>, on_step: impl FnMut(Step)) -> Result<Price, PricingError> {
        let mut stock = basket.stock.to_vec();
        for (stock, limits) in stock.iter_mut().zip(&list.limits) {
            if let Some(usage) = self.usage.iter().find(|usage| usage.is_for(&limits.id)) {
                stock.sold = stock.sold.saturating_add(usage.tickets());
                stock.budget = if limits.uses.is_some_and(|uses| usage.orders() >= uses) {
                    Some(0)
                } else {
                    stock.budget.map(|budget| budget.saturating_sub(usage.amount()).max(0))
                };
            }
        }
        let basket = Basket { stock: &stock, ..*basket };
        list.price_with_codes(&self.codes, &[], &basket, &mut Scratch::default(), on_step)
    }

    /// Prices a hold's tickets in request order, and checks the buyer's maximum.
    pub fn check(&mut self, query: &PriceQuery<'_>) -> Result<NewPrice, Rejection> {
        let price = self.price(query)?;
        match query.options.total_max {
            Some(max) if price.total > max => {
                Err(Rejection::PriceAboveMaximum { total: u64::try_from(price.total).unwrap_or(0) })
            }
            _ => Ok(NewPrice(price)),
        }
    }

    /// Prices tickets at 0, without rules or fees. `heads` has each ticket's first place, in the order of `options`.
    pub fn complimentary(
        &self,
        options: &PurchaseOptions,
        heads: &[SeatRef],
        now_ms: u64,
    ) -> Result<NewPrice, Rejection> {
        if heads.len() > TICKETS_MAX {
            return Err(Rejection::TooManySeats { asked: heads.len() as u32, max: TICKETS_MAX as u32 });
        }
        let list = &self.list(self.version()).ok_or(Rejection::NoPrices)?.list;
        let mut kinds = Vec::from_iter(heads.iter().zip(list.kinds(options, heads.len())?));
        kinds.sort_by_key(|(head, _)| **head);
        let tickets = kinds.into_iter().map(|(_, kind)| PricedTicket::new(kind, 0));
        let price = list.price_without_fees(self.version(), now_ms, tickets.collect());
        Ok(NewPrice::new(price))
    }

    /// Locks a price for a hold, and reserves its discounts.
    pub fn reserve(&mut self, NewPrice(mut price): NewPrice, hold: HoldId, buyer: Buyer) {
        if !price.codes.is_empty() {
            self.settle_codes(Arc::make_mut(&mut price), None);
            self.shared.note_hold(hold);
        }
        self.add_usage(&price, Some(buyer));
        // Save memory by reusing an equal recent price, unless this one has more owners than this hold and the cache.
        if Arc::strong_count(&price) <= 2 {
            match self.recent.find(|stored| *stored == price) {
                Some(stored) => price = Arc::clone(stored),
                None => self.recent.add(Arc::clone(&price)),
            }
        }
        self.hold_prices.insert(hold.0, price);
    }

    /// Removes and returns a hold's price, and releases its discounts.
    pub fn release(&mut self, hold: HoldId, buyer: Buyer) -> Option<Arc<Price>> {
        let price = self.hold_prices.remove(hold.0)?;
        if !planted(Bug::BudgetLost) {
            self.remove_usage(&price, Some(buyer));
        }
        Some(price)
    }

    pub fn sell(&mut self, hold: HoldId, order: OrderId, sold: SoldNumber) {
        if let Some(price) = self.hold_prices.remove(hold.0) {
            self.order_prices.insert(sold, order, price);
        }
    }

    /// Reprices a hold that releases some seats, and rejects a higher total. `remaining` has the section of each ticket
    /// that is kept, and `None` for each released one.
    pub fn check_shrink_hold(
        &mut self,
        hold: HoldId,
        channel: ChannelId,
        buyer: Buyer,
        remaining: &[Option<u16>],
        add_ons: &[PriceLocation],
    ) -> Result<Option<NewPrice>, Rejection> {
        let Some(price) = self.hold_price(hold).cloned() else {
            return Ok(None);
        };
        let mut stock = core::mem::take(&mut self.stock);
        // The hold's own discounts count as available to it.
        self.count_stock(price.version, Some(buyer), &price.discounts, &mut stock);
        self.restrict_to_granted(&price, &mut stock);
        let list = self.list(price.version).map(|it| &it.list);
        let repriced = list.map(|list| list.price_remaining(&price, remaining, channel, &stock, add_ons));
        self.stock = stock;
        match repriced {
            Some(new) if new.total > price.total => {
                Err(Rejection::PriceAboveMaximum { total: u64::try_from(new.total).unwrap_or(0) })
            }
            _ => Ok(repriced.map(NewPrice::new)),
        }
    }

    /// Replaces a hold's price with that of its remaining tickets.
    pub fn shrink_hold(&mut self, price: NewPrice, hold: HoldId, buyer: Buyer) {
        self.release(hold, buyer);
        self.reserve(price, hold, buyer);
    }

    /// Releases a cancelled order's discounts, for the rules that offer them to other buyers again.
    pub fn cancel(&mut self, sold: SoldNumber, buyer: Option<Buyer>) {
        if let Some(price) = self.order_price(sold).cloned() {
            let reopened = self.released_on_cancel(&price);
            self.remove_usage(&reopened, buyer);
        }
    }

    pub(crate) fn clear_orders(&mut self, owners: &BuyerLookup<'_>) {
        self.order_prices.clear();
        self.forfeits.clear();
        self.recount(owners);
    }

    pub(crate) fn hold_prices(&self) -> impl Iterator<Item = (HoldId, &Arc<Price>)> {
        self.hold_prices.entries().map(|(id, price)| (HoldId(id), price))
    }

    pub fn order_prices(&self) -> impl Iterator<Item = (OrderId, &Arc<Price>)> {
        self.order_prices.iter()
    }

    pub fn image(&self) -> PricesImage {
        PricesImage {
            lists: self.versions.iter().map(|version| Arc::clone(&version.stored)).collect(),
            of_holds: self.hold_prices.slab(),
            of_orders: self.order_prices.clone(),
            codes: self.codes.added.clone(),
        }
    }

    /// Restores a hold's price. Returns `false` if it is invalid or a duplicate.
    pub fn restore_hold(&mut self, id: HoldId, price: Arc<Price>) -> bool {
        let is_new = !self.hold_prices.contains(id.0) && self.is_valid(&price);
        if is_new {
            self.hold_prices.insert(id.0, price);
        }
        is_new
    }

    /// Works like `restore_hold` for an order.
    pub fn restore_order(&mut self, id: OrderId, sold: SoldNumber, price: Arc<Price>) -> bool {
        let is_new = self.order_price(sold).is_none() && self.is_valid(&price);
        if is_new {
            self.order_prices.insert(sold, id, price);
        }
        is_new
    }

    /// Returns whether a price's indexes are in range and its discounts are sorted.
    pub fn is_valid(&self, price: &Price) -> bool {
        let Some(stored) = self.list(price.version) else {
            return false;
        };
        let list = &stored.list;
        let (rules, tickets) = (list.limits.len(), price.tickets.len());
        price.tickets.iter().all(|ticket| usize::from(ticket.kind) < list.types.len())
            && price.discounts.iter().all(|it| usize::from(it.rule) < rules && usize::from(it.ticket) < tickets)
            && price.discounts.is_sorted_by_key(|it| (it.rule, it.ticket))
    }

    #[inline]
    pub fn prefetch_hold<'a>(&'a self, hold: HoldId, lines: &mut CacheLines<'a>) {
        self.hold_prices.prefetch_id(hold.0, lines);
    }

    #[inline]
    pub fn prefetch_new_holds(&self, count: usize) {
        self.hold_prices.prefetch_vacant(count);
    }
}

impl<'a> PriceQuery<'a> {
    fn basket(&self, stock: &'a [RuleStock]) -> Basket<'a> {
        let PriceQuery { now_ms, date_ms, channel, buyer: _, options, spots, fares, add_ons, allowances: _ } = *self;
        Basket { now_ms, date_ms, channel, options, spots, fares, add_ons, stock }
    }
}

impl PricesImage {
    pub fn state(&self) -> PricesState {
        let of_holds = self.of_holds.iter().flatten();
        let mut state = PricesState {
            lists: self.lists.clone(),
            codes: self.codes.clone(),
            of_holds: of_holds.map(|(id, price)| (HoldId(*id), Arc::clone(price))).collect(),
            of_orders: self.of_orders.iter().map(|(id, price)| (id, Arc::clone(price))).collect(),
        };
        state.of_holds.sort_unstable_by_key(|(id, _)| *id);
        state.of_orders.sort_unstable_by_key(|(id, _)| *id);
        state
    }
}
