//! Price queries: price lists, the prices of holds and orders, quotes and previews.
//!
//! A `PriceLocation` is a ticket's price category and, if known, its section.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::collections::collect_map;
use onsale_core::features::Feature;
use onsale_core::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId};
use onsale_core::orders::{PriceList, PriceQuery};
use onsale_core::outcome::SeatRuns;
use onsale_core::price::{Basket, List, Price, PriceLocation, PricingError, PurchaseOptions, Scratch, Step};
use onsale_core::promo_codes::shared::Allowance;
use onsale_core::rejection::Rejection;
use onsale_core::venue::SectionPlan;

use crate::event::on_sale::SaleAction;
use crate::sale::parts::{Catalogue, OrderBook, Pricing};
use crate::sale::{HoldLookup, Sale};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PriceWithList {
    pub price: Arc<Price>,
    pub price_list: Arc<PriceList>,
}

#[derive(Clone, Copy, Debug)]
pub struct QuoteQuery<'a> {
    /// Unix milliseconds. The log time is used instead if it is later.
    pub now_ms: u64,
    pub partner: PartnerId,
    pub channel: ChannelId,
    /// Used for discounts with a limit per buyer. 0 means anonymous.
    pub buyer: BuyerId,
    /// The buyer's choices, such as ticket types and promo codes.
    pub options: &'a PurchaseOptions,
    /// The location of each ticket, in request order.
    pub spots: &'a [PriceLocation],
}

impl Sale {
    pub fn price_list(&self) -> Option<(u32, Arc<PriceList>)> {
        self.pricing().price_list()
    }

    pub fn price_list_of(&self, version: u32) -> Option<Arc<PriceList>> {
        self.pricing().price_list_of(version)
    }

    pub fn price_of_hold(&self, id: HoldId) -> Option<PriceWithList> {
        self.pricing().price_of_hold(id)
    }

    /// Returns the price to report to the partner that placed a hold, even if the hold has since become an order.
    /// Returns `None` if the ID now refers to a hold with another partner or other places.
    pub fn reported_price(&self, id: HoldId, partner: PartnerId, places: &SeatRuns) -> Option<PriceWithList> {
        let is_same = |owner: PartnerId, seats: &SeatRuns| owner == partner && seats == places;
        // Skip the lookup in a sale without prices.
        self.orders.prices()?;
        match self.look_up_hold(id) {
            HoldLookup::Held(hold) if is_same(hold.partner, &hold.seats) => self.price_of_hold(id),
            HoldLookup::Ordered(order) if is_same(order.partner, &order.seats) => self.price_of_order(order.id),
            _ => None,
        }
    }

    pub fn price_of_order(&self, id: OrderId) -> Option<PriceWithList> {
        self.order_book().price_of_order(id)
    }

    pub(crate) fn listed_price_of_order(&self, id: OrderId) -> Option<PriceWithList> {
        self.pricing().listed_price_of_order(id)
    }

    /// Assigns a section to each ticket without one, if the price is the same in all sections of its category.
    fn assign_sections(
        &self,
        list: &List,
        spots: &[PriceLocation],
        add_ons: &[PriceLocation],
        now_ms: u64,
    ) -> Vec<PriceLocation> {
        let unknown = spots.iter().filter(|spot| spot.section.is_none());
        let mut sections: BTreeMap<u16, Vec<u16>> = collect_map(unknown.map(|spot| (spot.category, Vec::new())));
        if sections.is_empty() || !self.has(Feature::QuotesFindSections) {
            return spots.to_vec();
        }
        // Collect the sections that contain each of those categories. `last` skips repeated lookups along a row.
        for (index, section) in (0..=u16::MAX).zip(&self.venue.sections) {
            let mut last = None;
            let mut add = |category| {
                if last.replace(category) != Some(category)
                    && let Some(candidates) =
                        sections.get_mut(&category).filter(|candidates| candidates.last() != Some(&index))
                {
                    candidates.push(index);
                }
            };
            match section {
                SectionPlan::General { category, .. } => add(*category),
                // On a train or bus line, the trip decides the sections.
                SectionPlan::Seated { .. } if self.inventory().line.is_some() => {}
                SectionPlan::Seated { rows, .. } => {
                    rows.iter().flat_map(|row| &row.seats).for_each(|seat| add(seat.category))
                }
            }
        }
        let is_on_sale = |index: &u16| {
            let ticket = self.ticket_classes([Some(*index)].into_iter(), None);
            // `NoEntry` is tolerated, because an entry rule may depend on the ticket type, which is not known yet.
            matches!(self.check_on_sale(SaleAction::Quote, ticket, now_ms), Ok(()) | Err(Rejection::NoEntry))
        };
        // A section affects the price only through the rules that list it, and by being an add-on.
        let price_factors = |index: u16| {
            let lists = list.terms.rules().iter().flat_map(|rule| {
                let slot_lists = rule.add_on_slots.iter().flat_map(|it| [&it.untimed, &it.slots]);
                slot_lists.chain([&rule.sections])
            });
            let is_add_on = add_ons.iter().any(|spot| spot.section == Some(index));
            lists.map(move |sections| sections.binary_search(&index).is_ok()).chain([is_add_on])
        };
        // One section can represent a category if all its sections on sale have the same price factors.
        let pick_section = |all: Vec<u16>| {
            let mut on_sale = all.iter().copied().filter(is_on_sale);
            let Some(last) = on_sale.next_back() else {
                // None is on sale. Pick one anyway, so that a quote is rejected with that section's reason.
                return all.last().copied();
            };
            on_sale.all(|index| price_factors(index).eq(price_factors(last))).then_some(last)
        };
        let picked = collect_map(sections.into_iter().map(|(category, all)| (category, pick_section(all))));
        let locate = |spot: &PriceLocation| PriceLocation {
            section: spot.section.or_else(|| *picked.get(&spot.category)?),
            ..*spot
        };
        spots.iter().map(locate).collect()
    }

