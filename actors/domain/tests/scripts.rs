//! Runs the scripts in `tests/scripts`. Each describes one scenario in words that a box-office clerk can read.
//!
//! A script defines a hall, and then has one request per line, with the expected outcome after `->`:
//!
//! ```text
//! hall
//!   stalls: 0000|0000 0000|0000      rows A and B; a digit is a seat's category, | an aisle,
//!                                    w a wheelchair place, c its companion, r a restricted view
//!   floor: standing 50 category 1    the category is optional
//! rules: buyer limit 4, hold time 30 min, hold life 120 min, seats per hold 100, test mode, shared buyers,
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
//! `made HH:MM` sets the time at which it was created. The buyer `nobody` is anonymous. A line such as
//! `date 2083-03-02 +01:00` sets the day and the UTC offset of the times that follow.
//!
//! In place of a hall, `example festival` takes the plan, prices and policy of an example in `config/`. Such a script
//! runs only at the highest level. [`prices`] and [`orders`] describe the requests that need a price list.
//!
//! After each command, the runner checks the invariants and that a restored sale equals the original. It runs every
//! script both with one sale throughout and with a restart after each command.

// This test reads files and reports which script failed.
#![allow(clippy::disallowed_macros, clippy::disallowed_methods)]

mod orders;
mod prices;

use std::collections::BTreeMap;
use std::fmt::Write;

use jiff::Timestamp;
use jiff::tz::Offset;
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

use self::prices::{Calculation, money};
use crate::policy::test_event::TestEvent;

const DAY_MS: u64 = 86_400_000;
/// The day of a script that names none.
const FIRST_DAY: &str = "2026-01-01 +00:00";

#[derive(Default)]
struct Hall {
    names: Vec<String>,
    /// The row lengths of each section. Empty for a standing section.
    rows: Vec<Vec<u32>>,
    venue: Venue,
}

impl Hall {
    fn of_example(event: &TestEvent) -> Hall {
        let venue = event.sale.venue().clone();
        let rows = venue.sections.iter().map(|section| match section {
            SectionPlan::Seated { rows, .. } => rows.iter().map(|row| row.seats.len() as u32).collect(),
            SectionPlan::General { .. } => Vec::new(),
        });
        Hall { names: event.section_names().to_vec(), rows: rows.collect(), venue }
    }

