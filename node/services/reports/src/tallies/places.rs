//! The reports by section, by row and by price.

use std::collections::BTreeMap;

use super::{AMOUNT, CURRENCY, Sum, TICKETS, Tally};
use crate::Kind::{Count, Money, Share, Text};
use crate::{Cell, Column, EventFacts, OrderFacts, Row};

const SECTION: Column = Column::new("section", Text);
const PLACES: Column = Column::summed("places", Count);
const SHARE_SOLD: Column = Column::new("share_sold", Share);

/// For each section what `section_counts` found, and what was sold.
pub struct Sections(Vec<([u32; 4], Sum)>);

impl Sections {
    pub fn new(counts: Vec<[u32; 4]>) -> Sections {
        Sections(
            counts
                .into_iter()
                .map(|counts| (counts, Sum::default()))
                .collect(),
        )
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
        let sections = event.map.sections.iter().zip(&self.0);
        let rows = sections.map(|(section, &([places, held, blocked, sold], sum))| {
            let free = u64::from(places - held - blocked - sold);
            let counts = [
                places.into(),
                sum.tickets,
                held.into(),
                blocked.into(),
                free,
            ]
            .map(Cell::count);
            let share = Cell::share(sold.into(), (places - blocked).into());
            [
                &[Cell::text(&section.name)][..],
                &counts,
                &[share, event.money(sum.amount), event.currency()],
            ]
            .concat()
        });
        rows.collect()
    }
}

/// By category, type, and price from the dearest on.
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
            let key = (
                event.row_and_category(ticket.place).1,
                order.type_of(ticket).to_owned(),
                std::cmp::Reverse(ticket.price),
            );
            self.0.entry(key).or_default().add_ticket(ticket.price);
        }
    }

    fn rows(&mut self, event: &EventFacts) -> Vec<Row> {
        let rows = self.0.iter().map(|((category, kind, price), sum)| {
            let category = event
                .map
                .categories
                .get(*category as usize)
                .map_or("", |known| &known.name);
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

/// For each row of seats and each standing area: the tickets whose first place is there, and the seconds from the event's
/// first order to the sale of each place.
#[derive(Default)]
pub struct Heat(BTreeMap<(usize, Option<usize>), (u64, Vec<u32>)>);

impl Tally for Heat {
    fn columns(&self) -> &'static [Column] {
        const {
            &[
                SECTION,
                Column::new("row", Text),
                PLACES,
                TICKETS,
                SHARE_SOLD,
                Column::new("median_seconds", Count),
            ]
        }
    }

    fn add(&mut self, event: &EventFacts, order: &OrderFacts) {
        let seconds = (order.order.placed_at_ms.saturating_sub(event.span_ms.0) / 1000) as u32;
        for ticket in &order.tickets {
            for (at, place) in [&ticket.place].into_iter().chain(&ticket.also).enumerate() {
                let key = (place.section.into(), event.row_and_category(*place).0);
                let (tickets, times) = self.0.entry(key).or_default();
                *tickets += u64::from(at == 0);
                times.push(seconds);
            }
        }
    }

    fn rows(&mut self, event: &EventFacts) -> Vec<Row> {
        let mut rows = Vec::new();
        for (at, section) in event.map.sections.iter().enumerate() {
            let seated = section
                .rows
                .iter()
                .enumerate()
                .map(|(at, row)| (Some(at), row.label.as_str(), row.seats.len() as u64));
            let standing = section
                .rows
                .is_empty()
                .then_some((None, "", section.capacity.into()));
            for (row, label, places) in seated.chain(standing) {
                // Sorted, because orders come oldest first.
                let (tickets, times) = self.0.remove(&(at, row)).unwrap_or_default();
                let median = times
                    .get(times.len() / 2)
                    .map_or(Cell::Empty, |seconds| Cell::count(*seconds));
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
