//! Passes discounts and refund terms on to the new order of an exchange or a resale.
//!
//! A ticket's *notice* is the time that was left before its old time slot when it moved to a later one. It caps the
//! refund tier, so that moving a ticket cannot revive a tier that has expired.

use core::cmp::Reverse;

use onsale_core::features::Feature;
use onsale_core::hold::Hold;
use onsale_core::ids::OrderId;
use onsale_core::price::{Price, PriceWithSections, apply_fare, sum};
use onsale_core::rejection::Rejection;

use crate::command::service::check_len;
use crate::event::PriceWithList;
use crate::orders::Lineage;
use crate::returns::removal::Removal;
use crate::sale::Sale;
use crate::sale::parts::{OrderBook, OrderTerms, TicketBook};

/// The most orders that share the discounts of one purchase.
const RELATIVES_MAX: usize = 1_000;

impl Sale {
    /// Prices the tickets that `old` takes back as a separate order, before any resale below face value. If there are
    /// discounts, `origin` identifies the purchase that earned them, so that later orders can share them.
    pub(crate) fn price_of_returned(&self, old: &Removal) -> Option<PriceWithSections> {
        let priced = self.listed_price_of_order(old.order.id)?;
        let (list, channel) = (&priced.price_list.list, old.order.channel);
        let leaving = self.ticket_book().leaving_sections(old);
        let mut price = list.price_subset(&priced.price, &leaving, channel);
        // A discounted order that has no origin yet gets its own number, counted from 1.
        price.origin = match priced.price.origin {
            0 if !priced.price.discounts.is_empty() => old.tickets.first()?.number.order.saturating_add(1),
            origin => origin,
        };
        // The returned tickets owe no per-order fee if the remaining ones already pay it.
        let rest = old.remaining_price.iter();
        let mut remaining_fees = rest.flat_map(|rest| list.fee_lines(&rest.tickets, channel));
        let has_order_fee = remaining_fees.any(|line| line.ticket.is_none());
        let has_no_fees = list.waives_fees(&priced.price, channel);
        let markdown = self.order_terms().markdown(old, &priced).unwrap_or(0);
        for paid in &mut price.tickets {
            paid.price = paid.price.saturating_add(markdown);
            paid.marks.is_underpaid |= markdown > 0;
            paid.marks.waives_fees |= has_no_fees;
            paid.marks.waives_order_fee |= has_order_fee;
        }
        list.recompute_totals(&mut price, channel);
        Some(PriceWithSections { price, sections: leaving.into_iter().flatten().collect() })
    }

    /// Returns the link from the new order, with tickets in `sections`, to the original purchase.
    /// `resolve_notice_places` completes it.
    pub(super) fn lineage_after(
        &self,
        old: &Removal,
        sections: &[u16],
        price: Option<&Price>,
        at_ms: u64,
    ) -> Option<Lineage> {
        let has_own_discounts = price.is_some_and(|price| price.origin == 0 && !price.discounts.is_empty());
        self.has(Feature::ExchangesKeepTerms).then(|| Lineage {
            first: Some(self.order_book().first_order(old.order.id)),
            notices_ms: self.notices_after(old, sections, price, at_ms),
            is_second_hand: self.order_book().is_second_hand(old.order.id) && !has_own_discounts,
            ..Lineage::default()
        })
    }

    /// Returns the notice of each new ticket, by index. Expired tiers follow the money: old and new tickets are paired
    /// by price, and one that became more expensive also inherits from those that became cheaper.
    fn notices_after(&self, old: &Removal, sections: &[u16], price: Option<&Price>, at_ms: u64) -> Vec<(u16, u64)> {
        let mut old_tickets = Vec::from_iter(old.tickets.iter().map(|ticket| {
            let price = old.prices.get(&ticket.number.place).copied().unwrap_or(0);
            (price, self.ticket_starts_ms(ticket), self.order_book().notice_ms(ticket))
        }));
        let mut new_tickets = Vec::from_iter((0..=u16::MAX).zip(sections).map(|(index, section)| {
            let paid = price.and_then(|price| price.tickets.get(usize::from(index)));
            let price = paid.map_or(0, |paid| paid.price);
            let section = self.calendar().deadline_section(*section, sections.iter().copied());
            (price, self.section_starts_ms(section), index)
        }));
        // Pair the tickets from the most expensive down. Additional new tickets are paired with a free placeholder.
        old_tickets.sort_by_key(|(price, starts_ms, _)| (Reverse(*price), *starts_ms));
        new_tickets.sort_by_key(|(price, starts_ms, _)| (Reverse(*price), *starts_ms));
        old_tickets.resize(new_tickets.len(), (0, u64::MAX, None));
        let pairs = old_tickets.into_iter().zip(new_tickets);
        // Money freed by tickets that became cheaper pays for the dearer ones, and brings its strictest limits along.
        let cheaper = pairs.clone().filter(|((old, ..), (new, ..))| new < old);
        let earliest_ms = cheaper.clone().map(|((_, start, _), _)| start).min();
        let shortest_ms = cheaper.filter_map(|((.., notice_ms), _)| notice_ms).min();
        let mut notices = Vec::new();
        for ((old_price, from_ms, notice_ms), (new_price, to_ms, index)) in pairs {
            // A ticket gets the shortest notice that it inherits or that an earlier slot gives it: moving from a slot
            // in 2 hours to one next week leaves a notice of 2 hours.
            let costs_more = new_price > old_price;
            let starts = [Some(from_ms), earliest_ms.filter(|_| costs_more)];
            let delayed = starts.into_iter().flatten().filter(|start| *start < to_ms);
            let candidates = delayed
                .map(|start| start.saturating_sub(at_ms))
                .chain(notice_ms)
                .chain(shortest_ms.filter(|_| costs_more));
            notices.extend(candidates.min().map(|notice_ms| (index, notice_ms)));
        }
        notices.sort_unstable();
        notices
    }

