//! Decides which outbox entries a kind of destination gets, and writes the message.

use std::sync::Arc;

use domain::Sale;
use domain::after_sale::{EventStatus, OutboxEntry, OutboxTopic, Reversal};
use domain::ids::{OrderId, PartnerId};
use domain::rejection::Rejection;
use domain::vault::Envelope;
use onsale_api::ledger;
use onsale_api::privacy::Person;
use onsale_api::text::id_text;
use onsale_engine::privacy::Decryptor;
use onsale_engine::routing::ClusterRouter;
use post::{Carries, DestinationConfig, Letter};
use serde_json::{Value, json};

use super::invoices::{EventFacts, InvoiceDraft, event_json};
pub use super::letterhead::{Letterhead, SaleFacts, Stationery};
use super::links::{LinkTarget, OwnShop};
use super::message_id::fingerprint;
use super::notices::{self, Facts, Format};
use super::reversals;
use crate::order_details::WholeOrder;

/// The facts for one message, as the sale has them now.
pub struct Draft {
    /// The position of the entry in the outbox, counted from 1.
    pub sequence: u32,
    /// Whether the ID has the entry's fingerprint. Older messages keep the ID with the feed's epoch.
    pub has_stable_id: bool,
    entry: OutboxEntry,
    order: Option<OrderId>,
    subject: Subject,
    reversal: Option<Reversal>,
    /// Empty until `open`.
    pub to: Person,
}

enum Subject {
    Order(Box<WholeOrder>),
    Paper(Box<WholeOrder>),
    /// An email or SMS, with its recipient and the partner that gave the contact.
    Notice(Box<Facts>, Arc<Envelope>, PartnerId, LinkTarget),
    Invoice(Box<InvoiceDraft>),
    Posting(Value),
}

impl Draft {
    /// Returns `None` if the entry is nothing for this destination.
    pub fn of(
        sale: &Sale,
        number: u32,
        carries: Carries,
        only: Option<PartnerId>,
    ) -> Option<Draft> {
        let entry = sale.news(number)?;
        let topic = entry.what;
        let has_order = !matches!(topic, OutboxTopic::Posting | OutboxTopic::Reminder)
            && !topic.is_for_visitor();
        let order = sale.nth_order(entry.subject).filter(|_| has_order);
        let reversal = match topic {
            OutboxTopic::Reversed { number } => {
                let reversal = sale.reversals(order?).get(number as usize);
                Some(
                    reversal
                        .filter(|reversal| reversals::is_for(carries, reversal))?
                        .clone(),
                )
            }
            _ => None,
        };
        let is_meant = |partner: PartnerId| only.is_none_or(|only| only == partner);
        let whole = || {
            WholeOrder::of(sale, order?)
                .filter(|whole| is_meant(whole.order.partner))
                .map(Box::new)
        };
        let subject = match (carries, topic) {
            (Carries::Invoices, _) => {
                Subject::Invoice(Box::new(InvoiceDraft::of(sale, number, only)?))
            }
            (Carries::Accounting, OutboxTopic::Posting) => {
                Subject::Posting(posting(sale, entry.subject, only)?)
            }
            (Carries::Paper, OutboxTopic::Addressed { paper: true, .. }) => {
                Subject::Paper(whole().filter(|whole| {
                    whole
                        .contact
                        .as_ref()
                        .is_some_and(|contact| contact.tags.paper_to != 0)
                        && whole.tickets.iter().any(|ticket| ticket.is_printable())
                })?)
            }
            (Carries::Accounting | Carries::Paper, _)
            | (Carries::Orders | Carries::Sms, OutboxTopic::HolderNamed { .. })
            | (Carries::Orders, OutboxTopic::Addressed { .. } | OutboxTopic::Invoiced { .. }) => {
                return None;
            }
            (Carries::Orders, _) if topic.is_for_guest() => return None,
            (Carries::Orders, _) => Subject::Order(whole()?),
            (Carries::Mail | Carries::Sms, _) => {
                // A cancelled event has its own message, and another event may refund a season ticket.
                if reversal
                    .as_ref()
                    .is_some_and(reversals::is_imposed_without_money)
                    && (sale.desk().fate == EventStatus::Cancelled || sale.season(order?).is_some())
                {
                    return None;
                }
                let (partner, contact) = recipient(sale, entry, order)?;
                let address = if carries == Carries::Sms {
                    contact.tags.phone
                } else {
                    contact.tags.mail
                };
                if address == 0 || !is_meant(partner) {
                    return None;
                }
                Subject::Notice(
                    Box::new(Facts::of(sale, entry, reversal.clone())?),
                    Arc::clone(contact),
                    partner,
                    link_target(sale, entry, order),
                )
            }
        };
        Some(Draft {
            sequence: number + 1,
            has_stable_id: sale.has_stable_message_id(number),
            entry,
            order,
            subject,
            reversal,
            to: Person::default(),
        })
    }

