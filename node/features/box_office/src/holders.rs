//! Lets staff transfer a ticket to another person or link it to a wristband, as the buyer could in a shop.

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operation::TicketIndex;
use onsale_api::operations::box_office::orders::{LinkMedium, TicketMedium, TransferTicket};
use onsale_api::privacy::Person;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests;
use onsale_api::responses::PrintedOrder;
use onsale_customers::contacts::{check_addresses, clean_field};
use onsale_domain::command::Service;

use crate::BoxOfficeAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::transfer_ticket);
    routes.add(BoxOfficeAdmin::link_medium);
}

impl BoxOfficeAdmin {
    async fn transfer_ticket(
        &self,
        call: &Call,
        TransferTicket { event_id, order_id: order, place: TicketIndex(place), body: to }: TransferTicket,
    ) -> Answer<PrintedOrder> {
        requests::require_text("holder", &to.holder)?;
        requests::require_text("email", &to.email)?;
        let stored = self.whole_order(event_id, order).await?;
        let buyer = self.node.decryptor(event_id).decrypt(stored.contact.as_ref()).map_err(Problem::rejected)?;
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
        if is_rotating_only || !self.message_channels(event_id).await?.has_email() {
            return Err(Problem::new(Reason::Conflict, onsale_units::message!("order.no_ticket")).permanent().into());
        }
        let partner = stored.order.partner;
        let send = Service::SendTicket {
            order,
            place,
            holder: Some(self.node.encrypt_person(event_id, partner, &holder).await?),
            recipient: self.node.encrypt_person(event_id, partner, &recipient).await?,
        };
        self.change_ticket(event_id, call.key, order, send.into()).await
    }

    async fn link_medium(
        &self,
        call: &Call,
        LinkMedium { event_id, order_id: order, place: TicketIndex(place), body: TicketMedium { medium } }: LinkMedium,
    ) -> Answer<PrintedOrder> {
        let medium = Some(clean_field("medium", &medium)?);
        let describe = Service::DescribeTicket { order, place, holder: None, medium, by_staff: true };
        self.change_ticket(event_id, call.key, order, describe.into()).await
    }
}
