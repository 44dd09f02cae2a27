//! Tells how parties of 1 to 8 sit that ask for the best seats of a hall that is half sold.
//!
//! `cargo run --release -p plan --example half_sold -- PLAN.json [PICTURE.svg]`
//!
//! Half of the house chose its seats on the plan, here and there. Then parties ask for best seats until nine tenths
//! are taken. Parted is a party of which somebody sits more than a row away from the others. Distances are in seat
//! widths of the hall; an orphan is a free seat without a free neighbour in its row.

#![allow(
    clippy::disallowed_macros,
    clippy::disallowed_methods,
    clippy::disallowed_types
)]

use std::fmt::Write as _;
use std::time::Instant;

use domain::Sale;
use domain::command::{CategoryChoice, Command, HoldLine, PlaceHold, Request};
use domain::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, PartnerId, SeatRef};
use domain::outcome::{Outcome, SeatRun};
use domain::rules::SaleRules;
use domain::venue::Venue;
use plan::Options;

const HOUSES: u64 = 10;
const NOW_MS: u64 = 1_000;
/// A table has no more seats than this, and is not as flat as a row.
const TABLE_SEATS_MAX: usize = 12;

struct Draw(u64);

impl Draw {
    fn below(&mut self, end: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        (z ^ (z >> 31)) % end
    }

    /// Mostly two, many fours.
    fn party(&mut self) -> u16 {
        match self.below(100) {
            0..12 => 1,
            12..55 => 2,
            55..68 => 3,
            68..87 => 4,
            87..92 => 5,
            92..96 => 6,
            96..98 => 7,
            _ => 8,
        }
    }
}

/// A seat as it is drawn.
#[derive(Clone, Copy)]
struct Place {
    x: f64,
    y: f64,
    /// The number of its table, if it has one.
    table: Option<usize>,
}

impl Place {
    fn from(self, other: Place) -> f64 {
        (self.x - other.x).hypot(self.y - other.y)
    }
}

struct Hall {
    /// Seats of each section.
    places: Vec<Vec<Place>>,
    /// The usual distance between neighbours.
    pitch: f64,
}

impl Hall {
    fn new(map: &proto::channel::v1::SeatMap) -> Hall {
        let (mut places, mut steps) = (Vec::new(), Vec::new());
        for section in &map.sections {
            let mut seats = Vec::new();
            for (number, row) in section.rows.iter().enumerate() {
                let at = |seat: &proto::channel::v1::Seat| (seat.x, seat.y);
                let points: Vec<(f64, f64)> = row.seats.iter().map(at).collect();
                let spread = |of: fn(&(f64, f64)) -> f64| {
                    let of = points.iter().map(of);
                    of.clone().fold(f64::MIN, f64::max) - of.fold(f64::MAX, f64::min)
                };
                let (wide, high) = (spread(|point| point.0), spread(|point| point.1));
                let is_table =
                    points.len() <= TABLE_SEATS_MAX && wide.min(high) * 3.0 > wide.max(high);
                let table = is_table.then_some(number);
                let row: Vec<Place> = points
                    .iter()
                    .map(|(x, y)| Place {
                        x: *x,
                        y: *y,
                        table,
                    })
                    .collect();
                let nearest = |place: &Place| {
                    let others = row.iter().map(|other| place.from(*other));
                    others.filter(|far| *far > 0.0).fold(f64::MAX, f64::min)
                };
                steps.extend(row.iter().map(nearest).filter(|far| *far < f64::MAX));
                seats.extend(row);
            }
            places.push(seats);
        }
        steps.sort_by(f64::total_cmp);
        let pitch = steps.get(steps.len() / 2).copied().unwrap_or(1.0);
        Hall { places, pitch }
    }

    fn party(&self, runs: &[SeatRun]) -> Vec<Place> {
        let mut party = Vec::new();
        for run in runs {
            let section = &self.places[usize::from(run.section)];
            party.extend(
                section
                    .iter()
                    .skip(run.first as usize)
                    .take(run.count.into()),
            );
        }
        party
    }

