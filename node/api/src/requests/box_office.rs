//! Bodies of a sale at the counter, and of a rehearsal.

use bytes::Bytes;
use domain::command::PaymentReference;
use domain::ids::{HoldId, IdempotencyKey};
use proto::channel::v1 as pb;
use proto::channel::v1::hold_line::Line;
use schemars::JsonSchema;
use serde::Deserialize;

use super::{Span, id, text};
use crate::privacy::Person;
use crate::problem::Problem;

/// More would not be printed at a counter; a block for a company is a lease.
const PLACES_MAX: u64 = 100;

/// The places to hold: all lines, or none.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CounterHold {
    lines: Vec<CounterLine>,
    /// Codes of the price list.
    #[serde(default)]
    codes: Vec<String>,
}

/// Places of one ticket type: either `seats`, or a `quantity`.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct CounterLine {
    seats: Vec<Span>,
    /// The best seats that are free, or standing places where `section` names an area.
    quantity: u32,
    section: Option<u32>,
    /// The index of a category in the layout, for best seats.
    category: Option<u32>,
    /// Empty: the price list's first.
    ticket_type: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CounterOrder {
    hold_id: String,
    /// How the buyer paid, like cash or the number of a card slip.
    payment_reference: String,
    /// The buyer's name, by which the order is found.
    #[serde(default)]
    name: String,
    /// The address that gets the tickets, where the event's policy sends mail.
    #[serde(default)]
    mail: String,
    /// The seller's number for the buyer, by which the person is exported and erased.
    #[serde(default)]
    subject: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Holder {
    holder: String,
    /// The number of the holder's identity document, which a real-name event needs.
    #[serde(default)]
    document: String,
    /// The number for the holder at the partner that sold the order.
    #[serde(default)]
    subject: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Rehearsal {
    #[schemars(range(min = 1, max = 5000))]
    pub visitors: u16,
}

impl CounterHold {
    /// Returns the request that a partner would send for the same places.
    pub fn into_request(
        self,
        event_id: u64,
        key: IdempotencyKey,
    ) -> Result<pb::PlaceHoldRequest, Problem> {
        if self.lines.iter().map(CounterLine::places).sum::<u64>() > PLACES_MAX {
            return Err(Problem::bad_request(format!(
                "lines: must be {PLACES_MAX} places or fewer"
            )));
        }
        Ok(pb::PlaceHoldRequest {
            event_id,
            idempotency_key: Bytes::copy_from_slice(&key.0.to_be_bytes()),
            lines: self
                .lines
                .into_iter()
                .map(CounterLine::into_line)
                .collect::<Result<_, _>>()?,
            codes: self.codes,
            ..pb::PlaceHoldRequest::default()
        })
    }
}

impl CounterLine {
    fn places(&self) -> u64 {
        self.seats
            .iter()
            .map(|span| u64::from(span.count))
            .sum::<u64>()
            + u64::from(self.quantity)
    }

    fn into_line(self) -> Result<pb::HoldLine, Problem> {
        let count = self.places() as u32;
        let line = match (
            self.seats.as_slice(),
            self.quantity,
            self.section,
            self.category,
        ) {
            ([], quantity @ 1.., None, category) => Line::BestAvailable(pb::BestAvailable {
                quantity,
                category,
                allow_split: true,
                ..pb::BestAvailable::default()
            }),
            ([], quantity @ 1.., Some(section), None) => {
                Line::GeneralAdmission(pb::GeneralAdmission { section, quantity })
            }
            (spans @ [_, ..], 0, None, None) => {
                let seats = spans.iter().flat_map(|span| {
                    (0..span.count).map(|at| pb::SeatRef {
                        section: span.section.into(),
                        seat: span.seat.saturating_add(at),
                    })
                });
                Line::Seats(pb::ChosenSeats {
                    seats: seats.collect(),
                })
            }
            _ => {
                return Err(Problem::bad_request(
                    "lines: each has seats, or a quantity with at most one of section and category",
                ));
            }
        };
        let tickets = (!self.ticket_type.is_empty()).then_some(pb::TicketCount {
            ticket_type: self.ticket_type,
            count,
        });
        Ok(pb::HoldLine {
            line: Some(line),
            tickets: tickets.into_iter().collect(),
        })
    }
}

impl CounterOrder {
    pub fn into_domain(self) -> Result<(HoldId, PaymentReference, Person), Problem> {
        text("payment_reference", &self.payment_reference, true)?;
        let payment = PaymentReference::new(self.payment_reference.trim().as_bytes());
        let payment =
            payment.ok_or_else(|| Problem::bad_request("payment_reference: is too long"))?;
        let mail = personal("mail", &self.mail)?;
        if !mail.is_empty() && !mail.contains('@') {
            return Err(Problem::bad_request(format!(
                "mail: {mail:?} is no mail address"
            )));
        }
        let contact = Person {
            subject: personal("subject", &self.subject)?,
            name: personal("name", &self.name)?,
            mail,
            ..Person::default()
        };
        Ok((HoldId(id("hold_id", &self.hold_id)?), payment, contact))
    }
}

impl Holder {
    pub fn into_person(self) -> Result<Person, Problem> {
        text("holder", &domain::check_in::folded(&self.holder), true)?;
        Ok(Person {
            name: personal("holder", &self.holder)?,
            document: personal("document", &self.document)?,
            subject: personal("subject", &self.subject)?,
            ..Person::default()
        })
    }
}

/// Checks a text that is to be sealed: a sale cannot.
fn personal(field: &str, given: &str) -> Result<String, Problem> {
    text(field, given, false)?;
    if given.len() > domain::after_sale::TEXT_MAX {
        return Err(Problem::bad_request(format!("{field}: is too long")));
    }
    Ok(given.trim().into())
}
