//! The reports of sales by section, by row and by price. A *place* is a seat or a standing place.

use std::collections::BTreeMap;

use onsale_api::table::Kind::{Count, Money, Share, Text};
use onsale_api::table::{Cell, Column, Row};

use super::{AMOUNT, CURRENCY, Sum, TICKETS, Tally};
use crate::{EventFacts, OrderFacts};

const SECTION: Column = Column::new("section", Text);
const PLACES: Column = Column::summed("places", Count);
const SHARE_SOLD: Column = Column::new("share_sold", Share);

/// Each section's seat counts from `section_counts`, and its sales.
pub struct Sections(Vec<([u32; 4], Sum)>);

impl Sections {
    pub fn new(counts: Vec<[u32; 4]>) -> Sections {
        Sections(counts.into_iter().map(|section| (section, Sum::default())).collect())
    }
}

impl Tally for Sections {
    fn columns(&self) -> &'static [Column] {
        const {
            &[
                SECTION,
                PLACES,
                TICKETS,
                Column::summed("held", Count),
                Column::summed("blocked", Count),
                Column::summed("free", Count),
                SHARE_SOLD,
                AMOUNT,
                CURRENCY,
            ]
        }
    }

    fn add(&mut self, _: &EventFacts, order: &OrderFacts) {
        for ticket in &order.tickets {
            if let Some((_, sum)) = self.0.get_mut(usize::from(ticket.place.section)) {
                sum.add_ticket(ticket.price);
            }
        }
    }

    fn rows(&mut self, event: &EventFacts) -> Vec<Row> {
        let sections = event.map.sections.iter().zip(&self.0).filter(|(section, _)| !section.retired);
        let rows = sections.map(|(section, &([places, held, blocked, sold], sum))| {
            vec![
                Cell::text(&section.name),
                Cell::count(places),
                Cell::count(sum.tickets),
                Cell::count(held),
                Cell::count(blocked),
                Cell::count(places - held - blocked - sold),
                Cell::share(sold.into(), (places - blocked).into()),
                event.money(sum.amount),
                event.currency(),
            ]
        });
        rows.collect()
    }
}

/// Sales by category, ticket type and price, with the highest price first.
#[derive(Default)]
pub struct Prices(BTreeMap<(u32, String, std::cmp::Reverse<Option<i64>>), Sum>);

impl Tally for Prices {
    fn columns(&self) -> &'static [Column] {
        const {
            &[
                Column::new("category", Text),
                Column::new("ticket_type", Text),
                Column::new("price", Money),
                TICKETS,
                AMOUNT,
                CURRENCY,
            ]
        }
    }

    fn add(&mut self, event: &EventFacts, order: &OrderFacts) {
        for ticket in &order.tickets {
            let (_, category) = event.row_and_category(ticket.place);
            let key = (category, order.type_of(ticket).to_owned(), std::cmp::Reverse(ticket.price));
            self.0.entry(key).or_default().add_ticket(ticket.price);
        }
    }

    fn rows(&mut self, event: &EventFacts) -> Vec<Row> {
        let rows = self.0.iter().map(|((category, kind, price), sum)| {
            let category = event.map.categories.get(*category as usize).map_or("", |category| &category.name);
            let price = price.0.map_or(Cell::Empty, |price| event.money(price));
            vec![
                Cell::text(category),
                Cell::text(kind),
                price,
                Cell::count(sum.tickets),
                event.money(sum.amount),
                event.currency(),
            ]
        });
        rows.collect()
    }
}

/// The data for a heat map, by section and row (`None` for a standing area).
#[derive(Default)]
pub struct HeatMap(BTreeMap<(usize, Option<usize>), RowSales>);

/// The number of tickets whose first place is in a row, and when each of its places was sold, in seconds since the
/// event's first order.
type RowSales = (u64, Vec<u32>);

impl Tally for HeatMap {
    fn columns(&self) -> &'static [Column] {
        const { &[SECTION, Column::new("row", Text), PLACES, TICKETS, SHARE_SOLD, Column::new("median_seconds", Count)] }
    }

    fn add(&mut self, event: &EventFacts, order: &OrderFacts) {
        let seconds = (order.order.placed_at_ms.saturating_sub(event.span_ms.0) / 1000) as u32;
        for ticket in &order.tickets {
            for (index, place) in [&ticket.place].into_iter().chain(&ticket.also).enumerate() {
                let key = (place.section.into(), event.row_and_category(*place).0);
                let (tickets, times) = self.0.entry(key).or_default();
                *tickets += u64::from(index == 0);
                times.push(seconds);
            }
        }
    }

    fn rows(&mut self, event: &EventFacts) -> Vec<Row> {
        let mut rows = Vec::new();
        for (index, section) in event.map.sections.iter().enumerate() {
            let seated = section.rows.iter().enumerate();
            let seated = seated.filter_map(|(i, row)| {
                let places = row.seats.iter().filter(|seat| !seat.retired).count() as u64;
                (places > 0).then_some((Some(i), row.label.as_str(), places))
            });
            let is_standing = section.rows.is_empty() && !section.retired;
            let standing = is_standing.then_some((None, "", section.capacity.into()));
            for (row, label, places) in seated.chain(standing) {
                // The times are already sorted, because orders are added oldest first.
                let (tickets, times) = self.0.remove(&(index, row)).unwrap_or_default();
                let median = times.get(times.len() / 2);
                let median = median.map_or(Cell::Empty, |seconds| Cell::count(*seconds));
                let sold = times.len() as u64;
                rows.push(vec![
                    Cell::text(&section.name),
                    Cell::text(label),
                    Cell::count(places),
                    Cell::count(tickets),
                    Cell::share(sold, places),
                    median,
                ]);
            }
        }
        rows
    }
}