    /// Prices a basket as if `list` were current, using the sale's add-ons, promo codes and discount usage.
    pub fn preview(&self, list: &List, basket: &Basket<'_>, on_step: impl FnMut(Step)) -> Result<Price, PricingError> {
        let add_ons = &self.catalogue().add_ons();
        let spots = &self.assign_sections(list, basket.spots, add_ons, basket.now_ms);
        let basket = Basket { spots, add_ons, ..*basket };
        match self.orders.prices() {
            Some(prices) => prices.preview(list, &basket, on_step),
            None => list.price(&basket, &mut Scratch::default(), on_step),
        }
    }

    /// Prices tickets, reporting each pricing step to `on_step`. A quote is not binding: only a hold locks the price.
    /// `allowances` are what is left of the limits that the event shares with others.
    pub fn quote(
        &self,
        query: &QuoteQuery<'_>,
        allowances: &[Allowance],
        on_step: impl FnMut(Step),
    ) -> Result<PriceWithList, Rejection> {
        let QuoteQuery { now_ms, partner, channel, buyer, options, spots } = *query;
        let prices = self.orders.prices().ok_or(Rejection::NoPrices)?;
        // Counting the categories visits every section, which a quote for standing places can avoid.
        let categories = core::cell::LazyCell::new(|| self.venue.categories());
        let exists = |spot: &PriceLocation| {
            let section = spot.section.map_or(0, usize::from);
            match self.venue.sections.get(section) {
                Some(SectionPlan::General { category, .. }) if *category == spot.category => true,
                Some(_) => usize::from(spot.category) < *categories,
                None => false,
            }
        };
        if !spots.iter().all(exists) {
            return Err(Rejection::NoSuchSeats);
        }
        let add_ons = self.catalogue().add_ons();
        let current = prices.list(prices.version()).ok_or(Rejection::NoPrices)?;
        let (requested, now_ms) = (spots, self.now_ms.max(now_ms));
        let spots = &self.assign_sections(&current.list, spots, &add_ons, now_ms);
        let fares = self.catalogue().fares(spots, self.trip(options)?);
        let request = PriceQuery {
            now_ms,
            date_ms: self.date_of(now_ms),
            channel,
            buyer: self.seating.buyer(partner, buyer),
            options,
            spots,
            fares: &fares,
            add_ons: &add_ons,
            allowances,
        };
        let price = prices.quote(&request, on_step)?;
        let check = |spots: &[PriceLocation]| {
            let tickets = self.ticket_classes(spots.iter().map(|spot| spot.section), Some(&price));
            self.check_on_sale(SaleAction::Quote, tickets, now_ms)
        };
        match check(spots) {
            // No gate admits these tickets to a section that `assign_sections` guessed. A real hold would pick another
            // one, so check only the sections that the caller named.
            Err(Rejection::NoEntry) => check(requested)?,
            checked => checked?,
        }
        let price = Arc::new(price);
        self.pricing().priced(&price).ok_or(Rejection::NoPrices)
    }
}

impl Pricing<'_> {
    /// Returns the current price list and its version, which starts at 1, or `None` if the sale has no prices.
    pub(crate) fn price_list(self) -> Option<(u32, Arc<PriceList>)> {
        let version = self.orders.prices()?.version();
        Some((version, self.price_list_of(version)?))
    }

    /// Returns a version of the price list, unless it has been discarded.
    pub(crate) fn price_list_of(self, version: u32) -> Option<Arc<PriceList>> {
        let list = self.orders.prices()?.list(version)?;
        (!list.is_tombstone()).then(|| Arc::clone(list))
    }

    /// Returns a hold's price, which is locked against later changes to the list.
    pub(crate) fn price_of_hold(self, id: HoldId) -> Option<PriceWithList> {
        self.priced(self.orders.hold_price(id)?)
    }

    /// Returns the price of an order's tickets according to the list and its rules, regardless of what was paid.
    pub(crate) fn listed_price_of_order(self, id: OrderId) -> Option<PriceWithList> {
        self.priced(self.orders.price_of(id)?)
    }

    fn priced(self, price: &Arc<Price>) -> Option<PriceWithList> {
        Some(PriceWithList { price: Arc::clone(price), price_list: self.price_list_of(price.version)? })
    }
}

impl OrderBook<'_> {
    /// Returns the price of an order's tickets. From log level 3 on it is at most the money that pays for them.
    pub(crate) fn price_of_order(self, id: OrderId) -> Option<PriceWithList> {
        let mut priced = self.pricing().listed_price_of_order(id)?;
        if let Some(record) = self.after_sale_record(id).filter(|_| Feature::NetOrderPrices.is_active_at(self.level)) {
            let channel = self.sold_seats(id)?.channel;
            let paid = record.paid(!self.is_paid(id));
            priced.price = priced.price_list.list.net_price(&priced.price, paid, channel);
        }
        Some(priced)
    }
}

impl Catalogue<'_> {
    /// Returns the add-on sections with their categories.
    #[inline]
    pub(crate) fn add_ons(self) -> Vec<PriceLocation> {
        let spot = |section: u16| match self.venue.sections.get(usize::from(section))? {
            SectionPlan::General { category, .. } => {
                Some(PriceLocation { category: *category, section: Some(section) })
            }
            SectionPlan::Seated { .. } => None,
        };
        self.calendar.policy.inventory().additions.iter().filter_map(|addition| spot(addition.section)).collect()
    }
}
