//! What the new order of an exchange or a resale inherits from log level 3 on: discounts and refund terms.

use core::cmp::Reverse;

use crate::after_sale::Lineage;
use crate::command::service::at_most;
use crate::features::Feature;
use crate::hold::Hold;
use crate::ids::OrderId;
use crate::price::{Located, Price, sum, times};
use crate::rejection::Rejection;
use crate::sale::{Leaving, Priced, Sale};

/// The most orders that share the discounts of one purchase.
const RELATIVES_MAX: usize = 1_000;

impl Sale {
    /// Returns what the leaving tickets cost as an order of their own, before any resale below face value. The price has
    /// an origin if the order has discounts to share.
    pub(super) fn price_of_leaving(&self, old: &Leaving) -> Option<Located> {
        let priced = self.listed_price_of_order(old.order.id)?;
        let (list, channel, leaving) = (
            &priced.by.list,
            old.order.channel,
            self.leaving_sections(old),
        );
        let mut price = list.price_kept(&priced.price, &leaving, channel);
        price.origin = match priced.price.origin {
            0 if !priced.price.off.is_empty() => {
                old.tickets.first()?.number.order.saturating_add(1)
            }
            origin => origin,
        };
        let mut staying_fees = old
            .rest
            .iter()
            .flat_map(|rest| list.fee_lines(&rest.tickets, channel));
        let has_order_fee = staying_fees.any(|line| line.ticket.is_none());
        let has_no_fees = list.waives_fees(&priced.price, channel);
        let markdown = self.markdown(old, &priced).unwrap_or(0);
        for paid in &mut price.tickets {
            paid.price = paid.price.saturating_add(markdown);
            paid.marks.is_underpaid |= markdown > 0;
            paid.marks.waives_fees |= has_no_fees;
            paid.marks.waives_order_fee |= has_order_fee;
        }
        list.add_up(&mut price, channel);
        let sections = leaving.into_iter().flatten().collect();
        Some(Located { price, sections })
    }

