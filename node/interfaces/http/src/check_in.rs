//! The handler that checks a ticket in, and counts the verdict in the server's metrics.

use onsale_api::operation::Reply;
use onsale_api::operations::box_office::check_in::RedeemTicket;

use crate::call::{Handled, HttpCall, Response, message_ids};
use crate::route_table::{Handlers, response};

pub(crate) fn handlers(handlers: &mut Handlers) {
    handlers.add::<RedeemTicket>(redeem);
}

async fn redeem(call: HttpCall) -> Response {
    let (operation, request, metrics) =
        (call.operation::<RedeemTicket>()?, call.for_use_case()?, call.app.metrics.clone());
    let verdict = call.run(move |admin| async move {
        let verdict = admin.box_office.redeem_ticket(&request, operation).await?;
        metrics.observe_scan(verdict.passes);
        Ok(verdict)
    });
    Ok(match verdict.await? {
        Handled::Local(verdict) => response(Reply::json(&verdict, message_ids(&call.request))?),
        Handled::Remote(response) => response,
    })
}
