//! Handlers of `/v1/upgrade`: raising the log level once every node runs the new version.

use std::sync::Arc;
use std::time::Duration;

use actix_web::HttpResponse;
use futures::future::join_all;
use onsale_api::problem::Problem;
use onsale_api::responses::UpgradeReport;
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

/// Another node examines its events for less than this.
const ASK_LIMIT: Duration = Duration::from_secs(9);

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/upgrade", needs(ReadNodes), show)
        .answers::<UpgradeReport>()
        .says("Returns the progress of the cluster upgrade.");
    // This is not a parameter of the POST, because an older node would ignore it and finish the upgrade.
    rows.get("/v1/upgrade/preview", needs(ReadNodes), preview)
        .answers::<UpgradeReport>()
        .says("Lists the events whose behaviour would change if the upgrade were finished. It changes nothing.");
    rows.post("/v1/upgrade/finish", needs(ManageNodes), finish)
        .answers::<UpgradeReport>()
        .says("Finishes an upgrade by raising the cluster's log level. Nodes cannot be downgraded \
             afterwards.");
}

pub async fn show(call: Call) -> Response {
    call.answer(|admin| async move { Ok(admin.read_upgrade().await) })
        .await
}

/// Repeating it is a success.
pub async fn finish(call: Call) -> Response {
    let preview = examine(&call);
    call.answer(|admin| async move {
        let events = preview.await.events;
        let upgrade = admin.raise_level().await?;
        Ok(UpgradeReport { upgrade, events })
    })
    .await
}

async fn preview(call: Call) -> Response {
    // Another node also needs to know which events are unaffected.
    if call.came_over_a_hop() {
        return call
            .answer(|admin| async move { Ok(admin.preview_upgrade().await) })
            .await;
    }
    let preview = examine(&call);
    call.answer(|_| async move { Ok(preview.await) }).await
}

/// Examines this node's events, and asks the other nodes about the rest.
fn examine(call: &Call) -> impl Future<Output = UpgradeReport> + use<> {
    let (app, credentials) = (Arc::clone(&call.app), call.credentials());
    async move {
        let mut report = app.admin.preview_upgrade().await;
        if report.events.iter().any(|event| !event.examined) {
            let addresses = app.admin.upgraded_peers(&report.upgrade);
            let requests = addresses.iter().map(|address| {
                app.forward.ask::<UpgradeReport>(
                    address,
                    "/v1/upgrade/preview",
                    credentials.clone(),
                    ASK_LIMIT,
                )
            });
            for other in join_all(requests).await.into_iter().flatten() {
                report.complete_with(other);
            }
        }
        report.events.retain(|event| !event.changes.is_empty());
        report
    }
}
