//! Measures how well best-available allocation keeps parties of 1 to 8 together in a hall that is half sold.
//!
//! `cargo run --release -p onsale-plan --example half_sold -- PLAN.json [PICTURE.svg]`
//!
//! Each run first sells half of the seats to parties that pick them at random. Further parties then ask for the best
//! available seats until 90% are sold. A party is split if a member sits more than a row away from the others.
//! Distances are in seat widths. An orphan is an available seat with no available neighbour in its row.

// The purity lints are meant for the library, not for an example that prints its results.
#![allow(clippy::disallowed_macros, clippy::disallowed_methods, clippy::disallowed_types)]

use std::fmt::Write as _;
use std::time::Instant;

use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, PartnerId, SeatRef};
use onsale_core::outcome::{Outcome, SeatRun};
use onsale_core::rules::SaleRules;
use onsale_core::venue::Venue;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request};
use onsale_plan::Options;

const RUNS: u64 = 10;
const NOW_MS: u64 = 1_000;
/// A table has no more seats than this, and is not as flat as a row.
const TABLE_SEATS_MAX: usize = 12;

/// A SplitMix64 random number generator.
struct Rng(u64);

impl Rng {
    fn below(&mut self, end: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        (z ^ (z >> 31)) % end
    }

    /// Returns a realistic party size. Two is the most common, followed by four.
    fn party_size(&mut self) -> u16 {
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

#[derive(Clone, Copy)]
struct Seat {
    x: f64,
    y: f64,
    /// The number of its table, if it has one.
    table: Option<usize>,
}

impl Seat {
    fn distance(self, other: Seat) -> f64 {
        (self.x - other.x).hypot(self.y - other.y)
    }
}

struct Hall {
    /// The seats of each section.
    sections: Vec<Vec<Seat>>,
    /// The usual distance between neighbours.
    pitch: f64,
}

impl Hall {
    fn new(map: &onsale_proto::channel::v1::SeatMap) -> Hall {
        let (mut sections, mut gaps) = (Vec::new(), Vec::new());
        for section in &map.sections {
            let mut seats = Vec::new();
            for (number, row) in section.rows.iter().enumerate() {
                let position = |seat: &onsale_proto::channel::v1::Seat| (seat.x, seat.y);
                let points: Vec<(f64, f64)> = row.seats.iter().map(position).collect();
                let spread = |axis: fn(&(f64, f64)) -> f64| {
                    let values = points.iter().map(axis);
                    values.clone().fold(f64::MIN, f64::max) - values.fold(f64::MAX, f64::min)
                };
                let (width, height) = (spread(|point| point.0), spread(|point| point.1));
                let is_table = points.len() <= TABLE_SEATS_MAX && width.min(height) * 3.0 > width.max(height);
                let table = is_table.then_some(number);
                let row: Vec<Seat> = points.iter().map(|&(x, y)| Seat { x, y, table }).collect();
                let nearest = |seat: &Seat| {
                    let others = row.iter().map(|other| seat.distance(*other));
                    others.filter(|gap| *gap > 0.0).fold(f64::MAX, f64::min)
                };
                gaps.extend(row.iter().map(nearest).filter(|gap| *gap < f64::MAX));
                seats.extend(row);
            }
            sections.push(seats);
        }
        gaps.sort_by(f64::total_cmp);
        let pitch = gaps.get(gaps.len() / 2).copied().unwrap_or(1.0);
        Hall { sections, pitch }
    }

    fn seats(&self, runs: &[SeatRun]) -> Vec<Seat> {
        let seats = runs.iter().flat_map(|run| {
            let section = self.sections[usize::from(run.section)].iter();
            section.skip(run.first as usize).take(run.count.into())
        });
        seats.copied().collect()
    }

    /// Returns the longest edge of a party's minimum spanning tree, in seat widths, or 0 if the party sits together.
    fn widest_gap(&self, party: &[Seat]) -> f64 {
        let (mut group, mut rest) = (party[..1].to_vec(), party[1..].to_vec());
        let mut longest = 0.0_f64;
        while !rest.is_empty() {
            let step = |seat: &Seat| {
                let steps = group.iter().map(|other| {
                    let same_table = seat.table.is_some() && seat.table == other.table;
                    let gap = seat.distance(*other) / self.pitch;
                    // Less than 1.9 seat widths is close enough to count as sitting together.
                    if same_table || gap < 1.9 { 0.0 } else { gap }
                });
                steps.fold(f64::MAX, f64::min)
            };
            let steps = rest.iter().map(step).enumerate();
            let nearest = steps.min_by(|(_, a), (_, b)| a.total_cmp(b));
            let (at, gap) = nearest.expect("`rest` is not empty");
            longest = longest.max(gap);
            group.push(rest.swap_remove(at));
        }
        longest
    }
}

struct Client {
    sale: Sale,
    requests: u128,
}

impl Client {
    fn apply(&mut self, command: Command<'_>) -> Outcome {
        self.requests += 1;
        let request = Request {
            partner: PartnerId(1),
            channel: ChannelId(1),
            // Like a UUIDv7, the key has its creation time in the top 48 bits.
            key: IdempotencyKey(u128::from(NOW_MS) << 80 | self.requests),
            hash: self.requests as u64,
            command,
        };
        self.sale.apply(NOW_MS, &request, &mut Vec::new())
    }

    fn hold(&mut self, line: HoldLine, seats: &[SeatRef]) -> Option<Vec<SeatRun>> {
        let hold = PlaceHold {
            token: None,
            options: None,
            hold: HoldId(self.requests + 1),
            buyer: BuyerId(1),
            ttl_ms: 0,
            lines: &[line],
            seats,
            sections: &[],
        };
        match self.apply(Command::PlaceHold(hold)) {
            Outcome::Done(done) => Some(done.seats.as_slice().to_vec()),
            Outcome::Rejected(_) => None,
        }
    }
}

struct RunResult {
    /// Parties that picked their own seats.
    chosen: Vec<Vec<SeatRun>>,
    /// Parties that asked for best seats.
    parties: Vec<Vec<SeatRun>>,
    orphans: u32,
    elapsed_ns: u128,
}

fn sell(venue: &Venue, hall: &Hall, seed: u64) -> Result<RunResult, String> {
    let sale = Sale::new(venue, SaleRules::default(), seed, onsale_core::features::Feature::HIGHEST_LEVEL)
        .map_err(|error| format!("{error:?}"))?;
    let mut client = Client { sale, requests: 0 };
    client.apply(Command::OpenSale);
    let mut rng = Rng(seed);
    let total: usize = hall.sections.iter().map(Vec::len).sum();
    // First, parties pick random seats until half are sold.
    let (mut taken, mut chosen) = (0, Vec::new());
    while taken * 2 < total {
        let size = rng.party_size();
        let section = rng.below(hall.sections.len() as u64) as u16;
        let seats = hall.sections[usize::from(section)].len() as u64;
        let first = rng.below(seats.max(1)) as u32;
        let wanted: Vec<SeatRef> = (first..first + u32::from(size)).map(|seat| SeatRef { section, seat }).collect();
        if let Some(party) = client.hold(HoldLine::Seats { count: size }, &wanted) {
            taken += usize::from(size);
            chosen.push(party);
        }
    }
    // Then parties ask for the best available seats, until 90% are sold or 20 parties found none.
    let (mut parties, mut rejected, mut elapsed_ns) = (Vec::new(), 0, 0);
    while taken * 10 < total * 9 && rejected < 20 {
        let size = rng.party_size();
        let best = HoldLine::BestAvailable {
            quantity: size,
            category: CategoryChoice::Any,
            section_count: 0,
            accessible: false,
            split: true,
        };
        let start = Instant::now();
        let party = client.hold(best, &[]);
        elapsed_ns += start.elapsed().as_nanos();
        match party {
            Some(party) => {
                taken += usize::from(size);
                parties.push(party);
            }
            None => rejected += 1,
        }
    }
    Ok(RunResult { chosen, parties, orphans: client.sale.orphan_seats(), elapsed_ns })
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut arguments = std::env::args().skip(1);
    let file = arguments.next().ok_or("which plan?")?;
    let options = Options { dedupe: true, ..Options::default() };
    let imported = onsale_plan::read(&std::fs::read(&file)?, &options)?;
    let hall = Hall::new(&imported.seat_map);
    let runs = (1..=RUNS).map(|seed| sell(&imported.venue, &hall, seed));
    let runs = runs.collect::<Result<Vec<RunResult>, String>>()?;

    let parties = runs.iter().flat_map(|run| &run.parties);
    let gaps = parties.clone().map(|party| hall.widest_gap(&hall.seats(party)));
    let split: Vec<f64> = gaps.filter(|gap| *gap > 0.0).collect();
    let parties = parties.count();
    let mean = split.iter().sum::<f64>() / (split.len().max(1) as f64);
    let orphans: u32 = runs.iter().map(|run| run.orphans).sum();
    let elapsed_ns: u128 = runs.iter().map(|run| run.elapsed_ns).sum();
    println!(
        "{file}: {} seats, {RUNS} evenings: of {parties} parties {} parted, by {:.1} seat widths in the mean and \
         {:.1} at most; {orphans} orphans; {} ns a party",
        imported.report.seats,
        split.len(),
        mean.abs(),
        split.iter().copied().fold(0.0, f64::max),
        elapsed_ns / parties.max(1) as u128,
    );
    if let Some(picture) = arguments.next() {
        std::fs::write(picture, render_svg(&hall, &runs[0]))?;
    }
    Ok(())
}

/// Draws self-picked seats in grey, each best-available party in its own colour, and a line through each split party.
fn render_svg(hall: &Hall, run: &RunResult) -> String {
    let all = || hall.sections.iter().flatten();
    let left = all().map(|seat| seat.x).fold(f64::MAX, f64::min);
    let top = all().map(|seat| seat.y).fold(f64::MAX, f64::min);
    let right = all().map(|seat| seat.x).fold(f64::MIN, f64::max);
    let bottom = all().map(|seat| seat.y).fold(f64::MIN, f64::max);
    let (pitch, radius) = (hall.pitch, hall.pitch * 0.4);
    let mut svg = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"{} {} {} {}\" fill=\"none\" stroke-width=\"{}\">\n",
        left - pitch,
        top - pitch,
        right - left + 2.0 * pitch,
        bottom - top + 2.0 * pitch,
        pitch * 0.1,
    );
    // Writing to a string does not fail.
    for seat in all() {
        let _ = writeln!(svg, "<circle cx=\"{}\" cy=\"{}\" r=\"{radius}\" stroke=\"#bbb\"/>", seat.x, seat.y);
    }
    for seat in run.chosen.iter().flat_map(|party| hall.seats(party)) {
        let _ = writeln!(svg, "<circle cx=\"{}\" cy=\"{}\" r=\"{radius}\" fill=\"#ccc\"/>", seat.x, seat.y);
    }
    for (number, party) in run.parties.iter().enumerate() {
        // Steps of the golden angle give consecutive parties distinct hues.
        let colour = format!("hsl({} 60% {}%)", number * 137 % 360, 35 + number % 3 * 12);
        let seats = hall.seats(party);
        for seat in &seats {
            let _ = writeln!(svg, "<circle cx=\"{}\" cy=\"{}\" r=\"{radius}\" fill=\"{colour}\"/>", seat.x, seat.y);
        }
        if hall.widest_gap(&seats) > 0.0 {
            let points = seats.iter().map(|seat| format!("{},{}", seat.x, seat.y));
            let points: Vec<String> = points.collect();
            let _ = writeln!(svg, "<polyline points=\"{}\" stroke=\"#d00\"/>", points.join(" "));
        }
    }
    svg + "</svg>\n"
}