    /// Opens the personal data that the message needs.
    pub fn open(&mut self, decryptor: &Decryptor) -> Result<(), Rejection> {
        self.to = match &mut self.subject {
            Subject::Order(whole) | Subject::Paper(whole) => {
                whole.open_holders(decryptor)?;
                decryptor.open(whole.contact.as_ref())?
            }
            Subject::Notice(facts, contact, ..) => {
                facts.open(decryptor)?;
                decryptor.open(Some(contact))?
            }
            Subject::Invoice(invoice) => invoice.open(decryptor)?,
            Subject::Posting(_) => Person::default(),
        };
        Ok(())
    }

    /// Makes the opened contact's link again, if it leads to Onsale's own shop.
    pub fn renew_link(&mut self, shop: Option<&OwnShop>, router: &ClusterRouter, event_id: u64) {
        if let (Some(shop), &Subject::Notice(_, _, partner, target)) = (shop, &self.subject) {
            let target = LinkTarget { event_id, ..target };
            if let Some(link) = shop.link(router, &self.to.order_url, partner, target) {
                self.to.order_url = link;
            }
        }
    }

    /// Returns the order that the message is about, even if it goes to the recipient of a gift.
    pub fn order(&self) -> Option<OrderId> {
        self.order
    }

    /// Writes the message. For an email this draws the codes and the PDF, so call it on a thread that may block.
    pub fn write(&self, head: &Letterhead, to: &DestinationConfig, previous: u32) -> Letter {
        let (contact, mut notice) = (&self.to, None);
        let mut data = match &self.subject {
            Subject::Posting(posting) => posting.clone(),
            Subject::Order(whole) => whole.json(head.event_id, &head.map, None),
            Subject::Paper(whole) => paper(whole, head, contact),
            Subject::Invoice(invoice) => invoice.data(contact, &invoice_facts(head)),
            Subject::Notice(facts, ..) => {
                let written = notice.insert(notices::write(facts, head, contact, format_for(to)));
                json!({ "name": written.name, "to": written.to })
            }
        };
        data["event_id"] = head.event_id.into();
        if let OutboxTopic::Returned { amount, credit } = self.entry.what
            && to.carries != Carries::Invoices
        {
            (data["amount"], data["credit"]) = (amount.into(), credit.into());
        }
        if let Some(reversal) = &self.reversal {
            reversals::describe(&mut data, reversal);
        }
        let epoch = if self.has_stable_id {
            fingerprint(self.entry, self.order)
        } else {
            head.trials
        };
        Letter {
            id: format!("{}-{}-{epoch}-{}", to.name, head.event_id, self.sequence),
            kind: format!("onsale.{}", self.kind()),
            source: format!("/v1/events/{}", head.event_id),
            subject: self.order.map(|order| id_text(order.0)).unwrap_or_default(),
            at_ms: self.entry.at_ms,
            sequence: self.sequence.into(),
            previous: previous.into(),
            data,
            notice,
        }
    }

