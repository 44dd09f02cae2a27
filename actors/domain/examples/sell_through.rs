//! Sells out a 20,000-seat arena to parties of 1 to 8, and compares best-available seating with two baselines.
//!
//! `cargo run --release -p onsale-domain --example sell_through [SEEDS]`
//!
//! Each party asks once for adjacent seats. If there are none, it is split into pieces. If too few seats remain, it
//! leaves. The *first fit* baseline takes the lowest-numbered adjacent seats. *Greedy nearest* takes those closest to
//! the focal point, whatever gaps that leaves. An *orphan* is an available seat with no available neighbour. Orphans
//! are counted when 95% of the seats are sold, because none remain at the end.
//!
//! Best-available seating is measured at log levels (rule versions) 1 and 2. Level 2 seats the pieces of a split party
//! near each other.

// The purity lints are meant for the library, not for an example that prints its results.
#![allow(clippy::disallowed_macros, clippy::disallowed_methods, clippy::disallowed_types)]

use std::time::Instant;

use onsale_core::change::Change;
use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef};
use onsale_core::outcome::{Outcome, SeatRun};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rules::SaleRules;
use onsale_core::seating::SectionPlanes;
use onsale_core::venue::{RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request};

const SECTIONS: usize = 40;
const ROWS: usize = 20;
const SEATS: usize = 25;
/// A run stops after more parties than this have found too few seats.
const REFUSALS_MAX: u32 = 200;

/// Forty blocks of 20 rows of 25 seats on an ellipse; an aisle after seat 12 in every other block.
fn arena() -> Venue {
    let row_plan = |section: usize, row: i32| {
        let seats = (0..SEATS as i32).map(|seat| SeatPlan {
            x: (seat - 12) * (50 + row),
            y: row * 80 + (seat - 12).pow(2) / 2,
            category: if row < 6 { 0 } else { 1 },
            aisle_after: section % 2 == 1 && seat == 11,
            ..SeatPlan::default()
        });
        let seats = seats.collect();
        RowPlan { seats }
    };
    let sections = Vec::from_iter((0..SECTIONS).map(|section| SectionPlan::Seated {
        focal_x: 0,
        focal_y: -400 - 10 * (section as i32 % 8),
        rows: (0..ROWS as i32).map(|row| row_plan(section, row)).collect(),
    }));
    Venue { sections }
}

/// The SplitMix64 generator.
struct Rng(u64);

impl Rng {
    fn below(&mut self, end: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        (z ^ (z >> 31)) % end
    }

    /// Draws a party size from a typical distribution: mostly two, and often four.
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

#[derive(Default)]
struct Report {
    parties: u32,
    /// Parties of more than one.
    groups: u32,
    split: u32,
    /// Split parties in which someone sits alone.
    alone: u32,
    refused: u32,
    sold: u32,
    orphans_at_95: u32,
    free_runs_at_95: u32,
    /// The total distance from the focal point of the first half of the seats sold. Over all seats, it would be the
    /// same for every strategy.
    first_half_distance: u64,
    first_half_seats: u32,
    ns_per_party: u128,
    /// The total `spread` of all split parties.
    spread: u64,
}

impl Report {
    fn print(&self, name: &str) {
        let share = |part: u32, whole: u32| f64::from(part) * 100.0 / f64::from(whole.max(1));
        println!(
            "{name:16} sold {:6}  parties {:5}  refused {:4}  groups split {:5.2} %  split groups with somebody alone {:4}  \
             apart {:5}  orphans at 95 % {:4}  free runs at 95 % {:4}  mean distance of the first half {:5}  {} ns/party",
            self.sold,
            self.parties,
            self.refused,
            share(self.split, self.groups),
            self.alone,
            self.spread / u64::from(self.split.max(1)),
            self.orphans_at_95,
            self.free_runs_at_95,
            self.first_half_distance / u64::from(self.first_half_seats.max(1)),
            self.ns_per_party,
        );
    }

    fn add_distance(&mut self, total: u32, distance: u64, seats: u32) {
        if self.sold * 2 < total {
            self.first_half_distance += distance;
            self.first_half_seats += seats;
        }
    }

