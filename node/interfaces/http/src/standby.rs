//! Handlers for the standby site, failover to it, and recovery from a lost majority.

use std::time::Duration;

use onsale_api::requests::{Recover, TakeOver};
use onsale_api::responses::{Standby, TakenOver};
use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

/// A forced takeover waits for the lost site's lease to end.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(120);

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.post("/v1/nodes/{node_id}/standby", needs(ManageNodes), add)
        .summary("Makes a node at another site a standby, which replicates every group without \
             voting.");
    routes.get("/v1/standby", needs(ReadNodes), show)
        .query::<SiteQuery>().response::<Standby>()
        .summary("Returns the replication progress of the standby nodes.");
    routes.post("/v1/standby/take-over", needs(ManageNodes), take_over)
        .body::<TakeOver>().response::<TakenOver>()
        .summary("Makes the standby site active, in a planned takeover or a forced one after the \
             active site is lost.");
    routes.post("/v1/cluster/recover", needs(ManageNodes), recover)
        .body::<Recover>().response::<TakenOver>()
        .summary("Recovers the cluster from the surviving nodes after a majority is lost, and \
             removes the lost nodes.");
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SiteQuery {
    /// The site to report on. Defaults to the standby site.
    site: Option<String>,
}

async fn add(call: Call) -> Response {
    let node_id = call.numeric_param("node_id")?;
    call.reply_empty(move |admin| async move { admin.stand_by(node_id).await }).await
}

async fn show(call: Call) -> Response {
    let SiteQuery { site } = call.query()?;
    call.reply(move |admin| async move { Ok(admin.read_standby(site.as_deref()).await) }).await
}

/// Makes the standby site active. This is idempotent.
async fn take_over(mut call: Call) -> Response {
    call.timeout = TAKEOVER_TIMEOUT;
    let request: TakeOver = call.json()?;
    // Accepting a loss of data makes this a forced takeover instead of a planned one.
    let loss = request.loss()?;
    call.reply(move |admin| async move {
        match loss {
            None => admin.switch_site(&request.site).await,
            Some(loss) => admin.force_takeover(&request.site, &loss, &request.without).await,
        }
    })
    .await
}

async fn recover(call: Call) -> Response {
    let request: Recover = call.json()?;
    call.reply(move |admin| async move { admin.recover(request).await }).await
}
