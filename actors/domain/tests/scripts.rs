//! Runs the scripts in `tests/scripts`. Each describes one scenario in words that a box-office clerk can read.
//!
//! A script defines a hall, and then has one request per line, with the expected outcome after `->`:
//!
//! ```text
//! hall
//!   stalls: 0000|0000 0000|0000      rows A and B; a digit is a seat's category, | an aisle,
//!                                    w a wheelchair place, c its companion, r a restricted view
//!   floor: standing 50
//! rules: buyer limit 4, hold time 30 min, hold life 120 min, seats per hold 100, test mode,
//!        channel 1 floor 2 cap 5 hold time 10 min
//! from log level 3                  or: before log level 2; without either, it runs at every level
//! 10:00 open                                     -> done
//! 10:00 anna holds stalls A1-A3 as h1            -> done: stalls A1-A3, until 10:30
//! 10:01 bert holds best 2 together as h2         -> refused: ...
//! 10:02 confirm h1 as o1 by partner 2 over channel 7 -> refused: ...
//! 10:02 free stalls A2 of h1                     -> done: stalls A2, until 10:30
//! 10:02 seats stalls                             -> sss..... ........
//! ```
//!
//! `repeat` resends the previous request with the same idempotency key. At the end of a line, `key N` sets the key, and
//! `made HH:MM` sets the time at which it was created.

// This test reads files and reports which script failed.
#![allow(clippy::disallowed_macros, clippy::disallowed_methods)]

use std::collections::BTreeMap;
use std::fmt::Write;

use onsale_core::bounds::FIRST_LEVEL;
use onsale_core::features::Feature;
use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef};
use onsale_core::outcome::{Outcome, SeatRun, SeatRuns};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rejection::Rejection;
use onsale_core::rules::{ChannelRules, SaleRules};
use onsale_core::seating::SectionPlanes;
use onsale_core::venue::{Attributes, RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request};
use onsale_domain::sale::invariants;

/// 2026-01-01 00:00 UTC.
const MIDNIGHT_MS: u64 = 1_767_225_600_000;

#[derive(Default)]
struct Hall {
    names: Vec<String>,
    /// The row lengths of each section. Empty for a standing section.
    rows: Vec<Vec<u32>>,
    venue: Venue,
}

impl Hall {
    fn add(&mut self, line: &str) {
        let (name, plan) = line.split_once(':').expect("section: plan");
        self.names.push(name.trim().to_owned());
        if let Some(capacity) = plan.trim().strip_prefix("standing ") {
            let capacity = capacity.parse().expect("a capacity");
            self.venue.sections.push(SectionPlan::General { capacity, category: 0 });
            self.rows.push(Vec::new());
            return;
        }
        let rows: Vec<RowPlan> = (0..).zip(plan.split_whitespace()).map(|(y, row)| row_plan(row, y)).collect();
        self.rows.push(rows.iter().map(|row| row.seats.len() as u32).collect());
        // Seats are ranked by distance from the focal point, which is in front of the middle of the first row. Seats
        // are 10 units apart, so the middle of 4 seats is at 15.
        let middle = rows.first().map_or(0, |row| (row.seats.len() as i32 - 1) * 5);
        self.venue.sections.push(SectionPlan::Seated { focal_x: middle, focal_y: -10, rows });
    }

    /// Returns a section's index. An unknown name gets an invalid index, so that scripts can test its rejection.
    fn section(&self, name: &str) -> u16 {
        let index = self.names.iter().position(|it| it == name);
        index.map_or(99, |at| at as u16)
    }

    /// Parses a seat name such as `A3`.
    fn seat(&self, section: u16, name: &str) -> SeatRef {
        let row = name.as_bytes()[0] - b'A';
        let number: u32 = name[1..].parse().expect("a seat number");
        let row_lengths = self.rows.get(usize::from(section)).into_iter().flatten();
        let before: u32 = row_lengths.take(usize::from(row)).sum();
        SeatRef { section, seat: before + number - 1 }
    }

    fn name(&self, seat: SeatRef) -> String {
        let mut left = seat.seat;
        for (row, len) in (b'A'..).zip(&self.rows[usize::from(seat.section)]) {
            if left < *len {
                return format!("{}{}", char::from(row), left + 1);
            }
            left -= len;
        }
        format!("seat {}", seat.seat)
    }

    fn full_name(&self, seat: SeatRef) -> String {
        let section = &self.names[usize::from(seat.section)];
        format!("{section} {}", self.name(seat))
    }