    fn add_party(&mut self, party: u16, pieces: &[u16]) {
        self.parties += 1;
        self.groups += u32::from(party > 1);
        self.split += u32::from(pieces.len() > 1);
        self.alone += u32::from(pieces.len() > 1 && pieces.contains(&1));
        self.sold += u32::from(party);
    }
}

/// A flat view of the venue, with seats numbered across all sections.
struct SeatMap {
    taken: Vec<bool>,
    /// The start and end of each range of adjacent seats between aisles.
    stretches: Vec<(usize, usize)>,
    distance: Vec<u64>,
}

impl SeatMap {
    fn new(venue: &Venue) -> SeatMap {
        let (mut stretches, mut distance) = (Vec::new(), Vec::new());
        for section in &venue.sections {
            let SectionPlan::Seated { focal_x, focal_y, rows } = section else {
                continue;
            };
            for row in rows {
                let mut first = distance.len();
                for (at, seat) in row.seats.iter().enumerate() {
                    let dx = u64::from(seat.x.abs_diff(*focal_x));
                    let dy = u64::from(seat.y.abs_diff(*focal_y));
                    distance.push((dx * dx + dy * dy).isqrt());
                    if seat.aisle_after || at + 1 == row.seats.len() {
                        stretches.push((first, distance.len()));
                        first = distance.len();
                    }
                }
            }
        }
        SeatMap { taken: vec![false; distance.len()], stretches, distance }
    }

    /// Returns the length of each run of adjacent available seats.
    fn free_runs(&self) -> Vec<usize> {
        self.stretches
            .iter()
            .flat_map(|(first, end)| self.taken[*first..*end].split(|taken| *taken))
            .map(|run| run.len())
            .filter(|length| *length > 0)
            .collect()
    }

    /// Records the gaps between sold seats when 95% of the venue is first sold.
    fn record_gaps(&self, report: &mut Report) {
        // `sold * 20 >= seats * 19` is 95% in integers. A count of 0 means that nothing has been recorded yet.
        if report.free_runs_at_95 == 0 && report.sold * 20 >= self.taken.len() as u32 * 19 {
            let runs = self.free_runs();
            report.orphans_at_95 = runs.iter().filter(|run| **run == 1).count() as u32;
            report.free_runs_at_95 = runs.len() as u32;
        }
    }

