//! Handlers for `/v1/events`.

use std::sync::Arc;

use actix_web::http::header::{ETag, EntityTag, IfNoneMatch, LOCATION};
use actix_web::{HttpMessage, HttpResponse};
use onsale_admin::Admin;
use onsale_api::operation::{Answer, NewEvent, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::{ChangeEvent, ChangeRules, CreateEvent, CreateEventQuery, Note};
use onsale_api::responses::{self, Applied};
use onsale_auth::role::Right::*;
use onsale_domain::command::Command;
use onsale_domain::ids::IdempotencyKey;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::call::{Call, Handled, Response};
use crate::changes;
use crate::cookie::is_from_console;
use crate::policy::needs;
use crate::route_table::RouteTable;

const PAGE_SIZE: usize = 100;
const PAGE_SIZE_MAX: usize = 1_000;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events", needs(ReadEvents).organiser_scoped(), list)
        .query::<ListQuery>().response::<responses::EventList>()
        .summary("Lists all events by ID, or one page of them.");
    routes.post("/v1/events", needs(ManageEvents).large_body().organiser_scoped(), create)
        .query::<CreateEventQuery>().body::<CreateEvent<'_>>().file_body("application/octet-stream").creates::<responses::EventSummary>()
        .summary("Creates an event. If the query string has a name, the whole body is the seating \
             plan.");
    routes.get("/v1/events/{event_id}", needs(ReadEvents), show)
        .query::<ShowQuery>().response::<responses::EventSummary>()
        .summary("Returns an event with its phase, counts and rules.");
    routes.patch("/v1/events/{event_id}", needs(ManageEvents), change)
        .body::<ChangeEvent>().response::<responses::ChangedEvent>()
        .summary("Changes an event's details. A new date or venue notifies its buyers and offers them a refund.");
    routes.delete("/v1/events/{event_id}", needs(ManageEvents), delete)
        .summary("Deletes an event that has no orders.");
    routes.get("/v1/events/{event_id}/layout", needs(ReadEvents), layout)
        .query::<LayoutQuery>().response::<onsale_api::revision::EventLayout>()
        .summary("Returns the sections, rows and seats. Supports If-None-Match.");
    routes.get("/v1/events/{event_id}/plan", needs(ReadEvents), plan)
        .response::<responses::PlanFile>()
        .summary("Returns the seating plan in the format from which events are created.");
    routes.get("/v1/events/{event_id}/changes", needs(ReadEvents), changes::watch)
        .query::<changes::ChangesQuery>().streams::<responses::Changes>("changes")
        .summary("Streams the seat changes after a revision.");
    routes.get("/v1/events/{event_id}/observe", needs(ReadNodes), observe)
        .response::<responses::Belief>()
        .summary("Returns diagnostic information about this node's replica of the event.");
    routes.post("/v1/events/{event_id}/dump", needs(DumpSales), dump)
        .file_response("application/x-protobuf")
        .summary("Returns the whole state of this node's replica, for audits.");
    routes.post("/v1/events/{event_id}/open", needs(ManageEvents), open)
        .query::<OpenQuery>().response::<Applied>()
        .summary("Puts the event on sale.");
    routes.post("/v1/events/{event_id}/pause", needs(PauseSales), pause)
        .response::<Applied>()
        .summary("Pauses the sale.");
    routes.post("/v1/events/{event_id}/resume", needs(PauseSales), resume)
        .response::<Applied>()
        .summary("Resumes a paused sale.");
    routes.post("/v1/events/{event_id}/close", needs(ManageEvents), close)
        .response::<Applied>()
        .summary("Closes the sale.");
    routes.post("/v1/events/{event_id}/reopen", needs(ManageEvents), reopen)
        .response::<Applied>()
        .summary("Resets the sales of an event in test mode and puts it on sale again.");
    routes.post("/v1/events/{event_id}/release", needs(ManageNodes), unfreeze)
        .summary("Unfreezes a sale, skipping the command that caused the error.");
    routes.put("/v1/events/{event_id}/note", needs(ManageEvents), set_note)
        .body::<Note>().response::<Applied>()
        .summary("Sets the note for the box office.");
    routes.put("/v1/events/{event_id}/rules", needs(ManageEvents), set_rules)
        .body::<ChangeRules>().response::<Applied>()
        .summary("Changes hold times, limits and quotas. Omitted ones stay as they are.");
}

