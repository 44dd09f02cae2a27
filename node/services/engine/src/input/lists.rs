//! The lists of a partner's request: which seats a hold asks for, and what else is wanted.

use actors::codec::command::options::{CODES_MAX, TYPES_MAX};
use actors::codec::command::place_hold::{LINES_MAX, SEATS_MAX, SECTIONS_MAX};
use domain::command::{CategoryChoice, HoldLine};
use domain::ids::SeatRef;
use domain::price::{PurchaseOptions, TicketChoice, Word};
use proto::channel::v1::hold_line::Line;
use proto::channel::v1::{
    BestAvailable, ChosenSeats, GeneralAdmission, PlaceHoldRequest, TicketCount, Trip,
};

use super::Violations;

/// The lists that a command borrows, in the domain's form.
#[derive(Default)]
pub struct Lists {
    pub(super) lines: Vec<HoldLine>,
    pub(super) seats: Vec<SeatRef>,
    pub(super) sections: Vec<u16>,
    pub(super) wishes: PurchaseOptions,
}

impl Lists {
    /// Reads the lines of a hold.
    pub(super) fn read(
        &mut self,
        lines: &[proto::channel::v1::HoldLine],
        violations: &mut Violations,
    ) {
        if lines.is_empty() || lines.len() > LINES_MAX {
            violations.add(
                "lines",
                format!("must have 1 to {LINES_MAX} items, but has {}", lines.len()),
            );
            return;
        }
        for (index, line) in lines.iter().enumerate() {
            let field = format!("lines[{index}]");
            match &line.line {
                Some(Line::Seats(seats)) => self.chosen(&field, seats, violations),
                Some(Line::BestAvailable(best)) => self.best(&field, best, violations),
                Some(Line::GeneralAdmission(general)) => {
                    self.general(&field, *general, violations);
                }
                None => violations.add(&field, "must specify which seats to hold"),
            }
        }
    }

    /// Reads what is wanted beside seats; `false`: nothing.
    pub(super) fn wish(&mut self, request: &PlaceHoldRequest, violations: &mut Violations) -> bool {
        let has_types =
            (request.lines.iter()).any(|line| line.tickets.iter().any(|wish| wish.count > 0));
        // Lines that name no types stand among those that do, so that each type finds its place.
        let lines = request.lines.iter().zip(&self.lines);
        for (index, (line, asked)) in lines.enumerate().filter(|_| has_types) {
            let seats = match asked {
                HoldLine::Seats { count } => *count,
                HoldLine::BestAvailable { quantity, .. } | HoldLine::General { quantity, .. } => {
                    *quantity
                }
            };
            let field = format!("lines[{index}].tickets");
            let named = self.wishes.tickets.len();
            read_types(&line.tickets, &field, &mut self.wishes.tickets, violations);
            let types = &self.wishes.tickets[named..];
            let tickets: u32 = types.iter().map(|wish| u32::from(wish.count)).sum();
            if tickets == 0 {
                self.wishes.tickets.push(TicketChoice {
                    kind: Word::default(),
                    count: seats,
                });
            } else if tickets != u32::from(seats) {
                violations.add(
                    &field,
                    format!("must have one ticket per seat, but has {tickets} for {seats} seats"),
                );
            }
        }
        if self.wishes.tickets.len() > TYPES_MAX {
            violations.add(
                "lines",
                format!("must use at most {TYPES_MAX} ticket types"),
            );
        }
        read_buyer(
            &request.codes,
            &request.member,
            &mut self.wishes,
            violations,
        );
        self.wishes.total_max = request.total_max;
        self.wishes.trip = read_trip(request.trip.as_ref(), violations);
        self.wishes != PurchaseOptions::default()
    }

    fn chosen(&mut self, field: &str, chosen: &ChosenSeats, violations: &mut Violations) {
        let ChosenSeats { seats } = chosen;
        let field = format!("{field}.seats");
        if seats.is_empty() || self.seats.len() + seats.len() > SEATS_MAX {
            violations.add(
                &field,
                format!("must have 1 to {SEATS_MAX} seats across all lines"),
            );
            return;
        }
        for seat in seats {
            let proto::channel::v1::SeatRef { section, seat } = *seat;
            let section = violations.section(&field, section);
            self.seats.push(SeatRef { section, seat });
        }
        self.lines.push(HoldLine::Seats {
            count: seats.len() as u16,
        });
    }

    fn best(&mut self, field: &str, best: &BestAvailable, violations: &mut Violations) {
        let BestAvailable {
            quantity,
            category,
            or_cheaper,
            sections,
            accessible,
            allow_split,
        } = best;
        let quantity = violations.quantity(&format!("{field}.quantity"), *quantity);
        let category = match category.map(u16::try_from) {
            None => CategoryChoice::Any,
            // 65,535 means "any" in the packed form.
            Some(Ok(category)) if category < u16::MAX && *or_cheaper => {
                CategoryChoice::AtMost(category)
            }
            Some(Ok(category)) if category < u16::MAX => CategoryChoice::Exactly(category),
            Some(_) => {
                violations.add(&format!("{field}.category"), "must be below 65,535");
                CategoryChoice::Any
            }
        };
        if sections.len() > SECTIONS_MAX {
            violations.add(
                &format!("{field}.sections"),
                format!("must have at most {SECTIONS_MAX} items"),
            );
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

    fn general(&mut self, field: &str, general: GeneralAdmission, violations: &mut Violations) {
        let GeneralAdmission { section, quantity } = general;
        let section = violations.section(&format!("{field}.section"), section);
        let quantity = violations.quantity(&format!("{field}.quantity"), quantity);
        self.lines.push(HoldLine::General { section, quantity });
    }
}

/// Reads types of tickets with their counts, which may be 0.
pub fn read_types(
    tickets: &[TicketCount],
    field: &str,
    wishes: &mut Vec<TicketChoice>,
    violations: &mut Violations,
) {
    for TicketCount { ticket_type, count } in tickets {
        let count = match *count {
            0 => 0,
            count => violations.quantity(field, count),
        };
        wishes.push(TicketChoice {
            kind: word(field, ticket_type, violations),
            count,
        });
    }
}

/// Reads who buys, as far as prices depend on it.
pub fn read_buyer(
    codes: &[String],
    member: &str,
    wishes: &mut PurchaseOptions,
    violations: &mut Violations,
) {
    if codes.len() > CODES_MAX {
        violations.add("codes", format!("must have at most {CODES_MAX} items"));
        return;
    }
    for code in codes {
        wishes.codes.push(word("codes", code, violations));
    }
    wishes.member = word("member", member, violations);
}

/// Reads the stops of a trip.
pub fn read_trip(trip: Option<&Trip>, violations: &mut Violations) -> Option<(Word, Word)> {
    let mut stop = |field: &str, name: &str| {
        Word::new(name).unwrap_or_else(|| {
            violations.add(field, format!("must be at most {} bytes", Word::LEN_MAX));
            Word::default()
        })
    };
    trip.map(|trip| {
        (
            stop("trip.from_stop", &trip.from_stop),
            stop("trip.to_stop", &trip.to_stop),
        )
    })
}

/// Price lists have letters beyond A to Z in lower case: see `prices::lower`.
fn word(field: &str, text: &str, violations: &mut Violations) -> Word {
    Word::new(&prices::lower(text)).unwrap_or_else(|| {
        violations.add(field, format!("must be at most {} bytes", Word::LEN_MAX));
        Word::default()
    })
}
