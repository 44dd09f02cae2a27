//! The reports that aggregate orders.
//!
//! Each counts only the tickets that are still sold, dated by their purchase, so all reports have the same totals.
//! Returned tickets appear in [`Refunds`]. A cancelled order still counts towards the total if part of its refund was
//! *withheld*, to pay for a discount that related orders lost.

mod people;
mod places;

use std::collections::BTreeMap;

use onsale_api::reports::Step;
use onsale_api::table::Kind::{Count, Money, Share, Text, Timestamp};
use onsale_api::table::{Cell, Column, Row};
use onsale_core::ids::PartnerId;
use serde::{Deserialize, Serialize};

pub use self::people::{Entries, Funnel};
pub use self::places::{HeatMap, Prices, Sections};
use crate::{EventFacts, OrderFacts};

const MINUTE_MS: i64 = 60_000;
const HOUR_MS: i64 = 60 * MINUTE_MS;
const WEEK_MS: i64 = 7 * 24 * HOUR_MS;

const ORDERS: Column = Column::summed("orders", Count);
const TICKETS: Column = Column::summed("tickets", Count);
/// The tickets' prices after discounts, without fees.
const AMOUNT: Column = Column::summed("amount", Money);
/// The orders' totals, including fees and taxes.
const TOTAL: Column = Column::summed("total", Money);
const CURRENCY: Column = Column::new("currency", Text);

/// An accumulator for a report. It receives each order of its events, oldest first.
pub trait Tally: Send {
    fn columns(&self) -> &'static [Column];
    fn add(&mut self, event: &EventFacts, order: &OrderFacts);
    /// Returns an event's rows, after all its orders have been added.
    fn rows(&mut self, event: &EventFacts) -> Vec<Row>;
}

#[derive(Clone, Copy, Default)]
struct Sum {
    orders: u64,
    tickets: u64,
    amount: i64,
    total: i64,
}

impl Sum {
    fn add_order(&mut self, order: &OrderFacts) {
        self.orders += u64::from(order.is_paid());
        self.tickets += order.tickets.len() as u64;
        self.amount = self.amount.saturating_add(order.amount());
        self.total = self.total.saturating_add(order.total());
    }

    fn add_ticket(&mut self, price: Option<i64>) {
        self.tickets += 1;
        self.amount = self.amount.saturating_add(price.unwrap_or(0));
    }

    fn cells(self, event: &EventFacts) -> [Cell; 5] {
        [
            Cell::count(self.orders),
            Cell::count(self.tickets),
            event.money(self.amount),
            event.money(self.total),
            event.currency(),
        ]
    }
}

/// Sales over time. Intervals without a sale have no row.
#[derive(Default)]
pub struct Sales {
    step: Option<Step>,
    /// Each interval's start and totals, oldest first.
    intervals: Vec<(i64, Sum)>,
}

impl Sales {
    /// If `step` is `None`, the interval is chosen from the length of the sale.
    pub fn by(step: Option<Step>) -> Sales {
        Sales { step, intervals: Vec::new() }
    }
}

impl Tally for Sales {
    fn columns(&self) -> &'static [Column] {
        const {
            &[
                Column::new("from", Timestamp),
                ORDERS,
                TICKETS,
                AMOUNT,
                TOTAL,
                CURRENCY,
                Column::new("tickets_so_far", Count),
            ]
        }
    }

    fn add(&mut self, event: &EventFacts, order: &OrderFacts) {
        if !order.is_paid() && order.withheld == 0 {
            return;
        }
        let (start_ms, end_ms) = event.span_ms;
        let hours = end_ms.saturating_sub(start_ms) as i64 / HOUR_MS;
        let step = self.step.unwrap_or(match hours {
            ..3 => Step::Minute,
            3..168 => Step::Hour,
            _ => Step::Day,
        });
        let at_ms = order.order.placed_at_ms as i64;
        let from_ms = match step {
            Step::Minute => event.zone.local(at_ms).floor(MINUTE_MS),
            Step::Hour => event.zone.local(at_ms).floor(HOUR_MS),
            Step::Day | Step::Week => event.zone.day_start(at_ms, step == Step::Week),
        };
        let last_ms = self.intervals.last().map(|(start_ms, _)| *start_ms);
        if last_ms != Some(from_ms) {
            self.intervals.push((from_ms, Sum::default()));
        }
        if let Some((_, sum)) = self.intervals.last_mut() {
            sum.add_order(order);
        }
    }

    fn rows(&mut self, event: &EventFacts) -> Vec<Row> {
        let mut so_far = 0;
        let rows = self.intervals.drain(..).map(|(from_ms, sum)| {
            so_far += sum.tickets;
            let mut row = vec![event.timestamp(from_ms)];
            row.extend(sum.cells(event));
            row.push(Cell::count(so_far));
            row
        });
        rows.collect()
    }
}

const PARTNER: Column = Column::new("partner", Text);
const CHANNEL: Column = Column::new("channel", Count);

