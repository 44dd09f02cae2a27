//! The handler that shows an email in a sandbox. Its headers must also cover the response of another node.

use actix_web::http::header::{
    CACHE_CONTROL, CONTENT_DISPOSITION, CONTENT_SECURITY_POLICY, HeaderValue, REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS,
};
use onsale_api::operations::messages::emails::GetEmailPart;

use crate::call::{HttpCall, Response};
use crate::route_table::{Handlers, respond};

/// An email contains text from buyers and organisers, so it is sandboxed: no scripts, no requests, and its own origin.
const POLICY: &str = "sandbox allow-downloads; default-src 'none'; style-src 'unsafe-inline'; img-src data:; \
     base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

pub(crate) fn handlers(handlers: &mut Handlers) {
    handlers.add::<GetEmailPart>(part);
}

async fn part(call: HttpCall) -> Response {
    let (operation, request) = (call.operation::<GetEmailPart>()?, call.for_use_case()?);
    let disposition = if operation.query.attachment.is_some() { "attachment" } else { "inline" };
    let part = call.run(move |admin| async move { admin.messages.email_part(&request, operation).await });
    let mut response = respond(part.await?);
    for (name, value) in [
        (CONTENT_SECURITY_POLICY, POLICY),
        (CONTENT_DISPOSITION, disposition),
        (CACHE_CONTROL, "no-store"),
        (REFERRER_POLICY, "no-referrer"),
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ] {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    Ok(response)
}
