//! Models an example event's special ticket kinds: multi-day passes, add-ons, tables and train journeys. It generates
//! buyers' requests, and calculates which tickets an order contains and what they cost. It parses the example's files
//! itself, so that the audit is independent of the product's code.
//!
//! One such ticket may occupy several places: a pass takes one in its own section and one for each day, and a journey
//! takes a seat on each leg. The place that represents the ticket is its *head*. A `Run` is a range of places in a
//! section.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context as _;
use onsale_proto::channel::v1::{SeatMap, Trip};
use rand::RngExt as _;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use serde::Deserialize;
use toml::Value;

use super::example::Files;
use crate::audit::{Replica, StoredOrder};
use crate::load::{Line, Run};

#[derive(Debug, Default)]
pub struct TicketKinds {
    /// The sections that each pass includes.
    passes: BTreeMap<u16, Vec<u16>>,
    /// The sections with which each add-on can be bought.
    add_ons: BTreeMap<u16, Vec<u16>>,
    /// The seats at each table of a section.
    tables: BTreeMap<u16, u16>,
    /// The standing sections that are sold by themselves, with their capacities.
    standing: Vec<(u16, u32)>,
    /// The railway line, if any. The plan has one section for each leg of each coach, with a coach's legs in order.
    route: Route,
    /// The adult price of each section, and the fee for each ticket, in cents.
    prices: Vec<i64>,
    fee: i64,
}

#[derive(Debug, Default, Deserialize)]
struct Route {
    stops: Vec<String>,
    fares: Vec<i64>,
    through: Vec<ThroughFare>,
}

#[derive(Debug, Deserialize)]
struct ThroughFare {
    from: String,
    to: String,
    fare: i64,
}

/// A group of identical tickets.
struct Tickets {
    /// One place for each ticket, without a pass's days or a journey's later legs.
    head: Run,
    /// The multiplier of the section's listed price. It is 1 except for journeys.
    fare: i64,
}

/// Returns the array at `key`. A single value counts as an array of one.
fn rows<'a>(table: &'a toml::Table, key: &str) -> &'a [Value] {
    match table.get(key) {
        Some(Value::Array(rows)) => rows,
        value => value.map_or(&[], std::slice::from_ref),
    }
}

/// Resolves the section names at `key` to their indexes.
fn section_indexes(map: &SeatMap, table: &toml::Table, key: &str) -> Vec<u16> {
    let names = rows(table, key).iter().filter_map(Value::as_str);
    let indexes = names.filter_map(|name| map.sections.iter().position(|it| it.name == name));
    indexes.map(|index| index as u16).collect()
}

impl TicketKinds {
    pub fn new(files: &Files, map: &SeatMap) -> anyhow::Result<TicketKinds> {
        let sections = |table: &toml::Table, key: &str| section_indexes(map, table, key);
        // Maps the section of each `[[key]]` table in the policy to the sections that it lists under `others`.
        let related = |key: &str, others: &str| {
            let tables = rows(&files.policy, key).iter().filter_map(Value::as_table);
            let pairs = tables.filter_map(|row| Some((*sections(row, "section").first()?, sections(row, others))));
            pairs.collect::<BTreeMap<_, _>>()
        };
        // The price list has whole euros, which are converted to cents.
        let list: toml::Table = files.prices.parse()?;
        let fee: i64 = rows(&list, "fee").iter().filter_map(|fee| fee["amount"].as_integer()).sum();
        let price = |section: &onsale_proto::channel::v1::Section| {
            let seat = section.rows.first().and_then(|row| row.seats.first());
            let category = &map.categories[seat.map_or(section.category, |seat| seat.category) as usize];
            let listed = list.get("prices")?.get(&category.name)?;
            let adult = listed.get("adult").unwrap_or(listed).as_integer()?;
            Some(100 * adult)
        };

        let add_ons = related("addition", "with");
        // In a section of tables, each row is one table.
        let tables = sections(&files.policy, "tables").into_iter().map(|index| {
            let first_table = &map.sections[usize::from(index)].rows[0];
            (index, first_table.seats.len() as u16)
        });
        let standing = (0..).zip(&map.sections).map(|(index, section)| (index, section.capacity));
        Ok(TicketKinds {
            passes: related("pass", "includes"),
            tables: tables.collect(),
            standing: standing.filter(|(index, capacity)| *capacity > 0 && !add_ons.contains_key(index)).collect(),
            add_ons,
            route: (files.policy.get("line").cloned().map(Value::try_into)).transpose()?.unwrap_or_default(),
            prices: (map.sections.iter().map(price).collect::<Option<_>>())
                .context("a section has no price in whole euros")?,
            fee: 100 * fee,
        })
    }

