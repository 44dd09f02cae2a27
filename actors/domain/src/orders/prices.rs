//! What tickets cost in this sale: its price lists, the price that each hold and order keeps, and what rules have given
//! away so far.
//!
//! A hold reserves what it has of budgets, uses and tiers; they come back when it ends unpaid. A price list never
//! changes: a new one is the next version, and a rule goes on counting under its id.

mod again;
mod cache;
mod change;
mod given;
mod history;
mod of_orders;
mod remainder;
mod warm;

pub(crate) use given::{Given, Owners};
pub use remainder::Forfeit;

use std::sync::Arc;

use crate::bugs::{Bug, planted};
use crate::id_table::{IdTable, Slab};
use crate::ids::{ChannelId, HoldId, OrderId, SeatRef};
use crate::ledger::Currency;
use crate::orders::{Money, PriceList};
use crate::price::{
    Basket, List, Paid, Price, PurchaseOptions, Scratch, Spot, Step, Stock, TICKETS_MAX, Unpriced,
};
use crate::promo_codes::{AddedCodes, CodeBook, EnteredCodes};
use crate::recent::Recent;
use crate::rejection::Rejection;
use crate::seating::{Buyer, SoldNumber};
use of_orders::OrderPrices;

/// One version with the places of its rules in `Prices::given`.
#[derive(Clone, Debug)]
struct Version {
    known: Arc<PriceList>,
    /// Each type of ticket in each category.
    sells_all: bool,
    given: Vec<u16>,
    scarce: Vec<cache::Scarce>,
    currency: Currency,
}

#[derive(Clone, Debug)]
pub(crate) struct Prices {
    /// Never empty.
    versions: Vec<Version>,
    given: Vec<Given>,
    pub(crate) codes: CodeBook,
    of_holds: IdTable<Arc<Price>>,
    /// Those of cancelled orders stay.
    of_orders: OrderPrices,
    forfeits: Vec<Forfeit>,
    /// Holds of one batch with equal prices share them.
    recent: Recent<Arc<Price>>,
    cache: cache::PriceCache,
    scratch: Scratch,
    stock: Vec<Stock>,
}

/// Tickets that somebody wants.
#[derive(Clone, Copy)]
pub(crate) struct Wanted<'a> {
    pub(crate) now_ms: u64,
    pub(crate) channel: ChannelId,
    pub(crate) buyer: Buyer,
    pub(crate) wishes: &'a PurchaseOptions,
    /// In the sequence in which they are asked for.
    pub(crate) spots: &'a [Spot],
    /// See `Basket::fares`.
    pub(crate) fares: &'a [u16],
    /// See `Basket::add_ons`.
    pub(crate) add_ons: &'a [Spot],
}

/// A price that was worked out for a hold, for the change that may follow.
#[must_use]
pub(crate) struct NewPrice(Arc<Price>);

impl NewPrice {
    fn new(price: Price) -> NewPrice {
        NewPrice(Arc::new(price))
    }

    /// See `Price::arrange`.
    pub(crate) fn arrange(&mut self, places: &[u16]) {
        Arc::make_mut(&mut self.0).arrange(places);
    }

    /// Drops what log level 2 cannot store.
    pub(crate) fn forget_codes(&mut self) {
        if !self.0.codes.is_empty() {
            Arc::make_mut(&mut self.0).codes = EnteredCodes::default();
        }
    }

    pub(crate) fn total(&self) -> i64 {
        self.0.total
    }
}

/// The prices as they are at one moment: see `image`.
#[derive(Clone, Debug)]
pub(crate) struct PricesImage {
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
    pub(crate) fn new(first: Arc<PriceList>, hash_seed: u64) -> Prices {
        let mut prices = Prices {
            versions: Vec::new(),
            given: Vec::new(),
            codes: CodeBook::default(),
            of_holds: IdTable::new(hash_seed),
            of_orders: OrderPrices::default(),
            forfeits: Vec::new(),
            recent: Recent::default(),
            cache: cache::PriceCache::default(),
            scratch: Scratch::default(),
            stock: Vec::new(),
        };
        // Nobody has had anything.
        let _ = prices.put(first);
        prices
    }