    /// Returns the start of `n` adjacent available seats: the nearest to the focal point if `nearest`, or else the
    /// first.
    fn find_adjacent(&self, n: usize, nearest: bool) -> Option<usize> {
        let mut best: Option<(u64, usize)> = None;
        for (first, end) in &self.stretches {
            for start in *first..(*end + 1).saturating_sub(n) {
                if self.taken[start..start + n].iter().any(|taken| *taken) {
                    continue;
                }
                if !nearest {
                    return Some(start);
                }
                let distance = self.distance[start..start + n].iter().sum();
                if best.is_none_or(|(least, _)| distance < least) {
                    best = Some((distance, start));
                }
            }
        }
        best.map(|(_, start)| start)
    }
}

fn baseline(venue: &Venue, seed: u64, nearest: bool) -> Report {
    let mut map = SeatMap::new(venue);
    let mut rng = Rng(seed);
    let mut report = Report::default();
    let total = map.taken.len() as u32;
    let started = Instant::now();
    while report.sold < total {
        let party = rng.party_size();
        if u32::from(party) > total - report.sold {
            report.refused += 1;
            if report.refused > REFUSALS_MAX {
                break;
            }
            continue;
        }
        // Seat the party together if possible, and otherwise in the largest pieces that fit.
        let mut pieces = Vec::new();
        let mut left = usize::from(party);
        let mut size = left;
        while left > 0 {
            size = size.min(left);
            match map.find_adjacent(size, nearest) {
                Some(start) => {
                    map.taken[start..start + size].fill(true);
                    let distance = map.distance[start..start + size].iter().sum();
                    report.add_distance(total, distance, size as u32);
                    pieces.push(size as u16);
                    left -= size;
                }
                None => size -= 1,
            }
        }
        report.add_party(party, &pieces);
        map.record_gaps(&mut report);
    }
    report.ns_per_party = started.elapsed().as_nanos() / u128::from(report.parties.max(1));
    report
}

/// Sums the distances from the centre of a party's largest piece to the centres of its other pieces. All pieces must be
/// in one section.
fn spread(venue: &Venue, runs: &[SeatRun]) -> u64 {
    let mut pieces: Vec<Vec<(i64, i64)>> = Vec::new();
    // A run of seat numbers can cross an aisle or the end of a row, and is then several pieces.
    for run in runs {
        let SectionPlan::Seated { rows, .. } = &venue.sections[usize::from(run.section)] else {
            continue;
        };
        let seats = rows.iter().flat_map(|row| {
            let last = row.seats.len() - 1;
            let ends = move |(at, seat): (usize, &SeatPlan)| (*seat, seat.aisle_after || at == last);
            row.seats.iter().enumerate().map(ends)
        });
        // `ends` marks the last seat before an aisle or a row's end. `continues` is set if the previous seat was not
        // one.
        let mut continues = false;
        for (seat, ends) in seats.skip(run.first as usize).take(run.count.into()) {
            let place = (i64::from(seat.x), i64::from(seat.y));
            match pieces.last_mut() {
                Some(piece) if continues => piece.push(place),
                _ => pieces.push(vec![place]),
            }
            continues = !ends;
        }
    }
    pieces.sort_by_key(|piece| std::cmp::Reverse(piece.len()));
    let centres = pieces.iter().map(|piece| {
        let count = piece.len() as i64;
        let sum = piece.iter().fold((0, 0), |sum, (x, y)| (sum.0 + x, sum.1 + y));
        (sum.0 / count, sum.1 / count)
    });
    let centres: Vec<(i64, i64)> = centres.collect();
    let distance = |(x, y): &(i64, i64)| {
        let (dx, dy) = (x - centres[0].0, y - centres[0].1);
        (dx * dx + dy * dy).unsigned_abs().isqrt()
    };
    centres.iter().map(distance).sum()
}

/// Applies commands to a sale, each with a new idempotency key.
#[derive(Default)]
struct Client {
    sequence: u128,
    changes: Vec<Change>,
}

impl Client {
    fn apply(&mut self, sale: &mut Sale, command: Command<'_>) -> Outcome {
        self.sequence += 1;
        self.changes.clear();
        let request = Request {
            partner: PartnerId(1),
            channel: ChannelId(1),
            // A key's top 48 bits are its timestamp, which matches the time passed to `apply`.
            key: IdempotencyKey(1_000 << 80 | self.sequence),
            hash: self.sequence as u64,
            command,
        };
        sale.apply(1_000, &request, &mut self.changes)
    }

