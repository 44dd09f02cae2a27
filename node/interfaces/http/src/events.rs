//! Handlers of `/v1/events`.

use std::sync::Arc;

use actix_web::http::header::{ETag, EntityTag, IfNoneMatch, LOCATION};
use actix_web::{HttpMessage, HttpResponse};
use domain::command::Command;
use domain::ids::IdempotencyKey;
use onsale_admin::Admin;
use onsale_api::operation::{Answer, NewEvent, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::{ChangeEvent, CreateEvent, CreateEventQuery, Note, Rules};
use onsale_api::responses::{self, Applied};
use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::call::{Call, Reached};
use crate::changes;
use crate::policy::needs;
use crate::route_table::RouteTable;

const PAGE_SIZE: usize = 100;
const PAGE_SIZE_MAX: usize = 1_000;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/events", needs(ReadEvents).by_organiser(), list)
        .asks::<ListQuery>().answers::<EventList>()
        .says("Lists all events by ID, or one page of them.");
    rows.post("/v1/events", needs(ManageEvents).with_plan().by_organiser(), create)
        .asks::<CreateEventQuery>().takes::<CreateEvent<'_>>().takes_file("application/octet-stream").creates::<responses::EventSummary>()
        .says("Creates an event. If the query string has a name, the whole body is the seating \
             plan.");
    rows.get("/v1/events/{event_id}", needs(ReadEvents), show)
        .asks::<ShowQuery>().answers::<responses::EventSummary>()
        .says("Returns an event with its phase, counts and rules.");
    rows.patch("/v1/events/{event_id}", needs(ManageEvents), change)
        .takes::<ChangeEvent>().answers::<responses::ChangedEvent>()
        .says("Changes an event's details. A new date or venue notifies its buyers and offers them a refund.");
    rows.delete("/v1/events/{event_id}", needs(ManageEvents), delete)
        .says("Deletes an event that has no orders.");
    rows.get("/v1/events/{event_id}/layout", needs(ReadEvents), layout)
        .asks::<LayoutQuery>().answers::<responses::Layout>()
        .says("Returns the sections, rows and seats. Supports If-None-Match.");
    rows.get("/v1/events/{event_id}/plan", needs(ReadEvents), plan)
        .answers::<responses::PlanFile>()
        .says("Returns the seating plan in the format from which events are created.");
    rows.get("/v1/events/{event_id}/changes", needs(ReadEvents), changes::watch)
        .asks::<changes::ChangesQuery>().streams::<responses::Changes>("changes")
        .says("Streams the seat changes after a revision.");
    rows.get("/v1/events/{event_id}/observe", needs(ReadNodes), observe)
        .answers::<responses::Belief>()
        .says("Returns diagnostic information about this node's replica of the event.");
    rows.post("/v1/events/{event_id}/dump", needs(DumpSales), dump)
        .answers_file("application/x-protobuf")
        .says("Returns the whole state of this node's replica, for audits.");
    rows.post("/v1/events/{event_id}/open", needs(ManageEvents), open)
        .answers::<Applied>()
        .says("Puts the event on sale.");
    rows.post("/v1/events/{event_id}/pause", needs(PauseSales), pause)
        .answers::<Applied>()
        .says("Pauses the sale.");
    rows.post("/v1/events/{event_id}/resume", needs(PauseSales), resume)
        .answers::<Applied>()
        .says("Resumes a paused sale.");
    rows.post("/v1/events/{event_id}/close", needs(ManageEvents), close)
        .answers::<Applied>()
        .says("Closes the sale.");
    rows.post("/v1/events/{event_id}/reopen", needs(ManageEvents), reopen)
        .answers::<Applied>()
        .says("Resets the sales of an event in test mode and puts it on sale again.");
    rows.post("/v1/events/{event_id}/release", needs(ManageNodes), release)
        .says("Unfreezes a sale, skipping the command that caused the error.");
    rows.put("/v1/events/{event_id}/note", needs(ManageEvents), set_note)
        .takes::<Note>().answers::<Applied>()
        .says("Sets the note for the box office.");
    rows.put("/v1/events/{event_id}/rules", needs(ManageEvents), set_rules)
        .takes::<Rules>().answers::<Applied>()
        .says("Sets hold times, limits and quotas.");
}

