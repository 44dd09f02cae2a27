//! The questions that an organiser asks buyers at checkout: lists them, and checks and encrypts the answers.

use onsale_api::privacy::Person;
use onsale_api::privacy::answers::{self, NewAnswer, QuestionAnswer};
use onsale_core::ids::{OrderId, SaleId};
use onsale_domain::command::Service;
use onsale_domain::customers::NodeCall;
use onsale_domain::event::questions::{Question, QuestionKind};
use onsale_engine::customers::Customers;
use onsale_engine::input::{Checkout, EncryptedCommand};
use onsale_engine::shops::is_own_shop;
use onsale_proto::channel::v1 as pb;
use tonic::{Request, Status};

use crate::call::Call;
use crate::privacy::seal_person;
use crate::reads::{self, Consistency, Location};
use crate::sales::{execute_command, parse_id};
use crate::{CallCategory, Port, peer, references, status};

pub(crate) async fn set(
    port: &Port,
    mut request: Request<pb::SetAnswersRequest>,
) -> Result<pb::SetAnswersResponse, Status> {
    references::accept(port, &mut request).await?;
    let (call, message) = (Call::new(&request), request.into_inner());
    let event_id = SaleId(message.event_id);
    let order = OrderId(parse_id("order_id", &message.order_id)?);
    let given = Vec::from_iter(message.answers.into_iter().map(NewAnswer::from));
    let mut answers = Vec::new();
    for (place, person) in check(&questions(port, &call, event_id).await?, &given)? {
        answers.push((place, seal_person(port, &call, event_id, &person).await?));
    }
    let command = EncryptedCommand {
        event_id,
        key: Some(message.idempotency_key.to_vec()),
        service: Service::SetAnswers { order, answers },
    };
    Ok(pb::SetAnswersResponse { log_index: execute_command(port, &call, command).await?.log_index })
}

/// Returns a checkout's holders, followed by its checked answers.
pub(crate) async fn check_checkout(
    port: &Port,
    call: &Call,
    event_id: SaleId,
    checkout: &Checkout,
) -> Result<Vec<(u16, Person)>, Status> {
    let mut checked = checkout.holders.clone();
    if !checkout.answers.is_empty() {
        let questions = Box::pin(questions(port, call, event_id)).await?;
        checked.extend(check(&questions, &checkout.answers)?);
        if questions.iter().any(|it| it.is_required) {
            Box::pin(check_required(port, call, event_id, checkout)).await?;
        }
    }
    Ok(checked)
}

/// Refuses answers among which a required one is missing. The built-in shop has checked that in its form, so its
/// checkouts need not wait for the leader.
async fn check_required(port: &Port, call: &Call, event_id: SaleId, checkout: &Checkout) -> Result<(), Status> {
    let partners = port.partners()?;
    let (router, caller) = (&*partners.router, partners.caller(&call.new_request(()))?);
    let (Some(customers), Some(hold)) = (Customers::of(router), checkout.hold) else {
        return Ok(());
    };
    if is_own_shop(router.cluster(), caller.partner) {
        return Ok(());
    }
    let query = NodeCall::Unanswered { hold, answered: answers::answered(&checkout.answers) };
    match customers.ask_event::<Option<String>>(event_id, query).await {
        Ok(None) => Ok(()),
        Ok(Some(label)) => Err(status::bad_field("answers", answers::missing(&label).into_text())),
        Err(_) => Err(status::no_leader()),
    }
}

/// Validates answers, and groups them by place. Each group is stored like a person's data.
fn check(questions: &[Question], given: &[NewAnswer]) -> Result<Vec<(u16, Person)>, Status> {
    let places = answers::apply(questions, &[], given);
    let places = places.map_err(|reason| status::bad_field("answers", reason.into_text()))?;
    Ok(Vec::from_iter(places.into_iter().map(|(place, all)| (place, Person::from_answers(all)))))
}

async fn questions(port: &Port, call: &Call, event_id: SaleId) -> Result<Vec<Question>, Status> {
    let (reader, deadline) = reads::admit(port, CallCategory::Selling, &call.new_request(()))?;
    match reads::find_replica(port, reader, event_id, Consistency::Any, deadline).await? {
        Location::Local(replica) => {
            let read = replica.read_now(|sale, _| sale.options().questions.clone());
            reads::await_local(deadline, read).await
        }
        Location::Remote(channel) => {
            let message =
                pb::GetOfferRequest { event_id: event_id.0, slot_day: Some(String::new()), ..Default::default() };
            let offer = peer::forward(channel, message, reader, deadline).await?.offer.unwrap_or_default();
            Ok(offer.questions.into_iter().map(read_question).collect())
        }
    }
}

pub(crate) fn question_messages(sale: &onsale_domain::Sale) -> Vec<pb::Question> {
    let questions = sale.options().questions.iter().cloned();
    Vec::from_iter(questions.map(|it| pb::Question {
        id: it.id,
        label: it.label,
        kind: it.kind.name().into(),
        choices: it.choices,
        per_ticket: it.is_per_ticket,
        required: it.is_required,
        ticket_types: it.types,
    }))
}

fn read_question(message: pb::Question) -> Question {
    let kind = QuestionKind::ALL.into_iter().find(|it| it.name() == message.kind);
    Question {
        id: message.id,
        label: message.label,
        kind: kind.unwrap_or_default(),
        choices: message.choices,
        is_per_ticket: message.per_ticket,
        is_required: message.required,
        ..Question::default()
    }
}

pub(crate) fn answer_messages(answers: Vec<QuestionAnswer>) -> Vec<pb::QuestionAnswer> {
    Vec::from_iter(answers.into_iter().map(|it| pb::QuestionAnswer {
        question_id: it.question_id,
        place: it.place.into(),
        value: it.value,
        label: it.label,
        kind: it.kind,
    }))
}
