//! The accounting report: the daily revenue of several events, added up by event, day or month.

use std::collections::BTreeMap;

use onsale_api::accounting::{AccountingRows, DailyRevenue, Revenue};
use onsale_api::sets::set_of;
use onsale_api::table::Kind::{Count, Money, Text, Timestamp};
use onsale_api::table::{Cell, Column, Provenance, Row, Table};
use onsale_core::ids::SaleId;

use crate::EventFacts;
use crate::revenue::add_revenue;

/// A column's name, and the function that computes it.
type Amount = (&'static str, fn(&Revenue) -> i64);

/// The columns before and after those for the individual tax rates.
const BEFORE_RATES: [Amount; 3] = [("sales", |sum| sum.sales), ("refunds", |sum| sum.refunds), ("gross", gross)];
const AFTER_RATES: [Amount; 9] = [
    ("tax", tax),
    ("net", |sum| gross(sum).wrapping_sub(tax(sum))),
    ("ticket_income", |sum| sum.ticket_income),
    ("fee_income", |sum| sum.fee_income),
    ("commission", |sum| sum.commission),
    ("platform_discounts", |sum| sum.platform_discounts),
    ("discounts", |sum| sum.discounts),
    ("voucher_change", |sum| sum.voucher_change),
    ("provider_fees", |sum| sum.provider_fees),
];

fn gross(revenue: &Revenue) -> i64 {
    revenue.sales.wrapping_add(revenue.refunds)
}

fn tax(revenue: &Revenue) -> i64 {
    revenue.tax.values().copied().fold(0, i64::wrapping_add)
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Group {
    /// An event's start time and ID.
    Event(i64, SaleId),
    Dates(String),
}

pub struct Accounting {
    about: Provenance,
    by: AccountingRows,
    /// The first cells of a row and its sums, by currency and group.
    rows: BTreeMap<(String, Group), (Row, Revenue)>,
}

impl Accounting {
    pub fn new(about: Provenance, by: AccountingRows) -> Accounting {
        Accounting { about, by, rows: BTreeMap::new() }
    }

    pub fn add(&mut self, event: &EventFacts, revenue: DailyRevenue) {
        for day in revenue.days {
            let group = match self.by {
                AccountingRows::Event => Group::Event(event.starts_at_ms, event.event_id),
                AccountingRows::Day => Group::Dates(day.day),
                AccountingRows::Month => Group::Dates(day.day.chars().take("2027-01".len()).collect()),
            };
            let row = self.rows.entry((day.currency, group));
            let (_, sum) = row.or_insert_with_key(|(_, group)| (first_cells(group, event), Revenue::default()));
            add_revenue(sum, &day.revenue);
        }
    }

    pub fn into_table(self) -> Table {
        let rates = set_of(self.rows.values().map(|(_, sum)| sum).flat_map(|sum| sum.tax.keys().copied()));
        let mut columns = match self.by {
            AccountingRows::Event => vec![
                Column::new("event", Text),
                Column::new("starts_at", Timestamp),
                Column::new("zone", Text),
                Column::new("event_id", Text),
            ],
            AccountingRows::Day => vec![Column::new("day", Text)],
            AccountingRows::Month => vec![Column::new("month", Text)],
        };
        columns.extend([Column::new("currency", Text), Column::summed("tickets", Count)]);
        columns.extend(BEFORE_RATES.map(|(name, _)| Column::summed(name, Money)));
        columns.extend(rates.iter().map(|rate_ppm| Column {
            name: format!("tax_{}_percent", f64::from(*rate_ppm) / 10_000.0).into(),
            ..Column::summed("", Money)
        }));
        columns.extend(AFTER_RATES.map(|(name, _)| Column::summed(name, Money)));

        let mut rows = Vec::new();
        for ((currency, _), (mut row, sum)) in self.rows {
            let decimals = onsale_units::currency::exponent(&currency).unwrap_or(0) as u8;
            let money = |minor| Cell::Money(minor, decimals);
            row.extend([Cell::Text(currency), Cell::Count(sum.tickets)]);
            row.extend(BEFORE_RATES.map(|(_, amount)| money(amount(&sum))));
            for rate in &rates {
                row.push(money(sum.tax.get(rate).copied().unwrap_or(0)));
            }
            row.extend(AFTER_RATES.map(|(_, amount)| money(amount(&sum))));
            rows.push(row);
        }
        Table::new(self.about, &columns, rows)
    }
}

fn first_cells(group: &Group, event: &EventFacts) -> Row {
    match group {
        Group::Dates(dates) => vec![Cell::text(dates)],
        Group::Event(..) => vec![
            Cell::text(&event.name),
            event.start().map_or(Cell::Empty, Cell::Timestamp),
            Cell::text(event.zone.name()),
            Cell::text(event.event_id),
        ],
    }
}