/// The plan inside a JSON body, or, when the query names the event, as the whole body.
pub async fn create(call: Call) -> Response {
    let query: CreateEventQuery = call.query()?;
    let event = match query.name {
        Some(_) => query.into_event(call.key, &call.body)?,
        None => {
            let body: CreateEvent<'_> = call.json()?;
            body.into_event(call.key, &call.body, query.dedupe)?
        }
    };
    let event = of_own(event, &call)?;
    let created = call.run(|admin| async move { admin.create(event).await });
    Ok(match created.await? {
        Reached::Here(summary) => HttpResponse::Created()
            .insert_header((LOCATION, format!("/v1/events/{}", summary.entry.event_id)))
            .json(summary),
        Reached::There(response) => response,
    })
}

/// Who works for one organiser creates that one's events.
fn of_own(event: NewEvent, call: &Call) -> Result<NewEvent, Problem> {
    let operator = call.operator()?;
    match &operator.organiser {
        Some(own) if event.organiser.is_empty() => Ok(NewEvent {
            organiser: own.to_string(),
            ..event
        }),
        _ => must_know(&operator, &event.organiser).map(|()| event),
    }
}

fn must_know(operator: &Operator, organiser: &str) -> Result<(), Problem> {
    match operator.knows(organiser) {
        true => Ok(()),
        false => {
            let own = operator.organiser.as_deref().unwrap_or_default();
            let why = format!("organiser: this key is limited to the events of {own:?}");
            Err(Problem::new(Reason::Forbidden, why))
        }
    }
}

/// Other parameters are ignored, as earlier releases ignore all.
#[derive(Deserialize, JsonSchema)]
struct ListQuery {
    page: Option<String>,
    /// From 1 to 1,000. Without this and `page`, all events are returned.
    page_size: Option<usize>,
}

// A new field in the released `responses::EventList` would break the programs that construct it.
#[derive(Serialize, JsonSchema)]
struct EventList {
    events: Vec<responses::EventEntry>,
    /// Pass this as `page` to get the next page.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_page: Option<String>,
}

pub async fn list(call: Call) -> Response {
    let (operator, query) = (call.operator()?, call.query::<ListQuery>()?);
    let count = match query.page_size {
        None if query.page.is_none() => usize::MAX,
        None => PAGE_SIZE,
        Some(size @ 1..=PAGE_SIZE_MAX) => size,
        Some(size) => {
            let why = format!("page_size: must be 1 to {PAGE_SIZE_MAX}, not {size}");
            return Err(Problem::bad_request(why));
        }
    };
    // The prefix keeps a page number from being read as an event ID.
    let from = match query.page.as_deref() {
        None | Some("") => Some(0),
        Some(page) => page.strip_prefix('e').and_then(|id| id.parse().ok()),
    };
    let from =
        from.ok_or_else(|| Problem::bad_request("page: must be the next_page of a response"))?;
    call.answer(move |admin| async move {
        let (events, next) = admin.event_page(&operator, from, count);
        let next_page = next.map(|id| format!("e{id}"));
        Ok(EventList { events, next_page })
    })
    .await
}

/// Other parameters are ignored, as the first release ignores all.
#[derive(Deserialize, JsonSchema)]
struct ShowQuery {
    /// If true, the leader confirms that the response is up to date.
    #[serde(default)]
    linearizable: bool,
}

pub async fn show(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    let query: ShowQuery = call.query()?;
    call.answer(move |admin| async move {
        if query.linearizable {
            admin.prove_current(event_id).await?;
        }
        admin.summary(event_id).await
    })
    .await
}

