//! A donor's optional tax declaration in the checkout form. The basket's link keeps its fields among the answers.

use super::basket::{Basket, fingerprint};
use super::details::{FormErrors, NAME_MAX};
use super::state::HeldBasket;
use crate::prelude::*;
use crate::questions::{Answers, TEXT_CHARS_MAX};

/// The value of this box identifies the wording, so that no donor declares what they have not seen.
const ACCEPTED: &str = "declared";
const NAME: &str = "donor";
const ADDRESS: &str = "home";

fn wording(held: &HeldBasket) -> Option<&str> {
    held.sale.offer.donation.as_ref().map(|it| it.declaration.as_str()).filter(|it| !it.is_empty())
}

pub(super) fn render(cx: &Context, basket: &Basket, held: &HeldBasket, problems: &FormErrors) -> Markup {
    let Some(wording) = wording(held) else {
        return html! {};
    };
    let [accepted, name, address] = [ACCEPTED, NAME, ADDRESS].map(|key| Answers::order_field(basket.id.event_id, key));
    let shown = fingerprint(&wording);
    html! {
        section.card id=(basket.field("declaration")) {
            h2 { (cx.t("donation.declaration_optional")) }
            (ui::error_notice(problems.get(&accepted)))
            label.check {
                input type="checkbox" name=(accepted) value=(shown) checked[basket.answers.for_order(ACCEPTED) == shown];
                span { (wording) }
            }
            (Field::new(cx, &name, cx.t("donation.name")).autocomplete("name").max(NAME_MAX)
                .value(basket.answers.for_order(NAME)).error(problems.get(&name)))
            (Field::new(cx, &address, cx.t("donation.address")).autocomplete("off").max(TEXT_CHARS_MAX)
                .value(basket.answers.for_order(ADDRESS)).error(problems.get(&address)))
        }
    }
}

/// Returns the declaration if its box is ticked, and adds invalid fields to `problems`.
pub(super) fn read(
    cx: &Context,
    basket: &Basket,
    held: &HeldBasket,
    problems: &mut FormErrors,
) -> Option<api::TaxDeclaration> {
    let [accepted, name, address] = [ACCEPTED, NAME, ADDRESS].map(|key| basket.answers.for_order(key));
    let wording = wording(held).filter(|_| !accepted.is_empty())?;
    let field = |key: &str| Answers::order_field(basket.id.event_id, key);
    if accepted != fingerprint(&wording) {
        problems.add(&field(ACCEPTED), cx.t("donation.wording_changed"));
    }
    problems.require(cx, &field(NAME), name, NAME_MAX, cx.t("checkout.name_missing"));
    problems.require(cx, &field(ADDRESS), address, TEXT_CHARS_MAX, cx.t("donation.address_missing"));
    Some(api::TaxDeclaration { name: name.into(), address: address.into(), wording: wording.into() })
}
