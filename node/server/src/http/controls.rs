//! Handlers of `/v1/shedding`, `/v1/breakers` and `/v1/releases`: what operators switch for all nodes while they sell.

use actix_web::HttpResponse;

use super::bodies::{SetBreaker, SetRelease, SetShedding};
use super::door::Call;
use super::problem::Problem;
use super::rows::{Rows, needs};
use super::views::{BreakerList, ReleaseList, Shedding};
use crate::access::role::Right::*;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut Rows) {
    rows.get("/v1/shedding", needs(ReadNodes), shedding)
        .answers::<Shedding>()
        .says("Returns which of partners' calls are shed.");
    rows.put("/v1/shedding", needs(ManageNodes), set_shedding)
        .takes::<SetShedding>().answers::<Shedding>()
        .says("Has all nodes shed classes of partners' calls for a time, or ends that.");
    rows.get("/v1/breakers", needs(ReadNodes), breakers)
        .answers::<BreakerList>()
        .says("Lists this node's breakers of outside services.");
    rows.put("/v1/breakers", needs(ManageNodes), set_breaker)
        .takes::<SetBreaker>().answers::<BreakerList>()
        .says("Opens a breaker on all nodes for a time, or closes it.");
    rows.get("/v1/releases", needs(ReadNodes), releases)
        .answers::<ReleaseList>()
        .says("Lists the behaviours that are released to a share of the buyers.");
    rows.put("/v1/releases", needs(ManageNodes), set_release)
        .takes::<SetRelease>().answers::<ReleaseList>()
        .says("Begins, changes or removes a release.");
}

async fn shedding(call: Call) -> Response {
    call.answer(|admin| async move { Ok(admin.read_shedding()) })
        .await
}

async fn set_shedding(call: Call) -> Response {
    let asked = call.json::<SetShedding>()?.checked()?;
    call.answer(move |admin| async move { admin.shed(asked).await })
        .await
}

async fn breakers(call: Call) -> Response {
    call.answer(|admin| async move { Ok(admin.list_breakers()) })
        .await
}

async fn set_breaker(call: Call) -> Response {
    let (name, open_for_s) = call.json::<SetBreaker>()?.checked()?;
    call.answer(move |admin| async move { admin.set_breaker(name, open_for_s).await })
        .await
}

async fn releases(call: Call) -> Response {
    call.answer(|admin| async move { Ok(admin.list_releases()) })
        .await
}

async fn set_release(call: Call) -> Response {
    let asked: SetRelease = call.json()?;
    call.answer(move |admin| async move { admin.set_release(asked).await })
        .await
}