    /// Parses a list of seats such as `stalls A1-A3 B2, balcony A1`.
    fn seats(&self, words: &str) -> Vec<SeatRef> {
        let mut seats = Vec::new();
        for part in words.split(',') {
            let mut words = part.split_whitespace();
            let section = self.section(words.next().expect("a section"));
            for range in words {
                let (first, last) = range.split_once('-').unwrap_or((range, range));
                let (first, last) = (self.seat(section, first), self.seat(section, last));
                seats.extend((first.seat..=last.seat).map(|seat| SeatRef { section, seat }));
            }
        }
        seats
    }
}

fn row_plan(row: &str, y: i32) -> RowPlan {
    let mut seats: Vec<SeatPlan> = Vec::new();
    for symbol in row.chars() {
        let attributes = match symbol {
            '|' => {
                let previous = seats.last_mut().expect("a seat before the aisle");
                previous.aisle_after = true;
                continue;
            }
            'w' => Attributes::ACCESSIBLE,
            'c' => Attributes::COMPANION,
            'r' => Attributes::RESTRICTED_VIEW,
            _ => Attributes::default(),
        };
        let category = symbol.to_digit(10).unwrap_or(0) as u16;
        let x = seats.len() as i32 * 10;
        seats.push(SeatPlan { x, y: y * 10, category, attributes, aisle_after: false });
    }
    RowPlan { seats }
}

fn minutes(text: &str) -> u64 {
    let (hours, minutes) = text.split_once(':').expect("HH:MM");
    hours.parse::<u64>().expect("hours") * 60 + minutes.parse::<u64>().expect("minutes")
}

fn format_time(at_ms: u64) -> String {
    let minutes = (at_ms - MIDNIGHT_MS) / 60_000;
    format!("{:02}:{:02}", minutes / 60, minutes % 60)
}

fn parse_rules(words: &str) -> SaleRules {
    let mut rules = SaleRules::default();
    let number = |text: &str| {
        let digits = text.trim_end_matches(" min").trim();
        digits.parse::<u32>().expect(text)
    };
    let clauses = words.split(',').map(str::trim);
    for rule in clauses.filter(|rule| !rule.is_empty()) {
        if rule == "test mode" {
            rules.test_mode = true;
        } else if let Some(limit) = rule.strip_prefix("buyer limit ") {
            rules.buyer_limit = number(limit);
        } else if let Some(time) = rule.strip_prefix("hold time ") {
            rules.hold_ttl_ms = number(time) * 60_000;
        } else if let Some(time) = rule.strip_prefix("hold life ") {
            rules.hold_lifetime_max_ms = number(time) * 60_000;
        } else if let Some(seats) = rule.strip_prefix("seats per hold ") {
            rules.hold_seats_max = number(seats);
        } else if let Some(channel) = rule.strip_prefix("channel ") {
            let words: Vec<&str> = channel.split_whitespace().collect();
            let after = |name: &str| {
                let at = words.iter().position(|word| *word == name)?;
                Some(number(words[at + 1]))
            };
            rules.channels.push(ChannelRules {
                channel: ChannelId(number(words[0]) as u16),
                floor: after("floor").unwrap_or(0),
                cap: after("cap").unwrap_or(u32::MAX),
                hold_ttl_ms: after("time").map_or(0, |time| time * 60_000),
            });
        } else {
            panic!("unknown rule: {rule}");
        }
    }
    rules
}

/// Derives an ID from a name.
fn id(name: &str) -> u128 {
    name.bytes().fold(1, |id, byte| id << 8 | u128::from(byte))
}

/// Removes `word VALUE` from a request, and returns the value.
fn take<'a>(request: &mut Vec<&'a str>, word: &str) -> Option<&'a str> {
    let at = request.iter().position(|it| *it == word)?;
    let value = *request.get(at + 1)?;
    request.drain(at..at + 2);
    Some(value)
}

fn take_flag(request: &mut Vec<&str>, word: &str) -> bool {
    let at = request.iter().position(|it| *it == word);
    at.map(|at| request.remove(at)).is_some()
}

struct Runner {
    hall: Hall,
    sale: Sale,
    last_key: u128,
    last_request: String,
}

impl Runner {
    /// Expands `repeat` to the previous request. Gives any other command an idempotency key, unless it has one.
    fn expand(&mut self, line: &str) -> String {
        let (time, request) = line.split_once(' ').expect("a time and a request");
        if !line.ends_with(" repeat") {
            self.last_key += 1;
            let request = request.trim();
            let is_query = request.starts_with("seats") || request.starts_with("look");
            self.last_request = if is_query || request.contains(" key ") {
                request.to_owned()
            } else {
                format!("{request} key {} made {time}", self.last_key)
            };
        }
        format!("{time} {}", self.last_request)
    }

