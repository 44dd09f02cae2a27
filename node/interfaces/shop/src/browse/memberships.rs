//! `/join`: an organiser's memberships, with their prices and benefits.

use super::status::{self, Status};
use crate::members::join;
use crate::offer::{self, Sale};
use crate::prelude::*;

const PLANS_MAX: usize = 20;

/// Shows the memberships on sale. The parameter `event` selects their organiser.
pub async fn page(cx: Context) -> Reply {
    let event_id = offer::visible_id(&cx, cx.value("event").parse().unwrap_or(0)).await;
    let profile = cx.profile(event_id, cx.language()).await;
    let mut plans = Vec::new();
    for id in Vec::from_iter(profile.membership_event_ids.iter().rev().take(PLANS_MAX).copied()) {
        let sale = offer::load(&cx, id).await?;
        let is_on_sale = Status::from_event(&sale.event) == Status::OnSale && !sale.is_hidden();
        if is_on_sale && sale.offer.membership.as_ref().is_some_and(|it| !it.is_over) {
            plans.push(plan(&cx, &sale, &Box::pin(join::benefits(&cx, &sale)).await));
        }
    }
    let title = cx.t("members.join");
    let body = html! {
        h1 { (title) }
        @if plans.is_empty() { p.lead { (cx.t("members.none_on_sale")) } }
        @for plan in plans.iter().rev() { (plan) }
    };
    Page::new(&cx, title).event(event_id).narrow().show(body).await
}

fn plan(cx: &Context, sale: &Sale, benefits: &Markup) -> Markup {
    let (event, url) = (&sale.event, cx.event_url(sale.event.event_id));
    html! {
        section.card {
            div.row.between {
                h2 { a href=(url) { (cx.title(event)) } }
                @if let Some(price) = status::price(cx, event) { b.price { (price) } }
            }
            @if let Some(terms) = &sale.offer.membership { p { (join::term(cx, terms)) } }
            (ui::paragraphs(cx.description(event)))
            (benefits)
            a.button.primary href={ (url) "/tickets" } { (cx.t("members.join")) }
        }
    }
}
