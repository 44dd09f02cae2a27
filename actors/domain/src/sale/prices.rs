//! What can be read of prices: the lists, what holds and orders cost, and what tickets would cost now.

use std::sync::Arc;

use crate::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId};
use crate::orders::{PriceList, Wanted};
use crate::outcome::SeatRuns;
use crate::price::{Price, PurchaseOptions, Spot, Step};
use crate::rejection::Rejection;
use crate::sale::{HoldNow, Sale};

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

    pub fn price_of_order(&self, id: OrderId) -> Option<Priced> {
        self.priced(self.orders.prices()?.of_order(id)?)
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
        let fares = self.fares(spots, self.trip(wishes)?);
        let wanted = Wanted {
            now_ms: self.now_ms.max(now_ms),
            channel,
            buyer: self.seating.buyer(partner, buyer),
            wishes,
            spots,
            fares: &fares,
        };
        let price = prices.quote(&wanted, tell)?;
        let price = Arc::new(price);
        self.priced(&price).ok_or(Rejection::NoPrices)
    }
}
