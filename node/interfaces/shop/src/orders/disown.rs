//! `/o/TOKEN/not-mine`: the owner of an email address reports an order that somebody else has placed with it.

use super::back_to_order;
use crate::order_link::{Order, OrderLink};
use crate::prelude::*;
use crate::sign_in;

/// The browser that placed the order has no use for the link.
pub fn link(cx: &Context, order: &Order) -> Markup {
    html! {
        @if !order.link.belongs_to_browser(cx) {
            p.small.no-print { a href={ (cx.url(order.link.path(cx))) "/not-mine" } { (cx.t("orders.disown.title")) } }
        }
    }
}

pub async fn page(cx: Context) -> Reply {
    let link = OrderLink::from_path(&cx)?;
    let (order, is_disowned) = Order::open_contact(&cx, link).await?;
    let mail = sign_in::normalize_email(&order.contact.mail).ok_or_else(|| cx.invalid("orders.disown.unavailable"))?;
    if sign_in::email(&cx).as_ref() != Some(&mail) {
        return Ok(Response::redirect(&sign_in::buyer_url(&cx, cx.path(), link.event_id)));
    }
    if cx.is_post() {
        let request = api::DisownOrderRequest {
            event_id: link.event_id,
            order_id: link.id(),
            mail,
            is_withdrawn: cx.has("withdraw"),
        };
        cx.call(request).await?;
        return Ok(Response::redirect(cx.path()));
    }
    let form = html! {
        @if is_disowned {
            (ui::notice(Tone::Success, cx.t("orders.disown.done")))
            input type="hidden" name="withdraw" value="1";
            button.button.wide { (cx.t("orders.disown.withdraw")) }
        } @else {
            p { (cx.tf("orders.disown.lead", &[("email", &order.contact.mail)])) }
            button.button.primary.wide { (cx.t("orders.disown.report")) }
        }
        p.muted.small { (cx.t("orders.disown.limits")) }
    };
    let title = cx.t("orders.disown.title");
    let body = html! { (back_to_order(&cx, &order)) h1 { (title) } div.card { (cx.form(cx.path(), form)) } };
    Page::new(&cx, title).event(link.event_id).narrow().style("orders.css").show(body).await
}
