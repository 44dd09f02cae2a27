//! Handlers of saved halls, and of the conversion of files to seating plans.

use actix_web::HttpResponse;
use onsale_api::halls::{ConvertedPlan, Hall, HallList, SaveHall, SavedHall, plan_of};
use onsale_api::problem::Problem;
use onsale_api::profile::OrganiserQuery;
use onsale_api::requests;
use onsale_api::responses::Layout;
use onsale_api::text::id_text;
use onsale_auth::role::Right::*;
use proto::log::v1::PutHall;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::call::Call;
use crate::events::LayoutQuery;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/halls", needs(ReadEvents).by_organiser(), list)
        .asks::<OrganiserQuery>().answers::<HallList>()
        .says("Lists the saved halls of one organiser, or all that the key may see.");
    rows.get("/v1/halls/{hall_id}", needs(ReadEvents).by_organiser(), show)
        .answers::<Hall>()
        .says("Returns a hall with the editor's data.");
    rows.put("/v1/halls/{hall_id}", needs(ManageEvents).with_plan().by_organiser(), save)
        .takes::<SaveHall>().answers::<SavedHall>()
        .says("Saves a hall under a UUID of your choice. Existing events keep their own plans.");
    rows.delete("/v1/halls/{hall_id}", needs(ManageEvents).by_organiser(), remove)
        .says("Deletes a hall. Existing events keep their own plans.");
    rows.get("/v1/halls/{hall_id}/plan", needs(ReadEvents).by_organiser(), plan)
        .asks::<PlanQuery>().answers::<serde_json::Map<String, serde_json::Value>>()
        .says("Returns a hall's seating plan in the format from which events are created.");
    rows.get("/v1/halls/{hall_id}/layout", needs(ReadEvents).by_organiser(), layout)
        .asks::<LayoutQuery>().answers::<Layout>()
        .says("Returns the layout that an event in this hall would have, with the event ID 0.");
    rows.post("/v1/plans/convert", needs(ManageEvents).with_plan().by_organiser(), convert)
        .asks::<ConvertQuery>().takes_file("application/octet-stream").answers::<ConvertedPlan>()
        .says("Converts a pretix plan, a sketch or a seat list to a seating plan. Nothing is saved.");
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
}

fn hall_id(call: &Call) -> Result<String, Problem> {
    requests::id("hall_id", call.text("hall_id")).map(id_text)
}

async fn list(call: Call) -> Response {
    let (query, by) = (call.query::<OrganiserQuery>()?, call.operator()?);
    call.answer(move |admin| async move { admin.list_halls(query.organiser, &by) })
        .await
}

async fn save(call: Call) -> Response {
    let (id, hall, by) = (hall_id(&call)?, call.json::<SaveHall>()?, call.operator()?);
    call.answer(move |admin| async move { admin.save_hall(id, hall, &by).await })
        .await
}

async fn remove(call: Call) -> Response {
    let (id, by) = (hall_id(&call)?, call.operator()?);
    call.done(move |admin| async move { admin.remove_hall(id, &by).await })
        .await
}

async fn show(call: Call) -> Response {
    read(call, Hall::of).await
}

async fn plan(call: Call) -> Response {
    let PlanQuery { form } = call.query()?;
    read(call, move |hall| {
        let plan = plan_of(hall)?.plan;
        Ok(if form.is_some() {
            plan.for_pretix()
        } else {
            plan
        })
    })
    .await
}

async fn layout(call: Call) -> Response {
    let positions = call.query::<LayoutQuery>()?.is_positions()?;
    read(call, move |hall| {
        Ok(crate::layout::view(0, plan_of(hall)?.seat_map, positions))
    })
    .await
}

async fn read<T: Serialize + Send + 'static>(
    call: Call,
    view: impl FnOnce(&PutHall) -> Result<T, Problem> + Send + 'static,
) -> Response {
    let (id, by) = (hall_id(&call)?, call.operator()?);
    call.answer(move |admin| async move { admin.read_hall(&id, &by, view).await })
        .await
}

async fn convert(call: Call) -> Response {
    let (ConvertQuery { name }, file, by) = (call.query()?, call.body.clone(), call.operator()?);
    call.answer(move |admin| async move { admin.convert_plan(file, name, &by).await })
        .await
}