    /// Makes a list the one by which is sold from now on. Returns whether it limits what buyers have had uncounted: then
    /// they have to be counted.
    #[must_use]
    pub(crate) fn put(&mut self, list: Arc<PriceList>) -> bool {
        let mut places = Vec::with_capacity(list.list.limits.len());
        let mut is_uncounted = false;
        for limits in &list.list.limits {
            let is_same = |given: &Given| given.is_of(&limits.id);
            let place = self.given.iter().position(is_same).unwrap_or_else(|| {
                self.given.push(Given::new(limits.id.clone()));
                self.given.len().saturating_sub(1)
            });
            if limits.uses_per_buyer.is_some()
                && let Some(given) = self.given.get_mut(place)
            {
                is_uncounted |= given.count_buyers();
            }
            places.push(u16::try_from(place).unwrap_or(u16::MAX));
        }
        let mut prices = list.list.prices.iter().flatten();
        self.versions.push(Version {
            sells_all: prices.all(Option::is_some),
            scarce: cache::Scarce::all_of(&list.list),
            currency: Money::new(&list.list.currency, 0).currency,
            known: list,
            given: places,
        });
        is_uncounted
    }

    /// Forgets what the lists said of which no hold and no order has a price. Their numbers stay.
    pub(crate) fn forget_unused(&mut self, lapsed: &[u32], owners: &Owners<'_>) {
        let used = self.used(lapsed);
        let forgotten = Arc::new(PriceList::forgotten());
        self.given.clear();
        let versions = core::mem::take(&mut self.versions);
        for (version, used) in versions.into_iter().zip(used) {
            let list = if used {
                version.known
            } else {
                Arc::clone(&forgotten)
            };
            // All is counted below.
            let _ = self.put(list);
        }
        self.recount(owners);
    }

    /// Returns of each version whether a hold or an order has its price by it, or an order of which money may still come.
    fn used(&self, lapsed: &[u32]) -> Vec<bool> {
        let mut used = vec![false; self.versions.len()];
        let of_orders = self.of_orders.iter().map(|(_, price)| price);
        let prices = self.of_holds.iter().chain(of_orders);
        let versions = prices.map(|price| price.version);
        for version in versions.chain(lapsed.iter().copied()) {
            if let Some(used) = used.get_mut((version as usize).wrapping_sub(1)) {
                *used = true;
            }
        }
        used
    }

    /// As `size`, without those that nobody has bought by; at most so many rules.
    pub(crate) fn size_of_used(&self, lapsed: &[u32]) -> (usize, usize) {
        let used = self.versions.iter().zip(self.used(lapsed));
        let used = used.filter(|(_, used)| *used);
        used.fold((0, 0), |(rules, bytes), (version, _)| {
            let PriceList { list, source } = &*version.known;
            (
                rules.saturating_add(list.limits.len()),
                bytes.saturating_add(source.len()),
            )
        })
    }

    /// Returns whether a hold or an order has a price.
    pub(crate) fn are_used(&self) -> bool {
        self.of_holds.len() > 0 || !self.of_orders.is_empty()
    }

    /// How many rules all versions have named, and the bytes of their files.
    pub(crate) fn size(&self) -> (usize, usize) {
        let sources = self
            .versions
            .iter()
            .map(|version| version.known.source.len());
        (self.given.len(), sources.fold(0, usize::saturating_add))
    }

    /// The number of the present version, from 1 on.
    pub(crate) fn version(&self) -> u32 {
        self.versions.len() as u32
    }

    /// Returns the currency of the present version.
    #[inline]
    pub(crate) fn currency(&self) -> Currency {
        (self.versions.last()).map_or([0; 3], |present| present.currency)
    }

    pub(crate) fn list(&self, version: u32) -> Option<&Arc<PriceList>> {
        let at = (version as usize).checked_sub(1)?;
        self.versions.get(at).map(|version| &version.known)
    }

    pub(crate) fn of_hold(&self, id: HoldId) -> Option<&Arc<Price>> {
        self.of_holds.get(id.0)
    }

