//! Lets staff read and correct a buyer's contact details, and resend an order's tickets.

use std::sync::Arc;

use onsale_api::operation::{Answer, Operator};
use onsale_api::privacy::Person;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests;
use onsale_api::responses::Applied;
use onsale_domain::command::Service;
use onsale_domain::gift_cards::SellsGiftCards;
use onsale_domain::ids::{IdempotencyKey, OrderId};
use onsale_domain::rejection::Rejection;
use onsale_domain::vault::{DisclosureKind, Envelope, Origin};
use onsale_engine::privacy_search::purchase::has_same_mail;
use onsale_units::message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Admin;

/// In a request, a missing field stays as it is, and an empty one is removed.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ContactDetails {
    name: Option<String>,
    email: Option<String>,
    phone: Option<String>,
    /// The language of the buyer's messages, such as `en` or `zh`.
    language: Option<String>,
    /// A new address requests paper tickets, if the event has a destination for them.
    postal_address: Option<String>,
    /// A new address issues an invoice, and cancels an earlier one.
    billing_address: Option<String>,
    vat_number: Option<String>,
    /// Whether the ticket codes stay valid if the email address changes. It defaults to false for the shop's orders, and
    /// to true for others, whose codes may be on paper or with a partner. A response has that default.
    #[serde(skip_serializing_if = "Option::is_none")]
    keep_codes: Option<bool>,
}

#[derive(Serialize, JsonSchema)]
pub struct OrderContact {
    details: ContactDetails,
    /// Whether the event sends email.
    is_sending: bool,
    /// The events of a season ticket. Its first event lists all of them, and the others list only the first.
    season_event_ids: Vec<u64>,
}

/// Returns an order's contact, and whether the order has tickets. Its payment may still be awaited.
async fn stored_contact(admin: &Admin, event_id: u64, order: OrderId) -> Answer<(Option<Arc<Envelope>>, bool)> {
    let stored = admin.query(event_id, move |sale, _| {
        let contact = sale.contact_entry(order).map(|it| Arc::clone(&it.envelope));
        (sale.order(order).is_some() || sale.is_awaited(order)).then(|| (contact, sale.tickets(order).is_ok()))
    });
    Ok(stored.await?.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder))?)
}

pub async fn read(admin: &Admin, event_id: u64, order: OrderId) -> Answer<OrderContact> {
    let (encrypted, _) = stored_contact(admin, event_id, order).await?;
    let person = (admin.decryptor(event_id).decrypt(encrypted.as_ref())).map_err(Problem::rejected)?;
    let season_event_ids = admin.query(event_id, move |sale, _| {
        let season = sale.season(order).into_iter();
        let events = season.flat_map(|it| std::iter::once(&it.terms.first).chain(&it.others));
        Vec::from_iter(events.map(|event| event.0))
    });
    let keep_codes = Some(!is_from_shop(&person));
    let contact = OrderContact {
        season_event_ids: season_event_ids.await?,
        is_sending: admin.message_channels(event_id).await?.has_email(),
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
        admin.audit_read(event_id, DisclosureKind::Order).await?;
    }
    Ok(contact)
}

/// Changes an order's contact. Any change resends the tickets, and a new email address moves the whole purchase.
pub async fn correct(
    admin: &Admin,
    event_id: u64,
    key: IdempotencyKey,
    order: OrderId,
    details: ContactDetails,
) -> Answer<Applied> {
    let (encrypted, has_tickets) = stored_contact(admin, event_id, order).await?;
    let current = (admin.decryptor(event_id).decrypt(encrypted.as_ref())).map_err(Problem::rejected)?;
    let keeps_codes = details.keep_codes.unwrap_or_else(|| !is_from_shop(&current));
    let person = details.apply_to(current.clone())?;
    let is_moved = !has_same_mail(&current, &person);
    if encrypted.is_some() && (is_moved || !has_tickets) {
        let purchase = admin.purchase_contacts(event_id, order).await?;
        let commands = purchase.corrections(&person, true, keeps_codes).map_err(Problem::rejected)?;
        let applied = send_in_order(admin, key, commands).await?;
        return Ok(applied.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder))?);
    }
    let stored = admin.whole_order(event_id, order).await?;
    let seller = (stored.order.partner, stored.order.channel);
    let describe = Service::DescribeOrder {
        order,
        contact: Some(admin.encrypt_person(event_id, seller.0, &person).await?),
        referral: String::new(),
    };
    let result = admin.command_as(seller, event_id, key, describe.into());
    Ok(result.await?.applied)
}

