//! The handler that prints name badges.

use actix_web::HttpResponse;
use actix_web::http::header::{CACHE_CONTROL, HeaderValue};
use onsale_admin::box_office::badges;
use onsale_auth::role::Right::ReadPersonal;

use crate::call::{Call, Handled, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/badges", needs(ReadPersonal).all_orders(true), print)
        .query::<badges::BadgeQuery>().file_response("application/pdf")
        .summary("Returns name badges for up to 5,000 tickets as a PDF, sorted by name.");
}

async fn print(call: Call) -> Response {
    let (event_id, key, caller, query) = (call.event_id()?, call.key, call.caller()?, call.query()?);
    let pdf = call.run(move |admin| async move { badges::print(&admin, &caller, event_id, key, query).await });
    let mut response = match pdf.await? {
        Handled::Local(pdf) => HttpResponse::Ok().content_type("application/pdf").body(pdf),
        Handled::Remote(response) => response,
    };
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    Ok(response)
}
