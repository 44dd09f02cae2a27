//! Validates the contact and ticket holders sent with a payment. They reach the sale in a separate command.

use onsale_api::privacy::answers::NewAnswer;
use onsale_api::privacy::{Greeting, Person};
use onsale_core::check_in::normalize_name;
use onsale_core::ids::{HoldId, OrderId, SaleId};
use onsale_core::orders::Deal;
use onsale_core::stored::Stored as _;
use onsale_domain::command::{Command, Service};
use onsale_domain::orders::vault::CHECKOUT_HOLDERS_MAX;
use onsale_proto::channel::v1 as pb;

use super::{CommandBuffers, Refused, ToRecord, Violations};

/// Leaves room for the header in a record of 64 KiB.
const BODY_BYTES_MAX: usize = 60_000;
const CARD_RECIPIENTS_MAX: usize = 10;
const MESSAGE_CHARS_MAX: usize = 300;

/// The contents of a `DescribeCheckout` command, before encryption.
pub struct Checkout {
    pub key: Vec<u8>,
    pub order: OrderId,
    pub hold: Option<HoldId>,
    pub contact: Option<Person>,
    /// The ticket holders and the recipients of gift cards, followed by any answers that are already checked.
    pub holders: Vec<(u16, Person)>,
    /// The answers that have yet to be checked against the event's questions.
    pub answers: Vec<NewAnswer>,
    /// The number of the group purchase that the order joins, or 0 for none.
    pub group: u64,
}

impl Checkout {
    /// Extracts a payment request's personal data, or returns `None` if it has none. The rest of the request is
    /// validated too, so that no data is stored for an invalid payment. `prefix` is prepended to field names in errors.
    pub fn read(
        request: &impl ToRecord,
        prefix: &str,
        contact: Option<&pb::Contact>,
        holders: &[pb::Holder],
    ) -> Result<Option<Checkout>, Refused> {
        let mut contact = contact.cloned();
        let answers = contact.as_mut().map(|it| std::mem::take(&mut it.answers));
        let recipients = contact.as_mut().map(|it| std::mem::take(&mut it.gift_card_recipients)).unwrap_or_default();
        let (contact, answers) = (contact.as_ref(), answers.unwrap_or_default());
        // Treat an empty contact as absent, so that it does not replace the contact that an exchange inherits.
        let contact = contact.filter(|contact| **contact != pb::Contact::default());
        if contact.is_none() && holders.is_empty() && answers.is_empty() && recipients.is_empty() {
            return Ok(None);
        }
        let (mut violations, mut buffers) = (Violations::default(), CommandBuffers::default());
        let key = request.key().unwrap_or_default();
        let parsed_key = violations.key("idempotency_key", key);
        let command = request.command(parsed_key, &mut violations, &mut buffers);
        let checkout = purchase(&command).map(|(order, hold, tickets)| Checkout {
            key: second_key(key),
            order,
            hold,
            contact: contact.map(|contact| violations.contact(&format!("{prefix}contact"), contact)),
            holders: {
                let mut people = violations.holders(&format!("{prefix}holders"), holders, tickets);
                let language = contact.map_or("", |it| it.language.as_str());
                people.extend(violations.card_recipients(prefix, &recipients, language));
                people
            },
            answers: answers.into_iter().filter(|it| !it.value.trim().is_empty()).map(NewAnswer::from).collect(),
            group: 0,
        });
        violations.finish(checkout)
    }
}

/// Returns a purchase's order, hold and maximum ticket count. A hold's size is unknown here, so its count is
/// `u32::MAX`, and the sale checks it instead.
fn purchase(command: &Command<'_>) -> Option<(OrderId, Option<HoldId>, u32)> {
    let (order, hold) = match command {
        Command::StartPayment { order, hold, .. } => (order, hold),
        Command::Service(service) => match &**service {
            Service::BuySeason { order, hold, .. } | Service::PaySeason { order, hold, .. } => (order, hold),
            Service::MakeDeal { params: ask } => match &ask.deal {
                Deal::Resale { .. } => return Some((ask.order, None, 1)),
                Deal::Move { seats, .. } => {
                    let tickets = seats.iter().map(|run| u32::from(run.count)).sum();
                    return Some((ask.order, None, tickets));
                }
                _ => (&ask.order, &ask.hold),
            },
            _ => return None,
        },
        _ => return None,
    };
    Some((*order, Some(*hold), u32::MAX))
}

