//! Fuzzes sequences of commands, leader changes, crashes and snapshots in a small venue. Every response must match the
//! reference model in `layer1`, and replicas must never diverge.

use onsale_core::hold_request::{CategoryChoice, HoldLine};
use onsale_core::ids::SeatRef;
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::venue::{SectionPlan, Venue};
use rand::SeedableRng as _;

use super::reader::Reader;
use super::samples::START_MS;
use crate::layer1::Rng;
use crate::layer1::entry::{Action, Call, HoldRequest, LogEntry};
use crate::layer1::harness::{Event, Harness};
use crate::layer1::plan::{Plan, rules};

const EVENTS_MAX: usize = 400;
/// IDs come from a small range, so that commands often refer to the same hold, order or buyer.
const ID_RANGE: u32 = 16;
const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// The first eight bytes seed the venue and its rules. The rest is decoded into events.
pub fn run(data: &[u8]) {
    let mut reader = Reader::new(data);
    let plan = Plan::from_seed(reader.u64(), EVENTS_MAX);
    let mut harness = Harness::new(&plan).expect("a generated venue is valid");
    let mut decoder = Decoder { venue: &plan.venue, replicas: plan.replicas, at_ms: START_MS, keys: Vec::new() };
    play(&mut harness, Event::Commit(decoder.open()));
    while !reader.is_empty() && harness.events.len() < EVENTS_MAX {
        let event = decoder.event(&mut reader);
        play(&mut harness, event);
    }
    if let Err(violation) = harness.finish() {
        panic!("in the end: {violation}");
    }
}

fn play(harness: &mut Harness, event: Event) {
    if let Err(violation) = harness.step(event) {
        panic!("after {:?}: {violation}", harness.events.last());
    }
}

/// Turns input bytes into events.
struct Decoder<'a> {
    venue: &'a Venue,
    replicas: usize,
    at_ms: u64,
    /// The fresh idempotency key of each call so far.
    keys: Vec<u128>,
}

