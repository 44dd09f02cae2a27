//! Handlers for the operations on events that read a header: `Onsale-Sellers` or `If-None-Match`.

use actix_web::http::header::{ETag, EntityTag, IfNoneMatch};
use actix_web::{HttpMessage as _, HttpResponse};
use onsale_api::operations::events::lifecycle::{CreateEvent, GetLayout};
use onsale_api::operations::events::products::CreateEventFromProducts;
use onsale_api::operations::events::series::CopyEvent;
use onsale_api::problem::Problem;

use crate::call::{Handled, HttpCall, Response};
use crate::cookie::is_from_console;
use crate::route_table::{Handlers, respond};

pub(crate) fn handlers(handlers: &mut Handlers) {
    handlers.add::<CreateEvent>(create);
    handlers.add::<CreateEventFromProducts>(create_from_products);
    handlers.add::<CopyEvent>(copy);
    handlers.add::<GetLayout>(layout);
}

async fn create(call: HttpCall) -> Response {
    let (operation, invited_only) = (call.operation::<CreateEvent>()?, invited_only(&call)?);
    let context = call.for_use_case()?;
    let work = call.run(move |admin| async move { admin.events.create_event(&context, operation, invited_only).await });
    Ok(respond(work.await?))
}

async fn create_from_products(call: HttpCall) -> Response {
    let (operation, invited_only) = (call.operation::<CreateEventFromProducts>()?, invited_only(&call)?);
    let context = call.for_use_case()?;
    let work = call.run(move |admin| async move {
        admin.events.create_event_from_products(&context, operation, invited_only).await
    });
    Ok(respond(work.await?))
}

async fn copy(call: HttpCall) -> Response {
    let (operation, invited_only) = (call.operation::<CopyEvent>()?, invited_only(&call)?);
    let context = call.for_use_case()?;
    let work = call.run(move |admin| async move {
        let copied = admin.events.copy_event(&context, operation, invited_only).await?;
        Ok(context.json(&copied)?)
    });
    Ok(respond(work.await?))
}

/// Returns whether the events that a request creates are to admit only invited partners, if the request says so.
fn invited_only(call: &HttpCall) -> Result<Option<bool>, Problem> {
    match call.request.headers().get("onsale-sellers") {
        None => Ok((is_from_console(&call.request) && !call.app.admin.node.has_safe_defaults()).then_some(true)),
        Some(value) if value.as_bytes().eq_ignore_ascii_case(b"invited") => Ok(Some(true)),
        Some(value) if value.as_bytes().eq_ignore_ascii_case(b"all") => Ok(Some(false)),
        Some(_) => Err(Problem::bad_request("Onsale-Sellers: must be `invited` or `all`")),
    }
}

async fn layout(call: HttpCall) -> Response {
    let GetLayout { event_id, query } = call.operation()?;
    let positions_only = query.wants_positions_only()?;
    let layout = call.run(move |admin| async move { admin.node.read_layout(event_id).await });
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
    let view = onsale_events::layout::event_view(event_id, layout.map, positions_only);
    Ok(HttpResponse::Ok().insert_header(ETag(etag)).json(view))
}
