//! Seals the contacts that come with a payment, a gift or a place in the waiting room, and makes their commands.

use domain::command::{CommandKind, Service};
use domain::ids::OrderId;
use onsale_engine::input::{Checkout, Personal as _, Prepared, ToRecord, Violations};
use proto::channel::v1 as pb;
use tonic::{Request, Status};

use crate::call::Call;
use crate::privacy::seal_person;
use crate::sales::Sales;
use crate::{Entrance, status};

const LEVEL: u32 = CommandKind::DescribeCheckout.about().level;

/// Stores the people that a payment names, if any. The payment starts afterwards, so it never exists without them.
pub(crate) async fn before_payment(
    entrance: &Entrance,
    request: &Request<impl ToRecord>,
    prefix: &str,
    payment: &pb::StartPaymentRequest,
) -> Result<(), Status> {
    let checkout = Checkout::read(
        request.get_ref(),
        prefix,
        payment.contact.as_deref(),
        &payment.holders,
    );
    let Some(mut checkout) = checkout.map_err(status::bad_request)? else {
        return Ok(());
    };
    checkout.group = payment.group_number;
    // Boxed, so that calls without a contact do not carry this future.
    Box::pin(store(
        entrance,
        &Call::of(request),
        payment.event_id,
        &checkout,
    ))
    .await
}

pub(crate) async fn store(
    entrance: &Entrance,
    call: &Call,
    event_id: u64,
    checkout: &Checkout,
) -> Result<(), Status> {
    let (mut contact, mut holders) = (None, Vec::new());
    if let Some(person) = &checkout.contact {
        contact = Some(seal_person(entrance, call, event_id, person, LEVEL).await?);
    }
    for (place, person) in &checkout.holders {
        holders.push((
            *place,
            seal_person(entrance, call, event_id, person, LEVEL).await?,
        ));
    }
    let request = call.with(Prepared {
        event_id,
        key: Some(checkout.key.clone()),
        service: Service::DescribeCheckout {
            order: checkout.order,
            hold: checkout.hold,
            contact,
            holders,
            group: checkout.group,
        },
    });
    Sales::new(entrance.clone()).decide_for(request).await?;
    Ok(())
}

/// Gives a ticket to a recipient, and returns the log index.
pub(crate) async fn send_ticket(
    entrance: &Entrance,
    request: &Request<pb::GiveTicketRequest>,
    recipient: &pb::Contact,
) -> Result<u64, Status> {
    let (asked, mut check) = (request.get_ref(), Violations::default());
    let order = OrderId(check.uuid("order_id", &asked.order_id));
    let place = check.place("place", asked.place);
    let people = (
        asked.person(&mut check),
        check.reachable("recipient", recipient),
    );
    let (holder, recipient) = check.none(people).map_err(status::bad_request)?;

    let (call, event_id) = (Call::of(request), asked.event_id);
    let recipient = seal_person(entrance, &call, event_id, &recipient, LEVEL).await?;
    let holder = match &holder {
        Some(person) => Some(seal_person(entrance, &call, event_id, person, LEVEL).await?),
        None => None,
    };
    let request = call.with(Prepared {
        event_id,
        key: Some(asked.idempotency_key.to_vec()),
        service: Service::SendTicket {
            order,
            place,
            holder,
            recipient,
        },
    });
    Ok(Sales::new(entrance.clone())
        .decide_for(request)
        .await?
        .log_index)
}

/// Returns the command that follows a join with a contact.
pub(crate) async fn of_visitor(
    entrance: &Entrance,
    request: &Request<pb::JoinRequest>,
) -> Result<Option<Prepared>, Status> {
    let (asked, mut check) = (request.get_ref(), Violations::default());
    let Some(contact) = &asked.contact else {
        return Ok(None);
    };
    let read = (
        check.visitor("visitor", &asked.visitor),
        check.reachable("contact", contact),
    );
    let (visitor, person) = check.none(read).map_err(status::bad_request)?;
    let (call, event_id) = (Call::of(request), asked.event_id);
    let contact = Box::pin(seal_person(entrance, &call, event_id, &person, LEVEL)).await?;
    Ok(Some(Prepared {
        event_id,
        key: None,
        service: Service::DescribeVisitor { visitor, contact },
    }))
}