    /// Joins who is nearest until all are one group; the longest step, in seat widths. 0: nobody is parted.
    fn apart(&self, party: &[Place]) -> f64 {
        let (mut group, mut rest) = (party[..1].to_vec(), party[1..].to_vec());
        let mut longest = 0.0_f64;
        while !rest.is_empty() {
            let step = |place: &Place| {
                let steps = group.iter().map(|other| {
                    let is_table = place.table.is_some() && place.table == other.table;
                    let far = place.from(*other) / self.pitch;
                    if is_table || far < 1.9 { 0.0 } else { far }
                });
                steps.fold(f64::MAX, f64::min)
            };
            let steps = rest.iter().map(step).enumerate();
            let least = steps.min_by(|(_, a), (_, b)| a.total_cmp(b));
            let (at, far) = least.expect("somebody is left");
            longest = longest.max(far);
            group.push(rest.swap_remove(at));
        }
        longest
    }
}

struct Clerk {
    sale: Sale,
    asked: u128,
}

impl Clerk {
    fn ask(&mut self, command: Command<'_>) -> Outcome {
        self.asked += 1;
        let request = Request {
            partner: PartnerId(1),
            channel: ChannelId(1),
            key: IdempotencyKey(u128::from(NOW_MS) << 80 | self.asked),
            hash: self.asked as u64,
            command,
        };
        self.sale.apply(NOW_MS, &request, &mut Vec::new())
    }

    fn hold(&mut self, line: HoldLine, seats: &[SeatRef]) -> Option<Vec<SeatRun>> {
        let place = PlaceHold {
            token: None,
            wishes: None,
            hold: HoldId(self.asked + 1),
            buyer: BuyerId(1),
            ttl_ms: 0,
            lines: &[line],
            seats,
            sections: &[],
        };
        match self.ask(Command::PlaceHold(place)) {
            Outcome::Done(done) => Some(done.seats.as_slice().to_vec()),
            Outcome::Rejected(_) => None,
        }
    }
}

/// One evening.
struct House {
    /// Parties that chose on the plan.
    chosen: Vec<Vec<SeatRun>>,
    /// Parties that asked for best seats.
    parties: Vec<Vec<SeatRun>>,
    orphans: u32,
    spent_ns: u128,
}

