//! The fields with which a buyer asks for an invoice, at checkout and on the order's page.

use onsale_units::country::Country;
use serde::{Deserialize, Serialize};

use crate::prelude::*;

/// Maximum lengths in characters. The engine also limits the bytes of the whole address.
const STREET_MAX: usize = 400;
const NAME_MAX: usize = 100;
const NUMBER_MAX: usize = 40;

/// The details for an invoice, as the buyer typed them. They are empty if the buyer wants none.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Billing {
    pub street: String,
    pub vat_number: String,
    /// The fields above are a released format, so a basket's link and cookie append this.
    #[serde(skip)]
    pub rest: BillingRest,
}

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct BillingRest {
    company: String,
    postcode: String,
    city: String,
    /// A name or a code.
    country: String,
    reference: String,
}

impl Billing {
    pub(crate) fn read(cx: &Context) -> Billing {
        // One character over the limit bounds the size, but an overlong text still fails validation.
        let text = |name: &str, max: usize| cx.value(name).chars().take(max + 1).collect::<String>();
        Billing {
            street: text("invoice_to", STREET_MAX),
            vat_number: text("vat_number", NUMBER_MAX),
            rest: BillingRest {
                company: text("billing_company", NAME_MAX),
                postcode: text("billing_postcode", NUMBER_MAX),
                city: text("billing_city", NAME_MAX),
                country: text("billing_country", NAME_MAX),
                reference: text("billing_reference", NAME_MAX),
            },
        }
    }

    pub(crate) fn of(contact: &api::Contact) -> Billing {
        let whole = || api::BillingAddress { street: contact.invoice_to.clone(), ..Default::default() };
        let api::BillingAddress { company, street, postcode, city, country, reference } =
            contact.billing.clone().unwrap_or_else(whole);
        let rest = BillingRest { company, postcode, city, country, reference };
        Billing { street, vat_number: contact.vat_number.clone(), rest }
    }

    /// Puts the details into a contact, or returns the name of a field that is invalid.
    pub(crate) fn add_to(&self, contact: &mut api::Contact) -> Result<(), &'static str> {
        let BillingRest { company, postcode, city, country, reference } = self.rest.clone();
        let street = Vec::from_iter(self.street.lines().map(str::trim).filter(|it| !it.is_empty())).join(", ");
        let is_overlong = |text: &String| text.chars().count() > NAME_MAX;
        if !street.contains(char::is_alphanumeric) || [&company, &city, &reference].into_iter().any(is_overlong) {
            return Err("invoice_to");
        }
        let code = match country.trim() {
            "" => "",
            typed => Country::parse(typed).or_else(|| Country::of_address(typed)).ok_or("billing_country")?.code(),
        };
        // A node of an earlier release reads only the whole address.
        let place = format!("{postcode} {city}");
        let parts = [company.as_str(), street.as_str(), place.as_str(), code].map(str::trim);
        contact.invoice_to = Vec::from_iter(parts.into_iter().filter(|it| !it.is_empty())).join(", ");
        contact.vat_number.clone_from(&self.vat_number);
        let parts = api::BillingAddress { company, street, postcode, city, country: code.into(), reference };
        contact.billing = (self.rest != BillingRest::default()).then_some(parts);
        Ok(())
    }

    /// Renders the fields. `error` returns the message for the field with a name.
    pub(crate) fn fields<'a>(&self, cx: &Context, error: &dyn Fn(&str) -> Option<&'a str>) -> Markup {
        let field = |name: &str, label: &str, value: &str, max: usize| {
            Field::new(cx, name, label).value(value).max(max).error(error(name))
        };
        let BillingRest { company, postcode, city, country, reference } = &self.rest;
        html! {
            (field("billing_company", cx.t("orders.invoice.company"), company, NAME_MAX).autocomplete("billing organization"))
            (field("invoice_to", cx.t("orders.invoice.street"), &self.street, STREET_MAX).multiline().autocomplete("billing street-address"))
            (field("billing_postcode", cx.t("orders.invoice.postcode"), postcode, NUMBER_MAX).autocomplete("billing postal-code"))
            (field("billing_city", cx.t("orders.invoice.city"), city, NAME_MAX).autocomplete("billing address-level2"))
            (field("billing_country", cx.t("orders.invoice.country"), country, NAME_MAX).autocomplete("billing country"))
            (field("vat_number", cx.t("orders.invoice.vat_optional"), &self.vat_number, NUMBER_MAX))
            (field("billing_reference", cx.t("orders.invoice.reference_optional"), reference, NAME_MAX).hint(cx.t("orders.invoice.reference_hint")))
        }
    }
}

/// Returns the form's field that shows an error in a field of the API's contact.
pub(crate) fn form_field(name: &str) -> &str {
    if name.starts_with("billing.") { "invoice_to" } else { name }
}

/// Labels a number as a VAT number if it has a country's prefix, and otherwise as a tax number.
pub(crate) fn labelled_number(cx: &Context, vat_key: &str, number: &str) -> String {
    let key = if Country::of_vat_number(number).is_some() { vat_key } else { "orders.invoice.tax_number" };
    cx.tf(key, &[("number", &number)])
}
