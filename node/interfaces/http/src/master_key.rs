//! Handlers for `/v1/master-key`: its state on each node, its rotation, and the revocation of links.

use onsale_api::master_key::{MasterKey, RotateMasterKey};
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/master-key", needs(ReadNodes), show)
        .response::<MasterKey>()
        .summary("Returns whether each node has the master key, and the progress of a rotation.");
    routes.post("/v1/master-key/rotate", needs(ManageNodes), rotate)
        .body::<RotateMasterKey>().response::<MasterKey>()
        .summary("Starts a rotation to a new master key, which must be in every node's key file. Safe to retry.");
    routes.post("/v1/master-key/revoke-links", needs(ManageNodes), revoke_links)
        .response::<MasterKey>()
        .summary("Ends the shop's links and the payment links that were derived from the master key.");
}

async fn show(call: Call) -> Response {
    call.reply(|admin| async move { Ok(admin.master_key().await) }).await
}

async fn rotate(call: Call) -> Response {
    let request = call.json()?;
    call.reply(move |admin| async move { admin.rotate_master_key(request).await }).await
}

async fn revoke_links(call: Call) -> Response {
    call.reply(|admin| async move { admin.revoke_links().await }).await
}