    /// See `Orders::price_of`.
    #[inline]
    pub(crate) fn of_order(&self, sold: SoldNumber) -> Option<&Arc<Price>> {
        self.of_orders.get(sold)
    }

    /// Returns whether each type of ticket is sold in each category.
    pub(crate) fn sell_all(&self) -> bool {
        self.versions.last().is_none_or(|present| present.sells_all)
    }

    /// Returns for each line of a hold the categories in which its tickets are not sold.
    /// `counts` says how many tickets the lines have.
    pub(crate) fn closed(&self, wishes: &PurchaseOptions, counts: &[u16]) -> Vec<Vec<u16>> {
        let Some(present) = self.versions.last() else {
            return Vec::new();
        };
        let list = &present.known.list;
        let tickets = counts.iter().map(|count| usize::from(*count));
        let Ok(kinds) = list.kinds(wishes, tickets.fold(0, usize::saturating_add)) else {
            return Vec::new();
        };
        let mut rest = kinds.as_slice();
        let of_line = |count: &u16| {
            let (line, after) = rest.split_at_checked(usize::from(*count))?;
            rest = after;
            let is_sold = |row: &[Option<i64>]| {
                let mut prices = line.iter().map(|kind| row.get(usize::from(*kind)));
                prices.all(|price| price.copied().flatten().is_some())
            };
            let rows = (0_u16..).zip(&list.prices);
            Some(
                rows.filter(|(_, row)| !is_sold(row))
                    .map(|(category, _)| category)
                    .collect(),
            )
        };
        counts.iter().map_while(of_line).collect()
    }

    /// Works out what tickets would cost now. Promises nothing.
    pub(crate) fn quote(
        &self,
        wanted: &Wanted<'_>,
        tell: impl FnMut(Step),
    ) -> Result<Price, Unpriced> {
        let mut stock = Vec::new();
        self.count_stock(self.version(), Some(wanted.buyer), &[], &mut stock);
        let basket = wanted.basket(&stock);
        let Some(present) = self.versions.last() else {
            return Ok(Price::default());
        };
        let price = present.known.list.price_with_codes(
            &self.codes,
            &basket,
            &mut Scratch::default(),
            tell,
        )?;
        Ok(Price {
            version: self.version(),
            ..price
        })
    }

    /// See `Sale::rule_stock`.
    pub(crate) fn stock_for_new_buyer(&self) -> Vec<Stock> {
        let mut stock = Vec::new();
        self.count_stock(self.version(), None, &[], &mut stock);
        for rule in &mut stock {
            rule.is_had = false;
        }
        stock
    }

    /// See `Sale::preview`. The basket's stock is that of unused rules.
    pub(crate) fn preview(
        &self,
        list: &List,
        basket: &Basket<'_>,
        tell: impl FnMut(Step),
    ) -> Result<Price, Unpriced> {
        let mut stock = basket.stock.to_vec();
        for (stock, limits) in stock.iter_mut().zip(&list.limits) {
            if let Some(given) = self.given.iter().find(|given| given.is_of(&limits.id)) {
                stock.sold = stock.sold.saturating_add(given.tickets());
                stock.budget = if limits.uses.is_some_and(|uses| given.orders() >= uses) {
                    Some(0)
                } else {
                    stock
                        .budget
                        .map(|budget| budget.saturating_sub(given.amount()).max(0))
                };
            }
        }
        let basket = Basket {
            stock: &stock,
            ..*basket
        };
        list.price_with_codes(&self.codes, &basket, &mut Scratch::default(), tell)
    }

    /// Works out what the places of a hold cost, in the sequence in which they were asked for.
    pub(crate) fn check(&mut self, wanted: &Wanted<'_>) -> Result<NewPrice, Rejection> {
        let price = self.price(wanted)?;
        match wanted.wishes.total_max {
            Some(most) if price.total > most => Err(Rejection::PriceAboveMaximum {
                total: u64::try_from(price.total).unwrap_or(0),
            }),
            _ => Ok(NewPrice(price)),
        }
    }

