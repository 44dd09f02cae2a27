//! What can be read of prices: the lists, what holds and orders cost, and what tickets would cost now.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::features::Feature;
use crate::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId};
use crate::orders::{PriceList, Wanted};
use crate::outcome::SeatRuns;
use crate::price::{Basket, List, Price, PurchaseOptions, Scratch, Spot, Step, Unpriced};
use crate::rejection::Rejection;
use crate::sale::{HoldNow, Sale, Way};
use crate::venue::SectionPlan;

/// What tickets cost, and the list that says why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Priced {
    pub price: Arc<Price>,
    pub by: Arc<PriceList>,
}

/// Tickets whose price somebody wants to know.
#[derive(Clone, Copy, Debug)]
pub struct Enquiry<'a> {
    /// Unix milliseconds; log time where that is later.
    pub now_ms: u64,
    pub partner: PartnerId,
    pub channel: ChannelId,
    /// Counts for discounts that one buyer may have so many times; 0: nobody in particular.
    pub buyer: BuyerId,
    pub wishes: &'a PurchaseOptions,
    /// In the sequence in which they are asked for.
    pub spots: &'a [Spot],
}

impl Sale {
    /// The number of the price list by which is sold, from 1 on, and the list; `None`: the sale has no prices.
    pub fn price_list(&self) -> Option<(u32, Arc<PriceList>)> {
        let version = self.orders.prices()?.version();
        Some((version, self.price_list_of(version)?))
    }

    /// The price list with this number.
    pub fn price_list_of(&self, version: u32) -> Option<Arc<PriceList>> {
        let list = self.orders.prices()?.list(version)?;
        (!list.is_forgotten()).then(|| Arc::clone(list))
    }

    /// What a hold costs. It keeps its price as long as it lives, whatever the list says since.
    pub fn price_of_hold(&self, id: HoldId) -> Option<Priced> {
        self.priced(self.orders.prices()?.of_hold(id)?)
    }

    /// What a partner is told that a hold of these places costs, also when it has become an order since; `None`: it is
    /// another hold by now.
    pub fn price_told(&self, id: HoldId, partner: PartnerId, places: &SeatRuns) -> Option<Priced> {
        let is_meant = |of: PartnerId, seats: &SeatRuns| of == partner && seats == places;
        self.orders.prices()?;
        match self.hold_now(id) {
            HoldNow::Held(hold) if is_meant(hold.partner, &hold.seats) => self.price_of_hold(id),
            HoldNow::Ordered(order) if is_meant(order.partner, &order.seats) => {
                self.price_of_order(order.id)
            }
            _ => None,
        }
    }

    /// Returns the price of an order's tickets. From log level 3 on it is at most the money that pays for them.
    pub fn price_of_order(&self, id: OrderId) -> Option<Priced> {
        let mut priced = self.listed_price_of_order(id)?;
        if let Some(case) = self.case(id).filter(|_| self.has(Feature::NetOrderPrices)) {
            let channel = self.seating.sold(self.orders.bill(id)?.sold)?.channel;
            priced.price =
                priced
                    .by
                    .list
                    .net_price(&priced.price, case.paid(!self.is_paid(id)), channel);
        }
        Some(priced)
    }

    /// Returns what the price list and its rules ask for an order's tickets, whatever was paid.
    pub(crate) fn listed_price_of_order(&self, id: OrderId) -> Option<Priced> {
        self.priced(self.orders.price_of(id)?)
    }

    /// Returns the add-on sections with their categories.
    #[inline]
    pub(crate) fn add_ons(&self) -> Vec<Spot> {
        let spot = |section: u16| match self.venue.sections.get(usize::from(section))? {
            SectionPlan::General { category, .. } => Some(Spot {
                category: *category,
                section: Some(section),
            }),
            SectionPlan::Seated { .. } => None,
        };
        let additions = self.inventory().additions.iter();
        additions
            .filter_map(|addition| spot(addition.section))
            .collect()
    }

