//! Decides which news a kind of destination gets, and writes the letter.

use std::sync::Arc;

use domain::Sale;
use domain::after_sale::{EventStatus, OutboxEntry, OutboxTopic, Reversal};
use domain::ids::{OrderId, PartnerId};
use domain::rejection::Rejection;
use domain::vault::Envelope;
use onsale_api::privacy::Person;
use onsale_api::text::id_text;
use onsale_api::{ledger, timestamp};
use onsale_engine::privacy::Decryptor;
use onsale_engine::seat_names::ticket_place;
use post::{About, Carries, Letter, Notice, NoticeTicket};
use proto::channel::v1::SeatMap;
use serde_json::{Value, json};
use tickets::EventKey;

use super::reversals;
use crate::order_details::WholeOrder;

/// A mail has pictures of at most this many codes.
const DRAWN_MAX: usize = 50;

/// The facts for one letter, as the sale has them now.
pub struct Draft {
    /// The place of the news, counted from 1.
    pub sequence: u32,
    news: OutboxEntry,
    subject: Subject,
    reversal: Option<Reversal>,
    /// The total and the tax of an invoice whose order has changed.
    invoiced: Option<(i64, i64)>,
    /// Empty until `open`.
    pub to: Person,
}

enum Subject {
    Order(Box<WholeOrder>),
    Reminder(Arc<Envelope>),
    Posting(Value),
}

/// The facts that all letters of an event share.
pub struct Letterhead<'a> {
    pub event_id: u64,
    pub name: &'a str,
    pub trials: u32,
    pub fate: EventStatus,
    pub opens_at_ms: u64,
    pub map: &'a SeatMap,
    pub key: Option<EventKey>,
}

/// Returns the buyer's address for a kind of destination; `None`: it needs none.
fn address(carries: Carries, contact: &Person) -> Option<&String> {
    match carries {
        Carries::Orders | Carries::Accounting => None,
        Carries::Mail => Some(&contact.mail),
        Carries::Sms => Some(&contact.phone),
        Carries::Paper => Some(&contact.paper_to),
        Carries::Invoices => Some(&contact.invoice_to),
    }
}

/// Returns whether a buyer has the address that a kind of destination needs.
fn is_reachable(carries: Carries, contact: Option<&Arc<Envelope>>) -> bool {
    let tags = contact.map(|contact| &contact.tags);
    match carries {
        Carries::Orders | Carries::Accounting => true,
        Carries::Mail => tags.is_some_and(|tags| tags.mail != 0),
        Carries::Sms => tags.is_some_and(|tags| tags.phone != 0),
        Carries::Paper => tags.is_some_and(|tags| tags.paper_to != 0),
        Carries::Invoices => tags.is_some_and(|tags| tags.invoice_to != 0),
    }
}

fn is_for(carries: Carries, what: OutboxTopic) -> bool {
    match (carries, what) {
        (Carries::Accounting, what) => what == OutboxTopic::Posting,
        (_, OutboxTopic::Posting) => false,
        // `reversals::is_for` decides, once the amounts are known.
        (_, OutboxTopic::Reversed { .. }) => true,
        (Carries::Orders, what) => {
            !matches!(what, OutboxTopic::Addressed { .. } | OutboxTopic::Reminder)
        }
        (Carries::Paper, what) => matches!(what, OutboxTopic::Addressed { paper: true, .. }),
        (Carries::Invoices, OutboxTopic::Returned { amount, credit }) => amount + credit > 0,
        (_, OutboxTopic::Returned { amount, .. }) => amount > 0,
        (Carries::Invoices, what) => matches!(what, OutboxTopic::Addressed { invoice: true, .. }),
        (Carries::Mail | Carries::Sms, what) => {
            !matches!(what, OutboxTopic::Placed | OutboxTopic::PaymentChanged)
        }
    }
}

