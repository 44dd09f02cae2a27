//! Requests for sales at the box office counter, and for rehearsing an on-sale with simulated visitors.

use bytes::Bytes;
use onsale_core::ids::{HoldId, IdempotencyKey, SaleId};
use onsale_core::payment_reference::PaymentReference;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::hold_line::Line;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Span, id, require_text, validate_text};
use crate::privacy::Person;
use crate::problem::{Problem, invalid};

/// The most tickets that a counter would print in one sale. Use a lease for a larger block.
const TICKETS_MAX: u64 = 100;

/// The seats to hold. Either all lines succeed or none does.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CounterHold {
    lines: Vec<CounterLine>,
    /// Promo codes.
    #[serde(default)]
    codes: Vec<String>,
    /// The barcode or number of a membership card. The cart then gets its member's ticket types and discounts.
    pub member: Option<String>,
    /// Allows seats that are blocked with a reason. They are blocked again if the hold ends unsold, or after a refund.
    #[serde(default)]
    pub house_seats: bool,
    /// Makes every ticket free of charge, without fees. Promo codes are ignored.
    #[serde(default)]
    pub complimentary: bool,
    /// The ID of a hold or reservation that gets these lines instead of its own. If it has ended, a new hold is placed.
    pub replaces: Option<String>,
    /// On a transport line, the trip of every ticket. Lines name a coach by the section of any leg. If unset, a
    /// through trip of the replaced hold is kept.
    pub trip: Option<CounterTrip>,
    /// The ID of a paid order whose tickets qualify for this cart's add-ons.
    pub for_order: Option<String>,
}

/// A part of a line, by the names of its stops.
#[derive(Clone, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CounterTrip {
    pub from: String,
    pub to: String,
}

/// Tickets of one type. Specify either `seats` or `quantity`.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct CounterLine {
    seats: Vec<Span>,
    /// The number of best available seats, or of standing tickets if `section` is a standing area.
    quantity: u32,
    section: Option<u32>,
    /// Limits best available seats to the category with this index in the layout.
    category: Option<u32>,
    /// Limits best available seats to these seated sections.
    sections: Vec<u32>,
    /// Defaults to the first ticket type in the price list.
    ticket_type: String,
    /// The price of each ticket in minor units, if the buyer chooses it. Defaults to the list price.
    amount: Option<i64>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(transform = super::also_named("email", "mail"))]
