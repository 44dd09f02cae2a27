//! The handler with which a phone, which has no key yet, becomes a ticket scanner.

use actix_web::web::Data;
use onsale_api::operations::box_office::pairing::RedeemPairingCode;
use onsale_api::pairing::PairPhone;
use onsale_api::problem::Problem;
use onsale_box_office::pairing;

use crate::call::{Body, Response};
use crate::login::no_store;
use crate::route_table::Handlers;
use crate::state::AppState;

pub(crate) fn handlers(handlers: &mut Handlers) {
    handlers.add_public::<RedeemPairingCode>(|route| route.to(pair));
}

async fn pair(app: Data<AppState>, Body(body): Body) -> Response {
    // The error must not quote the body, which has secrets.
    let request: PairPhone =
        serde_json::from_slice(&body).map_err(|_| Problem::bad_request("body: must contain `code` and `device`"))?;
    let paired = app.run(|admin| async move { pairing::pair(&admin.box_office, request).await });
    Ok(no_store().json(paired.await??))
}
