//! Computes an event's offer for one sales channel: the remaining tickets and their prices including fees.
//!
//! [`Offer::of`] copies a few counters from the sale. Prices are computed from that copy, with the code that
//! prices a hold.
//!
//! A [`Supply`] is a pool of equivalent places in one section and price category. An *all-in* price includes fees and
//! taxes. A *batch* is a number of tickets that goes on sale at a set time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::ids::ChannelId;
use onsale_core::orders::PriceList;
use onsale_core::price::{
    Basket, FeePer, Kind, List, Price, PriceLocation, PurchaseOptions, RuleStock, Scratch, ShortString, TicketChoice,
    TicketType, WHOLE_PPM,
};
use onsale_core::rejection::Phase;
use onsale_core::seating::Supply;
use onsale_domain::Sale;
use onsale_proto::channel::v1 as pb;

pub struct Offer {
    /// The tickets that are available now, without add-ons.
    pub tickets: u32,
    /// The tickets that will be released in later batches.
    pub later: u32,
    pub next_batch_ms: u64,
    channel: ChannelId,
    /// Sorted by category and section, and limited by the channel's batches.
    supply: Vec<Supply>,
    add_ons: Vec<PriceLocation>,
    prices: Option<Arc<PriceList>>,
    /// The sales counts on which the price rules depend, one for each rule.
    stock: Vec<RuleStock>,
    /// The lowest and highest fares of a train line, or (1, 1) for other events.
    fares: (u16, u16),
    /// The sections to which those fares apply, with or without seat numbers.
    legs: BTreeSet<u16>,
    /// The time at which the prices apply.
    at_ms: u64,
    closes_ms: u64,
    /// The present, or the opening of an announced sale.
    from_ms: u64,
    /// See `Basket::date_ms`.
    date_ms: u64,
    buyer: PurchaseOptions,
}

#[derive(Clone, Copy)]
struct SingleTicket<'a> {
    kind: &'a TicketType,
    place: &'a Supply,
    fare: u16,
}

/// Returns the later of the waiting room's and the sales window's openings, else the policy's, or 0 if unknown.
pub fn opens_at_ms(sale: &Sale) -> u64 {
    let room = sale.room().map(|room| room.plan().open_at_ms);
    room.max(sale.sale_opens_ms()).unwrap_or(sale.policy().opens_at_ms)
}

impl Offer {
    /// Copies a sale's offer. With `listed`, a long calendar of time slots is cut to those sections and the ones that
    /// `slots::outlook` adds.
    pub fn of(sale: &Sale, listed: Option<&[u16]>, channel: ChannelId, now_ms: u64) -> Offer {
        let phase = sale.phase_at(now_ms);
        // An announced sale is described as it will open, with its first batches.
        let now_ms = if phase == Phase::Announced { now_ms.max(opens_at_ms(sale)) } else { now_ms };
        let covered = listed.and_then(|listed| crate::slots::outlook(sale, listed, Some(channel), now_ms));
        let (mut supply, mut sections) = match &covered {
            Some(covered) => (sale.supply_of(covered), sale.availability_of(covered, channel, now_ms)),
            None => (sale.supply(), sale.availability(channel, None, now_ms)),
        };
        if sale.plan_version() > 0 {
            supply.retain(|place| place.available > 0 || !is_retired(sale, place));
        }
        let add_ons = Vec::from_iter(supply.iter().filter(|place| place.is_add_on).map(price_location));
        // Subtract the standing places that are kept for renewals, and apply the channel's limit in each section.
        let mut kept_for_renewals = 0;
        for place in &mut supply {
            let for_renewals = place.available.min(sale.kept_standing(place.section));
            place.available -= for_renewals;
            kept_for_renewals += for_renewals;
            if let Ok(at) = sections.binary_search_by_key(&place.section, |it| it.section) {
                place.available = place.available.min(sections[at].tickets);
            }
        }
        // Count the tickets without add-ons. If no section reports its own availability, use the sale's total.
        sections.retain(|it| add_ons.iter().all(|spot| spot.section != Some(it.section)));
        let tickets: u32 =
            if sections.is_empty() { sale.tickets_left(now_ms).0 } else { sections.iter().map(|it| it.tickets).sum() };
        let later = sections.iter().filter(|it| it.later > 0);
        let quota_left = sale.channel_limits(channel).quota_left;
        let train_line = sale.inventory().line.iter();
        let fares = train_line.clone().flat_map(|line| line.fares.iter().flatten().copied());
        let mut offer = Offer {
            tickets: tickets.saturating_sub(kept_for_renewals).min(quota_left),
            later: quota_left.min(later.clone().map(|it| it.later).sum()),
            next_batch_ms: later.map(|it| it.next_batch_ms).min().unwrap_or(0),
            channel,
            supply,
            add_ons,
            prices: sale.price_list().map(|(_, prices)| prices),
            stock: sale.rule_stock(),
            fares: (fares.clone().min().unwrap_or(1), fares.max().unwrap_or(1)),
            legs: train_line.flat_map(|line| line.coaches.iter().flatten().copied()).collect(),
            at_ms: match phase {
                Phase::Announced | Phase::Open | Phase::Paused => now_ms,
                // A finished event's summary must not change, or the archive would keep reloading it.
                Phase::Closed => sale.now_ms(),
            },
            closes_ms: sale.sale_closes_ms().unwrap_or(u64::MAX),
            from_ms: 0,
            date_ms: 0,
            buyer: PurchaseOptions::default(),
        };
        (offer.from_ms, offer.date_ms) = (offer.at_ms, sale.date_of(offer.at_ms));
        offer.for_member(ShortString::default())
    }

