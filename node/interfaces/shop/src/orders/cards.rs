//! The membership cards on `/orders`.

use std::collections::BTreeMap;

use super::event;
use crate::members;
use crate::prelude::*;

/// Returns the buyer's cards from each organiser whose undated events they have ordered, the latest first.
pub async fn load(cx: &Context, email: &str, orders: &[api::ListedOrder]) -> Vec<api::MembershipCard> {
    let (mut by_organiser, mut cards) = (BTreeMap::new(), Vec::new());
    for order in orders {
        // A membership plan has no date.
        let event = event(cx, order.event_id).await;
        if event.starts_at_ms == 0 {
            by_organiser.insert(event.organiser.clone(), order.event_id);
        }
    }
    for event_id in by_organiser.into_values() {
        let request = api::CheckMemberRequest { event_id, mail: email.into(), ..Default::default() };
        // After a failure, the cards are listed as ordinary orders.
        cards.extend(cx.call(request).await.unwrap_or_default().cards);
    }
    cards.sort_by_key(|it| std::cmp::Reverse(it.last_day));
    cards
}

pub fn is_in(card: &api::MembershipCard, listed: &api::ListedOrder) -> bool {
    card.event_id == listed.event_id
        && listed.order.as_ref().is_some_and(|it| it.order_id == card.order_id)
        && [0, card.place].contains(&listed.gift_place)
}

/// `path` leads to the card's code.
pub fn render(cx: &Context, card: &api::MembershipCard, plan: &api::Event, path: &str) -> Markup {
    let tone = if card.status == "active" { Tone::Success } else { Tone::Warning };
    html! {
        div.card {
            div.row.between { b { (cx.title(plan)) } (ui::badge(tone, cx.t(&format!("members.status.{}", card.status)))) }
            p { (members::validity(cx, card.first_day, card.last_day)) }
            div.row {
                a.button href=(cx.url(path)) { (cx.t("members.show")) }
                @if card.can_renew { a.button.primary href=(cx.url(format!("/e/{}/tickets", card.event_id))) { (cx.t("members.renew")) } }
            }
        }
    }
}
