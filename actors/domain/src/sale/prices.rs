//! What can be read of prices: the lists, what holds and orders cost, and what tickets would cost now.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId};
use crate::orders::{PriceList, Wanted};
use crate::outcome::SeatRuns;
use crate::price::{Price, PurchaseOptions, Spot, Step};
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
        if let Some(case) = self.case(id).filter(|_| self.level >= 3) {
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
        self.priced(self.orders.prices()?.of_order(id)?)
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

    /// Gives a section to tickets whose category has only add-ons, so that a quote counts them as a hold would.
    fn locate_add_ons(&self, spots: &[Spot], add_ons: &[Spot]) -> Vec<Spot> {
        if add_ons.is_empty() {
            return spots.to_vec();
        }
        let mut only: BTreeMap<u16, Spot> =
            add_ons.iter().map(|spot| (spot.category, *spot)).collect();
        for (at, section) in (0..=u16::MAX).zip(&self.venue.sections) {
            match section {
                _ if add_ons.iter().any(|spot| spot.section == Some(at)) => {}
                SectionPlan::General { category, .. } => _ = only.remove(category),
                SectionPlan::Seated { rows, .. } => {
                    for seat in rows.iter().flat_map(|row| &row.seats) {
                        only.remove(&seat.category);
                    }
                }
            }
        }
        let locate = |spot: &Spot| {
            let add_on = only.get(&spot.category).filter(|_| spot.section.is_none());
            *add_on.unwrap_or(spot)
        };
        spots.iter().map(locate).collect()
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
        let spots = &self.locate_add_ons(spots, &add_ons);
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
        let tickets = self.bearers(spots.iter().map(|spot| spot.section), Some(&price));
        self.check_on_sale(Way::Quote, tickets, wanted.now_ms)?;
        let price = Arc::new(price);
        self.priced(&price).ok_or(Rejection::NoPrices)
    }
}