    /// Returns the offer as a member class sees it. The empty class is the public.
    #[must_use]
    pub fn for_member(mut self, class: ShortString) -> Offer {
        (self.buyer.member, self.at_ms) = (class, self.from_ms);
        // If no ticket type is on sale yet, show the prices for the time when the first one is.
        let first_type_ms = self.public_types().map(|(_, kind)| self.starts_ms(kind)).min();
        self.at_ms = self.at_ms.max(first_type_ms.unwrap_or(0));
        self
    }

    /// Returns when the first of the types goes on sale, if that is after the sale's opening and still to come.
    pub fn types_open_at_ms(&self) -> Option<u64> {
        (self.at_ms > self.from_ms).then_some(self.at_ms)
    }

    pub fn list(&self) -> Option<&List> {
        self.prices.as_ref().map(|prices| &prices.list)
    }

    fn starts_ms(&self, kind: &TicketType) -> u64 {
        self.list().map_or(0, |list| list.sale_starts_ms(kind, &self.buyer))
    }

    /// Returns the types that everybody in the channel can buy now or later.
    fn public_types(&self) -> impl Iterator<Item = (u16, &TicketType)> {
        let types = self.list().into_iter().flat_map(|list| (0..=u16::MAX).zip(&list.types));
        // The type must need no promo code or other membership, and must not have ended. An `until_ms` of 0 means no end.
        types.filter(|(_, kind)| {
            kind.audience.has(self.channel, &self.buyer) && !(1..=self.at_ms).contains(&kind.until_ms)
        })
    }

    /// Returns the types that are on sale to everybody in the channel, with their positions in the list.
    pub fn types(&self) -> impl Iterator<Item = (u16, &TicketType)> {
        // A member's own types come first.
        [false, true].into_iter().flat_map(move |is_public| {
            self.public_types().filter(move |(_, kind)| {
                self.starts_ms(kind) <= self.at_ms && kind.audience.members.is_empty() == is_public
            })
        })
    }

    fn by_category(&self) -> impl Iterator<Item = &[Supply]> {
        self.supply.chunk_by(|a, b| a.category == b.category)
    }

    /// Returns the categories that are used by add-ons, and by no other standing section.
    pub(crate) fn add_on_categories(&self) -> Vec<u16> {
        let of_add_ons = self.by_category().filter(|places| {
            places.iter().all(|it| it.is_add_on || it.is_seated) && places.iter().any(|it| it.is_add_on)
        });
        of_add_ons.map(|places| places[0].category).collect()
    }

    /// Returns the lowest and the highest multiple of the list price that a place costs.
    fn fares_of(&self, place: &Supply) -> (u16, u16) {
        if self.legs.contains(&place.section) { self.fares } else { (1, 1) }
    }

    /// Works like `fares_of` for all places of a category.
    pub(crate) fn fares_in(&self, category: u16) -> (u16, u16) {
        if self.legs.is_empty() {
            return (1, 1);
        }
        let fares = self.supply.iter().filter(|place| place.category == category).map(|place| self.fares_of(place));
        fares
            .reduce(|(low, high), (next_low, next_high)| (low.min(next_low), high.max(next_high)))
            .unwrap_or(self.fares)
    }

    /// Returns the lowest all-in price of a category's first type, and the highest of any type.
    pub fn range(&self) -> Option<(i64, i64)> {
        // Prefer available ordinary places, then any available ones, and use all if the event is sold out.
        self.range_of(|place| place.available > 0 && !place.is_accessible)
            .or_else(|| self.range_of(|place| place.available > 0))
            .or_else(|| self.range_of(|_| true))
    }

