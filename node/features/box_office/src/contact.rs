//! Lets staff read and correct a buyer's contact details, and resend an order's tickets.

use std::sync::Arc;

use onsale_admin::LocalNode;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::box_office::orders::{
    ContactDetails, CorrectContact, GetContact, OrderContact, ResendOrder,
};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::Applied;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_customers::contacts::{apply_details, is_from_shop, send_in_order};
use onsale_domain::command::Service;
use onsale_domain::orders::vault::{DisclosureKind, Envelope};
use onsale_engine::privacy_search::purchase::has_same_mail;
use onsale_units::message;

use crate::BoxOfficeAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::get_contact);
    routes.add(BoxOfficeAdmin::correct_contact);
    routes.add(BoxOfficeAdmin::resend_order);
}

impl BoxOfficeAdmin {
    async fn get_contact(
        &self,
        _: &Call,
        GetContact { event_id, order_id: order }: GetContact,
    ) -> Answer<OrderContact> {
        let (encrypted, _) = stored_contact(&self.node, event_id, order).await?;
        let person = self.node.decryptor(event_id).decrypt(encrypted.as_ref()).map_err(Problem::rejected)?;
        let season_event_ids = self.node.query(event_id, move |sale, _| {
            let season = sale.season(order).into_iter();
            let events = season.flat_map(|it| std::iter::once(&it.terms.first).chain(&it.others));
            Vec::from_iter(events.map(|id| id.0))
        });
        let keep_codes = Some(!is_from_shop(&person));
        let contact = OrderContact {
            season_event_ids: season_event_ids.await?,
            is_sending: self.message_channels(event_id).await?.has_email(),
            details: ContactDetails {
                name: Some(person.name),
                email: Some(person.mail),
                phone: Some(person.phone),
                language: Some(person.language),
                postal_address: Some(person.paper_to),
                billing_address: Some(person.invoice_to),
                vat_number: Some(person.vat_number),
                keep_codes,
            },
        };
        if encrypted.is_some() {
            self.node.audit_read(event_id, DisclosureKind::Order).await?;
        }
        Ok(contact)
    }

    /// Changes an order's contact. Any change resends the tickets, and a new email address moves the whole purchase.
    async fn correct_contact(
        &self,
        call: &Call,
        CorrectContact { event_id, order_id: order, body: details }: CorrectContact,
    ) -> Answer<Applied> {
        let (encrypted, has_tickets) = stored_contact(&self.node, event_id, order).await?;
        let current = self.node.decryptor(event_id).decrypt(encrypted.as_ref()).map_err(Problem::rejected)?;
        let keeps_codes = details.keep_codes.unwrap_or_else(|| !is_from_shop(&current));
        let person = apply_details(details, current.clone())?;
        let has_new_email = !has_same_mail(&current, &person);
        if encrypted.is_some() && (has_new_email || !has_tickets) {
            let purchase = self.customers.purchase_contacts(event_id, order).await?;
            let commands = purchase.corrections(&person, true, keeps_codes).map_err(Problem::rejected)?;
            let applied = send_in_order(&self.node, call.key, commands).await?;
            return Ok(applied.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder))?);
        }
        let stored = self.whole_order(event_id, order).await?;
        let seller = (stored.order.partner, stored.order.channel);
        let describe = Service::DescribeOrder {
            order,
            contact: Some(self.node.encrypt_person(event_id, seller.0, &person).await?),
            referral: String::new(),
        };
        Ok(self.node.command_as(seller, event_id, call.key, describe.into()).await?.applied)
    }

    /// Queues the order's confirmation again. Refuses if nothing would reach the buyer.
    async fn resend_order(
        &self,
        call: &Call,
        ResendOrder { event_id, order_id: order }: ResendOrder,
    ) -> Answer<Applied> {
        let stored = self.whole_order(event_id, order).await?;
        let channels = self.message_channels(event_id).await?;
        let contact = stored.contact.unwrap_or_default();
        // The contact is encrypted, but its search tags show which addresses it has: a missing one has the tag 0.
        let gets_sms = contact.tags.phone != 0 && channels.has_sms();
        let reason = if stored.tickets.is_empty() {
            return Err(Problem::rejected(Rejection::OrderCancelled).into());
        } else if stored.tickets.iter().all(|ticket| !ticket.is_buyers) {
            message!("order.transferred")
        } else if !gets_sms && contact.tags.mail == 0 {
            message!("order.no_address")
        } else if !gets_sms && !channels.has_email() {
            message!("order.no_email")
        } else {
            let seller = (stored.order.partner, stored.order.channel);
            let resend = Service::ResendOrder { order };
            return Ok(self.node.command_as(seller, event_id, call.key, resend.into()).await?.applied);
        };
        Err(Problem::new(Reason::Conflict, reason).into())
    }
}

/// Returns an order's contact, and whether the order has tickets. Its payment may still be awaited.
async fn stored_contact(node: &LocalNode, event_id: SaleId, order: OrderId) -> Answer<(Option<Arc<Envelope>>, bool)> {
    let stored = node.query(event_id, move |sale, _| {
        let contact = sale.contact_entry(order).map(|it| Arc::clone(&it.envelope));
        (sale.order(order).is_some() || sale.is_awaited(order)).then(|| (contact, sale.tickets(order).is_ok()))
    });
    Ok(stored.await?.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder))?)
}