impl Decoder<'_> {
    fn open(&mut self) -> LogEntry {
        self.entry(1, Action::Open, None)
    }

    fn event(&mut self, reader: &mut Reader<'_>) -> Event {
        let replica = |reader: &mut Reader<'_>| reader.u8() as usize % self.replicas;
        match reader.u8() {
            0..8 => Event::Advance { replica: replica(reader), entries: usize::from(reader.u8()) },
            8..12 => Event::Snapshot { replica: replica(reader) },
            12..18 => Event::Crash { replica: replica(reader), keeps_snapshot: reader.u8().is_multiple_of(2) },
            18..20 => Event::Install { from: replica(reader), to: replica(reader) },
            20..24 => Event::Lead { replica: replica(reader) },
            24..26 => Event::Inspect { replica: replica(reader) },
            _ => Event::Commit(self.commit(reader)),
        }
    }

    fn commit(&mut self, reader: &mut Reader<'_>) -> LogEntry {
        // Time usually advances by milliseconds, but sometimes jumps ahead or goes back.
        self.at_ms = match reader.u8() {
            0 => self.at_ms + DAY_MS,
            1 => self.at_ms.saturating_sub(60_000),
            2..8 => self.at_ms + 60_000,
            ms => self.at_ms + u64::from(ms),
        };
        let partner = 1 + u32::from(reader.u8().is_multiple_of(8));
        let action = self.action(reader);
        // Occasionally reuse an earlier key, which usually belongs to a different command.
        let reuse = match reader.u8() {
            0..16 => Some(usize::from(reader.u8())),
            _ => None,
        };
        self.entry(partner, action, reuse)
    }

    /// With `reuse`, takes the idempotency key from that many calls ago.
    fn entry(&mut self, partner: u32, action: Action, reuse: Option<usize>) -> LogEntry {
        let number = self.keys.len();
        // The key is laid out as a UUIDv7: timestamp, version, variant and a unique number.
        let fresh = u128::from(self.at_ms) << 80 | 7 << 76 | 2 << 62 | number as u128;
        let earlier = reuse.and_then(|ago| self.keys.iter().rev().nth(ago).copied());
        let key = earlier.unwrap_or(fresh);
        self.keys.push(fresh);
        LogEntry {
            at_ms: self.at_ms,
            call: Call {
                partner,
                channel: (number % 4) as u16,
                key: if action == Action::Expire { 0 } else { key },
                hash: xxhash_rust::xxh3::xxh3_64(format!("{action:?}").as_bytes()),
                action,
            },
        }
    }

    fn action(&self, reader: &mut Reader<'_>) -> Action {
        let id = |reader: &mut Reader<'_>| 1 + u128::from(reader.below(ID_RANGE));
        match reader.u8() {
            0 => Action::Open,
            1 => Action::Pause,
            2..5 => Action::Resume,
            5 => Action::Close,
            6..8 => Action::Reopen,
            8..10 => {
                let mut rng = Rng::seed_from_u64(reader.u64());
                Action::SetRules(Box::new(rules(&mut rng, self.venue)))
            }
            10..18 => Action::Block(self.seats(reader)),
            18..23 => Action::Unblock(self.seats(reader)),
            23 => Action::BlockFor { purpose: (reader.u8() % 4).to_string(), seats: self.seats(reader) },
            24 => Action::UnblockPurpose((reader.u8() % 4).to_string()),
            25 => Action::SetNote(reader.u8().to_string()),
            26 => Action::SetPrices { number: reader.u8() % 8, categories: self.venue.categories() as u16 },
            27 => Action::TicketSecret(reader.u8()),
            28..30 => Action::Reissue { order: id(reader), place: reader.below(4) as u16 },
            30..60 => Action::Confirm { hold: id(reader), order: id(reader) },
            60..70 => Action::Release { hold: id(reader) },
            70..76 => Action::ReleaseSeats { hold: id(reader), seats: self.runs(reader) },
            76..92 => Action::Extend { hold: id(reader), ttl_ms: reader.below(1_000_000) },
            92..108 => Action::Cancel { order: id(reader) },
            108..116 => Action::Expire,
            _ => Action::Place(Box::new(self.hold_request(reader))),
        }
    }

    fn runs(&self, reader: &mut Reader<'_>) -> SeatRuns {
        let run =
            |seat: &SeatRef| SeatRun { section: seat.section, count: 1 + (seat.seat % 3) as u16, first: seat.seat };
        let runs: Vec<SeatRun> = self.seats(reader).iter().map(run).collect();
        SeatRuns::from_slice(&runs)
    }

    fn hold_request(&self, reader: &mut Reader<'_>) -> HoldRequest {
        let mut request = HoldRequest {
            hold: 1 + u128::from(reader.below(ID_RANGE)),
            buyer: 1 + u128::from(reader.below(ID_RANGE / 2)),
            ttl_ms: match reader.u8() {
                0..64 => reader.below(1_000_000),
                _ => 0,
            },
            lines: Vec::new(),
            seats: Vec::new(),
            sections: Vec::new(),
        };
        for _ in 0..=reader.u8() % 3 {
            let line = self.line(reader, &mut request);
            request.lines.push(line);
        }
        if reader.u8() == 0 {
            // Make the list of seats inconsistent with the lines.
            request.seats.pop();
        }
        request
    }

    fn line(&self, reader: &mut Reader<'_>, request: &mut HoldRequest) -> HoldLine {
        match reader.u8() % 4 {
            0 => {
                let chosen = self.seats(reader);
                let count = chosen.len() as u16;
                request.seats.extend(chosen);
                HoldLine::Seats { count }
            }
            1 => HoldLine::General { section: self.section(reader), quantity: reader.below(6) as u16 },
            _ => {
                let count = reader.u8() % 3;
                let sections = (0..count).map(|_| self.section(reader));
                request.sections.extend(sections);
                HoldLine::BestAvailable {
                    quantity: reader.below(9) as u16,
                    category: match reader.u8() % 3 {
                        0 => CategoryChoice::Any,
                        1 => CategoryChoice::Exactly(reader.below(3) as u16),
                        _ => CategoryChoice::AtMost(reader.below(3) as u16),
                    },
                    section_count: u16::from(count),
                    accessible: reader.u8().is_multiple_of(6),
                    split: reader.u8().is_multiple_of(2),
                }
            }
        }
    }

    /// Returns a section index, which may be one past the last.
    fn section(&self, reader: &mut Reader<'_>) -> u16 {
        reader.below(self.venue.sections.len() as u32 + 1) as u16
    }

    fn seats(&self, reader: &mut Reader<'_>) -> Vec<SeatRef> {
        let section = self.section(reader);
        let seats: u32 = match self.venue.sections.get(usize::from(section)) {
            Some(SectionPlan::Seated { rows, .. }) => rows.iter().map(|row| row.seats.len() as u32).sum(),
            _ => 3,
        };
        let first = reader.below(seats + 1);
        let adjacent = reader.u8().is_multiple_of(2);
        (0..u32::from(reader.u8() % 6))
            .map(|at| {
                if adjacent {
                    SeatRef { section, seat: first + at }
                } else {
                    SeatRef { section: self.section(reader), seat: reader.below(seats + 1) }
                }
            })
            .collect()
    }
}

pub fn corpus() -> Vec<Vec<u8>> {
    (0..6_u64)
        .map(|seed| {
            let mut rng = Rng::seed_from_u64(seed);
            let mut input = seed.to_le_bytes().to_vec();
            input.extend((0..600).map(|_| rand::RngExt::random::<u8>(&mut rng)));
            input
        })
        .collect()
}