    /// Returns the sections of passes and add-ons, which do not count towards a sell-out.
    pub(crate) fn uncounted_sections(&self) -> BTreeSet<u16> {
        let sections = self.passes.keys().chain(self.add_ons.keys());
        sections.copied().collect()
    }

    /// Generates a random request for a party. On a train, a party may sit apart if `split` is set or it exceeds two.
    pub fn request(&self, size: u16, split: bool, rng: &mut StdRng) -> (Vec<Line>, Option<Trip>) {
        // On a railway, travel between two random stops.
        let stops: Vec<&String> = self.route.stops.sample(rng, 2).collect();
        if let [mut from, mut to] = stops[..] {
            let position = |stop: &String| self.route.stops.iter().position(|it| it == stop);
            if position(from) > position(to) {
                std::mem::swap(&mut from, &mut to);
            }
            let mut line = Line::best(size);
            if let Line::Best { split: apart, .. } = &mut line {
                *apart = split || size > 2;
            }
            let (from_stop, to_stop) = (from.clone(), to.clone());
            return (vec![line], Some(Trip { from_stop, to_stop }));
        }
        // A party that fills a table may ask for seats. Otherwise it asks for standing places, with some add-ons.
        if self.tables.values().any(|seats| *seats == size) && rng.random() {
            return (vec![Line::best(size)], None);
        }
        let wanted = self.standing.choose_weighted(rng, |(_, capacity)| *capacity);
        let section = wanted.map_or(0, |(section, _)| *section);
        let mut lines = vec![Line::General { section, quantity: size }];
        let offered = self.add_ons.iter().filter(|(_, with)| with.contains(&section));
        let taken = offered.filter(|_| rng.random_ratio(1, 3));
        lines.extend(taken.map(|(section, _)| Line::General { section: *section, quantity: size }));
        (lines, None)
    }

    /// Returns the seats that must be bought together with this one, such as its whole table.
    pub(crate) fn seats_sold_with(&self, section: u16, seat: u32) -> Vec<(u16, u32)> {
        let seats = u32::from(self.tables.get(&section).copied().unwrap_or(1));
        let first = seat / seats * seats;
        (first..first + seats).map(|seat| (section, seat)).collect()
    }

    /// Groups places into tickets. Returns `None` if they do not form complete tickets.
    fn tickets(&self, runs: &[Run]) -> Option<Vec<Tickets>> {
        if !self.route.stops.is_empty() {
            return self.trips(runs);
        }
        // Subtract the days that passes include. The remaining places are tickets of their own.
        let mut heads = runs.to_vec();
        for pass in runs {
            for section in self.passes.get(&pass.section).into_iter().flatten() {
                let day = heads.iter_mut().find(|run| run.section == *section)?;
                day.count = day.count.checked_sub(pass.count)?;
            }
        }
        // Each add-on needs a main ticket, and tables are sold only as a whole.
        let is_whole = |run: &Run| {
            let table = self.tables.get(&run.section).copied().unwrap_or(1);
            let has_main_ticket = self.add_ons.get(&run.section).is_none_or(|with| {
                let main = heads.iter().filter(|other| with.contains(&other.section));
                run.count <= main.map(|other| other.count).sum()
            });
            has_main_ticket && run.count.is_multiple_of(table) && run.first.is_multiple_of(table.into())
        };
        let tickets = heads.iter().map(|head| is_whole(head).then_some(Tickets { head: *head, fare: 1 }));
        tickets.collect()
    }

