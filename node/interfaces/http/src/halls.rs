//! Handlers for halls (saved, reusable seating plans), and for the conversion of files to seating plans.

use onsale_api::halls::{ConvertedPlan, Hall, HallList, SaveHall, SavedHall, plan_of};
use onsale_api::problem::Problem;
use onsale_api::profile::OrganiserQuery;
use onsale_api::requests;
use onsale_api::responses::Layout;
use onsale_api::text::id_text;
use onsale_auth::role::Right::*;
use onsale_proto::log::v1::PutHall;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::call::{Call, Response};
use crate::events::LayoutQuery;
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/halls", needs(ReadEvents).organiser_scoped(), list)
        .query::<OrganiserQuery>().response::<HallList>()
        .summary("Lists the saved halls of one organiser, or all that the key may see.");
    routes.get("/v1/halls/{hall_id}", needs(ReadEvents).organiser_scoped(), show)
        .response::<Hall>()
        .summary("Returns a hall with the editor's data.");
    routes.put("/v1/halls/{hall_id}", needs(ManageEvents).large_body().organiser_scoped(), save)
        .body::<SaveHall>().response::<SavedHall>()
        .summary("Saves a hall under a UUID of your choice. Existing events keep their own plans.");
    routes.delete("/v1/halls/{hall_id}", needs(ManageEvents).organiser_scoped(), remove)
        .summary("Deletes a hall. Existing events keep their own plans.");
    routes.get("/v1/halls/{hall_id}/plan", needs(ReadEvents).organiser_scoped(), plan)
        .query::<PlanQuery>().response::<serde_json::Map<String, serde_json::Value>>()
        .summary("Returns a hall's seating plan in the format from which events are created.");
    routes.get("/v1/halls/{hall_id}/layout", needs(ReadEvents).organiser_scoped(), layout)
        .query::<LayoutQuery>().response::<Layout>()
        .summary("Returns the layout that an event in this hall would have, with the event ID 0.");
    routes.post("/v1/plans/convert", needs(ManageEvents).large_body().organiser_scoped(), convert)
        .query::<ConvertQuery>().file_body("application/octet-stream").response::<ConvertedPlan>()
        .summary("Converts a pretix plan, a sketch or a seat list to a seating plan. Nothing is saved.");
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PlanQuery {
    /// `pretix` leaves out the fields that only Onsale reads.
    form: Option<PlanForm>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum PlanForm {
    Pretix,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ConvertQuery {
    /// The plan's name, if the file has none.
    #[serde(default)]
    name: String,
    /// `wheelchair` or `ordinary`: what the seats are that have another tool's mark of a wheelchair place.
    wheelchair_marks: Option<String>,
}

fn hall_id(call: &Call) -> Result<String, Problem> {
    requests::id("hall_id", call.param("hall_id")).map(id_text)
}

async fn list(call: Call) -> Response {
    let (query, caller) = (call.query::<OrganiserQuery>()?, call.caller()?);
    call.reply(move |admin| async move { admin.halls(query.organiser, &caller).await }).await
}

async fn save(call: Call) -> Response {
    let (id, hall, caller) = (hall_id(&call)?, call.json::<SaveHall>()?, call.caller()?);
    call.reply(move |admin| async move { admin.save_hall(id, hall, &caller).await }).await
}

async fn remove(call: Call) -> Response {
    let (id, caller) = (hall_id(&call)?, call.caller()?);
    call.reply_empty(move |admin| async move { admin.remove_hall(id, &caller).await }).await
}

async fn show(call: Call) -> Response {
    read(call, Hall::of).await
}

async fn plan(call: Call) -> Response {
    let PlanQuery { form } = call.query()?;
    read(call, move |hall| {
        let plan = plan_of(hall)?.plan;
        Ok(if form.is_some() { plan.for_pretix() } else { plan })
    })
    .await
}

async fn layout(call: Call) -> Response {
    let positions = call.query::<LayoutQuery>()?.wants_positions_only()?;
    read(call, move |hall| Ok(crate::layout::view(0, plan_of(hall)?.seat_map, positions))).await
}

async fn read<T: Serialize + Send + 'static>(
    call: Call,
    view: impl FnOnce(&PutHall) -> Result<T, Problem> + Send + 'static,
) -> Response {
    let (id, caller) = (hall_id(&call)?, call.caller()?);
    call.reply(move |admin| async move { admin.read_hall(&id, &caller, view).await }).await
}

async fn convert(call: Call) -> Response {
    let (ConvertQuery { name, wheelchair_marks }, file, caller) = (call.query()?, call.body.clone(), call.caller()?);
    call.reply(move |admin| async move { admin.convert_plan(file, name, wheelchair_marks, &caller).await }).await
}
