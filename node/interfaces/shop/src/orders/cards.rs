//! Membership cards: their lines on `/orders`, and the card itself.

use std::collections::BTreeMap;

use super::event;
use crate::members;
use crate::order_link::ticket_position;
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
    html! {
        div.card {
            div.row.between { b { (cx.title(plan)) } (members::status_badge(cx, card)) }
            p { (members::validity(cx, card.first_day, card.last_day)) }
            div.row {
                a.button href=(cx.url(path)) { (cx.t("members.show")) }
                (members::renew_button(cx, card))
            }
        }
    }
}

/// Returns the state of a ticket that is a membership card.
pub fn of_ticket<'a>(
    details: &'a api::GetOrderDetailsResponse,
    ticket: &api::Ticket,
) -> Option<&'a api::MembershipCard> {
    details.tickets.iter().find(|it| it.place == ticket_position(ticket))?.membership.as_ref()
}

/// Renders the card with its state. One that will not be accepted has neither its `code` nor its `buttons`.
pub fn member_card(
    cx: &Context,
    plan: &api::Event,
    ticket: &api::Ticket,
    card: &api::MembershipCard,
    buyer: &str,
    code: Markup,
    buttons: Markup,
) -> Markup {
    let is_usable = members::is_usable(card);
    let facts = [
        (cx.t("members.member"), if ticket.holder.is_empty() { buyer.to_owned() } else { ticket.holder.clone() }),
        (cx.t("orders.ticket.kind"), cx.type_name(plan, &ticket.ticket_type, &ticket.ticket_type_names)),
        (cx.t("members.number"), ticket.typed_number.clone()),
    ];
    html! {
        article.ticket {
            header {
                p { b { (plan.organiser) } }
                h2 { (cx.title(plan)) }
                @if card.status != "ended" { p { (members::validity(cx, card.first_day, card.last_day)) } }
            }
            @if is_usable { (code) } @else { p.ticket-note { (cx.t("members.not_valid")) } }
            footer {
                p { (members::status_badge(cx, card)) }
                @if plan.test_mode { p { (ui::badge(Tone::Warning, cx.t("orders.ticket.test"))) } }
                dl.ticket-facts {
                    @for (label, value) in facts {
                        @if !value.is_empty() { div { dt { (label) } dd { (value) } } }
                    }
                }
                div.ticket-buttons.no-print { @if is_usable { (buttons) } (members::renew_button(cx, card)) }
            }
        }
    }
}