    /// Executes one request, and returns its outcome as text.
    fn execute(&mut self, line: &str) -> String {
        let line = self.expand(line);
        // Take out the time, the caller and the key. The remaining words are the command.
        let mut words: Vec<&str> = line.split_whitespace().collect();
        let at_ms = MIDNIGHT_MS + minutes(words.remove(0)) * 60_000;
        // In a `rules` request, `channel` belongs to the rules and does not identify the caller.
        let is_rules = words.first() == Some(&"rules");
        let caller = if is_rules { &mut Vec::new() } else { &mut words };
        let partner = take(caller, "partner").map_or(1, |partner| partner.parse().expect("a partner"));
        let channel = take(caller, "channel").map_or(1, |channel| channel.parse().expect("a channel"));
        words.retain(|word| !matches!(*word, "by" | "over"));
        let key: u128 = take(&mut words, "key").map_or(0, |key| key.parse().expect("a key"));
        let key_ms = take(&mut words, "made").map_or(at_ms, |time| MIDNIGHT_MS + minutes(time) * 60_000);
        // Key 0 means that the request has no key, so it gets no timestamp.
        let key = if key == 0 {
            0
        } else {
            // As in a UUIDv7, the top 48 bits are the key's creation time.
            u128::from(key_ms) << 80 | key
        };
        // The hash lets the sale detect a key that is reused for a different command.
        let hash_byte = |hash: u64, byte: u8| hash.wrapping_mul(31) + u64::from(byte);
        let hash = words.join(" ").bytes().fold(7, hash_byte);
        let (sale, hall) = (&mut self.sale, &self.hall);
        let mut apply = |command: Command<'_>| {
            let (partner, channel) = (PartnerId(partner), ChannelId(channel));
            let request = Request { partner, channel, key: IdempotencyKey(key), hash, command };
            describe(hall, &sale.apply(at_ms, &request, &mut Vec::new()))
        };

        // The first word names the command, or the buyer of a new hold.
        let rest = |from: usize| words[from..].join(" ");
        match words[0] {
            "open" => apply(Command::OpenSale),
            "pause" => apply(Command::PauseSale),
            "resume" => apply(Command::ResumeSale),
            "close" => apply(Command::CloseSale),
            "reopen" => apply(Command::ReopenSale),
            "sweep" => apply(Command::ExpireHolds),
            "rules" => apply(Command::SetRules(Box::new(parse_rules(&rest(1))))),
            "block" => apply(Command::BlockSeats { seats: &self.hall.seats(&rest(1)) }),
            "unblock" => apply(Command::UnblockSeats { seats: &self.hall.seats(&rest(1)) }),
            "extend" => {
                let ttl_ms = words.get(3).map_or(0, |time| time.parse::<u32>().expect("minutes") * 60_000);
                apply(Command::ExtendHold { hold: HoldId(id(words[1])), ttl_ms })
            }
            "release" => apply(Command::ReleaseHold { hold: HoldId(id(words[1])) }),
            "free" => {
                let hold = HoldId(id(take(&mut words, "of").expect("of HOLD")));
                let seats = self.hall.seats(&words[1..].join(" "));
                let run = |seat: &SeatRef| SeatRun { section: seat.section, count: 1, first: seat.seat };
                let runs: Vec<SeatRun> = seats.iter().map(run).collect();
                let seats = SeatRuns::from_slice(&runs);
                apply(Command::ReleaseSeats { hold, seats })
            }
            "confirm" => {
                let (hold, order) = (HoldId(id(words[1])), OrderId(id(words[3])));
                let payment = PaymentReference::new(b"card 1").unwrap();
                apply(Command::ConfirmHold { hold, order, payment })
            }
            "cancel" => apply(Command::CancelOrder { order: OrderId(id(words[1])) }),
            "seats" => self.seat_map(words[1]),
            "look" => {
                let counts = self.sale.counts();
                format!("{} free, {} held, {} sold, {} blocked", counts.free, counts.held, counts.sold, counts.blocked)
            }
            buyer => {
                assert_eq!(words.get(1), Some(&"holds"), "unknown request: {line}");
                let mut spec = words[2..].to_vec();
                let hold = HoldId(id(take(&mut spec, "as").expect("as HOLD")));
                let ttl_ms = take(&mut spec, "for").map_or(0, |time| time.parse::<u32>().expect("minutes") * 60_000);
                spec.retain(|word| *word != "min");
                let spec = spec.join(" ");
                let (mut lines, mut seats, mut sections) = (Vec::new(), Vec::new(), Vec::new());
                for line in spec.split(" and ") {
                    lines.push(hold_line(&self.hall, line, &mut seats, &mut sections));
                }
                let buyer = BuyerId(id(buyer));
                let (lines, seats, sections) = (&lines, &seats, &sections);
                apply(Command::PlaceHold(PlaceHold {
                    token: None,
                    options: None,
                    hold,
                    buyer,
                    ttl_ms,
                    lines,
                    seats,
                    sections,
                }))
            }
        }
    }

    /// Draws a section's seats as held (`h`), sold (`s`), blocked (`x`) or available (`.`).
    fn seat_map(&self, section: &str) -> String {
        let section = self.hall.section(section);
        let Some(SectionPlanes::Seated { held, sold, blocked, .. }) = self.sale.planes(section) else {
            return "no seats".to_owned();
        };
        let bit = |plane: &[u64], seat: usize| plane[seat / 64] >> (seat % 64) & 1 == 1;
        let mut seat = 0;
        let mut text = String::new();
        for len in &self.hall.rows[usize::from(section)] {
            for _ in 0..*len {
                text.push(match (bit(&held, seat), bit(&sold, seat), bit(&blocked, seat)) {
                    (true, _, _) => 'h',
                    (_, true, _) => 's',
                    (_, _, true) => 'x',
                    _ => '.',
                });
                seat += 1;
            }
            text.push(' ');
        }
        text.trim_end().to_owned()
    }
}

