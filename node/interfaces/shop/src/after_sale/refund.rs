//! Refunds tickets, or a whole season ticket. No sign-in is needed, because the money goes to the original payer.
//!
//! `places` are the positions of tickets in their order. In a quote, `kept` is the part of the price that is not
//! refunded.

use super::{OrderChange, quoted_amount, totals};
use crate::prelude::*;

pub async fn page(cx: Context) -> Reply {
    let mut change = OrderChange::open(&cx).await?;
    let details = &change.order.details;
    // If a season ticket's date cannot be returned on its own, offer to cancel the whole season.
    if details.season_event_id != 0 && !cx.has("ticket") && !details.tickets.iter().any(|ticket| ticket.can_return) {
        return season_page(change).await;
    }
    let (title, places) = (cx.t("orders.return"), change.selected());
    if cx.is_post() {
        let result = submit(&change, &places).await;
        if change.ok_or_show_error(result)?.is_some() {
            return cx.redirect(change.path("?done=returned"));
        }
    }
    if cx.has("selected") || !places.is_empty() {
        let result = quote(&change, &places).await;
        if let Some(quote) = change.ok_or_show_error(result)? {
            let tickets = html! {
                (change.list(&places))
                @for place in &places { input type="hidden" name="ticket" value=(place); }
            };
            let body = confirmation(&change, &tickets, quote);
            return change.show(title, body).await;
        }
    }
    let body =
        change.selection(|ticket| ticket.can_return, cx.t("after.return.which"), cx.t("after.return.quote")).await;
    change.show(title, body).await
}

async fn quote(change: &OrderChange<'_>, places: &[u32]) -> Result<api::QuoteReturnResponse, Error> {
    change.check_own(places)?;
    let request = api::QuoteReturnRequest {
        event_id: change.event_id,
        order_id: change.order.link.id(),
        places: places.to_vec(),
    };
    Ok(change.cx.call(request).await?)
}

async fn submit(change: &OrderChange<'_>, places: &[u32]) -> Result<(), Error> {
    let cx = change.cx;
    change.check_own(places)?;
    let min_refund = quoted_amount(cx, "refund")?;
    let request = api::ReturnTicketsRequest {
        event_id: change.event_id,
        idempotency_key: cx.idempotency_key("return"),
        order_id: change.order.link.id(),
        places: places.to_vec(),
        refund_least: min_refund,
        ..Default::default()
    };
    match cx.call(request).await {
        Err(refusal) if refusal.is("REFUND_TOO_SMALL") => Err(change.refund_changed(min_refund)),
        result => Ok(result.map(drop)?),
    }
}

fn confirmation(change: &OrderChange<'_>, tickets: &Markup, quote: api::QuoteReturnResponse) -> Markup {
    let (cx, refund) = (change.cx, quote.refund + quote.related_refund);
    let rows = [
        (cx.t("after.return.value"), quote.refund + quote.kept),
        (cx.t("after.return.kept"), -quote.kept),
        (cx.t("after.return.related"), quote.related_refund),
    ];
    let form = html! {
        (tickets)
        (totals(cx, &change.sale, &rows, cx.t("after.refund"), refund))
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

/// What a return of a season ticket gives back and keeps for one date.
struct DateRefund {
    refund: i64,
    kept: i64,
    is_by_tiers: bool,
}

impl DateRefund {
    /// Returns `None` if the date would refuse.
    fn of(terms: &api::GetTermsResponse) -> Option<DateRefund> {
        let kept = terms.season_kept_by_tiers;
        let full = terms.season_refund.map(|refund| DateRefund { refund, kept: 0, is_by_tiers: false });
        full.or(terms.season_refund_by_tiers.map(|refund| DateRefund { refund, kept, is_by_tiers: true }))
    }
}

async fn season_page(mut change: OrderChange<'_>) -> Reply {
    let (cx, title) = (change.cx, change.cx.t("after.return.season"));
    let notice = |text: &str| ui::notice(Tone::Info, text);
    let Some(refunds) = season_refunds(&change).await? else {
        let body = notice(cx.t("after.return.season_refused"));
        return change.show(title, body).await;
    };
    if cx.is_post() {
        let result = cancel_season(&change, &refunds).await;
        if change.ok_or_show_error(result)?.is_some() {
            return cx.redirect(change.path("?done=returned"));
        }
    }
    if refunds.is_empty() {
        return change.show(title, notice(cx.t("after.not_possible"))).await;
    }
    let tickets = html! {
        h2 { (cx.tn("after.return.dates", refunds.len())) }
        p { (cx.t("after.return.season_hint")) }
        // The form carries this, because a second submission has no quote and must send the same request.
        @if refunds.iter().any(|it| it.is_by_tiers) { input type="hidden" name="by_tiers" value="1"; }
    };
    let (refund, kept) = (refunds.iter().map(|it| it.refund).sum(), refunds.iter().map(|it| it.kept).sum());
    let quote = api::QuoteReturnResponse { refund, kept, ..Default::default() };
    let body = confirmation(&change, &tickets, quote);
    change.show(title, body).await
}

/// Returns the refund for each remaining date, or `None` if one would refuse. It is empty once a cancellation has begun.
async fn season_refunds(change: &OrderChange<'_>) -> Result<Option<Vec<DateRefund>>, Error> {
    let request = api::GetSeasonRequest {
        event_id: change.order.details.season_event_id,
        order_id: change.order.link.id(),
        with_orders: false,
    };
    let (season, mut refunds) = (change.cx.call(request).await?, Vec::new());
    if season.state() != api::SeasonState::Sold {
        return Ok(Some(Vec::new()));
    }
    for part in season.parts {
        let request =
            api::GetTermsRequest { event_id: part.event_id, order_id: change.order.link.id(), ..Default::default() };
        match change.cx.call(request).await {
            Err(refusal) if refusal.is("ORDER_CANCELLED") => {}
            terms => refunds.push(DateRefund::of(&terms?)),
        }
    }
    Ok(refunds.into_iter().collect())
}

async fn cancel_season(change: &OrderChange<'_>, refunds: &[DateRefund]) -> Result<(), Error> {
    let (cx, accepted) = (change.cx, quoted_amount(change.cx, "refund")?);
    // There is nothing to compare if the cancellation has already begun, as when the form is submitted twice.
    if !refunds.is_empty() && refunds.iter().map(|it| it.refund).sum::<i64>() < accepted {
        return Err(change.refund_changed(accepted));
    }
    let request = api::CancelSeasonRequest {
        event_id: change.order.details.season_event_id,
        idempotency_key: cx.idempotency_key("season"),
        order_id: change.order.link.id(),
        by_tiers: cx.has("by_tiers"),
        ..Default::default()
    };
    match cx.call(request).await {
        Err(refusal) if refusal.is("REFUND_TOO_SMALL") => Err(cx.invalid("after.return.season_refused")),
        result => Ok(result.map(drop)?),
    }
}