pub struct CounterOrder {
    hold_id: String,
    /// How the buyer paid, such as cash or the number of a card receipt.
    pub payment_reference: String,
    /// The total that was quoted to the buyer, in minor units. If the hold's total differs, the sale is refused.
    pub total: Option<i64>,
    /// The code of a voucher that pays as much as it can. `total` is then required, and is the rest.
    pub voucher: Option<String>,
    /// Up to 4 more gift cards, if `voucher` is one. Each pays what the earlier ones have left.
    #[serde(default)]
    pub further_gift_cards: Vec<String>,
    /// The cash that the buyer handed over, in minor units. The receipt shows it with the change.
    pub tendered: Option<i64>,
    /// Answers to the event's questions. The API does not insist on the required ones.
    #[serde(default)]
    pub answers: Vec<crate::privacy::answers::NewAnswer>,
    /// The buyer's name, which staff can search for.
    #[serde(default)]
    name: String,
    /// The email address that receives the tickets, if the event policy enables email. Also accepted as `mail`, as in
    /// responses.
    #[serde(default, alias = "mail")]
    email: String,
    #[serde(default)]
    phone: String,
    /// The seller's customer number for the buyer, used to export and erase personal data.
    #[serde(default)]
    subject: String,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct VoucherCode {
    pub code: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Reserve {
    /// The name under which the tickets are collected.
    name: String,
    /// The email address that receives the tickets once they are paid.
    #[serde(default)]
    email: String,
    #[serde(default)]
    phone: String,
    /// When uncollected seats are released. Without an offset, it is the venue's time. It defaults to the cart's
    /// `collect_by`.
    pub until: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Holder {
    holder: String,
    /// The number of the attendee's identity document. Required for real-name events.
    #[serde(default)]
    document: String,
    /// The attendee's customer number at the partner that sold the order.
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
    /// Returns the request that a partner would send for the same tickets.
    pub fn into_request(self, event_id: SaleId, key: IdempotencyKey) -> Result<pb::PlaceHoldRequest, Problem> {
        let tickets: u64 = self.lines.iter().map(CounterLine::ticket_count).sum();
        if tickets > TICKETS_MAX {
            return invalid(format!("lines: must add up to {TICKETS_MAX} tickets or fewer"));
        }
        let lines = self.lines.into_iter().map(CounterLine::into_line);
        Ok(pb::PlaceHoldRequest {
            event_id: event_id.0,
            idempotency_key: Bytes::copy_from_slice(&key.0.to_be_bytes()),
            lines: lines.collect::<Result<_, _>>()?,
            codes: self.codes,
            trip: self.trip.map(|trip| pb::Trip { from_stop: trip.from, to_stop: trip.to }),
            ..pb::PlaceHoldRequest::default()
        })
    }
}

impl CounterLine {
    fn ticket_count(&self) -> u64 {
        let seats: u64 = self.seats.iter().map(|span| u64::from(span.count)).sum();
        seats + u64::from(self.quantity)
    }

    fn into_line(self) -> Result<pb::HoldLine, Problem> {
        let count = self.ticket_count() as u32;
        if !self.sections.is_empty() && (self.section.is_some() || !self.seats.is_empty()) {
            return invalid("lines: sections cannot be combined with seats or section");
        }
        let line = match (&self.seats[..], self.quantity, self.section, self.category) {
            ([], quantity @ 1.., None, category) => Line::BestAvailable(pb::BestAvailable {
                quantity,
                category,
                allow_split: true,
                sections: self.sections,
                ..pb::BestAvailable::default()
            }),
            ([], quantity @ 1.., Some(section), None) => {
                Line::GeneralAdmission(pb::GeneralAdmission { section, quantity })
            }
            (spans @ [_, ..], 0, None, None) => {
                let seats = spans.iter().flat_map(|span| {
                    (0..span.count).map(|offset| pb::SeatRef {
                        section: span.section.into(),
                        seat: span.seat.saturating_add(offset),
                    })
                });
                Line::Seats(pb::ChosenSeats { seats: seats.collect(), ..Default::default() })
            }
            _ => {
                return invalid(
                    "lines: each line needs either seats, or a quantity with at most one of section and category",
                );
            }
        };
        let is_default = self.ticket_type.is_empty() && self.amount.is_none();
        let tickets =
            (!is_default).then_some(pb::TicketCount { ticket_type: self.ticket_type, count, amount: self.amount });
        Ok(pb::HoldLine { line: Some(line), tickets: tickets.into_iter().collect() })
    }
}

impl CounterOrder {
    pub fn into_domain(self) -> Result<(HoldId, PaymentReference, Person), Problem> {
        require_text("payment_reference", &self.payment_reference)?;
        let payment = PaymentReference::new(self.payment_reference.trim().as_bytes());
        let payment = payment.ok_or_else(|| Problem::bad_request("payment_reference: is too long"))?;
        let mail = email(&self.email)?;
        let contact = Person {
            subject: personal("subject", &self.subject)?,
            name: personal("name", &self.name)?,
            mail,
            phone: phone(&self.phone)?,
            ..Person::default()
        };
        Ok((HoldId(id("hold_id", &self.hold_id)?), payment, contact))
    }
}

fn phone(input: &str) -> Result<String, Problem> {
    let phone = personal("phone", input)?;
    if !phone.is_empty()
        && let Err(detail) = onsale_units::phone::read(&phone)
    {
        return invalid(onsale_units::message!("sell.phone", detail));
    }
    Ok(phone)
}

impl Reserve {
    pub fn person(&self) -> Result<Person, Problem> {
        require_text("name", self.name.trim())?;
        Ok(Person {
            name: personal("name", &self.name)?,
            mail: email(&self.email)?,
            phone: phone(&self.phone)?,
            ..Person::default()
        })
    }
}

impl Holder {
    pub fn into_person(self) -> Result<Person, Problem> {
        let normalized = onsale_core::check_in::normalize_name(&self.holder);
        require_text("holder", &normalized)?;
        Ok(Person {
            name: personal("holder", &self.holder)?,
            document: personal("document", &self.document)?,
            subject: personal("subject", &self.subject)?,
            ..Person::default()
        })
    }
}

/// Validates and trims personal data. The sale cannot validate it, because it only receives the ciphertext.
fn personal(field: &str, value: &str) -> Result<String, Problem> {
    validate_text(field, value)?;
    if value.len() > onsale_domain::sale::after_sale::TEXT_MAX {
        return invalid(format!("{field}: is too long"));
    }
    Ok(value.trim().into())
}

fn email(value: &str) -> Result<String, Problem> {
    let mail = personal("email", value)?;
    if !mail.is_empty()
        && let Err(detail) = onsale_units::email::to_ascii(&mail)
    {
        return invalid(format!("email: {mail:?} is not a valid email address: {detail}"));
    }
    Ok(mail)
}
