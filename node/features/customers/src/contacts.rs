//! Validates changes to a buyer's contact details, and moves all orders of a purchase to a corrected email address.

use futures::future::BoxFuture;
use onsale_admin::LocalNode;
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::box_office::orders::ContactDetails;
use onsale_api::privacy::Person;
use onsale_api::problem::Problem;
use onsale_api::requests;
use onsale_api::responses::Applied;
use onsale_core::ids::{IdempotencyKey, OrderId, SaleId};
use onsale_domain::command::Service;
use onsale_domain::money::gift_cards::SellsGiftCards;
use onsale_domain::orders::vault::Origin;
use onsale_units::message;

use crate::CustomerAdmin;

impl CustomerAdmin {
    /// Returns the commands that move a purchase to another email address, with that of the named order last.
    /// By default, its ticket codes are replaced only if it comes from Onsale's own shop.
    pub fn address_change<'a>(
        &'a self,
        event_id: SaleId,
        order: OrderId,
        mail: &'a str,
        keeps_codes: Option<bool>,
    ) -> BoxFuture<'a, Answer<Vec<(SaleId, Service)>>> {
        Box::pin(async move {
            let purchase = self.purchase_contacts(event_id, order).await?;
            let details = ContactDetails { email: Some(mail.into()), ..ContactDetails::default() };
            let person = apply_details(details, purchase.buyer.clone())?;
            let keeps_codes = keeps_codes.unwrap_or_else(|| !is_from_shop(&purchase.buyer));
            Ok(purchase.corrections(&person, true, keeps_codes).map_err(Problem::rejected)?)
        })
    }

    /// Moves the purchase whose contact has this entry number. Does nothing for any other entry.
    pub(crate) async fn correct_address(
        &self,
        caller: &Caller,
        event_id: SaleId,
        number: u32,
        mail: &str,
        keeps_codes: bool,
    ) -> Answer<()> {
        let findings = self.find_contacts(caller, &[(event_id, number)]).await?;
        let origin = findings.entries().find(|it| it.number == number).map(|it| it.kept.origin);
        if let Some(Origin::Order { order } | Origin::Checkout { order, .. }) = origin {
            // A gift card from the counter is on paper and may have been given away, so `None` lets its origin decide.
            // If the event's node is too old to answer, the card gets a new code.
            let is_card = self.node.event_entry(event_id)?.starts_at_ms == 0
                && self.node.event_query(event_id, SellsGiftCards).await.unwrap_or(false);
            let keeps_codes = if is_card && !keeps_codes { None } else { Some(keeps_codes) };
            let commands = self.address_change(event_id, order, mail, keeps_codes).await?;
            send_in_order(&self.node, IdempotencyKey::NONE, commands).await?;
        }
        Ok(())
    }
}

/// Returns the last command's result.
pub fn send_in_order(
    node: &LocalNode,
    key: IdempotencyKey,
    commands: Vec<(SaleId, Service)>,
) -> BoxFuture<'_, Answer<Option<Applied>>> {
    Box::pin(async move {
        let mut last = None;
        for (event_id, command) in commands {
            let result = node.run_service(event_id, key, command).await;
            if result.is_err() && last.is_some() {
                let reason = "only some orders of the purchase have been changed. Repeat the request";
                return Err(Problem::unknown_outcome().with_explanation(reason).into());
            }
            last = Some(result?);
        }
        Ok(last)
    })
}

pub fn apply_details(details: ContactDetails, mut person: Person) -> Result<Person, Problem> {
    let (old_email, old_phone) = (person.mail.to_lowercase(), person.phone.clone());
    let old_address = person.invoice_to.clone();
    for (field, input, current) in [
        ("name", details.name, &mut person.name),
        ("email", details.email, &mut person.mail),
        ("phone", details.phone, &mut person.phone),
        ("language", details.language, &mut person.language),
        ("postal_address", details.postal_address, &mut person.paper_to),
        ("billing_address", details.billing_address, &mut person.invoice_to),
        ("vat_number", details.vat_number, &mut person.vat_number),
    ] {
        // Compare line by line, so that a change of line endings alone is ignored. Storing such an address would
        // count as a change, and cause a second invoice or delivery.
        if let Some(input) = input.filter(|input| !input.lines().eq(current.lines())) {
            *current = clean_field(field, &input)?;
        }
    }
    if person.invoice_to != old_address {
        person.billing = Default::default();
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

/// Trims and validates a field of personal data. Only a postal or billing address may have several lines.
pub fn clean_field(field: &str, input: &str) -> Result<String, Problem> {
    let lines = input.split(|it: char| it == '\n' && field.ends_with("_address"));
    let lines = Vec::from_iter(lines.map(str::trim).filter(|line| !line.is_empty()));
    for line in &lines {
        requests::validate_text(field, line)?;
    }
    let (text, max) = (lines.join("\n"), onsale_domain::sale::after_sale::TEXT_MAX);
    if text.len() > max {
        let reason = message!("order.bytes", max);
        return Err(Problem::bad_request(reason.prefixed(field)));
    }
    Ok(text)
}

pub fn check_addresses(person: &Person) -> Result<(), Problem> {
    match person.errors().into_iter().next() {
        Some(("mail", reason)) => Err(Problem::bad_request(reason.prefixed("email"))),
        Some((field, reason)) => Err(Problem::bad_request(reason.prefixed(field))),
        None => Ok(()),
    }
}

/// The shop's orders link to their own page or to the list of orders, and their subject ID is empty or 32 hex digits.
pub fn is_from_shop(person: &Person) -> bool {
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
        let corrected = |person| apply_details(email(" ada@buyer.example "), person).unwrap();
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
        assert!(apply_details(details, buyer("")).unwrap() == buyer(""));
    }

    #[test]
    fn bad_or_missing_addresses_are_refused() {
        for address in ["ada@buyer,example", "ada@buyer.example\nBcc: x", ""] {
            assert!(apply_details(email(address), buyer("")).is_err(), "{address}");
        }
    }
}
