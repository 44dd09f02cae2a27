//! Breaks down the amount currently paid for an order into invoice lines, with the tax at each rate. The tax matches
//! the ledger, minus the tax on discounts that the platform funds.
//!
//! An order's *funds* are the amounts that pay for its current tickets, each with its source. *Retained* money (`kept`)
//! was not refunded when tickets were returned, such as a cancellation fee.

use std::collections::BTreeMap;

use onsale_core::hold::Hold;
use onsale_core::ids::{ChannelId, OrderId};
use onsale_core::price::{List, Price, WHOLE_PPM, prorate, sum};
use onsale_core::ticket::Ticket;

use crate::money::invoicing::{InvoiceAmounts, InvoiceItem, InvoiceLine, TaxSubtotal};
use crate::money::ledger::{Account, Parties, PostedShares, Shares};
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, OrderMoney};
use crate::sale::parts::OrderTerms;

impl Sale {
    /// Returns the amounts that the buyer has paid for an order, net of refunds.
    pub fn paid_amounts(&self, order: OrderId) -> InvoiceAmounts {
        let (money, mut amounts) = (self.money_of(order), self.funded_amounts(order));
        let taxes = taxes_in(&money.posted_for_kept);
        for (rate_ppm, gross) in money.retained_by_rate() {
            let tax = taxes.get(&rate_ppm).copied().unwrap_or(0);
            amounts.push(InvoiceItem::Retained, rate_ppm, TaxSubtotal { gross, tax });
        }
        // The premium goes to the ticket's previous owner, and the ledger has no tax for it.
        let gross = money.premium.map_or(0, |premium| premium.fund.amount);
        amounts.push(InvoiceItem::ResalePremium, 0, TaxSubtotal { gross, tax: 0 });
        // Summing a single term merges its lines for the same item and rate.
        InvoiceAmounts::sum([(1, &amounts)])
    }

    /// Returns the tickets and fees that an order has now. An order without a price lists its tickets at zero.
    pub(crate) fn funded_amounts(&self, order: OrderId) -> InvoiceAmounts {
        let mut amounts = self.itemise(order, Fund::total(&self.funds(order))).unwrap_or_else(|| {
            let tickets = self.tickets(order).unwrap_or_default();
            let lines = tickets.iter().map(|it| line(item_of(self, it), 0, 0));
            InvoiceAmounts { is_net: false, lines: lines.collect() }
        });
        if !self.is_paid(order) {
            amounts.lines.retain(|line| line.amount != 0);
        }
        amounts
    }

    /// Divides `funds` among the tickets and fees of an order's price. Returns `None` if it has no price.
    pub(crate) fn itemise(&self, order: OrderId, funds: i64) -> Option<InvoiceAmounts> {
        let priced = self.listed_price_of_order(order)?;
        let channel = self.order_book().sold_seats(order)?.channel;
        let (list, mut listed) = (&priced.price_list.list, (*priced.price).clone());
        // Forget which rules gave the discounts, so that those funded by the platform add no tax.
        listed.discounts.clear();
        let taxes = taxes_in(&self.net_shares(order, &listed, funds, &[])?.posted());
        let price = list.reduced_to(&listed, funds, channel);

        let tickets = self.tickets(order).unwrap_or_default();
        let unitemised = core::iter::repeat(InvoiceItem::Unitemised);
        let items = tickets.iter().map(|it| item_of(self, it)).chain(unitemised);
        itemised(list, &price, channel, items, funds, &taxes)
    }

    /// Splits the money that a return retains by tax rate. The order had the amounts `before`, and has `funds` left.
    pub(crate) fn split_retained(
        &self,
        order: OrderId,
        before: &InvoiceAmounts,
        funds: i64,
        retained: &Shares,
    ) -> Vec<(u32, i64)> {
        let removed = before.minus(&self.itemise(order, funds).unwrap_or_default());
        // Retained ticket money and retained fees are each split in proportion to the gross amounts removed.
        let weights = |are_fees: bool| {
            let lines = removed.lines.iter().filter(move |line| {
                line.item != InvoiceItem::Tax && matches!(line.item, InvoiceItem::Fee { .. }) == are_fees
            });
            lines.map(|line| {
                let added_ppm = if before.is_net { line.rate_ppm } else { 0 };
                let gross = prorate(line.amount, with_tax(added_ppm), with_tax(0));
                (line.rate_ppm, gross)
            })
        };
        [
            apportion(retained.tickets.whole, sum_by_rate(weights(false))),
            apportion(retained.fees.whole, sum_by_rate(weights(true))),
        ]
        .concat()
    }
}

impl OrderTerms<'_> {
    /// Returns the amounts that a hold's order will have once it is paid.
    pub(crate) fn held_amounts(self, hold: &Hold) -> Option<InvoiceAmounts> {
        let priced = self.book.pricing().price_of_hold(hold.id)?;
        let (list, mut price) = (&priced.price_list.list, (*priced.price).clone());
        price.discounts.clear();
        let parties =
            Parties { policy: self.calendar.policy, partner: hold.partner, channel: hold.channel, referral: None };
        let taxes = taxes_in(&Shares::from_price(&price, list, &[], parties).posted());
        let (heads, trip) = (self.book.seating.primary_places(&hold.seats), self.book.seating.trip_of(&hold.seats));
        let tickets = (0..=u16::MAX).zip(self.book.seats().places_of(&heads)).zip(price.tickets.iter());
        let items = tickets.map(|((place, seat_ref), paid)| InvoiceItem::Ticket {
            place,
            kind: Some(paid.kind),
            section: seat_ref.section,
            seat: seat_ref.seat,
            last_section: self
                .book
                .seating
                .trip_in(seat_ref.section, trip)
                .map_or(seat_ref.section, |_| self.book.seating.last_section(seat_ref.section, trip)),
        });
        let amounts = itemised(list, &price, hold.channel, items, price.total, &taxes)?;
        Some(InvoiceAmounts::sum([(1, &amounts)]))
    }
}

