//! Handlers of `/v1/master-key`: its state on each node, its rotation, and the revocation of links.

use actix_web::HttpResponse;
use onsale_api::master_key::{MasterKey, RotateMasterKey};
use onsale_api::problem::Problem;
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/master-key", needs(ReadNodes), show)
        .answers::<MasterKey>()
        .says("Returns whether each node has the master key, and the progress of a rotation.");
    rows.post("/v1/master-key/rotate", needs(ManageNodes), rotate)
        .takes::<RotateMasterKey>().answers::<MasterKey>()
        .says("Starts a rotation to a new master key, which must be in every node's key file. Safe to retry.");
    rows.post("/v1/master-key/revoke-links", needs(ManageNodes), revoke_links)
        .answers::<MasterKey>()
        .says("Ends the shop's links and the payment links that were derived from the master key.");
}

async fn show(call: Call) -> Response {
    call.answer(|admin| async move { Ok(admin.master_key().await) })
        .await
}

async fn rotate(call: Call) -> Response {
    let request = call.json()?;
    call.answer(move |admin| async move { admin.rotate_master_key(request).await })
        .await
}

async fn revoke_links(call: Call) -> Response {
    call.answer(|admin| async move { admin.revoke_links().await })
        .await
}
