//! Handlers for `/v1/upgrade`, which raise the version of the replicated log once every node runs the new release.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use onsale_api::responses::UpgradeReport;
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

/// This is longer than the time that another node spends examining its events.
const PEER_TIMEOUT: Duration = Duration::from_secs(9);

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/upgrade", needs(ReadNodes), show)
        .response::<UpgradeReport>()
        .summary("Returns the progress of the cluster upgrade.");
    // This is not a parameter of the POST, because an older node would ignore it and finish the upgrade.
    routes.get("/v1/upgrade/preview", needs(ReadNodes), preview)
        .response::<UpgradeReport>()
        .summary("Lists the events whose behaviour would change if the upgrade were finished. It changes nothing.");
    routes.post("/v1/upgrade/finish", needs(ManageNodes), finish)
        .response::<UpgradeReport>()
        .summary("Finishes an upgrade by raising the cluster's log level. Nodes cannot be downgraded \
             afterwards.");
}

pub async fn show(call: Call) -> Response {
    call.reply(|admin| async move { Ok(admin.read_upgrade().await) })
        .await
}

/// Finishes the upgrade. This is idempotent.
pub async fn finish(call: Call) -> Response {
    let preview = examine(&call);
    call.reply(|admin| async move {
        let events = preview.await.events;
        let upgrade = admin.raise_level().await?;
        Ok(UpgradeReport { upgrade, events })
    })
    .await
}

async fn preview(call: Call) -> Response {
    // A forwarded request gets the unfiltered report, because the asking node must also learn which events are
    // unaffected.
    if call.is_forwarded() {
        return call
            .reply(|admin| async move { Ok(admin.preview_upgrade().await) })
            .await;
    }
    let preview = examine(&call);
    call.reply(|_| async move { Ok(preview.await) }).await
}

/// Examines this node's events, and asks the other nodes about the rest.
fn examine(call: &Call) -> impl Future<Output = UpgradeReport> + use<> {
    let (app, credentials) = (Arc::clone(&call.app), call.credentials());
    async move {
        let mut report = app.admin.preview_upgrade().await;
        if report.events.iter().any(|event| !event.examined) {
            let addresses = app.admin.upgraded_peers(&report.upgrade);
            let requests = addresses.iter().map(|address| {
                let path = "/v1/upgrade/preview";
                app.forward.get_json::<UpgradeReport>(
                    address,
                    path,
                    credentials.clone(),
                    PEER_TIMEOUT,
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