    /// Gives a section to tickets that have none, if a hold would cost the same in all of their category's sections.
    fn locate(&self, list: &List, spots: &[Spot], add_ons: &[Spot], now_ms: u64) -> Vec<Spot> {
        let unknown = spots.iter().filter(|spot| spot.section.is_none());
        let mut sections: BTreeMap<u16, Vec<u16>> =
            unknown.map(|spot| (spot.category, Vec::new())).collect();
        if sections.is_empty() || !self.has(Feature::QuotesFindSections) {
            return spots.to_vec();
        }
        for (at, section) in (0..=u16::MAX).zip(&self.venue.sections) {
            let mut last = None;
            let mut add = |category| {
                if last.replace(category) != Some(category)
                    && let Some(known) = sections
                        .get_mut(&category)
                        .filter(|known| known.last() != Some(&at))
                {
                    known.push(at);
                }
            };
            match section {
                SectionPlan::General { category, .. } => add(*category),
                // On a line, the trip decides the sections.
                SectionPlan::Seated { .. } if self.inventory().line.is_some() => {}
                SectionPlan::Seated { rows, .. } => rows
                    .iter()
                    .flat_map(|row| &row.seats)
                    .for_each(|seat| add(seat.category)),
            }
        }
        let is_on_sale = |at: &u16| {
            let ticket = self.bearers([Some(*at)].into_iter(), None);
            // The ticket has no type yet, which an entry rule may need.
            matches!(
                self.check_on_sale(Way::Quote, ticket, now_ms),
                Ok(()) | Err(Rejection::NoEntry)
            )
        };
        let traits = |at: u16| {
            let lists = list.terms.rules().iter().flat_map(|rule| {
                let follows = rule
                    .add_on_slots
                    .iter()
                    .flat_map(|follows| [&follows.untimed, &follows.slots]);
                follows.chain([&rule.sections])
            });
            let is_add_on = add_ons.iter().any(|spot| spot.section == Some(at));
            lists
                .map(move |sections| sections.binary_search(&at).is_ok())
                .chain([is_add_on])
        };
        let typical = |all: Vec<u16>| {
            let mut on_sale = all.iter().copied().filter(is_on_sale);
            let Some(last) = on_sale.next_back() else {
                return all.last().copied();
            };
            on_sale
                .all(|at| traits(at).eq(traits(last)))
                .then_some(last)
        };
        let typical: BTreeMap<_, _> = sections
            .into_iter()
            .map(|(category, all)| (category, typical(all)))
            .collect();
        let locate = |spot: &Spot| Spot {
            section: spot.section.or_else(|| *typical.get(&spot.category)?),
            ..*spot
        };
        spots.iter().map(locate).collect()
    }

    /// Prices a basket as if `list` were in force: with the sale's add-ons, promo codes and what its rules have given away.
    pub fn preview(
        &self,
        list: &List,
        basket: &Basket<'_>,
        tell: impl FnMut(Step),
    ) -> Result<Price, Unpriced> {
        let add_ons = &self.add_ons();
        let spots = &self.locate(list, basket.spots, add_ons, basket.now_ms);
        let basket = Basket {
            spots,
            add_ons,
            ..*basket
        };
        match self.orders.prices() {
            Some(prices) => prices.preview(list, &basket, tell),
            None => list.price(&basket, &mut Scratch::default(), tell),
        }
    }

    fn priced(&self, price: &Arc<Price>) -> Option<Priced> {
        Some(Priced {
            price: Arc::clone(price),
            by: self.price_list_of(price.version)?,
        })
    }

    /// Works out what tickets would cost, and tells every step. Promises nothing: the price is decided with the hold.
    pub fn quote(
        &self,
        enquiry: &Enquiry<'_>,
        tell: impl FnMut(Step),
    ) -> Result<Priced, Rejection> {
        let Enquiry {
            now_ms,
            partner,
            channel,
            buyer,
            wishes,
            spots,
        } = *enquiry;
        let prices = self.orders.prices().ok_or(Rejection::NoPrices)?;
        let (categories, sections) = (self.venue.categories(), self.venue.sections.len());
        let is_there = |spot: &Spot| {
            let section = spot.section.map_or(0, usize::from);
            usize::from(spot.category) < categories && section < sections
        };
        if !spots.iter().all(is_there) {
            return Err(Rejection::NoSuchSeats);
        }
        let add_ons = self.add_ons();
        let known = prices.list(prices.version()).ok_or(Rejection::NoPrices)?;
        let asked = spots;
        let spots = &self.locate(&known.list, spots, &add_ons, self.now_ms.max(now_ms));
        let fares = self.fares(spots, self.trip(wishes)?);
        let wanted = Wanted {
            now_ms: self.now_ms.max(now_ms),
            channel,
            buyer: self.seating.buyer(partner, buyer),
            wishes,
            spots,
            fares: &fares,
            add_ons: &add_ons,
        };
        let price = prices.quote(&wanted, tell)?;
        let check = |spots: &[Spot]| {
            let tickets = self.bearers(spots.iter().map(|spot| spot.section), Some(&price));
            self.check_on_sale(Way::Quote, tickets, wanted.now_ms)
        };
        match check(spots) {
            // A hold would skip the section that was assumed.
            Err(Rejection::NoEntry) => check(asked)?,
            checked => checked?,
        }
        let price = Arc::new(price);
        self.priced(&price).ok_or(Rejection::NoPrices)
    }
}
