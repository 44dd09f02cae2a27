//! An event's questions and their answers.

use onsale_auth::role::Right::*;
use onsale_core::ids::{OrderId, SaleId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{needs, operations};
use crate::privacy::answers::{NewAnswer, QuestionAnswer};
use crate::responses::Applied;

operations! {
    /// Lists the questions that the event policy asks at checkout.
    ListQuestions: GET "/v1/events/{event_id}/questions" {
        policy: needs(ReadEvents).or_agent(),
        path: { event_id: SaleId },
        response: EventQuestions,
    }

    /// Returns an order's answers. They are masked unless the caller may read personal data.
    GetAnswers: GET "/v1/events/{event_id}/orders/{order_id}/answers" {
        policy: needs(ReadOrders).or_agent(),
        path: { event_id: SaleId, order_id: OrderId },
        response: OrderAnswers,
    }

    /// Adds, corrects or removes answers of an order. The buyer is not notified.
    CorrectAnswers: PATCH "/v1/events/{event_id}/orders/{order_id}/answers" {
        policy: needs(ManageOrders).or_agent(),
        path: { event_id: SaleId, order_id: OrderId },
        body: ChangeAnswers,
        response: Applied,
    }

    /// Returns those answers for a ticket that the event shows at the door.
    GetDoorAnswers: GET "/v1/events/{event_id}/gate/answers" {
        policy: needs(CheckTickets).all_orders(),
        path: { event_id: SaleId },
        query: DoorAnswersQuery,
        response: DoorAnswers,
    }
}

#[derive(Serialize, JsonSchema)]
pub struct EventQuestions {
    pub questions: Vec<EventQuestion>,
    /// The tickets in these sections get only the questions that name their type.
    pub add_on_sections: Vec<u16>,
}

#[derive(Serialize, JsonSchema)]
pub struct EventQuestion {
    pub id: String,
    pub label: String,
    /// `text`, `choice`, `date` or `yes_no`.
    pub kind: &'static str,
    pub choices: Vec<String>,
    pub per_ticket: bool,
    pub required: bool,
    /// Empty if it is asked for all types.
    pub ticket_types: Vec<String>,
    pub show_at_door: bool,
}

#[derive(Serialize, JsonSchema)]
pub struct OrderAnswers {
    pub answers: Vec<QuestionAnswer>,
    /// The order's remaining tickets.
    pub tickets: Vec<AskedTicket>,
}

#[derive(Serialize, JsonSchema)]
pub struct AskedTicket {
    pub place: u16,
    pub section: u16,
    pub ticket_type: String,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangeAnswers {
    /// Other answers stay as they are.
    pub answers: Vec<NewAnswer>,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DoorAnswersQuery {
    /// The ticket's ID or number. An unknown ticket has no answers.
    pub ticket: String,
}

#[derive(Serialize, JsonSchema)]
pub struct DoorAnswers {
    pub answers: Vec<QuestionAnswer>,
}