/// Parses `best 4 [together|split] [accessible] [category N|category N or cheaper] [in a, b]`,
/// `3 standing in floor`, or a list of seats. Appends the seats and sections that it names.
fn hold_line(hall: &Hall, line: &str, seats: &mut Vec<SeatRef>, sections: &mut Vec<u16>) -> HoldLine {
    let mut words: Vec<&str> = line.split_whitespace().collect();
    if words.get(1) == Some(&"standing") {
        let quantity = words[0].parse().expect("a quantity");
        return HoldLine::General { section: hall.section(words[3]), quantity };
    }
    if words.first() != Some(&"best") {
        let chosen = if line == "nothing" { Vec::new() } else { hall.seats(line) };
        seats.extend(&chosen);
        return HoldLine::Seats { count: chosen.len() as u16 };
    }
    let quantity = words[1].parse().expect("a quantity");
    let split = take_flag(&mut words, "split");
    let accessible = take_flag(&mut words, "accessible");
    let cheaper = take_flag(&mut words, "cheaper");
    let category = take(&mut words, "category").map(|category| category.parse().expect("a category"));
    let mut section_count = 0;
    if let Some(at) = words.iter().position(|word| *word == "in") {
        for section in &words[at + 1..] {
            sections.push(hall.section(section.trim_end_matches(',')));
            section_count += 1;
        }
    }
    let category = match (category, cheaper) {
        (None, _) => CategoryChoice::Any,
        (Some(category), false) => CategoryChoice::Exactly(category),
        (Some(category), true) => CategoryChoice::AtMost(category),
    };
    HoldLine::BestAvailable { quantity, category, section_count, accessible, split }
}

/// Formats an outcome as scripts write it.
fn describe(hall: &Hall, outcome: &Outcome) -> String {
    let done = match outcome {
        Outcome::Rejected(rejection) => return format!("refused: {}", refusal(hall, *rejection)),
        Outcome::Done(done) => done,
    };
    let mut parts: BTreeMap<u16, String> = BTreeMap::new();
    for run in done.seats.as_slice() {
        let text = parts.entry(run.section).or_insert_with(|| hall.names[usize::from(run.section)].clone());
        let seat = |seat: u32| hall.name(SeatRef { section: run.section, seat });
        let (first, last) = (run.first, run.first + u32::from(run.count) - 1);
        let _ = if hall.rows[usize::from(run.section)].is_empty() {
            write!(text, " {} standing", run.count)
        } else if first == last {
            write!(text, " {}", seat(first))
        } else {
            write!(text, " {}-{}", seat(first), seat(last))
        };
    }
    let seats: Vec<String> = parts.into_values().collect();
    let until = match done.deadline_ms {
        0 => String::new(),
        deadline_ms => format!(", until {}", format_time(deadline_ms)),
    };
    if seats.is_empty() { format!("done{until}") } else { format!("done: {}{until}", seats.join(", ")) }
}

