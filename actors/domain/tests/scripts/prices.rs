//! The requests of a script that set, choose and read prices.
//!
//! ```text
//! 10:00 standard prices                          -> done          or `prices`, above a whole list
//!   rule = { id = "half", kind = "percent", off = 50, codes = "HALF" }
//! 10:00 anna holds stalls A1-A2 as h1 code HALF maximum 49.00 with 1 adult, 1 child -> total 49.00
//! 10:00 tickets h1                               -> adult 30.00, child 15.00
//! 10:01 free stalls A2 of h1                     -> total 32.00
//! 10:01 total h1                                 -> total 32.00
//! 10:02 bert holds stalls A3 as h2 quoted        -> total 62.00, quoted 62.00 without half (NotOpen)
//! 10:02 quote category 1 in floor and category 0 -> quoted 104.00 without half (NotOpen)
//! ```
//!
//! `standard prices` are in `standard_prices.toml`: adults pay 60.00 in category 0 and 40.00 in category 1, children
//! pay half, and each ticket has a fee of 2.00. The type `default` leaves the choice to the list. `quoted` asks for a
//! quote just before the hold. A quote names the rules that it skipped, and why.
//!
//! A script runs with each [`Calculation`]. Where they differ, write `total 72.18; simple calculation: total 74.18`.

use std::fmt::Write;
use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::ids::{BuyerId, HoldId, SeatRef};
use onsale_core::orders::PriceList;
use onsale_core::outcome::Outcome;
use onsale_core::price::{PriceLocation, PricedTicket, PurchaseOptions, ShortString, Step, TicketChoice};
use onsale_core::venue::SectionPlan;
use onsale_domain::command::Command;
use onsale_domain::event::QuoteQuery;

use super::{Call, Runner, take};

pub const STANDARD: &str = include_str!("standard_prices.toml");

/// The arithmetic of a script's price lists.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Calculation {
    /// That of a new list.
    Current,
    /// That of a list which was set before log level 3.
    Simple,
}

impl Calculation {
    /// Returns the calculations that a list can have at a log level.
    pub fn at(level: u32) -> &'static [Calculation] {
        if level < Feature::CorrectedPrices.level() { &[Self::Simple] } else { &[Self::Current, Self::Simple] }
    }

    /// Returns the part of an expected outcome that applies to this calculation.
    pub fn select(self, expected: &str) -> &str {
        let (current, simple) = expected.split_once("; simple calculation: ").unwrap_or((expected, expected));
        if self == Self::Current { current } else { simple }
    }
}

pub fn money(cents: i64) -> String {
    format!("{}.{:02}", cents / 100, cents % 100)
}

/// Removes `code WORD`, `maximum 12.00` and a final `with 2 adult, 1 child` from a request for a hold.
pub fn take_options(words: &mut Vec<&str>) -> PurchaseOptions {
    let short = |text: &str| ShortString::new(text).expect(text);
    let codes = Vec::from_iter(take(words, "code").map(short));
    let total_max = take(words, "maximum").map(|amount| amount.replace('.', "").parse().expect("an amount"));
    let types = words.split_off(words.iter().position(|word| *word == "with").unwrap_or(words.len()));
    let choice = |pair: &[&str]| {
        let name = pair[1].trim_end_matches(',');
        TicketChoice {
            kind: short(if name == "default" { "" } else { name }),
            count: pair[0].parse().expect("a count"),
        }
    };
    let tickets = types.get(1..).unwrap_or_default().chunks(2).map(choice).collect();
    PurchaseOptions { tickets, codes, total_max, ..PurchaseOptions::default() }
}

impl Runner {
    /// Sets a price list for a hall, whose categories are named `0` and `1`.
    pub(super) fn set_prices(&mut self, call: Call, source: &str) -> Outcome {
        let parse_time = |text: &str| Some(text.parse::<jiff::Timestamp>().ok()?.as_millisecond());
        let mut parsed = onsale_prices::PriceList::read(source, parse_time).expect("a valid price list");
        parsed.allow_corrected(self.variant.calculation == Calculation::Current);
        let sections = Vec::from_iter(self.hall.names.iter().map(String::as_str));
        let event = onsale_prices::Event { categories: &["0", "1"], sections: &sections, starts_at_ms: None };
        let (list, _) = parsed.for_event(&event, &onsale_prices::SlotStart::from_names(&sections));
        self.apply(call, Command::SetPrices(Arc::new(PriceList { list, source: source.to_owned() })))
    }

    pub(super) fn total(&self, hold: HoldId) -> String {
        format!("total {}", money(self.sale.price_of_hold(hold).expect("a priced hold").price.total))
    }

    /// Lists the type and the price of each ticket of a hold.
    pub(super) fn tickets(&self, hold: HoldId) -> String {
        let priced = self.sale.price_of_hold(hold).expect("a priced hold");
        let types = &priced.price_list.list.types;
        let describe = |it: &PricedTicket| format!("{} {}", types[usize::from(it.kind)].id, money(it.price));
        Vec::from_iter(priced.price.tickets.iter().map(describe)).join(", ")
    }

    pub(super) fn type_name(&self, index: u16) -> String {
        let (_, current) = self.sale.price_list().expect("a price list");
        current.list.types[usize::from(index)].id.clone()
    }

    /// Quotes `category 1 in floor and category 0` for an anonymous buyer.
    pub(super) fn quote_places(&self, call: Call, places: &str) -> String {
        let location = |place: &str| {
            let words = &mut Vec::from_iter(place.split_whitespace());
            let category = take(words, "category").and_then(|it| it.parse().ok()).expect("a category");
            PriceLocation { category, section: take(words, "in").map(|name| self.hall.section(name)) }
        };
        let locations = Vec::from_iter(places.split(" and ").map(location));
        self.quote(call, BuyerId(0), &PurchaseOptions::default(), &locations)
    }

    pub(super) fn quote_seats(
        &self,
        call: Call,
        buyer: BuyerId,
        options: &PurchaseOptions,
        seats: &[SeatRef],
    ) -> String {
        let location = |&SeatRef { section, seat }: &SeatRef| {
            let SectionPlan::Seated { rows, .. } = &self.hall.venue.sections[usize::from(section)] else {
                panic!("only a hold of named seats can be quoted");
            };
            let plan = rows.iter().flat_map(|row| &row.seats).nth(seat as usize).expect("a seat");
            PriceLocation { category: plan.category, section: Some(section) }
        };
        self.quote(call, buyer, options, &Vec::from_iter(seats.iter().map(location)))
    }

    fn quote(&self, call: Call, buyer: BuyerId, options: &PurchaseOptions, spots: &[PriceLocation]) -> String {
        let Call { at_ms: now_ms, partner, channel, .. } = call;
        let mut steps = Vec::new();
        let query = QuoteQuery { now_ms, partner, channel, buyer, options, spots };
        let quoted = match self.sale.quote(&query, &[], |step| steps.push(step)) {
            Ok(quoted) => quoted,
            Err(rejection) => return self.refused(rejection),
        };
        let mut text = format!("quoted {}", money(quoted.price.total));
        for step in steps {
            if let Step::Skipped { rule, why } = step {
                let _ = write!(text, " without {} ({why:?})", quoted.price_list.list.limits[usize::from(rule)].id);
            }
        }
        text
    }
}