    /// Returns the type of the message, without `onsale.`.
    pub fn kind(&self) -> &'static str {
        match (&self.subject, self.entry.what) {
            (Subject::Paper(_), _) => "paper.requested",
            (Subject::Invoice(invoice), _) => invoice.kind(),
            (_, OutboxTopic::Invoiced { .. }) => "invoice.requested",
            (_, OutboxTopic::Placed | OutboxTopic::Addressed { .. }) => "order.placed",
            (_, OutboxTopic::Reissued | OutboxTopic::CodeChanged { .. }) => "order.reissued",
            (_, OutboxTopic::Returned { .. } | OutboxTopic::Reversed { .. }) => "order.returned",
            (_, OutboxTopic::PaymentChanged) => "order.payment_changed",
            (_, OutboxTopic::SlowPayment { .. }) => "payment.updated",
            (_, OutboxTopic::Given { .. }) => "ticket.given",
            (_, OutboxTopic::GiftPassedOn { .. }) => "ticket.passed_on",
            (_, OutboxTopic::HolderNamed { .. }) => "ticket.named",
            (_, OutboxTopic::EventMoved | OutboxTopic::GiftMoved { .. }) => "event.moved",
            (_, OutboxTopic::EventCancelled | OutboxTopic::GiftCancelled { .. }) => {
                "event.cancelled"
            }
            (_, OutboxTopic::Reminder) => "event.opening_soon",
            (_, OutboxTopic::Admitted { .. }) => "visitor.admitted",
            (_, OutboxTopic::AvailableAgain { .. }) => "event.available_again",
            (_, OutboxTopic::Posting) => "books.posted",
        }
    }
}

/// Returns the contact that an email or SMS goes to, and the partner that gave it.
fn recipient(
    sale: &Sale,
    entry: OutboxEntry,
    order: Option<OrderId>,
) -> Option<(PartnerId, &Arc<Envelope>)> {
    let kept = match entry.what {
        OutboxTopic::Reminder => sale.reminder(entry.subject)?,
        topic if topic.is_for_guest() => sale.guest(entry)?,
        _ => return Some((sale.order(order?)?.partner, sale.contact(order?)?)),
    };
    Some((kept.partner, &kept.envelope))
}

fn link_target(sale: &Sale, entry: OutboxEntry, order: Option<OrderId>) -> LinkTarget {
    let (order, gift) = match entry.what {
        OutboxTopic::SlowPayment { .. } => (sale.slow_payment_of(entry).map(|it| it.order), None),
        OutboxTopic::Given { place, .. }
        | OutboxTopic::GiftMoved { place }
        | OutboxTopic::GiftCancelled { place }
        | OutboxTopic::GiftPassedOn { place, .. } => (order, Some(place)),
        topic => (order.filter(|_| !topic.is_for_guest()), None),
    };
    LinkTarget {
        order_id: order.map(|order| order.0.to_be_bytes()),
        email_changes: order
            .and_then(|order| sale.case(order))
            .map_or(0, |case| case.email_changes),
        gift_place: gift.map(|place| u32::from(place) + 1),
        ..LinkTarget::default()
    }
}

fn format_for(destination: &DestinationConfig) -> Format {
    match destination.to.split(':').next() {
        _ if destination.carries == Carries::Sms => Format::Sms,
        Some("file" | "http" | "https") => Format::Text,
        _ => Format::Email,
    }
}

/// Returns a ledger posting. A partner gets only the legs of its own account.
fn posting(sale: &Sale, number: u32, only: Option<PartnerId>) -> Option<Value> {
    let mut posting = ledger::posting(sale.books(), number)?;
    let legs = posting["legs"].as_array_mut()?;
    legs.retain(|leg| {
        only.is_none_or(|partner| leg["account"] == format!("partner:{}", partner.0))
    });
    (!legs.is_empty()).then_some(posting)
}

fn paper(whole: &WholeOrder, head: &Letterhead, contact: &Person) -> Value {
    let mut data = whole.json(head.event_id, &head.map, head.key.as_ref());
    data["event"] = event_json(&head.performance, &contact.language);
    (data["name"], data["to"]) = (contact.name.clone().into(), contact.paper_to.clone().into());
    for (index, one) in whole.tickets.iter().enumerate() {
        data["tickets"][index]["seat"] = head.seat_words(&one.ticket, &contact.language).into();
    }
    data
}

fn invoice_facts(head: &Letterhead) -> EventFacts<'_> {
    let profile = &head.profile;
    EventFacts {
        event_id: head.event_id,
        map: &head.map,
        performance: &head.performance,
        seller: json!({ "name": profile.name, "address": profile.address, "vat_number": profile.vat_number }),
    }
}