/// Creates an event. The seating plan is a field of the JSON body, or the whole body if the query names the event.
pub async fn create(call: Call) -> Response {
    let query: CreateEventQuery = call.query()?;
    let event = match query.name {
        Some(_) => query.into_event(call.key, &call.body)?,
        None => {
            let body: CreateEvent<'_> = call.json()?;
            body.into_event(call.key, &call.body, query.dedupe)?
        }
    };
    let event = assign_organiser(event, &call.caller()?)?;
    let (invited_only, is_from_console) = (crate::agents::invited_only(&call)?, is_from_console(&call.request));
    let event = NewEvent { invited_only, is_from_console, ..event };
    let created = call.run(|admin| async move { admin.create(event).await });
    Ok(match created.await? {
        Handled::Local(summary) => {
            let location = (LOCATION, format!("/v1/events/{}", summary.entry.event_id));
            call.respond(HttpResponse::Created().insert_header(location), &summary)?
        }
        Handled::Remote(response) => response,
    })
}

/// Assigns a new event to the caller's organiser by default, and rejects one that is outside the caller's scope.
pub(crate) fn assign_organiser(event: NewEvent, operator: &Operator) -> Result<NewEvent, Problem> {
    match &operator.organiser {
        Some(own) if event.organiser.is_empty() => Ok(NewEvent { organiser: own.to_string(), ..event }),
        _ => check_organiser(operator, &event.organiser).map(|()| event),
    }
}

fn check_organiser(operator: &Operator, organiser: &str) -> Result<(), Problem> {
    if operator.can_access(organiser) {
        return Ok(());
    }
    let own = operator.organiser.as_deref().unwrap_or_default();
    let detail = format!("organiser: this key is limited to the events of {own:?}");
    Err(Problem::new(Reason::Forbidden, detail))
}

/// Other parameters are ignored.
#[derive(Deserialize, JsonSchema)]
struct ListQuery {
    page: Option<String>,
    /// From 1 to 1,000. Without this and `page`, all events are returned.
    page_size: Option<usize>,
    /// Returns only this many of each organiser's newest real events, and as many test events, without pages.
    newest: Option<usize>,
}

pub async fn list(call: Call) -> Response {
    let (operator, query) = (call.caller()?, call.query::<ListQuery>()?);
    let count = match query.page_size {
        None if query.page.is_none() => usize::MAX,
        None => PAGE_SIZE,
        Some(size @ 1..=PAGE_SIZE_MAX) => size,
        Some(size) => {
            let detail = format!("page_size: must be 1 to {PAGE_SIZE_MAX}, not {size}");
            return Err(Problem::bad_request(detail));
        }
    };
    // The prefix keeps a page number from being read as an event ID.
    let from = match query.page.as_deref() {
        None | Some("") => Some(0),
        Some(page) => page.strip_prefix('e').and_then(|id| id.parse().ok()),
    };
    let from = from.ok_or_else(|| Problem::bad_request("page: must be the next_page of a response"))?;
    call.reply(move |admin| async move {
        let (events, next) = match query.newest {
            Some(newest) => (admin.newest_events(&operator, newest), None),
            None => admin.event_page(&operator, from, count),
        };
        let next_page = next.map(|id| format!("e{id}"));
        Ok(responses::EventList { events, next_page })
    })
    .await
}

/// Other parameters are ignored.
#[derive(Deserialize, JsonSchema)]
struct ShowQuery {
    /// If true, the leader confirms that the response is up to date.
    #[serde(default)]
    linearizable: bool,
}

pub async fn show(call: Call) -> Response {
    let event_id = call.event_id()?;
    let (caller, query) = (call.caller()?, call.query::<ShowQuery>()?);
    call.reply(move |admin| async move {
        if query.linearizable {
            admin.read_barrier(event_id).await?;
        }
        admin.summary_for(&caller, event_id).await
    })
    .await
}

pub async fn change(call: Call) -> Response {
    let event_id = call.event_id()?;
    let change = call.json::<ChangeEvent>()?.into_change()?;
    if let Some(organiser) = &change.organiser {
        check_organiser(&call.caller()?, organiser)?;
    }
    let (key, caller) = (call.key, call.caller()?);
    call.reply(move |admin| async move { admin.change(&caller, event_id, key, change).await }).await
}

