//! Returns tickets, or a whole season ticket. The order's link is enough, because the money goes to whoever paid.

use super::{Change, quoted, totals};
use crate::prelude::*;
use crate::terms::WHOLE_PPM;

pub async fn page(cx: Context) -> Reply {
    let mut change = Change::open(&cx).await?;
    let details = &change.order.details;
    if details.season_event_id != 0
        && !cx.has("ticket")
        && !details.tickets.iter().any(|ticket| ticket.can_return)
    {
        return season(change).await;
    }
    let (title, places) = (cx.t("orders.return"), change.selected());
    if cx.is_post() {
        let result = submit(&change, &places).await;
        if change.attempt(result)?.is_some() {
            return cx.redirect(change.path("?done=returned"));
        }
    }
    if cx.has("selected") || !places.is_empty() {
        let result = quote(&change, &places).await;
        if let Some(quote) = change.attempt(result)? {
            let tickets = html! {
                (change.list(&places))
                @for place in &places { input type="hidden" name="ticket" value=(place); }
            };
            return change
                .show(title, confirmation(&change, &tickets, quote))
                .await;
        }
    }
    let body = change
        .selection(
            |ticket| ticket.can_return,
            cx.t("after.return.which"),
            cx.t("after.return.quote"),
        )
        .await;
    change.show(title, body).await
}

async fn quote(change: &Change<'_>, places: &[u32]) -> Result<api::QuoteReturnResponse, Error> {
    change.check_own(places)?;
    let request = api::QuoteReturnRequest {
        event_id: change.event_id,
        order_id: change.order.link.id(),
        places: places.to_vec(),
    };
    Ok(change.cx.call(request).await?)
}

async fn submit(change: &Change<'_>, places: &[u32]) -> Result<(), Error> {
    let cx = change.cx;
    change.check_own(places)?;
    let refund_least = quoted(cx, "refund")?;
    let request = api::ReturnTicketsRequest {
        event_id: change.event_id,
        idempotency_key: cx.key("return"),
        order_id: change.order.link.id(),
        places: places.to_vec(),
        refund_least,
    };
    match cx.call(request).await {
        Err(refusal) if refusal.is("REFUND_TOO_SMALL") => Err(Error::Invalid(cx.tf(
            "after.refund_changed",
            &[("was", &change.money(refund_least))],
        ))),
        result => Ok(result.map(drop)?),
    }
}

fn confirmation(change: &Change<'_>, tickets: &Markup, quote: api::QuoteReturnResponse) -> Markup {
    let (cx, refund) = (change.cx, quote.refund + quote.related_refund);
    let rows = [
        (cx.t("after.return.value"), quote.refund + quote.kept),
        (cx.t("after.return.kept"), -quote.kept),
        (cx.t("after.return.related"), quote.related_refund),
    ];
    let form = html! {
        (tickets)
        (totals(cx, &change.offered, &rows, (cx.t("after.refund"), refund)))
        p.small.muted { (cx.t("after.return.final")) @if refund > 0 { " " (cx.t("after.refund_hint")) } }
        input type="hidden" name="refund" value=(quote.refund);
        button.button.primary.wide id="confirm" {
            @if refund > 0 {
                (cx.tf("after.return.confirm", &[("amount", &change.money(refund))]))
            } @else {
                (cx.t("after.return.for_nothing"))
            }
        }
    };
    html! { div.card { (cx.form(cx.path(), form)) } }
}

/// The engine cancels a season ticket only if every date refunds its part in full.
async fn season(mut change: Change<'_>) -> Reply {
    let (cx, event_id, order_id) = (
        change.cx,
        change.order.details.season_event_id,
        change.order.link.id(),
    );
    let title = cx.t("after.return.season");
    if cx.is_post() {
        let request = api::CancelSeasonRequest {
            event_id,
            idempotency_key: cx.key("season"),
            order_id,
        };
        change.error = Some(match cx.call(request).await {
            Ok(_) => return cx.redirect(change.path("?done=returned")),
            Err(refusal) if refusal.is("REFUND_TOO_SMALL") => {
                cx.t("after.return.season_refused").into()
            }
            Err(refusal) => cx.recover(refusal)?,
        });
        return change.show(title, html! {}).await;
    }
    let season = cx
        .call(api::GetSeasonRequest {
            event_id,
            order_id,
            with_orders: true,
        })
        .await?;
    let mut parts = Vec::new();
    for api::SeasonPart { event_id, order } in season.parts {
        let Some(order) = order.filter(|order| order.state() == api::OrderState::Paid) else {
            continue;
        };
        let terms = cx
            .call(api::GetTermsRequest {
                event_id,
                order_id: order.order_id.clone(),
                ..Default::default()
            })
            .await?;
        if !refunds_in_full(&terms, &order) {
            return change
                .show(
                    title,
                    ui::notice(Tone::Info, cx.t("after.return.season_refused")),
                )
                .await;
        }
        parts.push(order);
    }
    if parts.is_empty() {
        return change
            .show(title, ui::notice(Tone::Info, cx.t("after.not_possible")))
            .await;
    }
    let tickets = html! { h2 { (cx.tn("after.return.dates", parts.len())) } p { (cx.t("after.return.season_hint")) } };
    let refund = parts
        .into_iter()
        .filter_map(|order| order.price)
        .map(|price| price.total)
        .sum();
    change
        .show(
            title,
            confirmation(
                &change,
                &tickets,
                api::QuoteReturnResponse {
                    refund,
                    ..Default::default()
                },
            ),
        )
        .await
}

fn refunds_in_full(terms: &api::GetTermsResponse, order: &api::GetOrderResponse) -> bool {
    let has_fees = order
        .price
        .iter()
        .flat_map(|price| &price.fees)
        .any(|fee| fee.amount > 0);
    let is_whole = |set: &api::TicketTerms| {
        set.refunds
            .first()
            .is_some_and(|tier| tier.share_ppm == WHOLE_PPM && tier.fee == 0)
    };
    terms.is_event_cancelled
        || terms.full_refund_until_ms.is_some()
        || (terms.refunds_fees || !has_fees) && terms.tickets.iter().all(is_whole)
}