impl Draft {
    /// Returns `None` if the news is nothing for this destination.
    pub fn of(
        sale: &Sale,
        number: u32,
        carries: Carries,
        only: Option<PartnerId>,
    ) -> Option<Draft> {
        let news = sale
            .news(number)
            .filter(|news| is_for(carries, news.what))?;
        let reversal = match news.what {
            OutboxTopic::Reversed { number } => {
                let reversal = sale
                    .reversals(sale.nth_order(news.subject)?)
                    .get(number as usize);
                Some(
                    reversal
                        .filter(|reversal| reversals::is_for(carries, reversal))?
                        .clone(),
                )
            }
            _ => None,
        };
        let is_meant = |partner: PartnerId, contact: Option<&Arc<Envelope>>| {
            only.is_none_or(|only| only == partner) && is_reachable(carries, contact)
        };
        let subject = match news.what {
            OutboxTopic::Posting => {
                let mut posting = ledger::posting(sale.books(), news.subject)?;
                // A partner learns only of its own account.
                let legs = posting["legs"].as_array_mut()?;
                legs.retain(|leg| {
                    only.is_none_or(|partner| leg["account"] == format!("partner:{}", partner.0))
                });
                (!legs.is_empty()).then_some(Subject::Posting(posting))?
            }
            OutboxTopic::Reminder => {
                let kept = sale.reminder(news.subject)?;
                is_meant(kept.partner, Some(&kept.envelope))
                    .then(|| Subject::Reminder(Arc::clone(&kept.envelope)))?
            }
            what => {
                let whole = WholeOrder::of(sale, sale.nth_order(news.subject)?)?;
                let is_empty =
                    matches!(what, OutboxTopic::Addressed { .. } | OutboxTopic::Reissued)
                        && matches!(carries, Carries::Mail | Carries::Sms | Carries::Paper)
                        && !whole.tickets.iter().any(|ticket| ticket.is_buyers);
                (is_meant(whole.order.partner, whole.contact.as_ref()) && !is_empty)
                    .then(|| Subject::Order(Box::new(whole)))?
            }
        };
        let invoiced = match (carries, news.what) {
            (Carries::Invoices, OutboxTopic::Addressed { .. }) => {
                sale.invoiced(sale.nth_order(news.subject)?)
            }
            _ => None,
        };
        Some(Draft {
            invoiced,
            sequence: number + 1,
            news,
            subject,
            reversal,
            to: Person::default(),
        })
    }

    /// Opens the personal data that the letter needs.
    pub fn open(&mut self, sight: &Decryptor) -> Result<(), Rejection> {
        self.to = match &mut self.subject {
            Subject::Order(whole) => {
                whole.open_holders(sight)?;
                sight.open(whole.contact.as_ref())?
            }
            Subject::Reminder(contact) => sight.open(Some(contact))?,
            Subject::Posting(_) => Person::default(),
        };
        Ok(())
    }

    pub fn order(&self) -> Option<OrderId> {
        match &self.subject {
            Subject::Order(whole) => Some(whole.order.id),
            _ => None,
        }
    }

    pub fn write(
        &self,
        head: &Letterhead<'_>,
        to: &post::DestinationConfig,
        previous: u32,
    ) -> Letter {
        let (carries, contact) = (to.carries, &self.to);
        let is_notice = matches!(carries, Carries::Mail | Carries::Sms);
        let mut data = match &self.subject {
            Subject::Posting(posting) => posting.clone(),
            Subject::Order(whole) if !is_notice => whole.json(
                head.map,
                head.key.as_ref().filter(|_| carries == Carries::Paper),
            ),
            Subject::Order(_) | Subject::Reminder(_) => json!({}),
        };
        data["event_id"] = head.event_id.into();
        if let OutboxTopic::Returned { amount, credit } = self.news.what {
            (data["amount"], data["credit"]) = (amount.into(), credit.into());
        }
        if let Some(reversal) = &self.reversal {
            reversals::describe(&mut data, carries, reversal);
        }
        if let (Carries::Invoices, Subject::Order(whole)) = (carries, &self.subject)
            && whole.premium > 0
            && let Some(fees) = data["fees"].as_array_mut()
        {
            // An invoice is for the amount charged, and its lines add up to that.
            fees.push(json!({ "name": "Resale premium", "amount": whole.premium }));
            data["total"] = (data["total"].as_i64().unwrap_or(0) + whole.premium).into();
        }
        if let Some(invoiced) = self.invoiced {
            reversals::complete_invoice(&mut data, invoiced);
        }
        let address = address(carries, contact).cloned().unwrap_or_default();
        if !address.is_empty() {
            (data["name"], data["to"]) = (contact.name.clone().into(), address.clone().into());
        }
        let order = self
            .order()
            .map(|order| id_text(order.0))
            .unwrap_or_default();
        Letter {
            id: format!(
                "{}-{}-{}-{}",
                to.name, head.event_id, head.trials, self.sequence
            ),
            kind: format!("onsale.{}", self.kind(carries)),
            source: format!("/v1/events/{}", head.event_id),
            subject: order.clone(),
            at_ms: self.news.at_ms,
            sequence: self.sequence.into(),
            previous: previous.into(),
            data,
            notice: is_notice.then(|| Notice {
                to: address,
                name: contact.name.clone(),
                language: contact.language.clone(),
                event: head.name.to_owned(),
                order,
                about: self.about(head, carries),
            }),
        }
    }