/// Returns the commands that move a purchase to another email address, with that of the named order last.
pub(crate) async fn address_change(
    admin: &Admin,
    (event_id, order): (u64, OrderId),
    mail: &str,
    keeps_codes: impl Into<Option<bool>>,
) -> Answer<Vec<(u64, Service)>> {
    let purchase = admin.purchase_contacts(event_id, order).await?;
    let details = ContactDetails { email: Some(mail.into()), ..ContactDetails::default() };
    let person = details.apply_to(purchase.buyer.clone())?;
    let keeps_codes = keeps_codes.into().unwrap_or_else(|| !is_from_shop(&purchase.buyer));
    Ok(purchase.corrections(&person, true, keeps_codes).map_err(Problem::rejected)?)
}

/// Returns the last command's result.
pub(crate) async fn send_in_order(
    admin: &Admin,
    key: IdempotencyKey,
    commands: Vec<(u64, Service)>,
) -> Answer<Option<Applied>> {
    let mut last = None;
    for (event_id, command) in commands {
        let result = admin.run_service(event_id, key, command).await;
        if result.is_err() && last.is_some() {
            let reason = "only some orders of the purchase have been changed. Repeat the request";
            return Err(Problem::unknown_outcome().with_explanation(reason).into());
        }
        last = Some(result?);
    }
    Ok(last)
}

impl Admin {
    /// Moves the purchase whose contact has this entry number. Does nothing for any other entry.
    pub(crate) async fn correct_address(
        &self,
        caller: &Operator,
        event_id: u64,
        number: u32,
        mail: &str,
        keeps_codes: bool,
    ) -> Answer<()> {
        let findings = self.find_contacts(caller, &[(event_id, number)]).await?;
        let origin = findings.entries().find(|it| it.number == number).map(|it| it.kept.origin);
        if let Some(Origin::Order { order } | Origin::Checkout { order, .. }) = origin {
            // A gift card from the counter is on paper, and may have been given away. Only `None` looks at its origin.
            // A node of the previous release cannot answer this, and its cards get new codes.
            let is_card = self.event_entry(event_id)?.starts_at_ms == 0
                && self.event_query(event_id, SellsGiftCards).await.unwrap_or(false);
            let keeps_codes = (keeps_codes || !is_card).then_some(keeps_codes);
            let commands = address_change(self, (event_id, order), mail, keeps_codes).await?;
            send_in_order(self, IdempotencyKey(0), commands).await?;
        }
        Ok(())
    }
}

/// Queues the order's confirmation again. Refuses if nothing would reach the buyer.
pub async fn resend(admin: &Admin, event_id: u64, key: IdempotencyKey, order: OrderId) -> Answer<Applied> {
    let stored = admin.whole_order(event_id, order).await?;
    let channels = admin.message_channels(event_id).await?;
    let contact = stored.contact.unwrap_or_default();
    // The contact is encrypted, but its search tags show which addresses it has: a missing one has the tag 0.
    let gets_sms = contact.tags.phone != 0 && channels.has_sms();
    // Only the last branch resends. The others refuse: no ticket is left, the buyer has given all of them away, or
    // neither SMS nor email can reach the buyer.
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
        let result = admin.command_as(seller, event_id, key, resend.into());
        return Ok(result.await?.applied);
    };
    Err(Problem::new(Reason::Conflict, reason).into())
}

