//! The pages of a basket that cannot be edited: its payment is under way, or its hold has ended.

use super::basket::Basket;
use super::details::FormErrors;
use super::state::{HeldBasket, State, payments};
use super::{change, overview, renewal, summary};
use crate::prelude::*;

/// Polls without scripts. With them, `checkout.js` reloads the page only when `data-wait` changes.
fn refresh() -> Markup {
    html! { noscript { meta http-equiv="refresh" content="3"; } }
}

fn checking(cx: &Context, state: &str, hint: &str) -> Markup {
    html! {
        div.card.center data-wait=(state) {
            div.status-mark { span.spinner {} }
            h1 { (cx.t("checkout.checking")) }
            p.muted { (hint) }
        }
    }
}

pub(crate) async fn settling(cx: &Context, basket: &Basket) -> Reply {
    let page = summary::page(cx, basket, cx.t("checkout.checking"));
    page.narrow().head(refresh()).show(checking(cx, "settling", cx.t("checkout.settling_hint"))).await
}

/// Leads back to the open payment, which the buyer must give up before starting another.
pub async fn paying(cx: &Context, basket: &Basket, held: &HeldBasket, problems: &FormErrors) -> Reply {
    let has_returned = cx.has("returned");
    let hint =
        if held.sale.offer.sends_email { cx.t("checkout.checking_hint") } else { cx.t("checkout.settling_hint") };
    let buttons = html! {
        button id="resume" class={ "button wide" @if !has_returned { " primary" } } name="do" value="pay" {
            (cx.t("checkout.resume"))
        }
        button id="switch" class="button wide" name="do" value="switch" { (cx.t("checkout.switch")) }
        p.small.muted { (cx.t("checkout.cancel_hint")) }
        button id="release" class="button quiet wide" name="do" value="release" { (cx.t("checkout.cancel")) }
    };
    let mut basket = basket.clone();
    held.update(&mut basket);
    let others = overview::notices(cx, &basket).await;
    let body = html! {
        @if has_returned {
            (checking(cx, "paying", hint))
        } @else {
            h1 data-wait="paying" { (cx.t("checkout.paying")) }
            p.muted { (cx.t("checkout.paying_hint")) }
        }
        (problems.notice()) (summary::unused_choice_notice(cx)) (others)
        (cx.form(cx.url(basket.path(cx)), html! {
            div.timer-bar { (summary::timer(cx, held)) }
            div.card { (summary::totals(cx, &basket, held)) @if !has_returned { (buttons) } }
            @if has_returned { details.card { summary { (cx.t("checkout.not_paid_yet")) } div.stack { (buttons) } } }
        }))
    };
    let page = if has_returned {
        summary::page(cx, &basket, cx.t("checkout.checking")).head(refresh())
    } else {
        summary::page(cx, &basket, cx.t("checkout.paying"))
    };
    page.narrow().show(body).await
}

pub async fn ended(cx: &Context, basket: &Basket, state: &State, problems: &FormErrors) -> Reply {
    let is_expired = matches!(state, State::Ended { is_expired: true });
    let title = if is_expired { cx.t("checkout.expired") } else { cx.t("checkout.released") };
    let event = cx.event(basket.id.event_id).await.ok().filter(|_| basket.others.is_empty());
    let (mut live, mut ended, mut rows) = (Vec::new(), Vec::new(), Vec::new());
    for part in basket.split() {
        if renewal::is_cancelled(cx, &part).await {
            rows.push((summary::title_of(cx, &part).await, Tone::Danger, cx.t("basket.cancelled")));
        } else if basket.others.is_empty() {
            ended.push(part);
        } else if renewal::is_live(cx, &part).await? {
            rows.push((summary::title_of(cx, &part).await, Tone::Info, cx.t("basket.reserved")));
            live.push(part);
        } else {
            rows.push((summary::title_of(cx, &part).await, Tone::Warning, cx.t("basket.not_reserved")));
            ended.push(part);
        }
    }
    let title = if live.is_empty() { title } else { cx.t("basket.partly_ended") };
    let tickets: usize = ended.iter().map(|part| part.tickets.len()).sum();
    let payments = payments(cx, basket).await?;
    let money = summary::unused_payment_notice(cx, basket, &payments).await?;
    let body = html! {
        @if let Some(event) = &event { (ui::event_header(cx, event)) }
        div.card.center {
            div.status-mark { (ui::icon(if is_expired { "clock" } else { "undo" })) }
            h1 { (title) }
            (problems.notice()) (summary::unused_choice_notice(cx))
            @for (event, tone, state) in rows { p { (event) " " (ui::badge(tone, state)) } }
            @if let Some(money) = money {
                (money)
            } @else if payments.iter().any(|payment| payment.transfer.is_some()) {
                p.muted { (cx.t("pending.transfer.ended")) }
            } @else if matches!(state, State::Cancelled) {
                p.muted data-wait="settling" { (cx.t("checkout.cancelled_hint")) }
            } @else {
                p.muted { (cx.t("checkout.ended_hint")) }
            }
            @if tickets > 0 {
                (cx.form(cx.url(basket.path(cx)), html! {
                    button id="again" class="button primary wide" name="do" value="again" {
                        (cx.tn("checkout.again", tickets))
                    }
                }))
            }
            @if let Some(still_held) = Basket::join(live) {
                a id="rest" class="button wide" href=(cx.url(still_held.path(cx))) { (cx.t("basket.rest")) }
            }
            a.button.wide href=(change::new_choice_url(cx, ended.first().unwrap_or(basket))) { (cx.t("checkout.choose_others")) }
        }
    };
    summary::page(cx, basket, title).narrow().show(body).await
}
