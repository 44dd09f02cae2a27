//! What the shop's pages show and read of a donation: the choice of an amount, and the receipt.

use crate::offer::Sale;
use crate::prelude::*;

/// Renders a button for each suggested amount, and a `field` with a button for any other. A button's value is the
/// `prefix` and the amount, which the last one omits.
pub(crate) fn choices(
    cx: &Context,
    sale: &Sale,
    terms: &api::DonationTerms,
    button: &str,
    prefix: &str,
    field: &str,
) -> Markup {
    let label = cx.tf("donation.other", &[("currency", &sale.offer.currency)]);
    html! {
        div.row {
            @for amount in &terms.suggested {
                button.button name=(button) value={ (prefix) (amount) } formnovalidate { (sale.money(cx, *amount)) }
            }
        }
        (Field::new(cx, field, &label).inputmode("decimal").autocomplete("off").max(20).hint(&range(cx, sale, terms)))
        div.row { button.button name=(button) value=(prefix) formnovalidate { (cx.t("donation.give")) } }
    }
}

/// Reads the amount of `choices`: the button's `suggested` one, or else the typed one. The sale checks it again.
pub(crate) fn line(
    cx: &Context,
    sale: &Sale,
    terms: &api::DonationTerms,
    suggested: &str,
    field: &str,
) -> Result<api::HoldLine, Error> {
    let amount = suggested.parse::<i64>().ok().or_else(|| cx.amount(field, sale.offer.decimals));
    let Some(amount) = amount.filter(|amount| (terms.least..=terms.most).contains(amount)) else {
        return Err(Error::Invalid(range(cx, sale, terms)));
    };
    Ok(api::HoldLine {
        line: Some(api::hold_line::Line::GeneralAdmission(api::GeneralAdmission { section: 0, quantity: 1 })),
        tickets: vec![api::TicketCount { ticket_type: String::new(), count: 1, amount: Some(amount) }],
    })
}

pub(crate) fn range(cx: &Context, sale: &Sale, terms: &api::DonationTerms) -> String {
    cx.tf("donation.range", &[("least", &sale.money(cx, terms.least)), ("most", &sale.money(cx, terms.most))])
}

/// Renders the receipt of a donation that has not been cancelled.
pub(crate) fn receipt(cx: &Context, event: &api::Event, amount: &str, donor: &api::Contact) -> Markup {
    html! {
        section.card id="donation" {
            h2 { (cx.title(event)) }
            p { (cx.tf("donation.received", &[("amount", &amount)])) }
            @if let Some(declaration) = &donor.tax_declaration {
                h3 { (cx.t("donation.declaration")) }
                p { (declaration.wording) }
                p { (declaration.name) br; (declaration.address) }
            }
        }
    }
}