impl Violations {
    /// Reads the ticket holders, each with its ticket's index in the order. A holder's `place` is the ticket's
    /// position, counted from 1. If it is 0, the holder's own position in the list is used.
    pub fn holders(&mut self, field: &str, entries: &[pb::Holder], tickets: u32) -> Vec<(u16, Person)> {
        let mut holders: Vec<(u16, Person)> = Vec::new();
        if entries.len() > CHECKOUT_HOLDERS_MAX {
            let message =
                format!("must have at most {CHECKOUT_HOLDERS_MAX} entries. Name the others with DescribeTicket");
            self.add(field, message);
            return holders;
        }
        for (at, holder) in (0_u32..).zip(entries) {
            let field = |name: &str| format!("{field}[{at}].{name}");
            let position = if holder.place == 0 { at + 1 } else { holder.place };
            let place = self.ticket_index(&field("place"), position);
            if position > tickets || holders.iter().any(|(taken, _)| *taken == place) {
                self.add(&field("place"), "must be a ticket of the order that has no other holder");
            }
            let person = Person {
                name: self.text_line(&field("name"), &holder.name),
                document: self.text_line(&field("document"), &holder.document),
                subject: self.text_line(&field("subject"), &holder.subject),
                ..Person::default()
            };
            if normalize_name(&person.name).is_empty() {
                self.add(&field("name"), "must be a name");
            }
            holders.push((place, person));
        }
        holders
    }

    /// Reads the recipients of gift cards, each with its card's index in the order. They get the buyer's language.
    fn card_recipients(
        &mut self,
        prefix: &str,
        entries: &[pb::GiftCardRecipient],
        language: &str,
    ) -> Vec<(u16, Person)> {
        let mut recipients: Vec<(u16, Person)> = Vec::new();
        if entries.len() > CARD_RECIPIENTS_MAX {
            let reason = format!("must have at most {CARD_RECIPIENTS_MAX} entries");
            self.add(&format!("{prefix}contact.gift_card_recipients"), reason);
            return recipients;
        }
        for (at, entry) in entries.iter().enumerate() {
            let field = |name: &str| format!("{prefix}contact.gift_card_recipients[{at}].{name}");
            let place = self.ticket_index(&field("place"), entry.place);
            if recipients.iter().any(|(taken, _)| *taken == place) {
                self.add(&field("place"), "must be a card of the order that has no other recipient");
            }
            let message = entry.message.trim();
            if message.chars().count() > MESSAGE_CHARS_MAX || message.contains(onsale_units::text::is_forbidden) {
                self.add(&field("message"), format!("must be one line of at most {MESSAGE_CHARS_MAX} characters"));
            }
            let person = Person {
                name: self.text_line(&field("name"), &entry.name),
                mail: self.text_line(&field("mail"), &entry.mail),
                language: language.trim().into(),
                greeting: Some(Greeting { message: message.into(), sends_at_ms: entry.sends_at_ms }),
                ..Person::default()
            };
            if person.mail.is_empty() {
                self.add(&field("mail"), "is required");
            }
            for (name, error) in person.errors() {
                self.add(&field(name), error);
            }
            recipients.push((place, person));
        }
        recipients
    }
}

/// Derives the idempotency key of a call's second command. It differs from the call's key in its random bits only.
pub fn second_key(key: &[u8]) -> Vec<u8> {
    let mask = 0x1e37_79b9_7f4a_7c15_u128.to_be_bytes();
    key.iter().zip(mask).map(|(byte, mask)| byte ^ mask).collect()
}

/// A command whose personal data is already encrypted.
pub struct EncryptedCommand {
    pub event_id: SaleId,
    pub key: Option<Vec<u8>>,
    pub service: Service,
}

impl ToRecord for EncryptedCommand {
    fn event_id(&self) -> SaleId {
        self.event_id
    }

    fn key(&self) -> Option<&[u8]> {
        self.key.as_deref()
    }

    fn command<'a>(&'a self, _: u128, violations: &mut Violations, _: &'a mut CommandBuffers) -> Command<'a> {
        if self.service.to_bytes().len() > BODY_BYTES_MAX {
            violations.add(
                "holders",
                "are too long for one call. Name some of them with DescribeTicket, or send fewer answers at once",
            );
        }
        Command::from(self.service.clone())
    }
}