    /// Returns `Lineage::markdown`. A resale at log level 2 recorded neither that nor its discounts.
    fn markdown(&self, old: &Leaving, priced: &Priced) -> Option<i64> {
        if let Some(lineage) = self.lineage(old.order.id).filter(|it| it.first.is_some()) {
            return Some(lineage.markdown);
        }
        let ([ticket], [paid], []) = (&*old.tickets, &*priced.price.tickets, &*priced.price.off)
        else {
            return None;
        };
        let listed = priced
            .by
            .list
            .listed(self.category(ticket.place), paid.kind)?;
        let fare = self
            .seating
            .fare(ticket.place.section, self.seating.trip_of(&old.order.seats));
        Some(times(listed, fare).saturating_sub(paid.price).max(0))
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

    pub(super) fn check_relatives(&self, old: OrderId) -> Result<(), Rejection> {
        let first = self.lineage(self.first_order(old));
        at_most(
            first.map_or(0, |first| first.relatives.len()),
            RELATIVES_MAX,
        )
    }

    /// Returns the lineage of the order that takes over from `old` in these sections. `place_notices` completes it.
    pub(super) fn lineage_after(
        &self,
        old: &Leaving,
        (sections, price): (&[u16], Option<&Price>),
        at_ms: u64,
    ) -> Option<Lineage> {
        let has_own_discounts =
            price.is_some_and(|price| price.origin == 0 && !price.off.is_empty());
        self.has(Feature::ExchangesKeepTerms).then(|| Lineage {
            first: Some(self.first_order(old.order.id)),
            notices_ms: self.notices_after(old, (sections, price), at_ms),
            is_second_hand: self.is_second_hand(old.order.id) && !has_own_discounts,
            ..Lineage::default()
        })
    }

    /// Returns the notices of the new tickets by index. Ended tiers follow the money: tickets are paired by price, and
    /// one that got dearer also inherits from those that got cheaper.
    fn notices_after(
        &self,
        old: &Leaving,
        (sections, price): (&[u16], Option<&Price>),
        at_ms: u64,
    ) -> Vec<(u16, u64)> {
        let mut had = Vec::from_iter(old.tickets.iter().map(|ticket| {
            let price = old.prices.get(&ticket.number.place).copied().unwrap_or(0);
            (price, self.ticket_starts_ms(ticket), self.notice_ms(ticket))
        }));
        let mut has = Vec::from_iter((0..=u16::MAX).zip(sections).map(|(at, section)| {
            let paid = price.and_then(|price| price.tickets.get(usize::from(at)));
            (
                paid.map_or(0, |paid| paid.price),
                self.section_starts_ms(*section),
                at,
            )
        }));
        had.sort_by_key(|(price, starts_ms, _)| (Reverse(*price), *starts_ms));
        has.sort_by_key(|(price, starts_ms, _)| (Reverse(*price), *starts_ms));
        had.resize(has.len(), (0, u64::MAX, None));
        let pairs = had.into_iter().zip(has);
        let cheaper = pairs.clone().filter(|((was, ..), (is, ..))| is < was);
        let earliest_ms = cheaper
            .clone()
            .map(|((_, starts_ms, _), _)| starts_ms)
            .min();
        let shortest_ms = cheaper.filter_map(|((.., notice_ms), _)| notice_ms).min();
        let mut notices = Vec::from_iter(pairs.filter_map(
            |((was, from_ms, notice_ms), (is, to_ms, at))| {
                let starts = [Some(from_ms), earliest_ms.filter(|_| is > was)];
                let delayed = starts
                    .into_iter()
                    .flatten()
                    .filter(|from_ms| *from_ms < to_ms);
                let notices = delayed.map(|from_ms| from_ms.saturating_sub(at_ms));
                Some((
                    at,
                    notices
                        .chain(notice_ms)
                        .chain(shortest_ms.filter(|_| is > was))
                        .min()?,
                ))
            },
        ));
        notices.sort_unstable();
        notices
    }

    /// Replaces the indices of notices by places, which tickets have only once their order exists.
    pub(super) fn place_notices(&self, order: OrderId, lineage: &mut Lineage) {
        let tickets = self.tickets(order).unwrap_or_default();
        for (at, _) in &mut lineage.notices_ms {
            *at = tickets
                .get(usize::from(*at))
                .map_or(*at, |ticket| ticket.number.place);
        }
    }

    /// Gives a resold ticket its discounts, so that they stay used, and returns its order's lineage.
    pub(super) fn inherit_in_resale(
        &self,
        old: &Leaving,
        buyer: &Hold,
        price: &mut Price,
    ) -> Option<Lineage> {
        let Located {
            price: given,
            sections,
        } = self.price_of_leaving(old)?;
        let mut lineage = self.lineage_after(old, (&sections, None), self.now_ms)?;
        let value = |price: &Price| sum(price.tickets.iter().map(|paid| paid.price));
        lineage.markdown = value(&given).saturating_sub(value(price));
        let person = self.seating.buyer(buyer.partner, buyer.buyer).person();
        let origin = given
            .origin
            .checked_sub(1)
            .and_then(|number| self.order(self.nth_order(number)?));
        lineage.is_second_hand = person.is_none()
            || origin.is_none_or(|first| {
                self.seating.buyer(first.partner, first.buyer).person() != person
            });
        for paid in &mut price.tickets {
            paid.marks.waives_fees = true;
        }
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
        let sold = self.orders.bill(id).map(|bill| bill.sold);
        if let Some((prices, sold)) = self.orders.prices_mut().zip(sold) {
            prices.share(sold, &leaving, price, buyer);
        }
        let mut relatives = self
            .lineage(first)
            .map_or_else(Vec::new, |first| first.relatives.clone());
        relatives.retain(|other| self.is_paid(*other) || self.withheld(*other) > 0);
        if id != first && !relatives.contains(&id) {
            relatives.push(id);
        }
        relatives.push(order);
        self.change_lineage(first, |first| first.relatives = relatives);
    }
}
