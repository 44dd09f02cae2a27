//! What the new order of an exchange or a resale inherits from log level 3 on: discounts and refund terms.

use crate::after_sale::Lineage;
use crate::command::service::at_most;
use crate::ids::{ChannelId, OrderId};
use crate::outcome::SeatRuns;
use crate::price::{Located, Price, TICKETS_MAX, sum};
use crate::rejection::Rejection;
use crate::sale::{Leaving, Rest, Sale};

/// The most orders that share the discounts of one purchase.
const RELATIVES_MAX: usize = 1_000;

impl Sale {
    /// Prices the new tickets of an exchange, and limits what the old ones bring. `own` is the price of the new places
    /// alone. The buyer gets that or the old discounts, whichever costs less, but never both.
    pub(super) fn price_exchange(
        &self,
        old: Leaving,
        (places, own): (&SeatRuns, Option<Price>),
        channel: ChannelId,
        at_ms: u64,
    ) -> Result<(Leaving, Option<Price>), Rejection> {
        let price = match own {
            Some(price) if self.level >= 3 => price,
            _ => return Ok((old, own)),
        };
        let sections = self
            .places_of(&self.seating.heads(places))
            .map(|place| place.section)
            .collect();
        let own = Located { price, sections };
        let named: Vec<u16> = old
            .tickets
            .iter()
            .map(|ticket| ticket.number.place)
            .collect();
        let mut intact =
            self.check_exchange(old.order.id, &named, old.order.partner, at_ms, Rest::AsItIs)?;
        intact.tickets.clone_from(&old.tickets);
        let cost = |old: &Leaving, price: &Price| price.total.saturating_sub(old.refund());
        let (mut old, price) = match self.carry_discounts(&mut intact, &own, channel) {
            Some(carried) if cost(&intact, &carried) <= cost(&old, &own.price) => (intact, carried),
            _ => (old, own.price),
        };
        self.limit_to_tiers(&mut old, &price, at_ms);
        Ok((old, Some(price)))
    }

    /// Returns the leaving tickets' part of their order's price, with an origin if the order has discounts to share.
    pub(super) fn price_of_leaving(&self, old: &Leaving) -> Option<Price> {
        let priced = self.listed_price_of_order(old.order.id)?;
        let mut price = priced.by.list.price_kept(
            &priced.price,
            &self.leaving_sections(old),
            old.order.channel,
        );
        price.origin = match priced.price.origin {
            0 if !priced.price.off.is_empty() => {
                old.tickets.first()?.number.order.saturating_add(1)
            }
            origin => origin,
        };
        Some(price)
    }

    /// Returns for each ticket of the order its section if it leaves, and `None` if it stays.
    fn leaving_sections(&self, old: &Leaving) -> Vec<Option<u16>> {
        let all = self.tickets(old.order.id).unwrap_or_default().into_iter();
        all.map(|ticket| {
            old.prices
                .get(&ticket.number.place)
                .map(|_| ticket.place.section)
        })
        .collect()
    }

    fn carry_discounts(
        &self,
        old: &mut Leaving,
        new: &Located,
        channel: ChannelId,
    ) -> Option<Price> {
        let order = old.order.id;
        let given = self
            .price_of_leaving(old)
            .filter(|price| price.origin > 0)?;
        let (priced, newer) = (
            self.listed_price_of_order(order)?,
            self.price_list_of(new.price.version)?,
        );
        let mut price = priced.by.list.carry(&given, new, &newer.list)?;
        let mut before = self.shared_tickets(order, true);
        if priced.price.origin == 0 {
            before.join(&priced.price, &self.sections_of(order));
        }
        let mut after = self.remaining_tickets(old);
        after.join(&price, &new.sections);
        at_most(after.sections.len(), TICKETS_MAX).ok()?;
        // Tickets of another type or section may break up a bundle or a group.
        let mut lost = self
            .unearned(order, after)
            .less(self.unearned(order, before).gross());
        lost.take_from(&mut price, &priced.by.list, channel);
        self.withhold(old, &lost);
        Some(price)
    }