    fn range_of(&self, include: fn(&Supply) -> bool) -> Option<(i64, i64)> {
        let list = self.list()?;
        let categories =
            self.by_category().filter(|places| places.iter().any(|place| !place.is_add_on && include(place)));
        let ranges = categories.filter_map(|places| {
            let listed = |at: u16| list.list_price(places[0].category, at);
            let (_, first) = self.types().find(|(at, _)| listed(*at).is_some())?;
            let (_, priciest) = self.types().max_by_key(|(at, _)| listed(*at))?;
            let (first, priciest) = (self.all_in_price(places, first)?, self.all_in_price(places, priciest)?);
            // `total` is the price in the category's cheapest place, and `total_most` in its most expensive one.
            Some((first.total, first.total_most.max(priciest.total_most)))
        });
        ranges.reduce(|(low, high), (next_low, next_high)| (low.min(next_low), high.max(next_high)))
    }

    /// Returns every category by its index, without names and colours.
    pub fn categories(&self) -> Vec<pb::CategoryOffer> {
        let mut categories = Vec::new();
        for places in self.by_category() {
            let add_on = places.iter().all(|place| place.is_add_on);
            let limit = if add_on { u32::MAX } else { self.tickets };
            let accessible = places.iter().filter(|place| place.is_accessible);
            // Pad the list for categories without places, so that each position equals its category's index.
            categories.resize_with(places[0].category.into(), pb::CategoryOffer::default);
            categories.push(pb::CategoryOffer {
                tickets: limit.min(places.iter().map(|place| place.available).sum()),
                accessible_tickets: limit.min(accessible.clone().map(|place| place.available).sum()),
                ordinary_seats: places
                    .iter()
                    .filter(|place| place.is_seated && !place.is_accessible)
                    .map(|place| place.available)
                    .reduce(u32::saturating_add)
                    .map(|seats| seats.min(limit)),
                sections: places
                    .chunk_by(|a, b| a.section == b.section)
                    .map(|pools| pb::CategorySection {
                        section: pools[0].section.into(),
                        has_seats: pools[0].is_seated,
                        tickets: limit.min(pools.iter().map(|pool| pool.available).sum()),
                    })
                    .collect(),
                has_accessible: accessible.count() > 0,
                has_seats: places.iter().any(|place| place.is_seated),
                add_on,
                prices: self.types().filter_map(|(_, kind)| self.all_in_price(places, kind)).collect(),
                ..pb::CategoryOffer::default()
            });
        }
        categories
    }

    /// Prices one ticket of a type in the places of one category.
    fn all_in_price(&self, places: &[Supply], kind: &TicketType) -> Option<pb::AllInPrice> {
        let list = self.list()?;
        // Sections that match the same price rules cost the same, so totals are cached by a bit mask of those rules.
        let mut cache = BTreeMap::new();
        let mut totals = Vec::with_capacity(places.len());
        for place in places {
            let rules = list.terms.rules().iter().fold(0_u64, |rules, rule| {
                (rules << 1) | u64::from(rule.sections.binary_search(&place.section).is_ok())
            });
            let (fare, _) = self.fares_of(place);
            let single = SingleTicket { kind, place, fare };
            let total = cache
                .entry((rules, place.is_add_on, fare))
                .or_insert_with(|| self.total(single, self.at_ms, &self.stock));
            totals.push((single, (*total)?));
        }
        // Sections are listed only if their prices differ.
        let mut sections = Vec::new();
        if totals.windows(2).any(|pair| pair[0].1 != pair[1].1) {
            sections.extend(
                totals
                    .iter()
                    .map(|(single, total)| pb::SectionTotal { section: single.place.section.into(), total: *total }),
            );
            sections.dedup();
        }
        // The range from `total` to `total_most` ignores sold-out places, unless all are sold out.
        if places.iter().any(|place| place.available > 0) {
            totals.retain(|(single, _)| single.place.available > 0);
        }
        let (cheapest, total) = *totals.iter().min_by_key(|(_, total)| *total)?;
        let (mut priciest, mut total_most) = *totals.iter().max_by_key(|(_, total)| *total)?;
        // The totals above use a train line's lowest fare, but the upper bound needs its highest.
        let (_, fare_max) = self.fares_of(priciest.place);
        if priciest.fare != fare_max {
            priciest.fare = fare_max;
            total_most = self.total(priciest, self.at_ms, &self.stock)?;
        }
        let price = self.price(cheapest, self.at_ms, &self.stock)?;
        let (fees, order_fees) = self.fees(list, &price);
        // For an add-on, these are the fees per order, which its main ticket pays. Otherwise it is 0.
        let paid_elsewhere = price.total - total;
        Some(pb::AllInPrice {
            ticket_type: kind.id.clone(),
            total,
            total_most,
            fees: fees - paid_elsewhere,
            order_fees: order_fees - paid_elsewhere,
            sections,
            tier: self.tier(list, cheapest, &price, total),
        })
    }

