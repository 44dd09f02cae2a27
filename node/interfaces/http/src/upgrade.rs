//! Handlers for `/v1/upgrade`, which raise the version of the replicated log once every node runs the new release.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use onsale_api::problem::Problem;
use onsale_api::requests::LockRollout;
use onsale_api::responses::Upgrade;
use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;
use crate::state::AppState;

/// This is longer than the time that another node spends examining its events.
const PEER_TIMEOUT: Duration = Duration::from_secs(9);

#[derive(Deserialize, JsonSchema)]
struct FinishQuery {
    /// The IDs of lost nodes, separated by commas. A migration of old data does not wait for them.
    without: Option<String>,
}

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/upgrade", needs(ReadNodes), show)
        .response::<Upgrade>()
        .summary("Returns the progress of the cluster upgrade.");
    routes.get("/v1/upgrade/preview", needs(ReadNodes), preview)
        .response::<Upgrade>()
        .summary("Lists the events whose behaviour would change if the upgrade were finished. It changes nothing.");
    routes.put("/v1/upgrade/lock", needs(ManageNodes), lock)
        .body::<LockRollout>()
        .summary("Takes, renews or releases the lock for rollouts.");
    routes.post("/v1/upgrade/finish", needs(ManageNodes), finish)
        .query::<FinishQuery>()
        .response::<Upgrade>()
        .summary("Finishes an upgrade by raising the cluster's log level. Nodes cannot be downgraded \
             afterwards.");
}

pub async fn show(call: Call) -> Response {
    let (app, credentials) = (Arc::clone(&call.app), call.credentials());
    let is_forwarded = call.is_forwarded();
    call.reply(|admin| async move {
        let upgrade = admin.read_upgrade().await;
        let mut migration = admin.migration_report();
        // Each node has examined only the events that it has replicas of.
        if let Some(report) = &mut migration
            && !is_forwarded
        {
            for other in ask_peers(&app, &upgrade, "/v1/upgrade", &credentials).await {
                if let Some(other) = other.migration {
                    report.complete_with(other);
                }
            }
        }
        Ok(Upgrade { migration, ..upgrade })
    })
    .await
}

async fn lock(call: Call) -> Response {
    let request: LockRollout = call.json()?;
    call.reply_empty(move |admin| async move { admin.lock_rollout(request).await }).await
}

/// Finishes the upgrade. This is idempotent.
pub async fn finish(call: Call) -> Response {
    let without = call.query::<FinishQuery>()?.without.unwrap_or_default();
    let ids = without.split_terminator(',').map(|id| id.trim().parse());
    let lost: Result<BTreeSet<u64>, _> = ids.collect();
    let lost = lost.map_err(|_| Problem::bad_request("without: expected node IDs, such as 2,3"))?;
    let preview = examine(&call);
    call.reply(|admin| async move {
        let report = preview.await;
        let upgrade = admin.raise_level(&lost).await?;
        Ok(Upgrade { events: report.events, ..upgrade })
    })
    .await
}

async fn preview(call: Call) -> Response {
    // A forwarded request gets the unfiltered report, because the asking node must also learn which events are
    // unaffected.
    if call.is_forwarded() {
        return call.reply(|admin| async move { Ok(admin.preview_upgrade().await) }).await;
    }
    let preview = examine(&call);
    call.reply(|_| async move { Ok(preview.await) }).await
}

/// Examines this node's events, and asks the other nodes about the rest.
fn examine(call: &Call) -> impl Future<Output = Upgrade> + use<> {
    let (app, credentials) = (Arc::clone(&call.app), call.credentials());
    async move {
        let mut report = app.admin.preview_upgrade().await;
        if report.events.iter().any(|event| !event.examined) {
            let path = "/v1/upgrade/preview";
            for other in ask_peers(&app, &report, path, &credentials).await {
                report.complete_with(other);
            }
        }
        report.events.retain(|event| !event.changes.is_empty());
        report
    }
}

/// Returns the reports of the other nodes that respond.
async fn ask_peers(app: &AppState, upgrade: &Upgrade, path: &str, credentials: &(String, String)) -> Vec<Upgrade> {
    let addresses = app.admin.upgraded_peers(upgrade);
    let requests = addresses
        .iter()
        .map(|address| app.forward.get_json::<Upgrade>(address, path, credentials.clone(), PEER_TIMEOUT));
    join_all(requests).await.into_iter().flatten().collect()
}