impl ContactDetails {
    fn apply_to(self, mut person: Person) -> Result<Person, Problem> {
        let (old_email, old_phone) = (person.mail.to_lowercase(), person.phone.clone());
        for (field, input, current) in [
            ("name", self.name, &mut person.name),
            ("email", self.email, &mut person.mail),
            ("phone", self.phone, &mut person.phone),
            ("language", self.language, &mut person.language),
            ("postal_address", self.postal_address, &mut person.paper_to),
            ("billing_address", self.billing_address, &mut person.invoice_to),
            ("vat_number", self.vat_number, &mut person.vat_number),
        ] {
            // Compare line by line, so that a change of line endings alone is ignored. Storing such an address would
            // count as a change, and cause a second invoice or delivery.
            if let Some(input) = input.filter(|input| !input.lines().eq(current.lines())) {
                *current = clean_field(field, &input)?;
            }
        }
        // Validate only the addresses that changed, so that an invalid one from a partner blocks no other correction.
        let mut changed = person.clone();
        if changed.phone == old_phone {
            changed.phone.clear();
        }
        if changed.mail.to_lowercase() == old_email {
            changed.mail.clear();
        }
        check_addresses(&changed)?;
        if person.name.is_empty() && person.mail.is_empty() && person.phone.is_empty() {
            return Err(Problem::bad_request(message!("order.empty")));
        }
        if person.mail.to_lowercase() != old_email {
            detach_from_old_email(&mut person);
        }
        Ok(person)
    }
}

/// Trims and validates a field of personal data. Only a postal or billing address may have several lines.
pub(crate) fn clean_field(field: &str, input: &str) -> Result<String, Problem> {
    let lines = input.split(|it: char| it == '\n' && field.ends_with("_address"));
    let lines = Vec::from_iter(lines.map(str::trim).filter(|line| !line.is_empty()));
    for line in &lines {
        requests::validate_text(field, line, false)?;
    }
    let (text, max) = (lines.join("\n"), onsale_domain::after_sale::TEXT_MAX);
    if text.len() > max {
        let reason = message!("order.bytes", max);
        return Err(Problem::bad_request(reason.prefixed(field)));
    }
    Ok(text)
}

pub(crate) fn check_addresses(person: &Person) -> Result<(), Problem> {
    match person.errors().into_iter().next() {
        Some(("mail", reason)) => Err(Problem::bad_request(reason.prefixed("email"))),
        Some((field, reason)) => Err(Problem::bad_request(reason.prefixed(field))),
        None => Ok(()),
    }
}

/// The shop's orders link to their own page or to the list of orders, and their subject ID is empty or 32 hex digits.
fn is_from_shop(person: &Person) -> bool {
    (person.order_url.contains("/o/") || person.order_url.ends_with("/orders"))
        && matches!(person.subject.len(), 0 | 32)
        && person.subject.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Revokes the old email address's access to an order from Onsale's own shop.
///
/// The shop's subject ID is a hash of the address, and would let the old address export the new details. The order's
/// link stops working too. Only the shop can create another, so emails link to its sign-in page instead.
fn detach_from_old_email(person: &mut Person) {
    if let Some((shop, _)) = person.order_url.rsplit_once("/o/")
        && is_from_shop(person)
    {
        person.order_url = format!("{shop}/orders");
        person.subject.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn buyer(subject: &str) -> Person {
        Person {
            subject: subject.into(),
            mail: "typo@buyer.example".into(),
            invoice_to: "Engines Ltd \r\n1 High Street".into(),
            order_url: "https://shop.example/zh/o/token".into(),
            ..Person::default()
        }
    }

    fn email(address: &str) -> ContactDetails {
        ContactDetails { email: Some(address.into()), ..ContactDetails::default() }
    }

    #[test]
    fn new_email_drops_the_shops_subject_but_not_a_customer_number() {
        let corrected = |person| email(" ada@buyer.example ").apply_to(person).unwrap();
        let shop_buyer = corrected(buyer(&"a".repeat(32)));
        assert_eq!(shop_buyer.mail, "ada@buyer.example");
        assert_eq!(shop_buyer.subject, "");
        assert_eq!(shop_buyer.order_url, "https://shop.example/zh/orders");
        assert!(corrected(shop_buyer.clone()) == shop_buyer, "a retry sends the same command");
        assert_eq!(corrected(buyer("4711")).subject, "4711");
    }

    #[test]
    fn unchanged_address_keeps_its_bytes() {
        let details = ContactDetails {
            billing_address: Some("Engines Ltd \n1 High Street".into()),
            ..email("typo@buyer.example")
        };
        assert!(details.apply_to(buyer("")).unwrap() == buyer(""));
    }

    #[test]
    fn bad_or_missing_addresses_are_refused() {
        for address in ["ada@buyer,example", "ada@buyer.example\nBcc: x", ""] {
            assert!(email(address).apply_to(buyer("")).is_err(), "{address}");
        }
    }
}