fn sell(venue: &Venue, hall: &Hall, seed: u64) -> Result<House, String> {
    let mut sale =
        Sale::new(venue, SaleRules::default(), seed).map_err(|fault| format!("{fault:?}"))?;
    sale.raise_level(u32::MAX);
    let mut clerk = Clerk { sale, asked: 0 };
    clerk.ask(Command::OpenSale);
    let mut draw = Draw(seed);
    let total: usize = hall.places.iter().map(Vec::len).sum();
    let (mut taken, mut chosen) = (0, Vec::new());
    while taken * 2 < total {
        let size = draw.party();
        let section = draw.below(hall.places.len() as u64) as u16;
        let seats = hall.places[usize::from(section)].len() as u64;
        let first = draw.below(seats.max(1)) as u32;
        let wanted: Vec<SeatRef> = (first..first + u32::from(size))
            .map(|seat| SeatRef { section, seat })
            .collect();
        if let Some(party) = clerk.hold(HoldLine::Seats { count: size }, &wanted) {
            taken += usize::from(size);
            chosen.push(party);
        }
    }
    let (mut parties, mut went_away, mut spent_ns) = (Vec::new(), 0, 0);
    while taken * 10 < total * 9 && went_away < 20 {
        let size = draw.party();
        let best = HoldLine::BestAvailable {
            quantity: size,
            category: CategoryChoice::Any,
            section_count: 0,
            accessible: false,
            split: true,
        };
        let begun = Instant::now();
        let party = clerk.hold(best, &[]);
        spent_ns += begun.elapsed().as_nanos();
        match party {
            Some(party) => {
                taken += usize::from(size);
                parties.push(party);
            }
            None => went_away += 1,
        }
    }
    Ok(House {
        chosen,
        parties,
        orphans: clerk.sale.orphan_seats(),
        spent_ns,
    })
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut arguments = std::env::args().skip(1);
    let file = arguments.next().ok_or("which plan?")?;
    let options = Options {
        dedupe: true,
        ..Options::default()
    };
    let imported = plan::read(&std::fs::read(&file)?, &options)?;
    let hall = Hall::new(&imported.seat_map);
    let houses = (1..=HOUSES).map(|seed| sell(&imported.venue, &hall, seed));
    let houses = houses.collect::<Result<Vec<House>, String>>()?;

    let parties = houses.iter().flat_map(|house| &house.parties);
    let apart = parties.clone().map(|party| hall.apart(&hall.party(party)));
    let parted: Vec<f64> = apart.filter(|far| *far > 0.0).collect();
    let parties = parties.count();
    let mean = parted.iter().sum::<f64>() / (parted.len().max(1) as f64);
    let orphans: u32 = houses.iter().map(|house| house.orphans).sum();
    let spent_ns: u128 = houses.iter().map(|house| house.spent_ns).sum();
    println!(
        "{file}: {} seats, {HOUSES} evenings: of {parties} parties {} parted, by {:.1} seat widths in the mean and \
         {:.1} at most; {orphans} orphans; {} ns a party",
        imported.report.seats,
        parted.len(),
        mean.abs(),
        parted.iter().copied().fold(0.0, f64::max),
        spent_ns / parties.max(1) as u128,
    );
    if let Some(picture) = arguments.next() {
        std::fs::write(picture, drawn(&hall, &houses[0]))?;
    }
    Ok(())
}

/// Grey for who chose, a colour for each party that asked, and a line through those who are parted.
fn drawn(hall: &Hall, house: &House) -> String {
    let all = || hall.places.iter().flatten();
    let (left, top) = (all().map(|p| p.x), all().map(|p| p.y));
    let (left, top) = (left.fold(f64::MAX, f64::min), top.fold(f64::MAX, f64::min));
    let (right, low) = (all().map(|p| p.x), all().map(|p| p.y));
    let (right, low) = (right.fold(f64::MIN, f64::max), low.fold(f64::MIN, f64::max));
    let (pitch, radius) = (hall.pitch, hall.pitch * 0.4);
    let mut svg = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"{} {} {} {}\" fill=\"none\" stroke-width=\"{}\">\n",
        left - pitch,
        top - pitch,
        right - left + 2.0 * pitch,
        low - top + 2.0 * pitch,
        pitch * 0.1,
    );
    // Writing to a string does not fail.
    for place in all() {
        let _ = writeln!(
            svg,
            "<circle cx=\"{}\" cy=\"{}\" r=\"{radius}\" stroke=\"#bbb\"/>",
            place.x, place.y
        );
    }
    for place in house.chosen.iter().flat_map(|party| hall.party(party)) {
        let _ = writeln!(
            svg,
            "<circle cx=\"{}\" cy=\"{}\" r=\"{radius}\" fill=\"#ccc\"/>",
            place.x, place.y
        );
    }
    for (number, party) in house.parties.iter().enumerate() {
        let colour = format!("hsl({} 60% {}%)", number * 137 % 360, 35 + number % 3 * 12);
        let places = hall.party(party);
        for place in &places {
            let _ = writeln!(
                svg,
                "<circle cx=\"{}\" cy=\"{}\" r=\"{radius}\" fill=\"{colour}\"/>",
                place.x, place.y
            );
        }
        if hall.apart(&places) > 0.0 {
            let points = places
                .iter()
                .map(|place| format!("{},{}", place.x, place.y));
            let points: Vec<String> = points.collect();
            let _ = writeln!(
                svg,
                "<polyline points=\"{}\" stroke=\"#d00\"/>",
                points.join(" ")
            );
        }
    }
    svg + "</svg>\n"
}
