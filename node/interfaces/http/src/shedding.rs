//! Handlers of `/v1/shedding` and `/v1/breakers`: what operators switch for all nodes while they sell.

use actix_web::HttpResponse;
use onsale_api::problem::Problem;
use onsale_api::requests::{SetBreaker, SetShedding};
use onsale_api::responses::{BreakerList, Shedding};
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/shedding", needs(ReadNodes), shedding)
        .answers::<Shedding>()
        .says("Returns which classes of partner requests are being shed.");
    rows.put("/v1/shedding", needs(ManageNodes), set_shedding)
        .takes::<SetShedding>().answers::<Shedding>()
        .says("Starts or stops manual load shedding on all nodes.");
    rows.get("/v1/breakers", needs(ReadNodes), breakers)
        .answers::<BreakerList>()
        .says("Lists this node's circuit breakers for external services.");
    rows.put("/v1/breakers", needs(ManageNodes), set_breaker)
        .takes::<SetBreaker>().answers::<BreakerList>()
        .says("Opens a circuit breaker on all nodes for a set duration, or closes it.");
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