    fn price(&self, single: SingleTicket<'_>, now_ms: u64, stock: &[RuleStock]) -> Option<Price> {
        let kind = ShortString::new(&single.kind.id)?;
        let options = PurchaseOptions {
            tickets: vec![TicketChoice { kind, count: 1 }],
            member: self.buyer.member,
            ..PurchaseOptions::default()
        };
        let basket = Basket {
            now_ms,
            date_ms: self.date_ms,
            channel: self.channel,
            options: &options,
            spots: &[price_location(single.place)],
            fares: &[single.fare],
            add_ons: &self.add_ons,
            stock,
        };
        self.list()?.price(&basket, &mut Scratch::default(), |_| {}).ok()
    }

    /// An add-on's total leaves out the fees per order, which the ticket beside it already includes.
    fn total(&self, single: SingleTicket<'_>, now_ms: u64, stock: &[RuleStock]) -> Option<i64> {
        let price = self.price(single, now_ms, stock)?;
        if !single.place.is_add_on {
            return Some(price.total);
        }
        let (_, order_fees) = self.fees(self.list()?, &price);
        Some(price.total - order_fees)
    }

    /// Returns all fees of a price, and their fixed part per order, both with tax.
    fn fees(&self, list: &List, price: &Price) -> (i64, i64) {
        let lines = list.fee_lines(&price.tickets, self.channel);
        lines.fold((0, 0), |(all, per_order), line| {
            let rate = if list.taxes.included { 0 } else { line.fee.tax_ppm };
            let whole = i128::from(WHOLE_PPM);
            // Add the tax, in parts per million, rounding half up: 150 at 190,000 ppm (19%) becomes 150 + 29.
            let gross = |net: i64| net + ((i128::from(net) * i128::from(rate) + whole / 2) / whole) as i64;
            let fixed = if line.fee.per == FeePer::Order { line.fee.amount } else { 0 };
            (all + gross(line.amount), per_order + gross(fixed))
        })
    }

    /// Returns the first of the ticket's discounts to end, if its price rises then.
    fn tier(&self, list: &List, single: SingleTicket<'_>, price: &Price, total: i64) -> Option<pb::PriceTier> {
        let tiers = price.discounts.iter().filter_map(|discount| {
            let at = usize::from(discount.rule);
            let rule = list.terms.rules().get(at)?;
            // A discount that outlasts the sale counts as having no end time, which is written as 0.
            let until_ms = if rule.until_ms < self.closes_ms { rule.until_ms } else { 0 };
            // Price the ticket as if the discount had ended, by reaching either its sales limit or its end time.
            let (tickets, next_total) = match rule.kind {
                Kind::First { until_sold, .. } => {
                    let mut stock = self.stock.clone();
                    let sold = std::mem::replace(&mut stock.get_mut(at)?.sold, until_sold);
                    let next_total = self.total(single, self.at_ms, &stock)?;
                    (until_sold.saturating_sub(sold), next_total)
                }
                _ if until_ms > 0 => (0, self.total(single, until_ms, &self.stock)?),
                _ => return None,
            };
            (next_total > total).then(|| pb::PriceTier {
                name: list.limits[at].id.clone(),
                until_ms,
                tickets,
                next_total,
            })
        });
        // Discounts that are limited by quantity come first, then the earliest end.
        tiers.min_by_key(|tier| (tier.tickets == 0, tier.until_ms, tier.tickets))
    }
}

/// Returns whether a section's places in a category are all retired. They would otherwise look sold out.
fn is_retired(sale: &Sale, place: &Supply) -> bool {
    let section = place.section;
    let plan = sale.venue().sections.get(usize::from(section));
    let Some(onsale_core::venue::SectionPlan::Seated { rows, .. }) = plan else {
        return sale.section_status(section) == onsale_domain::event::sections::SectionStatus::Retired;
    };
    let seats = (0..).zip(rows.iter().flat_map(|row| &row.seats));
    let mut own = seats.filter(|(_, it)| it.category == place.category);
    own.all(|(seat, _)| sale.is_retired(onsale_core::ids::SeatRef { section, seat }))
}

fn price_location(place: &Supply) -> PriceLocation {
    PriceLocation { category: place.category, section: Some(place.section) }
}