/// Renames an event, or puts it off.
pub async fn change(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    let change = call.json::<ChangeEvent>()?.into_change()?;
    if let Some(organiser) = &change.organiser {
        must_know(&call.operator()?, organiser)?;
    }
    let (key, by) = (call.key, call.operator()?);
    call.answer(move |admin| async move { admin.change(&by, event_id, key, change).await })
        .await
}

pub async fn delete(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.done(move |admin| async move { admin.delete(event_id).await })
        .await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LayoutQuery {
    /// `positions` returns only what is needed to draw the plan, at about a tenth of the size.
    form: Option<String>,
}

impl LayoutQuery {
    pub fn is_positions(&self) -> Result<bool, Problem> {
        match self.form.as_deref() {
            None | Some("full") => Ok(false),
            Some("positions") => Ok(true),
            Some(other) => Err(Problem::bad_request(format!(
                "form: must be full or positions, not {other:?}"
            ))),
        }
    }
}

pub async fn layout(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    let positions = call.query::<LayoutQuery>()?.is_positions()?;
    let layout = match call
        .run(move |admin| async move { admin.read_layout(event_id).await })
        .await?
    {
        Reached::Here(layout) => layout,
        Reached::There(response) => return Ok(response),
    };
    let form = if positions { "-p" } else { "" };
    let etag = EntityTag::new_strong(format!("{}{form}", layout.etag));
    // A proxy that compresses the answer makes its tag a weak one.
    let is_known = match call.request.get_header() {
        Some(IfNoneMatch::Any) => true,
        Some(IfNoneMatch::Items(tags)) => tags.iter().any(|tag| tag.weak_eq(&etag)),
        None => false,
    };
    if is_known {
        return Ok(HttpResponse::NotModified()
            .insert_header(ETag(etag))
            .finish());
    }
    Ok(HttpResponse::Ok()
        .insert_header(ETag(etag))
        .json(crate::layout::view(event_id, layout.map, positions)))
}

async fn plan(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.read_plan(event_id).await })
        .await
}

pub async fn observe(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.belief(event_id).await })
        .await
}

/// The snapshot of this node's replica: never another node's, because audits compare them.
pub async fn dump(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    let dumped = call.run(move |admin| async move { admin.dump_replica(event_id).await });
    Ok(match dumped.await? {
        Reached::Here(dump) => HttpResponse::Ok()
            .content_type("application/x-protobuf")
            .insert_header(("x-applied-index", dump.applied_index.to_string()))
            .body(dump.bytes),
        Reached::There(response) => response,
    })
}

pub async fn open(call: Call) -> Response {
    decided(call, |admin, event_id, key| async move {
        admin.open(event_id, key).await
    })
    .await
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

pub async fn release(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.done(move |admin| async move { admin.release_frozen(event_id).await })
        .await
}

pub async fn set_note(call: Call) -> Response {
    let note = call.json::<Note>()?.into_text()?;
    decided(call, move |admin, event_id, key| async move {
        let set = Command::SetNote { note: &note };
        admin.command(event_id, key, set).await
    })
    .await
}

pub async fn set_rules(call: Call) -> Response {
    let rules = call.json::<Rules>()?.into_domain(false)?;
    decided(call, move |admin, event_id, key| async move {
        admin.set_rules(event_id, key, rules).await
    })
    .await
}

/// Has the event's sale decide a command that is ready as it is.
pub async fn command(call: Call, command: Command<'static>) -> Response {
    decided(call, move |admin, event_id, key| async move {
        admin.command(event_id, key, command).await
    })
    .await
}

/// Answers with what the event's sale decided on what `ask` asked of it, under the call's key.
pub async fn decided<T: serde::Serialize + Send + 'static, F>(
    call: Call,
    ask: impl FnOnce(Arc<Admin>, u64, IdempotencyKey) -> F,
) -> Response
where
    F: Future<Output = Answer<T>> + Send + 'static,
{
    let (event_id, key) = (call.number("event_id")?, call.key);
    call.answer(|admin| ask(admin, event_id, key)).await
}