    /// Groups seats into journeys, which must have the same seats on every leg. A through fare replaces the sum of the
    /// legs' fares.
    fn trips(&self, runs: &[Run]) -> Option<Vec<Tickets>> {
        let Route { stops, fares, through } = &self.route;
        let leg = |run: &Run| usize::from(run.section) % fares.len();
        let (from, to) = (runs.iter().map(leg).min()?, runs.iter().map(leg).max()? + 1);
        let heads = runs.iter().filter(|run| leg(run) == from);
        let in_all_legs = |head: &Run| {
            (0..(to - from) as u16).map(|offset| Run { section: head.section + offset, ..*head }).collect::<Vec<_>>()
        };
        let expected: BTreeSet<Run> = heads.clone().flat_map(in_all_legs).collect();
        let direct = through.iter().find(|it| (&it.from, &it.to) == (&stops[from], &stops[to]));
        let fare = direct.map_or(fares[from..to].iter().sum(), |it| it.fare);
        let tickets = heads.map(|head| Tickets { head: *head, fare });
        (expected == runs.iter().copied().collect()).then(|| tickets.collect())
    }

    /// Returns an order's expected price, or `None` if its places do not form complete tickets.
    pub fn price(&self, runs: &[Run]) -> Option<i64> {
        let price = |Tickets { head, fare }| {
            let listed = self.prices[usize::from(head.section)];
            i64::from(head.count) * (listed * fare + self.fee)
        };
        Some(self.tickets(runs)?.into_iter().map(price).sum())
    }

    /// Returns a copy of the replica with one place for each ticket. Orders with incomplete tickets are unchanged.
    pub(crate) fn by_tickets(&self, replica: &Replica, with_add_ons: bool) -> Replica {
        let by_tickets = |order: &StoredOrder| {
            let Some(tickets) = self.tickets(&order.seats) else {
                return order.clone();
            };
            let heads = tickets.into_iter().map(|tickets| tickets.head);
            let heads = heads.filter(|head| with_add_ons || !self.add_ons.contains_key(&head.section));
            StoredOrder { seats: heads.collect(), ..order.clone() }
        };
        Replica { orders: replica.orders.iter().map(by_tickets).collect(), ..replica.clone() }
    }
}

#[cfg(test)]
mod tests {
    use super::super::example::Example;
    use super::*;

    fn price(example: Example, runs: &[(u16, u32, u16)]) -> Option<i64> {
        let files = Files::load(example).unwrap();
        let json = onsale_plan::to_plan_json(files.sketch.clone().into()).unwrap();
        let map = onsale_plan::read(&json, &onsale_plan::Options::default()).unwrap().seat_map;
        let runs = runs.iter().map(|&(section, first, count)| Run { section, count, first });
        TicketKinds::new(&files, &map).unwrap().price(&runs.collect::<Vec<_>>())
    }

    #[test]
    fn only_complete_tickets_have_a_price() {
        // Runs are (section, first, count). This order has a three-day pass, an extra day ticket and an add-on.
        let weekend = [(1, 0, 1), (3, 0, 2), (4, 0, 1), (5, 0, 1), (6, 0, 1)];
        assert_eq!(price(Example::Festival, &weekend), Some(18_200 + 8_200 + 3_700));
        // A pass without all its days, an add-on without its pass, and parts of two tables.
        for broken in [&weekend[..3], &weekend[1..], &[(2, 3, 6)]] {
            assert_eq!(price(Example::Festival, broken), None, "{broken:?}");
        }
        assert_eq!(price(Example::Railway, &[(7, 4, 2), (8, 4, 2)]), Some(2 * 9 * 600));
        // A change of seats between legs, and a missing leg.
        for broken in [[(7, 4, 2), (8, 5, 2)], [(7, 4, 2), (9, 4, 2)]] {
            assert_eq!(price(Example::Railway, &broken), None, "{broken:?}");
        }
    }
}