fn refusal(hall: &Hall, rejection: Rejection) -> String {
    let name = |seat: SeatRef| hall.full_name(seat);
    match rejection {
        Rejection::SeatTaken { seat, count, .. } => {
            format!("{} is taken, {count} in all", name(seat))
        }
        Rejection::SeatBlocked { seat, count, .. } => {
            format!("{} is blocked, {count} in all", name(seat))
        }
        Rejection::SeatNotFree { seat } => format!("{} is not free", name(seat)),
        Rejection::SeatNotBlocked { seat } => format!("{} is not blocked", name(seat)),
        Rejection::SeatNotHeld { seat } => format!("{} is not in the hold", name(seat)),
        Rejection::DuplicateSeat { seat } => format!("{} is named twice", name(seat)),
        Rejection::UnknownSeat { .. } => "there is no such seat".to_owned(),
        Rejection::UnknownSection { .. } => "there is no such section".to_owned(),
        Rejection::WrongSectionKind { .. } => "seated and standing mixed up".to_owned(),
        Rejection::EmptyHold => "nothing was asked for".to_owned(),
        Rejection::TooManySeats { asked: requested, max } => format!("{requested} seats are more than {max}"),
        Rejection::NotOnSale { phase } | Rejection::PhaseForbids { phase } => {
            format!("the sale is {phase:?}").to_lowercase()
        }
        Rejection::NotEnoughAdjacent { longest, free } => {
            format!("at most {longest} side by side, {free} free")
        }
        Rejection::SoldOut { free, held, next_deadline_ms: 0 } => format!("{free} free, {held} held"),
        Rejection::SoldOut { free, held, next_deadline_ms } => {
            format!("{free} free, {held} held, the first until {}", format_time(next_deadline_ms))
        }
        Rejection::LimitPerBuyer { limit, already } => {
            format!("limit {limit} a buyer, has {already}")
        }
        Rejection::ChannelQuota { left } => format!("the channel has {left} left"),
        Rejection::ExtensionTooLong { latest_deadline_ms } => {
            format!("not beyond {}", format_time(latest_deadline_ms))
        }
        other => format!("{other:?}"),
    }
}

/// Runs a script if it applies to a log level, and returns its failures.
fn run(name: &str, script: &str, level: u32) -> Vec<String> {
    let mut hall = Hall::default();
    let mut sale_rules = SaleRules::default();
    let mut lines =
        script.lines().enumerate().filter(|(_, line)| !line.trim().is_empty() && !line.starts_with('#')).peekable();
    assert_eq!(lines.next().map(|(_, line)| line), Some("hall"), "{name}");
    while let Some((_, line)) = lines.next_if(|(_, line)| line.starts_with(' ')) {
        hall.add(line);
    }
    if let Some((_, line)) = lines.next_if(|(_, line)| line.starts_with("rules:")) {
        sale_rules = parse_rules(line.trim_start_matches("rules:"));
    }
    let sale = Sale::new(&hall.venue, sale_rules, 1, level).expect("a valid hall");
    if let Some((_, line)) = lines.next_if(|(_, line)| line.contains(" log level ")) {
        let (word, bound) = line.split_once(" log level ").expect("a level");
        let bound: u32 = bound.parse().expect("a level");
        let applies = match word {
            "from" => level >= bound,
            "before" => level < bound,
            _ => panic!("{name}: cannot read {line}"),
        };
        if !applies {
            return Vec::new();
        }
    }
    let mut runner = Runner { hall, sale, last_key: 0, last_request: String::new() };
    let mut failures = Vec::new();
    for (number, line) in lines {
        let (request, expected) = line.split_once("->").unwrap_or_else(|| panic!("{name}: no -> in {line}"));
        let actual = runner.execute(request.trim());
        if actual != expected.trim() {
            failures.push(format!(
                "{name}:{}: {}\n   wanted {}\n   got    {actual}",
                number + 1,
                request.trim(),
                expected.trim()
            ));
        }
        let violations = invariants::check(&runner.sale);
        if !violations.is_empty() {
            failures.push(format!("{name}:{}: {violations:?}", number + 1));
        }
    }
    failures
}

#[test]
fn every_script_has_its_expected_outcomes() {
    let directory = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/scripts");
    let mut paths: Vec<_> = std::fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "txt"))
        .collect();
    paths.sort();
    assert!(paths.len() >= 25, "only {} scripts", paths.len());
    let mut failures = Vec::new();
    for path in paths {
        let script = std::fs::read_to_string(&path).unwrap();
        for level in FIRST_LEVEL..=Feature::HIGHEST_LEVEL {
            let name = format!("level {level}, {}", path.file_name().unwrap().display());
            failures.extend(run(&name, &script, level));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