pub async fn delete(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply_empty(move |admin| async move { admin.delete(event_id).await }).await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct LayoutQuery {
    /// `positions` returns only what is needed to draw the plan, at about a tenth of the size.
    form: Option<String>,
}

impl LayoutQuery {
    pub(crate) fn wants_positions_only(&self) -> Result<bool, Problem> {
        match self.form.as_deref() {
            None | Some("full") => Ok(false),
            Some("positions") => Ok(true),
            Some(other) => Err(Problem::bad_request(format!("form: must be full or positions, not {other:?}"))),
        }
    }
}

pub async fn layout(call: Call) -> Response {
    let event_id = call.event_id()?;
    let positions_only = call.query::<LayoutQuery>()?.wants_positions_only()?;
    let layout = call.run(move |admin| async move { admin.read_layout(event_id).await });
    let layout = match layout.await? {
        Handled::Local(layout) => layout,
        Handled::Remote(response) => return Ok(response),
    };
    let form = if positions_only { "-p" } else { "" };
    let etag = EntityTag::new_strong(format!("{}{form}", layout.etag));
    // Compare weakly, because a proxy that compresses the response weakens its ETag.
    let is_cached = match call.request.get_header() {
        Some(IfNoneMatch::Any) => true,
        Some(IfNoneMatch::Items(tags)) => tags.iter().any(|tag| tag.weak_eq(&etag)),
        None => false,
    };
    if is_cached {
        return Ok(HttpResponse::NotModified().insert_header(ETag(etag)).finish());
    }
    let view = crate::layout::event_view(event_id, layout.map, positions_only);
    Ok(HttpResponse::Ok().insert_header(ETag(etag)).json(view))
}

async fn plan(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.read_plan(event_id).await }).await
}

/// Returns this node's own, possibly stale, view of the event (its `Belief`).
pub async fn observe(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.debug_replica(event_id).await }).await
}

/// Returns a snapshot of this node's replica. It never uses another node's, because audits compare the replicas.
pub async fn dump(call: Call) -> Response {
    let event_id = call.event_id()?;
    let dumped = call.run(move |admin| async move { admin.dump_replica(event_id).await });
    Ok(match dumped.await? {
        Handled::Local(dump) => HttpResponse::Ok()
            .content_type("application/x-protobuf")
            .insert_header(("x-applied-index", dump.applied_index.to_string()))
            .body(dump.bytes),
        Handled::Remote(response) => response,
    })
}

#[derive(Default, serde::Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct OpenQuery {
    /// Opens an organiser's real event beside a public shop although it has no prices, because partners set their own.
    without_prices: bool,
}

pub async fn open(call: Call) -> Response {
    let OpenQuery { without_prices } = call.query::<OpenQuery>()?;
    with_event(call, move |admin, event_id, key| async move { admin.open(event_id, key, without_prices).await }).await
}

pub async fn pause(call: Call) -> Response {
    command(call, Command::PauseSale).await
}

pub async fn resume(call: Call) -> Response {
    command(call, Command::ResumeSale).await
}

pub async fn close(call: Call) -> Response {
    command(call, Command::CloseSale).await
}

pub async fn reopen(call: Call) -> Response {
    command(call, Command::ReopenSale).await
}

pub async fn unfreeze(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply_empty(move |admin| async move { admin.release_frozen(event_id).await }).await
}

pub async fn set_note(call: Call) -> Response {
    let note = call.json::<Note>()?.into_text()?;
    with_event(call, move |admin, event_id, key| async move {
        let set = Command::SetNote { note: &note };
        admin.command(event_id, key, set).await
    })
    .await
}

pub async fn set_rules(call: Call) -> Response {
    let rules = call.json::<ChangeRules>()?;
    with_event(call, move |admin, event_id, key| async move { admin.change_rules(event_id, key, rules).await }).await
}

/// Applies a command to the event in the path.
pub async fn command(call: Call, command: Command<'static>) -> Response {
    with_event(call, move |admin, event_id, key| async move { admin.command(event_id, key, command).await }).await
}

/// Runs `work` with the event ID in the path and the idempotency key, and replies with its result.
pub(crate) async fn with_event<T: serde::Serialize + Send + 'static, F>(
    call: Call,
    work: impl FnOnce(Arc<Admin>, u64, IdempotencyKey) -> F,
) -> Response
where
    F: Future<Output = Answer<T>> + Send + 'static,
{
    let (event_id, key) = (call.event_id()?, call.key);
    call.reply(|admin| work(admin, event_id, key)).await
}
