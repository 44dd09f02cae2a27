//! Defines the benchmark's workloads: their venues, prices and holds.

use std::fmt;

use clap::ValueEnum;

use crate::load::{Line, venue};

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Workload {
    /// Specific seats, spread over 100 sections of 1,000.
    Uniform,
    /// The best available seat in one section of 20,000.
    Hot,
    /// Like hot, with a price list and a payment that the shop reports.
    Checkout,
    /// Like checkout, but each buyer pays on a provider's payment page.
    Page,
    /// Ticket scans at check-in, online and offline.
    Gate,
    /// The best four adjacent seats, from five sections of 20,000 in turn.
    Group4,
    /// Rejected holds in a sold-out section of 20,000.
    Soldout,
    /// The best available seat, from 1,000 events of 100 seats in turn.
    Many,
    /// A waiting room: joins, the draw, position lookups and position streams.
    Queue,
    /// The storefront: cached pages compared with nginx, and a queue of visitors.
    Shop,
}

/// The seats that one hold requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SeatRequest {
    Best,
    /// Four adjacent seats of this section.
    Four {
        section: u16,
    },
    Seat {
        section: u16,
        seat: u32,
    },
}

impl SeatRequest {
    pub fn line(self) -> Line {
        match self {
            SeatRequest::Best => Line::best(1),
            SeatRequest::Four { section } => Line::best_among(vec![section], 4),
            SeatRequest::Seat { section, seat } => Line::Seats(vec![(section, seat)]),
        }
    }
}

/// One category, two ticket types, a fee and three discount rules, two of which apply to a single ticket.
const PRICES: &str = r#"
currency = "EUR"
tax = 7
[[type]]
id = "adult"
[[type]]
id = "child"
[prices]
Any = { adult = 60, child = 30 }
[[fee]]
name = "Booking fee"
amount = 2
[[rule]]
id = "first"
kind = "first"
until_sold = 10000000
price = 55
[[rule]]
id = "family"
kind = "bundle"
of = { adult = 2, child = 2 }
price = 150
[[rule]]
id = "percent"
kind = "percent"
off = 10
"#;

impl fmt::Display for Workload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.to_possible_value().ok_or(fmt::Error)?.get_name())
    }
}

impl Workload {
    pub fn events(self) -> usize {
        match self {
            Workload::Many => 1000,
            _ => 1,
        }
    }

    /// Returns the number of sections, and the number of seats in each.
    fn sections(self) -> (u32, u32) {
        match self {
            Workload::Uniform => (100, 1000),
            Workload::Group4 => (5, 20_000),
            Workload::Many => (1, 100),
            _ => (1, 20_000),
        }
    }

    /// Returns how many operations are guaranteed to find seats between two resets of an event.
    pub(crate) fn operations_per_opening(self) -> u64 {
        let (sections, seats) = self.sections();
        let seats = u64::from(sections * seats);
        match self {
            // Groups leave gaps: a row of 50 seats fits only 12 of them, and orders may complete out of order.
            Workload::Group4 => seats / 4 * 7 / 10,
            _ => seats,
        }
    }

    /// Returns the concurrency at which half of the seats are in flight. Above it, resets would fall behind.
    pub(crate) fn concurrency_max(self) -> u32 {
        (self.operations_per_opening() * self.events() as u64 / 2) as u32
    }

    /// Returns the seats for an event's `count`-th operation. `Uniform` takes them in the order of `shuffled`.
    pub fn seats(self, count: u64, shuffled: &[u32]) -> SeatRequest {
        match self {
            Workload::Group4 => SeatRequest::Four { section: (count % 5) as u16 },
            Workload::Uniform => {
                let place = shuffled[(count % shuffled.len() as u64) as usize];
                SeatRequest::Seat { section: (place / 1000) as u16, seat: place % 1000 }
            }
            _ => SeatRequest::Best,
        }
    }

    pub fn seats_to_shuffle(self) -> Vec<u32> {
        match self {
            Workload::Uniform => (0..100_000).collect(),
            _ => Vec::new(),
        }
    }

    pub fn prices(self) -> Option<&'static str> {
        matches!(self, Workload::Checkout | Workload::Page).then_some(PRICES)
    }

    pub fn plan(self) -> Vec<u8> {
        let (sections, seats) = self.sections();
        venue::plan(&format!("Benchmark {self}"), sections, seats)
    }
}
