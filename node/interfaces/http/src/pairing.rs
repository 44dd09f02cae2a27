//! The handler with which a phone, which has no key yet, becomes a ticket scanner.

use actix_web::HttpResponse;
use actix_web::http::header::CACHE_CONTROL;
use actix_web::web::Data;
use onsale_api::operations::box_office::pairing::RedeemPairingCode;
use onsale_api::pairing::PairPhone;
use onsale_api::problem::Problem;
use onsale_box_office::pairing;

use crate::call::{Body, Response, task_failed};
use crate::route_table::Handlers;
use crate::state::AppState;

pub(crate) fn handlers(handlers: &mut Handlers) {
    handlers.add_public::<RedeemPairingCode>(|route| route.to(pair));
}

async fn pair(app: Data<AppState>, Body(body): Body) -> Response {
    // The error must not quote the body, which has secrets.
    let request: PairPhone =
        serde_json::from_slice(&body).map_err(|_| Problem::bad_request("body: must contain `code` and `device`"))?;
    let admin = app.admin.clone();
    let paired = app.runtime.spawn(async move { pairing::pair(&admin.box_office, request).await });
    let paired = paired.await.map_err(task_failed)??;
    Ok(HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).json(paired))
}