    fn hold(&mut self, sale: &mut Sale, line: HoldLine, seats: &[SeatRef]) -> Outcome {
        let place = PlaceHold {
            token: None,
            options: None,
            hold: HoldId(self.sequence + 1),
            buyer: BuyerId(1),
            ttl_ms: 0,
            lines: &[line],
            seats,
            sections: &[],
        };
        self.apply(sale, Command::PlaceHold(place))
    }
}

/// Holds 60% of the seats at random, then prints how far apart the next 500 parties of eight sit.
fn scattered(venue: &Venue, seed: u64, level: u32) {
    let mut sale = Sale::new(venue, SaleRules::default(), seed, level).expect("the arena is valid");
    let (mut client, mut rng) = (Client::default(), Rng(seed));
    client.apply(&mut sale, Command::OpenSale);
    for section in 0..SECTIONS as u16 {
        for seat in 0..(ROWS * SEATS) as u32 {
            if rng.below(10) < 6 {
                let line = HoldLine::Seats { count: 1 };
                client.hold(&mut sale, line, &[SeatRef { section, seat }]);
            }
        }
    }
    let line = HoldLine::BestAvailable {
        quantity: 8,
        category: CategoryChoice::Any,
        section_count: 0,
        accessible: false,
        split: true,
    };
    let (mut total_spread, mut parties, mut pieces) = (0, 0, 0);
    let mut times = Vec::new();
    for _ in 0..500 {
        let started = Instant::now();
        let outcome = client.hold(&mut sale, line, &[]);
        times.push(started.elapsed().as_micros());
        if let Outcome::Done(done) = outcome {
            total_spread += spread(venue, done.seats.as_slice());
            parties += 1;
            pieces += done.seats.as_slice().len();
        }
    }
    times.sort_unstable();
    println!(
        "scattered, level {level}: {parties} parties of 8 in {pieces} pieces, {} apart, {} us in the median, {} us at most",
        total_spread / parties.max(1),
        times[times.len() / 2],
        times[times.len() - 1],
    );
}

fn best_available(venue: &Venue, seed: u64, level: u32) -> Report {
    let mut sale = Sale::new(venue, SaleRules::default(), seed, level).expect("the arena is valid");
    let mut map = SeatMap::new(venue);
    let mut rng = Rng(seed);
    let mut report = Report::default();
    let total = map.taken.len() as u32;
    let mut client = Client::default();
    let mut apply = |sale: &mut Sale, command: Command<'_>| client.apply(sale, command);
    apply(&mut sale, Command::OpenSale);
    let mut elapsed_ns = 0_u128;
    while report.sold < total {
        let party = rng.party_size();
        let hold = HoldId(u128::from(report.parties) + 1);
        let lines = [HoldLine::BestAvailable {
            quantity: party,
            category: CategoryChoice::Any,
            section_count: 0,
            accessible: false,
            split: true,
        }];
        let place = PlaceHold {
            token: None,
            options: None,
            hold,
            buyer: BuyerId(1),
            ttl_ms: 0,
            lines: &lines,
            seats: &[],
            sections: &[],
        };
        let started = Instant::now();
        let outcome = apply(&mut sale, Command::PlaceHold(place));
        let Outcome::Done(done) = outcome else {
            report.refused += 1;
            if report.refused > REFUSALS_MAX {
                break;
            }
            continue;
        };
        let payment = PaymentReference::new(b"paid").unwrap();
        apply(&mut sale, Command::ConfirmHold { hold, order: OrderId(hold.0), payment });
        elapsed_ns += started.elapsed().as_nanos();
        report.spread += spread(venue, done.seats.as_slice());
        // Mirror the sale in the seat map, and measure the party's pieces. An aisle or a new row starts a new piece.
        let mut pieces = Vec::new();
        for run in done.seats.as_slice() {
            let first = usize::from(run.section) * ROWS * SEATS + run.first as usize;
            for at in first..first + usize::from(run.count) {
                map.taken[at] = true;
                report.add_distance(total, map.distance[at], 1);
                let joins = at > first && !map.stretches.iter().any(|(start, _)| *start == at);
                match pieces.last_mut() {
                    Some(piece) if joins => *piece += 1,
                    _ => pieces.push(1),
                }
            }
        }
        report.add_party(party, &pieces);
        map.record_gaps(&mut report);
    }
    report.ns_per_party = elapsed_ns / u128::from(report.parties.max(1));
    // Cross-check the count against the sale's own bitmaps of sold seats.
    let sold: u32 = (0..SECTIONS as u16)
        .map(|section| match sale.planes(section) {
            Some(SectionPlanes::Seated { sold, .. }) => sold.iter().map(|word| word.count_ones()).sum(),
            _ => 0,
        })
        .sum();
    assert_eq!(sold, report.sold);
    report
}

fn main() {
    let seeds: u64 = std::env::args().nth(1).and_then(|seeds| seeds.parse().ok()).unwrap_or(3);
    let venue = arena();
    for seed in 1..=seeds {
        println!("seed {seed}, {} seats", SECTIONS * ROWS * SEATS);
        best_available(&venue, seed, 1).print("level 1");
        best_available(&venue, seed, 2).print("best available");
        scattered(&venue, seed, 1);
        scattered(&venue, seed, 2);
        baseline(&venue, seed, false).print("first fit");
        baseline(&venue, seed, true).print("greedy nearest");
    }
}
