//! `GetContact`, `CorrectContact` and `DisownOrder`: the calls with which a shop deals with a wrong email address.
//! `GetInvoices` is here because it is open to the same callers. A *part* is a purchase's order in one event.

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::command::Service;
use onsale_engine::input::Violations;
use onsale_proto::channel::v1 as pb;
use tonic::{Request, Status};

use crate::call::RequestHead;
use crate::privacy::{SubjectCall, search_error};
use crate::sales::parse_id;
use crate::{Port, order_details, status};

fn admit<'a>(
    port: &'a Port,
    request: &dyn RequestHead,
    event_id: SaleId,
    order_id: &[u8],
) -> Result<(SubjectCall<'a>, OrderId), Status> {
    let partners = port.partners()?;
    let call = SubjectCall::admit(partners, request)?;
    let order = OrderId(parse_id("order_id", order_id)?);
    partners.check_visible(&call.caller, event_id)?;
    if partners.router.event(event_id).is_none() {
        return Err(status::unknown_event());
    }
    Ok((call, order))
}

pub(crate) async fn get_invoices(
    port: &Port,
    request: Request<pb::GetInvoicesRequest>,
) -> Result<pb::GetInvoicesResponse, Status> {
    let message = request.get_ref();
    let event_id = SaleId(message.event_id);
    let (call, order) = admit(port, &request, event_id, &message.order_id)?;
    let search = call.search().across_channels();
    let part = search.part(event_id, order).await.map_err(search_error)?;
    part.ok_or_else(|| status::refused(Rejection::UnknownOrder))?;
    crate::invoices::get(port, message, order).await
}

pub(crate) async fn get(
    port: &Port,
    request: Request<pb::GetContactRequest>,
) -> Result<pb::GetContactResponse, Status> {
    let message = request.get_ref();
    let event_id = SaleId(message.event_id);
    let (call, order) = admit(port, &request, event_id, &message.order_id)?;
    let search = call.search().across_channels();
    let part = search.part(event_id, order).await.map_err(search_error)?;
    let part = part.ok_or_else(|| status::refused(Rejection::UnknownOrder))?;
    Ok(pb::GetContactResponse {
        contact: part.contact.map(|(_, person)| order_details::contact(person)),
        email_changes: part.state.email_changes,
        is_disowned: part.state.is_disowned,
    })
}

pub(crate) async fn correct(
    port: &Port,
    request: Request<pb::CorrectContactRequest>,
) -> Result<pb::CorrectContactResponse, Status> {
    let message = request.get_ref();
    let mut violations = Violations::default();
    let event_id = SaleId(message.event_id);
    let (call, order) = admit(port, &request, event_id, &message.order_id)?;
    let person = violations.notification_contact("contact", &message.contact.clone().unwrap_or_default());
    violations.finish(()).map_err(status::bad_request)?;
    let search = call.search().across_channels();
    let purchase = search.purchase(event_id, order).await.map_err(search_error)?;
    let (by_staff, keeps_codes) = (false, false);
    let commands = purchase.corrections(&person, by_staff, keeps_codes);
    send_in_order(&call, commands.map_err(status::refused)?).await?;
    Ok(pb::CorrectContactResponse {})
}

pub(crate) async fn disown(
    port: &Port,
    request: Request<pb::DisownOrderRequest>,
) -> Result<pb::DisownOrderResponse, Status> {
    let message = request.get_ref();
    let event_id = SaleId(message.event_id);
    let (call, order) = admit(port, &request, event_id, &message.order_id)?;
    let search = call.search().across_channels();
    let purchase = search.purchase(event_id, order).await.map_err(search_error)?;
    if !purchase.has_address(&message.mail) {
        return Err(status::refused(Rejection::UnknownOrder));
    }
    send_in_order(&call, purchase.reports(!message.is_withdrawn)).await?;
    Ok(pb::DisownOrderResponse {})
}

/// Once an order has changed, a failure is an unknown outcome, which a retry completes.
async fn send_in_order(call: &SubjectCall<'_>, commands: Vec<(SaleId, Service)>) -> Result<(), Status> {
    let mut has_changed = false;
    for command in commands {
        let is_dry_run = matches!(&command.1, Service::CorrectContact { correction } if correction.is_dry_run);
        let result = call.send(vec![command]).await;
        result.map_err(|error| if has_changed { status::unknown_outcome() } else { error })?;
        has_changed |= !is_dry_run;
    }
    Ok(())
}