impl OrderMoney {
    pub(crate) fn retained_by_rate(&self) -> Vec<(u32, i64)> {
        let retained = Fund::total(&self.kept);
        let mut weights = sum_by_rate(self.kept_by_rate.iter().copied());
        weights.retain(|_, weight| *weight != 0);
        let taxes = taxes_in(&self.posted_for_kept);
        if weights.is_empty() {
            // Log level 2 recorded only the tax, so derive each rate's gross amount from it. A remainder was untaxed if
            // a rounding error of two minor units of tax per rate cannot explain it.
            let gross = |rate: u32, tax: i64| prorate(tax, with_tax(rate), rate.into());
            weights.extend(taxes.iter().map(|(rate, tax)| (*rate, gross(*rate, *tax))));
            let untaxed = retained.wrapping_sub(sum(weights.values().copied()));
            if untaxed > sum(taxes.keys().map(|rate| gross(*rate, 2))) {
                weights.insert(0, untaxed);
            }
        }
        // Every rate that has tax is listed, even if none of the money falls to it.
        let mut parts = apportion(retained, weights);
        parts.extend(taxes.into_keys().map(|rate| (rate, 0)));
        Vec::from_iter(sum_by_rate(parts.into_iter()))
    }
}

fn itemised(
    list: &List,
    price: &Price,
    channel: ChannelId,
    items: impl Iterator<Item = InvoiceItem>,
    funds: i64,
    taxes: &BTreeMap<u32, i64>,
) -> Option<InvoiceAmounts> {
    let priced_items = items.zip(list.prices_with_tax_rates(price));
    let mut lines = Vec::from_iter(priced_items.map(|(item, (amount, rate_ppm))| line(item, amount, rate_ppm)));
    if !list.waives_fees(price, channel) {
        for charge in list.fee_lines(&price.tickets, channel) {
            let index = list.fees.iter().position(|fee| fee == charge.fee)? as u16;
            lines.push(line(InvoiceItem::Fee { index }, charge.amount, charge.fee.tax_ppm));
        }
    }
    // Divide the funds among the tax rates, and then among each rate's lines, so that the total is exact.
    lines.sort_by_key(|line| line.rate_ppm);
    let rates = lines.chunk_by(|a, b| a.rate_ppm == b.rate_ppm).map(|group| {
        let taxed = Vec::from_iter(group.iter().map(|line| (line.amount, line.rate_ppm)));
        (group, list.gross(&taxed))
    });
    let mut amounts = InvoiceAmounts { is_net: !list.taxes.included, lines: Vec::new() };
    for (group, gross) in apportion(funds, rates) {
        let rate_ppm = group.first()?.rate_ppm;
        let tax = taxes.get(&rate_ppm).copied().unwrap_or(0);
        let weights = group.iter().map(|line| (*line, line.amount));
        for (line, amount) in apportion(amounts.line_amount(TaxSubtotal { gross, tax }), weights) {
            amounts.lines.push(InvoiceLine { amount, ..line });
        }
        amounts.lines.push(InvoiceLine { item: InvoiceItem::Tax, rate_ppm, quantity: 0, amount: tax });
    }
    Some(amounts)
}

/// Describes a ticket as it was bought, so that a credit note matches its invoice after a move to another hall.
fn item_of(sale: &Sale, ticket: &Ticket) -> InvoiceItem {
    let bought = sale.order_book().bought_place(ticket);
    InvoiceItem::Ticket {
        place: ticket.number.place,
        kind: ticket.kind,
        section: bought.section,
        seat: bought.seat,
        last_section: ticket.trip.map_or(bought.section, |_| ticket.last_section),
    }
}

fn line(item: InvoiceItem, amount: i64, rate_ppm: u32) -> InvoiceLine {
    InvoiceLine { item, rate_ppm, quantity: 1, amount }
}

fn taxes_in(posted: &PostedShares) -> BTreeMap<u32, i64> {
    sum_by_rate(posted.credits().filter_map(|(account, tax)| match account {
        Account::Tax { rate_ppm } => Some((rate_ppm, tax)),
        _ => None,
    }))
}

fn sum_by_rate(amounts: impl Iterator<Item = (u32, i64)>) -> BTreeMap<u32, i64> {
    let mut sums: BTreeMap<u32, i64> = BTreeMap::new();
    for (rate_ppm, amount) in amounts {
        let total = sums.entry(rate_ppm).or_default();
        *total = total.wrapping_add(amount);
    }
    sums
}

/// Returns a gross amount in millionths of its net amount.
pub(crate) fn with_tax(rate_ppm: u32) -> i64 {
    WHOLE_PPM.saturating_add(rate_ppm).into()
}

/// Divides an amount by weight without losing a unit. If nothing has weight, the last key gets all of it.
pub(crate) fn apportion<K>(amount: i64, weights: impl IntoIterator<Item = (K, i64)>) -> Vec<(K, i64)> {
    let mut parts = Vec::from_iter(weights);
    let total_weight = sum(parts.iter().map(|(_, weight)| *weight));
    let (mut running_weight, mut allocated) = (0_i64, 0_i64);
    for (_, part) in &mut parts {
        running_weight = running_weight.wrapping_add(*part);
        let due = prorate(amount, running_weight, total_weight);
        (*part, allocated) = (due.wrapping_sub(allocated), due);
    }
    if let Some((_, last)) = parts.last_mut() {
        *last = last.wrapping_add(amount.wrapping_sub(allocated));
    }
    parts
}
