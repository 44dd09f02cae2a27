//! Shows staff an event's questions and an order's answers, and stores the answers that they enter.

use std::sync::Arc;

use onsale_api::operation::{Answer, Operator};
use onsale_api::privacy::Person;
use onsale_api::privacy::answers::{self, NewAnswer, QuestionAnswer};
use onsale_api::problem::Problem;
use onsale_api::responses::Applied;
use onsale_auth::role::Right;
use onsale_domain::answers::{WHOLE_ORDER, position_of};
use onsale_domain::command::Service;
use onsale_domain::ids::{HoldId, IdempotencyKey, OrderId, PartnerId};
use onsale_domain::rejection::Rejection;
use onsale_domain::stored::Stored as _;
use onsale_domain::vault::{DisclosureKind, Envelope};
use onsale_domain::{Sale, Ticket};
use onsale_engine::privacy::Decryptor;
use onsale_tickets::TicketId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Admin;

/// Leaves room for the header in a command record of 64 KiB.
const COMMAND_BYTES_MAX: usize = 60_000;

#[derive(Serialize, JsonSchema)]
pub struct EventQuestions {
    questions: Vec<EventQuestion>,
    /// The tickets in these sections get only the questions that name their type.
    add_on_sections: Vec<u16>,
}

#[derive(Serialize, JsonSchema)]
struct EventQuestion {
    id: String,
    label: String,
    /// `text`, `choice`, `date` or `yes_no`.
    kind: &'static str,
    choices: Vec<String>,
    per_ticket: bool,
    required: bool,
    /// Empty if it is asked for all types.
    ticket_types: Vec<String>,
    show_at_door: bool,
}

#[derive(Serialize, JsonSchema)]
pub struct OrderAnswers {
    answers: Vec<QuestionAnswer>,
    /// The order's remaining tickets.
    tickets: Vec<AskedTicket>,
}