    /// Prices tickets at 0, without rules or fees. `heads` are in the order of the types in `options`.
    pub(crate) fn complimentary(
        &self,
        options: &PurchaseOptions,
        heads: &[SeatRef],
        now_ms: u64,
    ) -> Result<NewPrice, Rejection> {
        if heads.len() > TICKETS_MAX {
            return Err(Rejection::TooManySeats {
                asked: heads.len() as u32,
                max: TICKETS_MAX as u32,
            });
        }
        let list = &self.list(self.version()).ok_or(Rejection::NoPrices)?.list;
        let mut kinds = Vec::from_iter(heads.iter().zip(list.kinds(options, heads.len())?));
        kinds.sort_by_key(|(head, _)| **head);
        let tickets = kinds.into_iter().map(|(_, kind)| Paid::new(kind, 0));
        Ok(NewPrice::new(list.price_plainly(
            self.version(),
            now_ms,
            tickets.collect(),
        )))
    }

    /// Keeps the price with its hold, and reserves what it has of the rules.
    pub(crate) fn keep(&mut self, NewPrice(mut price): NewPrice, hold: HoldId, buyer: Buyer) {
        if !price.codes.is_empty() {
            self.settle_codes(Arc::make_mut(&mut price), None);
        }
        self.count(&price, Some(buyer), true);
        // A price that has more owners than this hold and the cache is shared already.
        if Arc::strong_count(&price) <= 2 {
            match self.recent.find(|known| *known == price) {
                Some(known) => price = Arc::clone(known),
                None => self.recent.add(Arc::clone(&price)),
            }
        }
        self.of_holds.insert(hold.0, price);
    }

    /// The hold ended unpaid. Returns what it cost.
    pub(crate) fn give_back(&mut self, hold: HoldId, buyer: Buyer) -> Option<Arc<Price>> {
        let price = self.of_holds.remove(hold.0)?;
        if !planted(Bug::BudgetLost) {
            self.count(&price, Some(buyer), false);
        }
        Some(price)
    }

    /// The hold became an order, which keeps its price.
    pub(crate) fn sell(&mut self, hold: HoldId, order: OrderId, sold: SoldNumber) {
        if let Some(price) = self.of_holds.remove(hold.0) {
            self.of_orders.insert(sold, order, price);
        }
    }

    /// Works out what a hold costs that loses places; `stays` is that of `List::price_rest`. It may not cost more than it
    /// did.
    pub(crate) fn check_part(
        &mut self,
        hold: HoldId,
        (channel, buyer): (ChannelId, Buyer),
        stays: &[Option<u16>],
        add_ons: &[Spot],
    ) -> Result<Option<NewPrice>, Rejection> {
        let Some(price) = self.of_hold(hold).cloned() else {
            return Ok(None);
        };
        let mut stock = core::mem::take(&mut self.stock);
        self.count_stock(price.version, Some(buyer), &price.off, &mut stock);
        let known = self.list(price.version);
        let rest = known.map(|known| {
            known
                .list
                .price_remaining(&price, stays, channel, &stock, add_ons)
        });
        self.stock = stock;
        match rest {
            Some(rest) if rest.total > price.total => Err(Rejection::PriceAboveMaximum {
                total: u64::try_from(rest.total).unwrap_or(0),
            }),
            rest => Ok(rest.map(NewPrice::new)),
        }
    }

    /// Gives the hold the price of what has stayed.
    pub(crate) fn part(&mut self, rest: NewPrice, hold: HoldId, buyer: Buyer) {
        self.give_back(hold, buyer);
        self.keep(rest, hold, buyer);
    }

    /// The order was cancelled: others may have what it had of the rules that say so.
    pub(crate) fn cancel(&mut self, sold: SoldNumber, buyer: Option<Buyer>) {
        if let Some(price) = self.of_order(sold).cloned() {
            let returned = self.returned(&price);
            self.count(&returned, buyer, false);
        }
    }

    /// Forgets the prices of all orders.
    pub(crate) fn clear_orders(&mut self, owners: &Owners<'_>) {
        self.of_orders.clear();
        self.forfeits.clear();
        self.recount(owners);
    }

