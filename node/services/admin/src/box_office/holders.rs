//! Lets staff transfer a ticket to another person or link it to a wristband, as the buyer could in a shop.

use onsale_api::operation::Answer;
use onsale_api::privacy::Person;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests;
use onsale_api::responses::PrintedOrder;
use onsale_domain::command::Service;
use onsale_domain::ids::{IdempotencyKey, OrderId};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::Admin;
use crate::box_office::contact::{check_addresses, clean_field};

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TicketRecipient {
    /// The name of the new attendee.
    holder: String,
    /// The address that receives the ticket.
    email: String,
    /// The number of the attendee's identity document. Required for real-name events.
    #[serde(default)]
    document: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TicketMedium {
    /// The ID of a wristband or card. An empty ID removes the link.
    medium: String,
}

pub async fn transfer(
    admin: &Admin,
    event_id: u64,
    key: IdempotencyKey,
    (order, ticket_index): (OrderId, u16),
    to: TicketRecipient,
) -> Answer<PrintedOrder> {
    requests::validate_text("holder", &to.holder, true)?;
    requests::validate_text("email", &to.email, true)?;
    let stored = admin.whole_order(event_id, order).await?;
    let buyer = (admin.decryptor(event_id).decrypt(stored.contact.as_ref())).map_err(Problem::rejected)?;
    let holder = Person {
        name: clean_field("holder", &to.holder)?,
        document: clean_field("document", &to.document)?,
        ..Person::default()
    };
    let recipient = Person {
        name: holder.name.clone(),
        mail: clean_field("email", &to.email)?,
        language: buyer.language,
        ..Person::default()
    };
    check_addresses(&recipient)?;
    // The recipient gets the ticket by email, which cannot carry a rotating code.
    let is_rotating_only = stored.tickets.iter().any(|it| it.listed.is_rotating_only);
    if is_rotating_only || !admin.message_channels(event_id).await?.has_email() {
        let reason = onsale_units::message!("order.no_ticket");
        return Err(Problem::new(Reason::Conflict, reason).permanent().into());
    }
    let partner = stored.order.partner;
    let send = Service::SendTicket {
        order,
        place: ticket_index,
        holder: Some(admin.encrypt_person(event_id, partner, &holder).await?),
        recipient: admin.encrypt_person(event_id, partner, &recipient).await?,
    };
    admin.change_ticket(event_id, key, order, send.into()).await
}

pub async fn link_medium(
    admin: &Admin,
    event_id: u64,
    key: IdempotencyKey,
    (order, ticket_index): (OrderId, u16),
    TicketMedium { medium }: TicketMedium,
) -> Answer<PrintedOrder> {
    let describe = Service::DescribeTicket {
        order,
        place: ticket_index,
        holder: None,
        medium: Some(clean_field("medium", &medium)?),
        by_staff: true,
    };
    let command = describe.into();
    admin.change_ticket(event_id, key, order, command).await
}
