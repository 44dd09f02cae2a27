//! Handlers for an event's questions and their answers.

use onsale_admin::box_office::answers;
use onsale_api::responses::Applied;
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/questions", needs(ReadEvents), questions)
        .response::<answers::EventQuestions>()
        .summary("Lists the questions that the event policy asks at checkout.");
    routes.get("/v1/events/{event_id}/orders/{order_id}/answers", needs(ReadOrders), read)
        .response::<answers::OrderAnswers>()
        .summary("Returns an order's answers. They are masked unless the caller may read personal data.");
    routes.patch("/v1/events/{event_id}/orders/{order_id}/answers", needs(ManageOrders), correct)
        .body::<answers::ChangeAnswers>().response::<Applied>()
        .summary("Adds, corrects or removes answers of an order. The buyer is not notified.");
    routes.get("/v1/events/{event_id}/gate/answers", needs(CheckTickets).all_orders(true), at_door)
        .query::<answers::DoorAnswersQuery>().response::<answers::DoorAnswers>()
        .summary("Returns those answers for a ticket that the event shows at the door.");
}

async fn questions(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { answers::questions(&admin, event_id).await }).await
}

async fn read(call: Call) -> Response {
    let (event_id, order, caller) = (call.event_id()?, call.order_id()?, call.caller()?);
    call.reply(move |admin| async move { answers::read(&admin, &caller, event_id, order).await }).await
}

async fn correct(call: Call) -> Response {
    let (event_id, key) = (call.event_id()?, call.key);
    let (order, change) = (call.order_id()?, call.json()?);
    call.reply(move |admin| async move { answers::correct(&admin, event_id, key, order, change).await }).await
}

async fn at_door(call: Call) -> Response {
    let (event_id, query) = (call.event_id()?, call.query()?);
    call.reply(move |admin| async move { answers::at_door(&admin, event_id, query).await }).await
}
