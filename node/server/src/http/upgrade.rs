//! Handlers of `/v1/upgrade`: raising the log level once every node runs the new version.

use actix_web::HttpResponse;

use super::door::Call;
use super::problem::Problem;
use super::rows::{Rows, needs};
use super::views;
use crate::access::role::Right::*;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut Rows) {
    rows.get("/v1/upgrade", needs(ReadNodes), show)
        .answers::<views::Upgrade>()
        .says("Returns how far the upgrade of the cluster has come.");
    rows.post("/v1/upgrade/finish", needs(ManageNodes), finish)
        .answers::<views::Upgrade>()
        .says("Raises the log level. After that no node can go back to the old version.");
}

pub async fn show(call: Call) -> Response {
    call.answer(|admin| async move { Ok(admin.read_upgrade().await) })
        .await
}

/// Repeating it is a success.
pub async fn finish(call: Call) -> Response {
    call.answer(|admin| async move { admin.raise_level().await })
        .await
}