    fn kind(&self, carries: Carries) -> &'static str {
        match (carries, self.news.what) {
            (Carries::Paper, _) => "paper.requested",
            (Carries::Invoices, OutboxTopic::Returned { .. } | OutboxTopic::Reversed { .. }) => {
                "invoice.credited"
            }
            (Carries::Invoices, _) => "invoice.requested",
            (_, OutboxTopic::Placed | OutboxTopic::Addressed { .. }) => "order.placed",
            (_, OutboxTopic::Reissued) => "order.reissued",
            (_, OutboxTopic::Returned { .. } | OutboxTopic::Reversed { .. }) => "order.returned",
            (_, OutboxTopic::PaymentChanged) => "order.payment_changed",
            (_, OutboxTopic::EventMoved) => "event.moved",
            (_, OutboxTopic::EventCancelled) => "event.cancelled",
            (_, OutboxTopic::Reminder) => "event.opening_soon",
            (_, OutboxTopic::Posting) => "books.posted",
        }
    }

    fn about(&self, head: &Letterhead<'_>, carries: Carries) -> About {
        let moment = |at_ms: u64| {
            timestamp::show((at_ms - at_ms % 60_000) as i64)
                .replace('T', " ")
                .replace(":00Z", " UTC")
        };
        let Subject::Order(whole) = &self.subject else {
            return About::OpeningSoon {
                at: moment(head.opens_at_ms),
            };
        };
        let (total, currency) = whole.priced.as_ref().map_or((0, ""), |priced| {
            (priced.price.total + whole.premium, &priced.by.list.currency)
        });
        if let Some(reversal) = &self.reversal {
            return reversals::notice(reversal, currency, head.fate);
        }
        let tickets = whole
            .tickets
            .iter()
            .filter(|ticket| ticket.is_buyers)
            .enumerate()
            .map(|(at, ticket)| {
                let code = head
                    .key
                    .as_ref()
                    .map(|key| ticket.code(key))
                    .unwrap_or_default();
                let is_drawn = carries == Carries::Mail && at < DRAWN_MAX;
                let svg = if is_drawn {
                    tickets::svg(&code).unwrap_or_default()
                } else {
                    String::new()
                };
                NoticeTicket {
                    place: ticket_place(head.map, ticket.ticket.place, ticket.ticket.last_section),
                    code,
                    svg,
                }
            });
        match (self.news.what, head.fate) {
            (OutboxTopic::Returned { amount, .. }, _) => About::Refund {
                amount: ledger::shown(amount, currency),
            },
            (
                OutboxTopic::EventMoved,
                EventStatus::Postponed {
                    starts_at_ms,
                    answer_until_ms,
                    ..
                },
            ) => About::Moved {
                to: moment(starts_at_ms),
                answer_until: moment(answer_until_ms),
            },
            (OutboxTopic::EventMoved | OutboxTopic::EventCancelled, _) => About::Cancelled,
            (OutboxTopic::Addressed { .. }, _) if !currency.is_empty() => About::Order {
                total: ledger::shown(total, currency),
                tickets: tickets.collect(),
            },
            _ => About::Tickets {
                tickets: tickets.collect(),
            },
        }
    }
}