    pub(crate) fn of_holds(&self) -> impl Iterator<Item = (HoldId, &Arc<Price>)> {
        let prices = self.of_holds.entries();
        prices.map(|(id, price)| (HoldId(id), price))
    }

    pub(crate) fn of_orders(&self) -> impl Iterator<Item = (OrderId, &Arc<Price>)> {
        self.of_orders.iter()
    }

    pub(crate) fn image(&self) -> PricesImage {
        PricesImage {
            lists: (self.versions.iter())
                .map(|version| Arc::clone(&version.known))
                .collect(),
            of_holds: self.of_holds.slab(),
            of_orders: self.of_orders.clone(),
            codes: self.codes.added.clone(),
        }
    }

    /// Adds the price of a hold that is there; `false`: it has one.
    pub(super) fn restore_hold(&mut self, id: HoldId, price: Arc<Price>) -> bool {
        let is_new = !self.of_holds.contains(id.0) && self.is_sound(&price);
        if is_new {
            self.of_holds.insert(id.0, price);
        }
        is_new
    }

    /// As `restore_hold`, of an order.
    pub(super) fn restore_order(
        &mut self,
        id: OrderId,
        sold: SoldNumber,
        price: Arc<Price>,
    ) -> bool {
        let is_new = self.of_order(sold).is_none() && self.is_sound(&price);
        if is_new {
            self.of_orders.insert(sold, id, price);
        }
        is_new
    }

    /// Returns whether all that the price names is in its list.
    fn is_sound(&self, price: &Price) -> bool {
        let Some(known) = self.list(price.version) else {
            return false;
        };
        let list = &known.list;
        let tickets = price.tickets.len();
        let mut paid = price.tickets.iter();
        let mut off = price.off.iter();
        paid.all(|paid| usize::from(paid.kind) < list.types.len())
            && off.all(|off| {
                usize::from(off.rule) < list.limits.len() && usize::from(off.ticket) < tickets
            })
            && price.off.is_sorted_by_key(|off| (off.rule, off.ticket))
    }
}

impl<'a> Wanted<'a> {
    fn basket(&self, stock: &'a [Stock]) -> Basket<'a> {
        let Wanted {
            now_ms,
            channel,
            buyer: _,
            wishes,
            spots,
            fares,
            add_ons,
        } = *self;
        Basket {
            now_ms,
            channel,
            wishes,
            spots,
            fares,
            add_ons,
            stock,
        }
    }
}

impl PricesImage {
    pub(crate) fn state(&self) -> PricesState {
        let of_holds = self.of_holds.iter().flatten();
        let mut state = PricesState {
            lists: self.lists.clone(),
            codes: self.codes.clone(),
            of_holds: of_holds
                .map(|(id, price)| (HoldId(*id), Arc::clone(price)))
                .collect(),
            of_orders: (self.of_orders.iter())
                .map(|(id, price)| (id, Arc::clone(price)))
                .collect(),
        };
        state.of_holds.sort_unstable_by_key(|(id, _)| *id);
        state.of_orders.sort_unstable_by_key(|(id, _)| *id);
        state
    }
}

impl From<Unpriced> for Rejection {
    fn from(why: Unpriced) -> Rejection {
        match why {
            Unpriced::Uneven { named, tickets } => Rejection::TicketTypesUneven { named, tickets },
            Unpriced::UnknownType { at } => Rejection::UnknownTicketType { at },
            Unpriced::UnknownCode { at } => Rejection::UnknownCode { at },
            Unpriced::CodeUsedUp { at } => Rejection::CodeUsedUp { at },
            Unpriced::NotSoldHere { category, kind } => Rejection::TicketTypeNotSoldHere {
                ticket_type: kind,
                category,
            },
            Unpriced::NotNow { kind } => Rejection::TicketTypeNotOnSale { ticket_type: kind },
            Unpriced::ForOthers { kind } => Rejection::TicketTypeForOthers { ticket_type: kind },
            Unpriced::TooMany { kind, most } => Rejection::TooManyOfTicketType {
                ticket_type: kind,
                most,
            },
        }
    }
}