    /// Refunds what the new tickets do not use up only as far as a return would.
    fn limit_to_tiers(&self, old: &mut Leaving, price: &Price, at_ms: u64) {
        let order = old.order.id;
        let returns = self
            .after_sale
            .policy_at(self.terms_number(order))
            .returns
            .as_ref();
        let returns = returns.filter(|_| !self.is_excused(order, at_ms));
        let Some((returns, known)) = returns.zip(self.price_list_of(price.version)) else {
            return;
        };
        let new_fees = price
            .total
            .saturating_sub(known.list.gross(&known.list.taxed(price)));
        let credited_fees = old.for_fees.min(new_fees).max(0);
        let credit = old
            .for_tickets
            .min(price.total.saturating_sub(credited_fees));
        let refund = self.refund_by_tiers(
            old,
            old.for_tickets.saturating_sub(credit),
            &returns.ladder,
            at_ms,
        );
        if !returns.with_fees || refund.is_err() {
            old.for_fees = credited_fees;
        }
        old.for_tickets = credit.saturating_add(self.chargeable(order, refund.unwrap_or(0)));
    }

    pub(super) fn check_relatives(&self, old: OrderId) -> Result<(), Rejection> {
        let first = self.lineage(self.first_order(old));
        at_most(
            first.map_or(0, |first| first.relatives.len()),
            RELATIVES_MAX,
        )
    }

    /// Returns the lineage of the order that takes over from `old` in these places.
    pub(super) fn lineage_after(
        &self,
        old: &Leaving,
        places: &SeatRuns,
        at_ms: u64,
    ) -> Option<Lineage> {
        if self.level < 3 {
            return None;
        }
        let heads = self.seating.heads(places);
        let mut had: Vec<u64> = old
            .tickets
            .iter()
            .map(|ticket| self.ticket_starts_ms(ticket))
            .collect();
        let mut has: Vec<u64> = self
            .places_of(&heads)
            .map(|place| self.section_starts_ms(place.section))
            .collect();
        had.sort_unstable();
        has.sort_unstable();
        had.resize(has.len(), had.last().copied().unwrap_or(0));
        let delayed = had.into_iter().zip(has).find(|(had, has)| had < has);
        let inherited = self
            .lineage(old.order.id)
            .and_then(|lineage| lineage.notice_ms);
        Some(Lineage {
            first: Some(self.first_order(old.order.id)),
            notice_ms: delayed
                .map(|(had, _)| had.saturating_sub(at_ms))
                .into_iter()
                .chain(inherited)
                .min(),
            ..Lineage::default()
        })
    }

    /// Gives a resold ticket its discounts, so that they stay used, and returns its order's lineage.
    pub(super) fn inherit_in_resale(
        &self,
        old: &Leaving,
        places: &SeatRuns,
        price: &mut Price,
    ) -> Option<Lineage> {
        let (mut lineage, given) = (
            self.lineage_after(old, places, self.now_ms)?,
            self.price_of_leaving(old)?,
        );
        let value = |price: &Price| sum(price.tickets.iter().map(|paid| paid.price));
        let before = self
            .lineage(old.order.id)
            .map_or(0, |lineage| lineage.markdown);
        lineage.markdown = value(&given)
            .saturating_sub(value(price))
            .saturating_add(before);
        price.codes = given.codes.resold();
        (price.at_ms, price.open, price.origin, price.off) =
            (given.at_ms, given.open, given.origin, given.off);
        Some(lineage)
    }

    /// Lets a new order share the discounts of `old`. Call it before the old tickets leave.
    pub(super) fn share_discounts(&mut self, old: &Leaving, order: OrderId, price: &Price) {
        if price.origin == 0 {
            return;
        }
        let (id, first) = (old.order.id, self.first_order(old.order.id));
        // What was posted can no longer be derived from the price after this.
        self.put_money(id, self.money_of(id));
        let (leaving, buyer) = (
            self.leaving_sections(old),
            self.seating.buyer(old.order.partner, old.order.buyer),
        );
        if let Some(prices) = self.orders.prices_mut() {
            prices.share(id, &leaving, price, buyer);
        }
        let mut relatives = self
            .lineage(first)
            .map_or_else(Vec::new, |first| first.relatives.clone());
        relatives.retain(|other| self.is_paid(*other) || self.withheld(*other) > 0);
        relatives.push(order);
        self.change_lineage(first, |first| first.relatives = relatives);
    }
}
