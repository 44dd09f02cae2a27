//! Sums the earnings of paid orders by category, ticket type and channel. A cancelled order adds only the money that
//! was *withheld* from its refund to pay for a discount that related orders no longer qualify for.
//!
//! A ticket that spans several places, such as a festival pass, is counted under its first, or *primary*, place.

use onsale_core::collections::collect_map;
use onsale_core::features::Feature;
use onsale_core::ids::{ChannelId, SeatRef};
use onsale_core::order::OrderState;
use onsale_core::venue::{SectionPlan, Venue};

use crate::sale::SaleImage;
use crate::sale::after_sale::Fund;

/// Tickets of one type in one category and channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EarningsLine {
    pub category: u16,
    pub channel: ChannelId,
    /// The index of the ticket type in the order's price list.
    pub kind: u16,
    pub list_version: u32,
    pub tickets: u32,
    /// The amount after discounts and surcharges, without fees.
    pub amount: i64,
}

/// Amounts in minor units.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Earnings {
    /// One entry for each category, channel, list version and type, sorted in that order.
    pub earned: Vec<EarningsLine>,
    pub orders: u32,
    /// Orders that were placed before there was a price list.
    pub without_price: u32,
    /// The sum that buyers paid, including fees and taxes.
    pub total: i64,
    /// Included in `total`.
    pub tax: i64,
}

impl SaleImage {
    pub fn earnings(&self) -> Earnings {
        let mut earnings = Earnings::default();
        let Some(prices) = &self.prices else {
            return earnings;
        };
        let categories = categories(&self.venue);
        let category = |place: SeatRef| {
            let section = categories.get(usize::from(place.section));
            section.and_then(|section| section.get(place.seat as usize)).copied().unwrap_or(0)
        };
        let state = prices.state();
        let (lists, prices) = (state.lists, state.of_orders);
        // Logs written before `NetOrderPrices` count the original prices, without after-sale changes.
        let is_net = Feature::NetOrderPrices.is_active_at(self.level);
        let after_sale = self.after_sale.iter().filter(|_| is_net);
        let records = collect_map(after_sale.flat_map(|image| image.records()));
        for record in records.values().filter(|record| record.withheld() > 0) {
            earnings.total = earnings.total.saturating_add(record.withheld());
            earnings.tax = earnings.tax.saturating_add(record.withheld_tax());
        }
        let mut earned = Vec::new();
        for order in self.orders() {
            if order.state != OrderState::Paid {
                continue;
            }
            earnings.orders = earnings.orders.saturating_add(1);
            let found = prices.binary_search_by_key(&order.id, |(id, _)| *id);
            let Some((_, price)) = found.ok().and_then(|index| prices.get(index)) else {
                earnings.without_price = earnings.without_price.saturating_add(1);
                continue;
            };
            // Price list versions count from 1.
            let Some(version) = lists.get((price.version as usize).wrapping_sub(1)) else {
                continue;
            };
            // Scale the price down to the money that the order still has.
            let paid = records.get(&order.id).map(|record| Fund::total(&record.funds));
            let price = version.list.net_price(price, paid, order.channel);
            earnings.total = earnings.total.saturating_add(price.total);
            earnings.tax = earnings.tax.saturating_add(price.tax);
            let runs = self.seating.primary_places(&order.seats);
            let places = runs.iter().flat_map(|run| {
                let is_general =
                    matches!(self.venue.sections.get(usize::from(run.section)), Some(SectionPlan::General { .. }));
                (0..u32::from(run.count)).map(move |at| SeatRef {
                    section: run.section,
                    seat: run.first.saturating_add(if is_general { 0 } else { at }),
                })
            });
            for (place, ticket) in places.zip(&price.tickets) {
                let former = self.extensions.plan.former_category(place, price.at_ms);
                earned.push(EarningsLine {
                    category: former.unwrap_or_else(|| category(place)),
                    channel: order.channel,
                    kind: ticket.kind,
                    list_version: price.version,
                    tickets: 1,
                    amount: ticket.price,
                });
            }
        }
        // Merge the rows of single tickets.
        let key = |it: &EarningsLine| (it.category, it.channel, it.list_version, it.kind);
        earned.sort_unstable_by_key(key);
        for group in earned.chunk_by(|a, b| key(a) == key(b)) {
            if let Some(first) = group.first() {
                let amounts = group.iter().map(|it| it.amount);
                earnings.earned.push(EarningsLine {
                    tickets: group.len() as u32,
                    amount: amounts.fold(0, i64::saturating_add),
                    ..*first
                });
            }
        }
        earnings
    }
}

/// Returns the category of every seat, by section. A general-admission section has a single entry.
fn categories(venue: &Venue) -> Vec<Vec<u16>> {
    let in_section = |section: &SectionPlan| match section {
        SectionPlan::General { category, .. } => vec![*category],
        SectionPlan::Seated { rows, .. } => rows.iter().flat_map(|row| &row.seats).map(|seat| seat.category).collect(),
    };
    venue.sections.iter().map(in_section).collect()
}
