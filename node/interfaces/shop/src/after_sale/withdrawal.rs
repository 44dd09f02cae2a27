//! `/o/TOKEN/withdraw`: the second step of the withdrawal button, which shows the buyer's statement and confirms it.
//!
//! Directive 2011/83/EU, Article 11a, prescribes both steps and their labels. No sign-in is needed, because the money
//! goes to the original payer.

use super::{OrderChange, quoted_amount, totals};
use crate::prelude::*;

pub async fn page(cx: Context) -> Reply {
    let mut change = OrderChange::open(&cx).await?;
    if cx.is_post() {
        let result = submit(&change).await;
        if change.ok_or_show_error(result)?.is_some() {
            return cx.redirect(change.path("/withdraw"));
        }
    }
    let result = call(&change, api::WithdrawOrderRequest { dry_run: true, ..request(&change) }).await;
    let body = match change.ok_or_show_error(result)? {
        Some(quote) => statement(&change, &quote),
        None => html! { p { (cx.t("withdrawal.by_letter")) } },
    };
    change.show(cx.t("withdrawal.title"), body).await
}

fn request(change: &OrderChange<'_>) -> api::WithdrawOrderRequest {
    api::WithdrawOrderRequest { event_id: change.event_id, order_id: change.order.link.id(), ..Default::default() }
}

async fn submit(change: &OrderChange<'_>) -> Result<api::WithdrawOrderResponse, Error> {
    let refund_least = quoted_amount(change.cx, "refund")?;
    call(change, api::WithdrawOrderRequest { refund_least, ..request(change) }).await
}

async fn call(
    change: &OrderChange<'_>,
    request: api::WithdrawOrderRequest,
) -> Result<api::WithdrawOrderResponse, Error> {
    let accepted = request.refund_least;
    match change.cx.call(request).await {
        Err(refusal) if refusal.is("REFUND_TOO_SMALL") || refusal.is("GIFT_CARD_SPENT") => {
            Err(change.refund_changed(accepted))
        }
        Err(refusal) if refusal.is("NOT_RETURNABLE") => Err(change.cx.invalid("withdrawal.ended")),
        result => Ok(result?),
    }
}

fn statement(change: &OrderChange<'_>, quote: &api::WithdrawOrderResponse) -> Markup {
    let (cx, order, event) = (change.cx, &change.order, &change.sale.event);
    let rows = [(cx.t("withdrawal.paid"), quote.refund + quote.kept), (cx.t("withdrawal.spent"), -quote.kept)];
    let content = html! {
        p { (cx.tf("withdrawal.statement", &[("number", &order.order.number), ("event", &cx.title(event))])) }
        @if !order.contact.name.is_empty() { p { b { (order.contact.name) } } }
        (totals(cx, &change.sale, &rows, cx.t("after.refund"), quote.refund))
        @if order.details.collection.iter().flat_map(|it| &it.items).any(|it| it.collected_at_ms.is_some()) {
            p { (cx.t("goods.bring_back")) }
        }
        @if quote.refund > 0 { p.small.muted { (cx.t("after.refund_hint")) } }
        @if !order.contact.mail.is_empty() {
            p.small.muted {
                (cx.tf("withdrawal.email", &[("email", &order.contact.mail)]))
                @if quote.withdrawn_at_ms.is_none() {
                    " " a href=(cx.url(change.path("/contact"))) { (cx.t("orders.wrong_address")) }
                }
            }
        }
    };
    html! {
        @if let Some(at_ms) = quote.withdrawn_at_ms {
            (ui::notice(Tone::Success, cx.tf_time("withdrawal.received", at_ms, &event.time_zone)))
            div.card.stack { (content) }
        } @else {
            div.card {
                (cx.form(cx.path(), html! {
                    (content)
                    input type="hidden" name="refund" value=(quote.refund);
                    button.button.primary.wide id="confirm" { (cx.t("withdrawal.confirm")) }
                }))
            }
        }
    }
}