    fn add(&mut self, line: &str) {
        let (name, plan) = line.split_once(':').expect("section: plan");
        self.names.push(name.trim().to_owned());
        if let Some(capacity) = plan.trim().strip_prefix("standing ") {
            let (capacity, category) = capacity.split_once(" category ").unwrap_or((capacity, "0"));
            let (capacity, category) = (capacity.parse().expect("a capacity"), category.parse().expect("a category"));
            self.venue.sections.push(SectionPlan::General { capacity, category });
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

    /// Parses seats or standing places, such as `stalls A1-A3 and 2 standing in floor`.
    fn runs(&self, words: &str) -> SeatRuns {
        let mut runs = Vec::new();
        for part in words.split(" and ") {
            if let Some((count, section)) = part.split_once(" standing in ") {
                let count = count.parse().expect("a quantity");
                runs.push(SeatRun { section: self.section(section), count, first: 0 });
            } else {
                let run = |seat: SeatRef| SeatRun { section: seat.section, count: 1, first: seat.seat };
                runs.extend(self.seats(part).into_iter().map(run));
            }
        }
        SeatRuns::from_slice(&runs)
    }

    /// Lists places by section.
    fn describe(&self, places: &SeatRuns) -> String {
        let mut parts: BTreeMap<u16, String> = BTreeMap::new();
        for run in places.as_slice() {
            let text = parts.entry(run.section).or_insert_with(|| self.names[usize::from(run.section)].clone());
            let seat = |seat: u32| self.name(SeatRef { section: run.section, seat });
            let (first, last) = (run.first, run.first + u32::from(run.count) - 1);
            let _ = if self.rows[usize::from(run.section)].is_empty() {
                write!(text, " {} standing", run.count)
            } else if first == last {
                write!(text, " {}", seat(first))
            } else {
                write!(text, " {}-{}", seat(first), seat(last))
            };
        }
        Vec::from_iter(parts.into_values()).join(", ")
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

/// The day to which a script's times refer.
#[derive(Clone, Copy)]
struct Day {
    midnight_ms: u64,
    offset: Offset,
}

impl Day {
    /// Parses a date and a UTC offset, such as `2083-03-02 +01:00`.
    fn parse(text: &str) -> Day {
        let (date, offset) = text.split_once(' ').expect("a date and a UTC offset");
        let midnight = |offset| format!("{date}T00:00{offset}").parse::<Timestamp>().expect(text);
        let seconds = midnight("Z").as_second() - midnight(offset).as_second();
        let midnight_ms = midnight(offset).as_millisecond() as u64;
        Day { midnight_ms, offset: Offset::from_seconds(seconds as i32).expect(text) }
    }

    fn at_ms(self, time: &str) -> u64 {
        let (hours, minutes) = time.split_once(':').expect("HH:MM");
        let minutes = hours.parse::<u64>().expect("hours") * 60 + minutes.parse::<u64>().expect("minutes");
        self.midnight_ms + minutes * 60_000
    }

    /// Formats a time, with its date if it is on another day, and with its seconds if it has any.
    fn format(self, at_ms: u64) -> String {
        let time = self.offset.to_datetime(Timestamp::from_millisecond(at_ms as i64).expect("a time"));
        let is_today = (self.midnight_ms..self.midnight_ms + DAY_MS).contains(&at_ms);
        let date = if is_today { String::new() } else { format!("{} ", time.date()) };
        let time = time.time().to_string();
        format!("{date}{}", time.strip_suffix(":00").unwrap_or(&time))
    }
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
        } else if rule == "shared buyers" {
            rules.shared_buyers = true;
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

/// The conditions of one run of a script.
#[derive(Clone, Copy, Debug)]
struct Variant {
    level: u32,
    restarts: Restarts,
    calculation: Calculation,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Restarts {
    Never,
    AfterEachCommand,
}

/// Who sends a request, and when.
#[derive(Clone, Copy)]
struct Call {
    at_ms: u64,
    partner: PartnerId,
    channel: ChannelId,
    key: IdempotencyKey,
    hash: u64,
}

struct Runner {
    hall: Hall,
    sale: Sale,
    variant: Variant,
    day: Day,
    last_key: u128,
    last_request: String,
    /// What the current request has broken, whatever its outcome.
    faults: Vec<String>,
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

    /// Executes one request, and returns its outcome as text. `attachment` is the indented text below the request.
    fn execute(&mut self, line: &str, attachment: &str) -> String {
        let line = self.expand(line);
        // Take out the time, the caller and the key. The remaining words are the command.
        let mut words: Vec<&str> = line.split_whitespace().collect();
        let at_ms = self.day.at_ms(words.remove(0));
        // In a `rules` request, `channel` belongs to the rules and does not identify the caller.
        let is_rules = words.first() == Some(&"rules");
        let caller = if is_rules { &mut Vec::new() } else { &mut words };
        let partner = take(caller, "partner").map_or(1, |partner| partner.parse().expect("a partner"));
        let channel = take(caller, "channel").map_or(1, |channel| channel.parse().expect("a channel"));
        words.retain(|word| !matches!(*word, "by" | "over"));
        let key: u128 = take(&mut words, "key").map_or(0, |key| key.parse().expect("a key"));
        let key_ms = take(&mut words, "made").map_or(at_ms, |time| self.day.at_ms(time));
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
        let (partner, channel, key) = (PartnerId(partner), ChannelId(channel), IdempotencyKey(key));
        let call = Call { at_ms, partner, channel, key, hash };

        let rest = words[1..].join(" ");
        let outcome = match words[..] {
            [_, "holds" | "buys", ..] => return self.hold(call, words),
            ["open"] => self.apply(call, Command::OpenSale),
            ["pause"] => self.apply(call, Command::PauseSale),
            ["resume"] => self.apply(call, Command::ResumeSale),
            ["close"] => self.apply(call, Command::CloseSale),
            ["reopen"] => self.apply(call, Command::ReopenSale),
            ["sweep"] => self.apply(call, Command::ExpireHolds),
            ["rules", ..] => self.apply(call, Command::SetRules(Box::new(parse_rules(&rest)))),
            ["block", ..] => self.apply(call, Command::BlockSeats { seats: &self.hall.seats(&rest) }),
            ["unblock", ..] => self.apply(call, Command::UnblockSeats { seats: &self.hall.seats(&rest) }),
            ["extend", hold, ..] => {
                let ttl_ms = words.get(3).map_or(0, |time| time.parse::<u32>().expect("minutes") * 60_000);
                self.apply(call, Command::ExtendHold { hold: HoldId(id(hold)), ttl_ms })
            }
            ["release", hold] => self.apply(call, Command::ReleaseHold { hold: HoldId(id(hold)) }),
            ["free", ref places @ .., "of", hold] => return self.free(call, &places.join(" "), HoldId(id(hold))),
            ["confirm", hold, "as", order] => self.confirm(call, HoldId(id(hold)), OrderId(id(order))),
            ["cancel", order] => self.apply(call, Command::CancelOrder { order: OrderId(id(order)) }),
            ["seats", section] => return self.seat_map(section),
            ["look"] => {
                let counts = self.sale.counts();
                let (free, held, sold, blocked) = (counts.free, counts.held, counts.sold, counts.blocked);
                return format!("{free} free, {held} held, {sold} sold, {blocked} blocked");
            }
            ["available", ..] => {
                let sections = self.sale.availability(channel, None, at_ms);
                let left = |name| format!("{} tickets", sections[usize::from(self.hall.section(name))].tickets);
                return Vec::from_iter(rest.split(", ").map(left)).join(", ");
            }
            ["on", "sale"] => {
                let (now, later) = self.sale.tickets_left(at_ms);
                return format!("{now} now, {later} later");
            }
            ["quota"] => return format!("the channel has {} left", self.sale.channel_left(channel)),
            ["prices"] => self.set_prices(call, attachment),
            ["standard", "prices"] => self.set_prices(call, &format!("{}{attachment}", prices::STANDARD)),
            ["quote", ..] => return self.quote_places(call, &rest),
            ["tickets", hold] => return self.tickets(HoldId(id(hold))),
            ["total", hold] => return self.total(HoldId(id(hold))),
            ["order", order] => return self.places_of_order(OrderId(id(order))),
            ["return", ref tickets @ .., "of", order] => return self.take_return(call, tickets, OrderId(id(order))),
            ["returned"] => return self.returned(),
            ["scan", "ticket", ticket, "of", order, "at", gate] => {
                return self.scan(call, ticket, OrderId(id(order)), gate);
            }
            _ => panic!("unknown request: {line}"),
        };
        self.describe(&outcome)
    }

    /// Applies a command, and checks what must hold after every command.
    fn apply<'a>(&mut self, call: Call, command: impl Into<Command<'a>>) -> Outcome {
        let Call { at_ms, partner, channel, key, hash } = call;
        let request = Request { partner, channel, key, hash, command: command.into() };
        let predicted = self.sale.early_rejection(&request, at_ms);
        let outcome = self.sale.apply(at_ms, &request, &mut Vec::new());
        if let Some(rejection) = predicted.filter(|rejection| outcome != Outcome::Rejected(*rejection)) {
            self.faults.push(format!("{rejection:?} was predicted, but the outcome is {outcome:?}"));
        }
        let restored = Sale::restore(self.sale.export()).expect("a sale restores from its own state");
        if restored.full_hash() != self.sale.full_hash() {
            self.faults.push("the restored sale differs".to_owned());
        }
        let violations = [&self.sale, &restored].into_iter().flat_map(invariants::check);
        self.faults.extend(violations.map(|violation| format!("{violation:?}")));
        if self.variant.restarts == Restarts::AfterEachCommand {
            self.sale = restored;
        }
        outcome
    }

    /// Executes `BUYER holds PLACES as HOLD`, or `BUYER buys PLACES as ORDER`, which also confirms the hold.
    fn hold(&mut self, call: Call, words: Vec<&str>) -> String {
        let buyer = BuyerId(if words[0] == "nobody" { 0 } else { id(words[0]) });
        let mut spec = words[2..].to_vec();
        let name = id(take(&mut spec, "as").expect("as HOLD"));
        let ttl_ms = take(&mut spec, "for").map_or(0, |time| time.parse::<u32>().expect("minutes") * 60_000);
        spec.retain(|word| *word != "min");
        let is_quoted = take_flag(&mut spec, "quoted");
        let options = prices::take_options(&mut spec);
        let (mut lines, mut seats, mut sections) = (Vec::new(), Vec::new(), Vec::new());
        for line in spec.join(" ").split(" and ") {
            lines.push(hold_line(&self.hall, line, &mut seats, &mut sections));
        }
        let quote = is_quoted.then(|| self.quote_seats(call, buyer, &options, &seats));
        let is_priced = self.sale.price_list().is_some();
        let (hold, options) = (HoldId(name), is_priced.then_some(&options));
        let (lines, seats, sections) = (&lines, &seats, &sections);
        let place = PlaceHold { token: None, options, hold, buyer, ttl_ms, lines, seats, sections };
        let outcome = self.apply(call, Command::PlaceHold(place));
        if !is_priced || matches!(outcome, Outcome::Rejected(_)) {
            return self.describe(&outcome);
        }
        if words[1] == "buys" {
            // The confirmation needs a key of its own.
            let call = Call { key: IdempotencyKey(call.key.0 | 1 << 64), ..call };
            let outcome = self.confirm(call, hold, OrderId(name));
            let priced = self.sale.price_of_order(OrderId(name));
            return priced.map_or_else(|| self.describe(&outcome), |it| format!("paid {}", money(it.price.total)));
        }
        let total = self.total(hold);
        quote.map_or(total.clone(), |quote| format!("{total}, {quote}"))
    }

    fn confirm(&mut self, call: Call, hold: HoldId, order: OrderId) -> Outcome {
        let payment = PaymentReference::new(b"card 1").unwrap();
        self.apply(call, Command::ConfirmHold { hold, order, payment })
    }

    /// Releases some places of a hold.
    fn free(&mut self, call: Call, places: &str, hold: HoldId) -> String {
        let price = |sale: &Sale| sale.price_of_hold(hold).map(|priced| priced.price);
        let before = price(&self.sale);
        let outcome = self.apply(call, Command::ReleaseSeats { hold, seats: self.hall.runs(places) });
        let after = price(&self.sale);
        match outcome {
            Outcome::Done(_) if after.is_some() => return self.total(hold),
            Outcome::Rejected(_) if after != before => self.faults.push("the refusal changed the price".to_owned()),
            _ => {}
        }
        self.describe(&outcome)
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
        return HoldLine::General { section: hall.section(&words[3..].join(" ")), quantity };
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

impl Runner {
    /// Formats an outcome as scripts write it.
    fn describe(&self, outcome: &Outcome) -> String {
        let done = match outcome {
            Outcome::Rejected(rejection) => return self.refused(*rejection),
            Outcome::Done(done) => done,
        };
        let seats = self.hall.describe(&done.seats);
        let until = match done.deadline_ms {
            0 => String::new(),
            deadline_ms => format!(", until {}", self.day.format(deadline_ms)),
        };
        if seats.is_empty() { format!("done{until}") } else { format!("done: {seats}{until}") }
    }

    fn refused(&self, rejection: Rejection) -> String {
        format!("refused: {}", self.reason(rejection))
    }

    fn reason(&self, rejection: Rejection) -> String {
        let name = |seat: SeatRef| self.hall.full_name(seat);
        let section_name = |section: u16| &self.hall.names[usize::from(section)];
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
                format!("{free} free, {held} held, the first until {}", self.day.format(next_deadline_ms))
            }
            Rejection::LimitPerBuyer { limit, already } => {
                format!("limit {limit} a buyer, has {already}")
            }
            Rejection::ChannelQuota { left } => format!("the channel has {left} left"),
            Rejection::ExtensionTooLong { latest_deadline_ms } => {
                format!("not beyond {}", self.day.format(latest_deadline_ms))
            }
            Rejection::NotWhole { section } => format!("{} is sold only whole", section_name(section)),
            Rejection::AdditionAlone { section } => format!("{} needs a ticket to go with", section_name(section)),
            Rejection::SectionNotOnSale { section, from_ms: 0 } => format!("{} is not on sale", section_name(section)),
            Rejection::SectionNotOnSale { section, from_ms } => {
                format!("{} is not on sale until {}", section_name(section), self.day.format(from_ms))
            }
            Rejection::UnknownTicketType { at } => format!("ticket type {} of the request is unknown", at + 1),
            Rejection::UnknownCode { at } => format!("code {} of the request is unknown", at + 1),
            Rejection::TicketTypesUneven { named, tickets } => format!("types for {named} of {tickets} tickets"),
            Rejection::TicketTypeForOthers { ticket_type } => format!("{} is for others", self.type_name(ticket_type)),
            Rejection::TicketTypeNotSoldHere { ticket_type, category } => {
                format!("{} is not sold in category {category}", self.type_name(ticket_type))
            }
            Rejection::PriceAboveMaximum { total } => format!("a total of {} is too high", money(total as i64)),
            other => format!("{other:?}"),
        }
    }
}

/// Runs a script if it applies to a variant, and returns its failures.
fn run(name: &str, script: &str, variant: Variant) -> Vec<String> {
    let level = variant.level;
    let mut hall = Hall::default();
    let mut sale_rules = SaleRules::default();
    let mut lines =
        script.lines().enumerate().filter(|(_, line)| !line.trim().is_empty() && !line.starts_with('#')).peekable();
    let first = lines.next().map_or("", |(_, line)| line);
    let example = first.strip_prefix("example ");
    assert!(example.is_some() || first == "hall", "{name}: cannot read {first}");
    while let Some((_, line)) = lines.next_if(|(_, line)| line.starts_with(' ')) {
        hall.add(line);
    }
    if let Some((_, line)) = lines.next_if(|(_, line)| line.starts_with("rules:")) {
        sale_rules = parse_rules(line.trim_start_matches("rules:"));
    }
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
    let sale = match example {
        None => Sale::new(&hall.venue, sale_rules, 1, level).expect("a valid hall"),
        Some(_) if level < Feature::HIGHEST_LEVEL || variant.calculation == Calculation::Simple => return Vec::new(),
        Some(example) => {
            let event = TestEvent::example(example, sale_rules, "2026-01-01T00:00Z");
            hall = Hall::of_example(&event);
            event.sale
        }
    };
    let day = Day::parse(FIRST_DAY);
    let mut runner = Runner { hall, sale, variant, day, last_key: 0, last_request: String::new(), faults: Vec::new() };
    let mut failures = Vec::new();
    while let Some((number, line)) = lines.next() {
        if let Some(day) = line.strip_prefix("date ") {
            runner.day = Day::parse(day);
            continue;
        }
        let (request, expected) = line.split_once("->").unwrap_or_else(|| panic!("{name}: no -> in {line}"));
        let (request, expected) = (request.trim(), variant.calculation.select(expected.trim()));
        let mut attachment = String::new();
        while let Some((_, line)) = lines.next_if(|(_, line)| line.starts_with(' ')) {
            let _ = writeln!(attachment, "{line}");
        }
        let actual = runner.execute(request, &attachment);
        if actual != expected {
            failures.push(format!("{name}:{}: {request}\n   wanted {expected}\n   got    {actual}", number + 1));
        }
        failures.extend(runner.faults.drain(..).map(|fault| format!("{name}:{}: {fault}", number + 1)));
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
            for restarts in [Restarts::Never, Restarts::AfterEachCommand] {
                for &calculation in Calculation::at(level) {
                    let variant = Variant { level, restarts, calculation };
                    let name = format!("{variant:?}, {}", path.file_name().unwrap().display());
                    failures.extend(run(&name, &script, variant));
                }
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