#[derive(Serialize, JsonSchema)]
struct AskedTicket {
    place: u16,
    section: u16,
    ticket_type: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangeAnswers {
    /// Other answers stay as they are.
    answers: Vec<NewAnswer>,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DoorAnswersQuery {
    /// The ticket's ID or number. An unknown ticket has no answers.
    ticket: String,
}

#[derive(Serialize, JsonSchema)]
pub struct DoorAnswers {
    answers: Vec<QuestionAnswer>,
}

pub async fn questions(admin: &Admin, event_id: u64) -> Answer<EventQuestions> {
    let read = admin.query(event_id, |sale, _| {
        let questions = sale.options().questions.iter().cloned();
        let questions = questions.map(|it| EventQuestion {
            id: it.id,
            label: it.label,
            kind: it.kind.name(),
            choices: it.choices,
            per_ticket: it.is_per_ticket,
            required: it.is_required,
            ticket_types: it.types,
            show_at_door: it.is_shown_at_door,
        });
        EventQuestions {
            questions: questions.collect(),
            add_on_sections: sale.inventory().additions.iter().map(|it| it.section).collect(),
        }
    });
    read.await
}

/// Masks the values unless the caller may read personal data.
pub async fn read(admin: &Admin, caller: &Operator, event_id: u64, order: OrderId) -> Answer<OrderAnswers> {
    let tickets = admin.whole_order(event_id, order).await?.tickets;
    let tickets = Vec::from_iter(tickets.into_iter().map(|it| AskedTicket {
        place: position_of(it.ticket.number.place),
        section: it.ticket.place.section,
        ticket_type: it.listed.kind,
    }));
    let is_masked = !caller.role.may(Right::ReadPersonal);
    let answers = current(admin, event_id, order, is_masked).await?;
    if !answers.is_empty() && !is_masked {
        admin.audit_read(event_id, DisclosureKind::Order).await?;
    }
    Ok(OrderAnswers { answers, tickets })
}

async fn current(admin: &Admin, event_id: u64, order: OrderId, is_masked: bool) -> Answer<Vec<QuestionAnswer>> {
    let encrypted = admin.query(event_id, move |sale, _| sale.answers(order)).await?;
    let decryptor = admin.decryptor(event_id).masked_if(is_masked);
    Ok(decryptor.answers(&encrypted).map_err(Problem::rejected)?)
}

/// Changes answers on behalf of the order's partner.
pub async fn correct(
    admin: &Admin,
    event_id: u64,
    key: IdempotencyKey,
    order: OrderId,
    change: ChangeAnswers,
) -> Answer<Applied> {
    let stored = admin.whole_order(event_id, order).await?.order;
    let seller = (stored.partner, stored.channel);
    let command = command(admin, event_id, (order, seller.0), &change.answers).await?;
    Ok(admin.command_as(seller, event_id, key, command.into()).await?.applied)
}

/// Refuses a sale at the counter that lacks a required answer, unless its tickets are given away.
pub(super) fn check_required(sale: &Sale, hold: HoldId, answered: &[(u16, String)]) -> Result<(), Problem> {
    let is_given = sale.price_of_hold(hold).is_some_and(|it| {
        it.price.total == 0 && it.price_list.list.prices.iter().flatten().flatten().any(|price| *price > 0)
    });
    match sale.unanswered_question(hold, answered).filter(|_| !is_given) {
        Some(question) => Err(Problem::bad_request(answers::missing(&question.label))),
        None => Ok(()),
    }
}

/// Checks and encrypts changes to the answers of an order, which need not exist yet.
pub(super) async fn command(
    admin: &Admin,
    event_id: u64,
    (order, partner): (OrderId, PartnerId),
    changes: &[NewAnswer],
) -> Answer<Service> {
    let questions = admin.query(event_id, |sale, _| sale.options().questions.clone()).await?;
    let old = current(admin, event_id, order, false).await?;
    let places = answers::apply(&questions, &old, changes).map_err(Problem::bad_request)?;
    let mut answers = Vec::new();
    for (place, all) in places {
        let person = Person::from_answers(all);
        answers.push((place, admin.encrypt_person(event_id, partner, &person).await?));
    }
    if answers.to_bytes().len() > COMMAND_BYTES_MAX {
        return Err(crate::commands::too_long().into());
    }
    Ok(Service::SetAnswers { order, answers })
}

pub async fn at_door(admin: &Admin, event_id: u64, query: DoorAnswersQuery) -> Answer<DoorAnswers> {
    let read = admin.query(event_id, move |sale, _| {
        let ticket = sale.ticket(TicketId::find(sale, event_id, &query.ticket)?).ok()?;
        Some(EncryptedForDoor::of(sale, &ticket))
    });
    let encrypted = read.await?.unwrap_or_default();
    let answers = encrypted.decrypt(&admin.decryptor(event_id)).map_err(Problem::rejected)?;
    if !answers.is_empty() {
        admin.audit_read(event_id, DisclosureKind::Order).await?;
    }
    Ok(DoorAnswers { answers })
}

/// The answers for a ticket and its order, with the IDs of the questions that door staff may see.
#[derive(Default)]
pub(super) struct EncryptedForDoor {
    question_ids: Vec<String>,
    envelopes: Vec<(u16, Arc<Envelope>)>,
}

impl EncryptedForDoor {
    pub fn of(sale: &Sale, ticket: &Ticket) -> Self {
        let shown = sale.options().questions.iter().filter(|it| it.is_shown_at_door);
        Self::select(sale, ticket, shown.map(|it| it.id.clone()).collect())
    }

    /// A ticket that was given away has none, because the buyer's answers say nothing about its recipient.
    pub fn select(sale: &Sale, ticket: &Ticket, question_ids: Vec<String>) -> Self {
        if question_ids.is_empty() || sale.ticket_record(ticket.number).is_some_and(|it| it.is_given) {
            return Self::default();
        }
        let positions = [WHOLE_ORDER, position_of(ticket.number.place)].into_iter();
        let envelopes = positions.filter_map(|at| Some((at, Arc::clone(sale.answers_at(ticket.order, at)?))));
        Self { question_ids, envelopes: envelopes.collect() }
    }

    /// Changes whenever the result of `decrypt` may have changed.
    pub fn fingerprint(&self) -> (&[String], Vec<u128>) {
        (&self.question_ids, self.envelopes.iter().map(|it| it.1.fingerprint).collect())
    }

    pub(crate) fn decrypt(&self, decryptor: &Decryptor) -> Result<Vec<QuestionAnswer>, Rejection> {
        let mut answers = decryptor.answers(&self.envelopes)?;
        answers.retain(|it| self.question_ids.contains(&it.question_id));
        Ok(answers)
    }
}