/// A sales channel and a partner.
type Seller = (u16, PartnerId);

fn seller(order: &OrderFacts) -> Seller {
    (order.order.channel.0, order.order.partner)
}

#[derive(Default)]
pub struct Channels(BTreeMap<Seller, Sum>);

impl Tally for Channels {
    fn columns(&self) -> &'static [Column] {
        const { &[PARTNER, CHANNEL, ORDERS, TICKETS, AMOUNT, TOTAL, CURRENCY] }
    }

    fn add(&mut self, _: &EventFacts, order: &OrderFacts) {
        if order.is_paid() || order.withheld > 0 {
            self.0.entry(seller(order)).or_default().add_order(order);
        }
    }

    fn rows(&mut self, event: &EventFacts) -> Vec<Row> {
        let row = |(&(channel, partner), sum): (&Seller, &Sum)| {
            let mut row = vec![event.partner(partner), Cell::count(channel)];
            row.extend(sum.cells(event));
            row
        };
        self.0.iter().map(row).collect()
    }
}

/// Refunds by seller. Exchanged tickets count as returned.
#[derive(Default)]
pub struct Refunds(BTreeMap<Seller, RefundTotals>);

#[derive(Default)]
struct RefundTotals {
    issued: u64,
    returned: Sum,
    /// The money that was not refunded for returned tickets.
    retained: i64,
}

impl Tally for Refunds {
    fn columns(&self) -> &'static [Column] {
        const {
            &[
                PARTNER,
                Column::summed("tickets_issued", Count),
                Column::summed("tickets_back", Count),
                Column::new("share_back", Share),
                Column::summed("orders_affected", Count),
                Column::summed("returned", Money),
                CURRENCY,
                Column::summed("kept", Money),
            ]
        }
    }

    fn add(&mut self, _: &EventFacts, order: &OrderFacts) {
        // Seats that an offline box office returns from its lease were never sold.
        if order.is_lease {
            return;
        }
        let totals = self.0.entry(seller(order)).or_default();
        let tickets = u64::from(order.issued).saturating_sub(order.tickets.len() as u64);
        totals.issued += u64::from(order.issued);
        totals.retained = totals.retained.saturating_add(order.kept);
        totals.returned.orders += u64::from(tickets > 0 || order.returned > 0);
        totals.returned.tickets += tickets;
        totals.returned.amount = totals.returned.amount.saturating_add(order.returned);
    }

    fn rows(&mut self, event: &EventFacts) -> Vec<Row> {
        let rows = self.0.iter().map(|(&(_, partner), totals)| {
            vec![
                event.partner(partner),
                Cell::count(totals.issued),
                Cell::count(totals.returned.tickets),
                Cell::share(totals.returned.tickets, totals.issued),
                Cell::count(totals.returned.orders),
                event.money(totals.returned.amount),
                event.currency(),
                event.money(totals.retained),
            ]
        });
        rows.collect()
    }
}

/// The numbers of tickets and seats sold in each week before the event. Week 0 covers the last seven days, and any
/// sales after the start.
#[derive(Default, Serialize, Deserialize)]
pub struct WeeklySales(BTreeMap<i64, (u64, u64)>);

impl Tally for WeeklySales {
    fn columns(&self) -> &'static [Column] {
        const {
            &[
                Column::new("event", Text),
                Column::new("starts_at", Timestamp),
                Column::new("weeks_before", Count),
                Column::new("tickets", Count),
                Column::new("tickets_so_far", Count),
                Column::new("share_sold", Share),
            ]
        }
    }

    fn add(&mut self, event: &EventFacts, order: &OrderFacts) {
        let before_ms = event.starts_at_ms.saturating_sub_unsigned(order.order.placed_at_ms);
        let (tickets, places) = self.0.entry(before_ms.max(0) / WEEK_MS).or_default();
        for ticket in &order.tickets {
            *tickets += 1;
            // A festival pass or a trip occupies further seats.
            *places += 1 + ticket.also.len() as u64;
        }
    }

    fn rows(&mut self, event: &EventFacts) -> Vec<Row> {
        let (weeks, mut so_far, mut places_so_far) = (std::mem::take(&mut self.0), 0, 0);
        // Weeks count down to the event, so the last week has the lowest number.
        let (Some(&last), Some(&first)) = (weeks.keys().next(), weeks.keys().next_back()) else { return Vec::new() };
        let rows = (last..=first).rev().map(|week| {
            let (tickets, places) = weeks.get(&week).copied().unwrap_or_default();
            places_so_far += places;
            so_far += tickets;
            let share = Cell::share(places_so_far, event.sellable.into());
            vec![
                Cell::text(&event.name),
                event.timestamp(event.starts_at_ms),
                Cell::Count(week),
                Cell::count(tickets),
                Cell::count(so_far),
                share,
            ]
        });
        rows.collect()
    }
}

#[cfg(test)]
mod tests;