    /// Gives a resold ticket its discounts, so that they stay used, and returns its order's lineage.
    pub(super) fn inherit_in_resale(&self, old: &Removal, buyer: &Hold, price: &mut Price) -> Option<Lineage> {
        let PriceWithSections { price: prior, sections } = self.price_of_returned(old)?;
        let mut lineage = self.lineage_after(old, &sections, None, self.now_ms)?;
        let value = |price: &Price| sum(price.tickets.iter().map(|paid| paid.price));
        lineage.markdown = value(&prior).saturating_sub(value(price));
        // The ticket is second-hand unless the original buyer is buying it back.
        let person = self.seating.buyer(buyer.partner, buyer.buyer).person();
        let number = prior.origin.checked_sub(1);
        let origin = number.and_then(|number| self.order(self.nth_order(number)?));
        lineage.is_second_hand = person.is_none()
            || origin.is_none_or(|first| self.seating.buyer(first.partner, first.buyer).person() != person);
        for paid in &mut price.tickets {
            paid.marks.waives_fees = true;
        }
        price.codes = prior.codes.resold();
        (price.at_ms, price.eligible_rules, price.origin, price.discounts) =
            (prior.at_ms, prior.eligible_rules, prior.origin, prior.discounts);
        Some(lineage)
    }

    /// Lets a new order share the discounts of `old`. Call it before the old tickets are returned.
    pub(super) fn share_discounts(&mut self, old: &Removal, order: OrderId, price: &Price) {
        if price.origin == 0 {
            return;
        }
        let (id, first) = (old.order.id, self.order_book().first_order(old.order.id));
        // Store the posted shares now, because they cannot be derived from the price afterwards.
        let money = self.money_of(id);
        self.edit_orders().put_money(id, money);
        let leaving = self.ticket_book().leaving_sections(old);
        let buyer = self.seating.buyer(old.order.partner, old.order.buyer);
        let sold = self.orders.get(id).map(|it| it.sold);
        if let Some((prices, sold)) = self.orders.prices_mut().zip(sold) {
            prices.link_to_successor(sold, &leaving, price, buyer);
        }
        let mut relatives = self.order_book().lineage(first).map_or_else(Vec::new, |first| first.relatives.clone());
        relatives.retain(|other| self.is_paid(*other) || self.order_book().withheld(*other) > 0);
        if id != first && !relatives.contains(&id) {
            relatives.push(id);
        }
        relatives.push(order);
        self.edit_orders().change_lineage(first, |first| first.relatives = relatives);
    }
}

impl OrderTerms<'_> {
    /// Returns how far below face value a ticket was resold. Resales under older rules recorded neither that nor their
    /// discounts.
    fn markdown(self, old: &Removal, priced: &PriceWithList) -> Option<i64> {
        if let Some(lineage) = self.book.lineage(old.order.id).filter(|it| it.first.is_some()) {
            return Some(lineage.markdown);
        }
        // Such a resale is an order of one ticket without discounts, so compare its price with the list price.
        let ([ticket], [paid], []) = (&*old.tickets, &*priced.price.tickets, &*priced.price.discounts) else {
            return None;
        };
        let category = self.catalogue().category_at(self.book.bought_place(ticket), priced.price.at_ms);
        let listed = priced.price_list.list.list_price(category, paid.kind)?;
        let trip = self.book.seating.trip_of(&old.order.seats);
        let fare = self.book.seating.fare(ticket.place.section, trip);
        Some(apply_fare(listed, fare).saturating_sub(paid.price).max(0))
    }
}

impl TicketBook<'_> {
    /// Returns one item for each ticket of the order: its section if it is being returned, or `None` if it stays.
    fn leaving_sections(self, old: &Removal) -> Vec<Option<u16>> {
        self.tickets(old.order.id)
            .unwrap_or_default()
            .into_iter()
            .map(|ticket| {
                let is_returned = old.prices.contains_key(&ticket.number.place);
                is_returned.then(|| self.book.bought_place(&ticket).section)
            })
            .collect()
    }

    /// Replaces each notice's index by its ticket's number within the order (`place`), which only an existing order
    /// has.
    pub(super) fn resolve_notice_places(self, order: OrderId, lineage: &mut Lineage) {
        let tickets = self.tickets(order).unwrap_or_default();
        for (place, _) in &mut lineage.notices_ms {
            *place = tickets.get(usize::from(*place)).map_or(*place, |ticket| ticket.number.place);
        }
    }
}

impl OrderBook<'_> {
    pub(super) fn check_relatives(self, old: OrderId) -> Result<(), Rejection> {
        let first = self.lineage(self.first_order(old));
        check_len(first.map_or(0, |it| it.relatives.len()), RELATIVES_MAX)
    }
}
