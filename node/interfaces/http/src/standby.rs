//! Handlers of the second site, of its takeover, and of the recovery from a lost majority.

use actix_web::HttpResponse;
use onsale_api::problem::Problem;
use onsale_api::requests::{Recover, TakeOver};
use onsale_api::responses::{Standby, TakenOver};
use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.post("/v1/nodes/{node_id}/standby", needs(ManageNodes), add)
        .says("Makes a node at another site a standby, which replicates every group without \
             voting.");
    rows.get("/v1/standby", needs(ReadNodes), show)
        .asks::<SiteQuery>().answers::<Standby>()
        .says("Returns the replication progress of the standby nodes.");
    rows.post("/v1/standby/take-over", needs(ManageNodes), take_over)
        .takes::<TakeOver>().answers::<TakenOver>()
        .says("Makes the standby site active, in a planned takeover or a forced one after the \
             active site is lost.");
    rows.post("/v1/cluster/recover", needs(ManageNodes), recover)
        .takes::<Recover>().answers::<TakenOver>()
        .says("Recovers the cluster from the surviving nodes after a majority is lost, and \
             removes the lost nodes.");
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SiteQuery {
    /// The site to report on. Defaults to the standby site.
    site: Option<String>,
}

async fn add(call: Call) -> Response {
    let node_id = call.number("node_id")?;
    call.done(move |admin| async move { admin.stand_by(node_id).await })
        .await
}

async fn show(call: Call) -> Response {
    let SiteQuery { site } = call.query()?;
    call.answer(move |admin| async move { Ok(admin.read_standby(site.as_deref()).await) })
        .await
}

/// Repeating it is a success.
async fn take_over(call: Call) -> Response {
    let asked: TakeOver = call.json()?;
    let loss = asked.loss()?;
    call.answer(move |admin| async move {
        match loss {
            None => admin.switch_site(&asked.site).await,
            Some(loss) => admin.seize(&asked.site, &loss, &asked.without).await,
        }
    })
    .await
}

async fn recover(call: Call) -> Response {
    let asked: Recover = call.json()?;
    call.answer(move |admin| async move { admin.recover(asked).await })
        .await
}
