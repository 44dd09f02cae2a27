//! Shows staff an event's questions and an order's answers, and stores the answers that they enter.

use std::sync::Arc;

use onsale_admin::LocalNode;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::box_office::answers::{
    AskedTicket, CorrectAnswers, DoorAnswers, EventQuestion, EventQuestions, GetAnswers, GetDoorAnswers, ListQuestions,
    OrderAnswers,
};
use onsale_api::privacy::answers::{NewAnswer, QuestionAnswer};
use onsale_api::privacy::{Person, answers};
use onsale_api::problem::Problem;
use onsale_api::responses::Applied;
use onsale_auth::role::Right;
use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::stored::Stored as _;
use onsale_core::ticket::Ticket;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::event::questions::{WHOLE_ORDER, position_of};
use onsale_domain::orders::vault::{DisclosureKind, Envelope};
use onsale_engine::privacy::Decryptor;
use onsale_tickets::TicketId;

use crate::BoxOfficeAdmin;

/// Leaves room for the header in a command record of 64 KiB.
const COMMAND_BYTES_MAX: usize = 60_000;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::list_questions);
    routes.add(BoxOfficeAdmin::get_answers);
    routes.add(BoxOfficeAdmin::correct_answers);
    routes.add(BoxOfficeAdmin::get_door_answers);
}

impl BoxOfficeAdmin {
    async fn list_questions(&self, _: &Call, ListQuestions { event_id }: ListQuestions) -> Answer<EventQuestions> {
        let read = self.node.query(event_id, |sale, _| {
            let questions = sale.options().questions.iter().cloned().map(|it| EventQuestion {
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
    async fn get_answers(
        &self,
        call: &Call,
        GetAnswers { event_id, order_id: order }: GetAnswers,
    ) -> Answer<OrderAnswers> {
        let tickets = self.whole_order(event_id, order).await?.tickets;
        let tickets = Vec::from_iter(tickets.into_iter().map(|it| AskedTicket {
            place: position_of(it.ticket.number.place),
            section: it.ticket.place.section,
            ticket_type: it.listed.kind,
        }));
        let is_masked = !call.caller.role.may(Right::ReadPersonal);
        let answers = current(&self.node, event_id, order, self.node.decryptor(event_id).masked_if(is_masked)).await?;
        if !answers.is_empty() && !is_masked {
            self.node.audit_read(event_id, DisclosureKind::Order).await?;
        }
        Ok(OrderAnswers { answers, tickets })
    }

    /// Changes answers on behalf of the order's partner.
    async fn correct_answers(
        &self,
        call: &Call,
        CorrectAnswers { event_id, order_id: order, body: change }: CorrectAnswers,
    ) -> Answer<Applied> {
        let stored = self.whole_order(event_id, order).await?.order;
        let seller = (stored.partner, stored.channel);
        let command = command(&self.node, event_id, order, seller.0, &change.answers).await?;
        Ok(self.node.command_as(seller, event_id, call.key, command.into()).await?.applied)
    }

    async fn get_door_answers(
        &self,
        _: &Call,
        GetDoorAnswers { event_id, query }: GetDoorAnswers,
    ) -> Answer<DoorAnswers> {
        let read = self.node.query(event_id, move |sale, _| {
            let ticket = sale.ticket(TicketId::find(sale, event_id, &query.ticket)?).ok()?;
            Some(EncryptedForDoor::of(sale, &ticket))
        });
        let encrypted = read.await?.unwrap_or_default();
        let answers = encrypted.decrypt(&self.node.decryptor(event_id)).map_err(Problem::rejected)?;
        if !answers.is_empty() {
            self.node.audit_read(event_id, DisclosureKind::Order).await?;
        }
        Ok(DoorAnswers { answers })
    }
}

async fn current(
    node: &LocalNode,
    event_id: SaleId,
    order: OrderId,
    decryptor: Decryptor,
) -> Answer<Vec<QuestionAnswer>> {
    let encrypted = node.query(event_id, move |sale, _| sale.answers(order)).await?;
    Ok(decryptor.answers(&encrypted).map_err(Problem::rejected)?)
}

/// Refuses a sale at the counter that lacks a required answer, unless its tickets are complimentary.
pub(crate) fn check_required(sale: &Sale, hold: HoldId, answered: &[(u16, String)]) -> Result<(), Problem> {
    let is_complimentary = sale.price_of_hold(hold).is_some_and(|it| {
        it.price.total == 0 && it.price_list.list.prices.iter().flatten().flatten().any(|price| *price > 0)
    });
    match sale.unanswered_question(hold, answered).filter(|_| !is_complimentary) {
        Some(question) => Err(Problem::bad_request(answers::missing(&question.label))),
        None => Ok(()),
    }
}

/// Checks and encrypts changes to the answers of an order, which need not exist yet.
pub(crate) async fn command(
    node: &LocalNode,
    event_id: SaleId,
    order: OrderId,
    partner: PartnerId,
    changes: &[NewAnswer],
) -> Answer<Service> {
    let questions = node.query(event_id, |sale, _| sale.options().questions.clone()).await?;
    let old = current(node, event_id, order, node.decryptor(event_id)).await?;
    let places = answers::apply(&questions, &old, changes).map_err(Problem::bad_request)?;
    let mut answers = Vec::new();
    for (place, all) in places {
        answers.push((place, node.encrypt_person(event_id, partner, &Person::from_answers(all)).await?));
    }
    if answers.to_bytes().len() > COMMAND_BYTES_MAX {
        return Err(onsale_admin::commands::too_long().into());
    }
    Ok(Service::SetAnswers { order, answers })
}

/// The answers for a ticket and its order, with the IDs of the questions that door staff may see.
#[derive(Default)]
pub(crate) struct EncryptedForDoor {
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
        (&self.question_ids, self.envelopes.iter().map(|(_, it)| it.fingerprint).collect())
    }

    pub(crate) fn decrypt(&self, decryptor: &Decryptor) -> Result<Vec<QuestionAnswer>, Rejection> {
        let mut answers = decryptor.answers(&self.envelopes)?;
        answers.retain(|it| self.question_ids.contains(&it.question_id));
        Ok(answers)
    }
}
