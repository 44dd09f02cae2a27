//! Validates the list fields of a hold request: its seats, ticket types and promo codes.

use onsale_actors::codec::command::options::{CODES_MAX, TYPES_MAX};
use onsale_actors::codec::command::place_hold::{LINES_MAX, SEATS_MAX, SECTIONS_MAX};
use onsale_core::hold_request::{CategoryChoice, HoldLine};
use onsale_core::ids::SeatRef;
use onsale_core::price::{PurchaseOptions, ShortString, TicketChoice};
use onsale_proto::channel::v1::hold_line::Line;
use onsale_proto::channel::v1::{BestAvailable, ChosenSeats, GeneralAdmission, PlaceHoldRequest, TicketCount, Trip};

use super::Violations;

/// Storage for the lists that a command borrows.
#[derive(Default)]
pub struct CommandBuffers {
    pub(super) lines: Vec<HoldLine>,
    pub(super) seats: Vec<SeatRef>,
    pub(super) sections: Vec<u16>,
    pub(super) options: PurchaseOptions,
}

impl CommandBuffers {
    pub(super) fn read(&mut self, lines: &[onsale_proto::channel::v1::HoldLine], violations: &mut Violations) {
        if lines.is_empty() || lines.len() > LINES_MAX {
            violations.add("lines", format!("must have 1 to {LINES_MAX} items, but has {}", lines.len()));
            return;
        }
        for (index, line) in lines.iter().enumerate() {
            let field = format!("lines[{index}]");
            match &line.line {
                Some(Line::Seats(seats)) => self.read_chosen_seats(&field, seats, violations),
                Some(Line::BestAvailable(best)) => self.read_best_available(&field, best, violations),
                Some(Line::GeneralAdmission(general)) => {
                    self.read_general_admission(&field, *general, violations);
                }
                None => violations.add(&field, "must specify which seats to hold"),
            }
        }
    }

    /// Reads the purchase options, and returns whether there are any.
    pub(super) fn read_options(&mut self, request: &PlaceHoldRequest, violations: &mut Violations) -> bool {
        let has_types = (request.lines.iter()).any(|line| line.tickets.iter().any(|it| it.count > 0));
        // Types are matched to seats by position, so a line without types gets a placeholder.
        let lines = request.lines.iter().zip(&self.lines);
        for (index, (line, parsed)) in lines.enumerate().filter(|_| has_types) {
            let seats = match parsed {
                HoldLine::Seats { count } => *count,
                HoldLine::BestAvailable { quantity, .. } | HoldLine::General { quantity, .. } => *quantity,
            };
            let field = format!("lines[{index}].tickets");
            let start = self.options.tickets.len();
            read_types(&line.tickets, &field, &mut self.options, violations);
            let types = &self.options.tickets[start..];
            let tickets: u32 = types.iter().map(|it| u32::from(it.count)).sum();
            if tickets == 0 {
                self.options.tickets.push(TicketChoice { kind: ShortString::default(), count: seats });
            } else if tickets != u32::from(seats) {
                violations.add(&field, format!("must have one ticket per seat, but has {tickets} for {seats} seats"));
            }
        }
        if self.options.tickets.len() > TYPES_MAX {
            violations.add("lines", format!("must use at most {TYPES_MAX} ticket types"));
        }
        read_buyer(&request.codes, &request.member, &mut self.options, violations);
        self.options.total_max = request.total_max;
        self.options.trip = read_trip(request.trip.as_ref(), violations);
        self.options != PurchaseOptions::default()
    }

    fn read_chosen_seats(&mut self, field: &str, line: &ChosenSeats, violations: &mut Violations) {
        let ChosenSeats { seats, labels } = line;
        if !labels.is_empty() {
            return violations.add(&format!("{field}.labels"), "cannot be combined with `seats`");
        }
        let field = format!("{field}.seats");
        if seats.is_empty() || self.seats.len() + seats.len() > SEATS_MAX {
            violations.add(&field, format!("must have 1 to {SEATS_MAX} seats across all lines"));
            return;
        }
        for seat in seats {
            let onsale_proto::channel::v1::SeatRef { section, seat } = *seat;
            let section = violations.section(&field, section);
            self.seats.push(SeatRef { section, seat });
        }
        self.lines.push(HoldLine::Seats { count: seats.len() as u16 });
    }

    fn read_best_available(&mut self, field: &str, line: &BestAvailable, violations: &mut Violations) {
        let BestAvailable { quantity, category, or_cheaper, sections, accessible, allow_split } = line;
        let quantity = violations.quantity(&format!("{field}.quantity"), *quantity);
        let category = match category.map(u16::try_from) {
            None => CategoryChoice::Any,
            // 65,535 means "any" in the packed form.
            Some(Ok(category)) if category < u16::MAX && *or_cheaper => CategoryChoice::AtMost(category),
            Some(Ok(category)) if category < u16::MAX => CategoryChoice::Exactly(category),
            Some(_) => {
                violations.add(&format!("{field}.category"), "must be below 65,535");
                CategoryChoice::Any
            }
        };
        if sections.len() > SECTIONS_MAX {
            violations.add(&format!("{field}.sections"), format!("must have at most {SECTIONS_MAX} items"));
            return;
        }
        for section in sections {
            let section = violations.section(&format!("{field}.sections"), *section);
            self.sections.push(section);
        }
        self.lines.push(HoldLine::BestAvailable {
            quantity,
            category,
            section_count: sections.len() as u16,
            accessible: *accessible,
            split: *allow_split,
        });
    }

    fn read_general_admission(&mut self, field: &str, line: GeneralAdmission, violations: &mut Violations) {
        let GeneralAdmission { section, quantity } = line;
        let section = violations.section(&format!("{field}.section"), section);
        let quantity = violations.quantity(&format!("{field}.quantity"), quantity);
        self.lines.push(HoldLine::General { section, quantity });
    }
}

/// Reads ticket types with their amounts and their counts, which may be 0.
pub fn read_types(tickets: &[TicketCount], field: &str, options: &mut PurchaseOptions, violations: &mut Violations) {
    for TicketCount { ticket_type, count, amount } in tickets {
        let count = match *count {
            0 => 0,
            count => violations.quantity(field, count),
        };
        options.tickets.push(TicketChoice { kind: read_name(field, ticket_type, violations), count });
        options.choose_amount(*amount);
    }
}

/// Reads the buyer's promo codes and membership.
pub fn read_buyer(codes: &[String], member: &str, options: &mut PurchaseOptions, violations: &mut Violations) {
    if codes.len() > CODES_MAX {
        violations.add("codes", format!("must have at most {CODES_MAX} items"));
        return;
    }
    for code in codes {
        options.codes.push(read_name("codes", code, violations));
    }
    options.member = read_name("member", member, violations);
}

pub fn read_trip(trip: Option<&Trip>, violations: &mut Violations) -> Option<(ShortString, ShortString)> {
    let trip = trip?;
    let from = short_string("trip.from_stop", &trip.from_stop, violations);
    let to = short_string("trip.to_stop", &trip.to_stop, violations);
    Some((from, to))
}

/// Reads a name that is looked up in the price list, which stores non-ASCII letters in lower case.
fn read_name(field: &str, text: &str, violations: &mut Violations) -> ShortString {
    short_string(field, &onsale_prices::lowercase_non_ascii(text), violations)
}

fn short_string(field: &str, text: &str, violations: &mut Violations) -> ShortString {
    ShortString::new(text).unwrap_or_else(|| {
        violations.add(field, onsale_units::message!("order.bytes", ShortString::LEN_MAX));
        ShortString::default()
    })
}
