//! Handlers for manual load shedding and circuit breakers, which apply to all nodes.

use onsale_api::requests::{SetBreaker, SetShedding};
use onsale_api::responses::{BreakerList, Shedding};
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/shedding", needs(ReadNodes), shedding)
        .response::<Shedding>()
        .summary("Returns which classes of partner requests are being shed.");
    routes.put("/v1/shedding", needs(ManageNodes), set_shedding)
        .body::<SetShedding>().response::<Shedding>()
        .summary("Starts or stops manual load shedding on all nodes.");
    routes.get("/v1/breakers", needs(ReadNodes), breakers)
        .response::<BreakerList>()
        .summary("Lists this node's circuit breakers for external services.");
    routes.put("/v1/breakers", needs(ManageNodes), set_breaker)
        .body::<SetBreaker>().response::<BreakerList>()
        .summary("Opens a circuit breaker on all nodes for a set duration, or closes it.");
}

async fn shedding(call: Call) -> Response {
    call.reply(|admin| async move { Ok(admin.read_shedding()) }).await
}

async fn set_shedding(call: Call) -> Response {
    let request = call.json::<SetShedding>()?.checked()?;
    call.reply(move |admin| async move { admin.shed(request).await }).await
}

async fn breakers(call: Call) -> Response {
    call.reply(|admin| async move { Ok(admin.list_breakers()) }).await
}

async fn set_breaker(call: Call) -> Response {
    let (name, open_for_s) = call.json::<SetBreaker>()?.checked()?;
    call.reply(move |admin| async move { admin.set_breaker(name, open_for_s).await }).await
}
