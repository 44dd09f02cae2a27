//! Offers the organiser's products that are not admissions, a donation or goods, and adds one to the basket.
//!
//! An *extra* is a sale of its own, so it joins the basket like another event.

use super::basket::Basket;
use super::holding::{self, Placed, Selection};
use super::state::{self, HeldBasket};
use crate::browse::Status;
use crate::offer::{self, Sale};
use crate::prelude::*;
use crate::{donations, goods};

/// The name of the buttons that add an extra. Their value is its event ID, a colon, and the choice.
pub(super) const BUTTON: &str = "extra";

/// Returns the extras that can be paid together with this basket. It calls nothing if the organiser has none.
async fn available(cx: &Context, basket: &Basket, held: &HeldBasket) -> Vec<Arc<Sale>> {
    let (own, mut found) = (&held.sale, Vec::new());
    let has_room = basket.parts().count() < own.offer.basket_events_max as usize;
    if !has_room || basket.id.is_season() || own.offer.has_groups || held.has_own_voucher() {
        return found;
    }
    let profile = cx.profile(own.event.event_id, cx.language()).await;
    for id in profile.extra_event_ids.clone() {
        if basket.parts().any(|part| part.id.event_id == id) {
            continue;
        }
        // The checkout works without an extra that cannot be read now.
        if let Ok(sale) = offer::load(cx, id).await
            && fits(held, &sale)
        {
            found.push(sale);
        }
    }
    found
}

fn fits(held: &HeldBasket, extra: &Sale) -> bool {
    let own = &held.sale;
    let mut providers = state::common_providers(&Vec::from_iter(held.parts()));
    state::keep_shared_providers(&mut providers, &own.offer, &extra.offer);
    Status::from_event(&extra.event) == Status::OnSale
        && !extra.is_hidden()
        && extra.event.test_mode == own.event.test_mode
        && (&extra.offer.currency, extra.offer.decimals) == (&own.offer.currency, own.offer.decimals)
        && !providers.is_empty()
}

fn field(sale: &Sale) -> String {
    format!("extra-{}", sale.event.event_id)
}

/// Renders a card for each extra, for the checkout form.
pub(super) async fn offers(cx: &Context, basket: &Basket, held: &HeldBasket) -> Markup {
    let extras = available(cx, basket, held).await;
    html! {
        @for sale in &extras {
            @if let Some(terms) = &sale.offer.donation {
                section.card id={ "offer-" (sale.event.event_id) } {
                    h2 { (cx.title(&sale.event)) }
                    p.muted { (cx.t("donation.offer")) }
                    (donations::choices(cx, sale, terms, BUTTON, &format!("{}:", sale.event.event_id), &field(sale)))
                }
            }
            @if let Some(terms) = &sale.offer.goods {
                @let articles = goods::choices(cx, sale, terms, BUTTON, &format!("{}:", sale.event.event_id));
                @if !articles.0.is_empty() {
                    section.card id={ "offer-" (sale.event.event_id) } {
                        h2 { (cx.title(&sale.event)) }
                        p.muted { (cx.name(&sale.event, &terms.instructions)) }
                        (articles)
                    }
                }
            }
        }
    }
}

/// Reads the buyer's choice from an extra's card.
fn selection(cx: &Context, sale: &Sale, choice: &str) -> Result<Selection, Error> {
    let line = match &sale.offer.donation {
        Some(terms) => donations::line(cx, sale, terms, choice, &field(sale))?,
        None => goods::line(sale, choice).ok_or_else(|| cx.invalid("checkout.changed"))?,
    };
    Ok(Selection { event_id: sale.event.event_id, lines: vec![line], ..Selection::default() })
}

/// Holds the extra whose button was pressed, and returns the full path of the basket with it.
pub(super) async fn add(cx: &Context, basket: &Basket, held: &HeldBasket) -> Result<String, Error> {
    let (id, choice) = cx.value(BUTTON).split_once(':').unwrap_or_default();
    let sale = available(cx, basket, held).await.into_iter().find(|it| it.event.event_id.to_string() == id);
    let sale = sale.ok_or_else(|| cx.invalid("checkout.changed"))?;
    let selection = selection(cx, &sale, choice)?;
    match holding::create(cx, selection, Basket { browser: basket.browser, ..Basket::default() }).await? {
        Placed::Elsewhere(path) => Ok(path),
        Placed::Held(part, _) => {
            let joined = Basket::join(basket.split().into_iter().chain([*part])).ok_or(Error::BadLink)?;
            holding::finish(cx, joined).await
        }
    }
}
