//! Exchanges tickets in three steps: selecting the old tickets, choosing new seats, and confirming the quote.
//!
//! `places` are the positions of the old tickets in their order. The choice reaches the confirmation page as an
//! encrypted [`Proposal`] in the URL. The engine's API calls an exchange a *deal*.

use super::deal::{self, Purchase};
use super::new_places::{NewPlaces, Proposal};
use super::{OrderChange, quoted_amount, reservation, totals};
use crate::order_link::coach;
use crate::picker::Choice;
use crate::plan::plan;
use crate::prelude::*;
use crate::sign_in;

/// Limits exchanges per mailbox. They may be free and each sends emails, so they could be used to flood a stranger.
const EXCHANGES: Limit = Limit::new("exchanges", 12, Duration::from_secs(3_600));

/// Handles the first two steps: selecting the old tickets and choosing new seats.
pub async fn choose(cx: Context) -> Reply {
    let mut change = OrderChange::open(&cx).await?;
    if let Some(sign_in) = change.order.require_owner(&cx) {
        return Ok(sign_in);
    }
    let title = cx.t("orders.exchange");
    let places = change.selected();
    let dates = other_dates(&change).await;
    let mut new = None;
    if cx.has("selected") || !places.is_empty() {
        let result = NewPlaces::load(&change, &places).await;
        new = change.ok_or_show_error(result)?;
    }
    let Some(new) = new else {
        let form = change
            .selection(
                |ticket| ticket.can_exchange,
                cx.t("after.exchange.which"),
                cx.t("after.continue"),
            )
            .await;
        return change.show(title, html! { (form) (dates) }).await;
    };
    let (url, has_seat_picker) = (choice_url(&change, &places), new.has_seat_picker(&change));
    if cx.is_post() {
        let choice = Choice::read(&cx);
        if has_seat_picker && choice.lines().is_empty() {
            return Ok(Response::redirect(&choice.url(&url)));
        }
        let result = propose(&change, &new).await;
        if let Some(token) = change.ok_or_show_error(result)? {
            return cx.redirect(change.path(&format!("/exchange/{token}")));
        }
    }
    let form = new.form(&change, &url).await?;
    let body = html! {
        section.card {
            h2 { (cx.t("after.exchange.old")) }
            (change.list(&places))
            p.small.muted { (cx.t("after.exchange.hint")) }
        }
        (form)
        (dates)
    };
    let page = Page::new(&cx, title);
    let page = if has_seat_picker { page } else { page.narrow() };
    change.show_in(page, title, body).await
}

fn choice_url(change: &OrderChange<'_>, places: &[u32]) -> String {
    let fields = Vec::from_iter(places.iter().map(|place| format!("ticket={place}")));
    let path = format!("/exchange?{}", fields.join("&"));
    change.cx.url(change.path(&path))
}

/// Lists the other dates of the series. The engine exchanges only within an event.
async fn other_dates(change: &OrderChange<'_>) -> Markup {
    let (cx, series_id) = (change.cx, change.sale.event.series_id);
    if series_id == 0 {
        return html! {};
    }
    let request = api::SearchEventsRequest {
        series_id,
        only_current: true,
        page_size: 30,
        ..Default::default()
    };
    let found = cx.cached(request, 10).await.unwrap_or_default();
    let others: Vec<_> = found
        .events
        .iter()
        .filter(|event| event.event_id != change.event_id && !event.sold_out)
        .collect();
    html! {
        @if !others.is_empty() {
            details.card {
                summary { (cx.t("after.exchange.other_date")) }
                p { (cx.t("after.exchange.other_date_hint")) " " a href=(cx.url(change.path("/return"))) { (cx.t("after.return.quote")) } }
                div.chips { @for event in others { a.chip href=(cx.url(format!("/e/{}", event.event_id))) { (cx.event_dates(event)) } } }
            }
        }
    }
}

/// Returns the token of the posted choice, if the engine would accept it.
async fn propose(change: &OrderChange<'_>, new: &NewPlaces) -> Result<String, Error> {
    let proposal = new.propose(change).await?;
    quote(change, &proposal).await?;
    let value = (change.order.link.order_id, proposal);
    Ok(change.cx.seal("exchange", &value, u64::MAX))
}

fn to_api_exchange(change: &OrderChange<'_>, proposal: &Proposal) -> Result<api::Exchange, Error> {
    change.check_own(&proposal.places)?;
    let seats = proposal.seats.iter().map(|&(section, first)| api::SeatRun {
        section,
        first,
        count: 1,
    });
    Ok(api::Exchange {
        order_id: change.order.link.id(),
        places: proposal.places.clone(),
        seats: seats.collect(),
    })
}

async fn quote(
    change: &OrderChange<'_>,
    proposal: &Proposal,
) -> Result<api::QuoteDealResponse, Error> {
    let exchange = to_api_exchange(change, proposal)?;
    let deal = Some(api::quote_deal_request::Deal::Exchange(exchange));
    let request = api::QuoteDealRequest {
        event_id: change.event_id,
        deal,
        ..Default::default()
    };
    Ok(change.cx.call(request).await?)
}

/// Handles the last step: a GET shows the quote, and a POST makes the exchange.
pub async fn confirm(cx: Context) -> Reply {
    let mut change = OrderChange::open(&cx).await?;
    if let Some(sign_in) = change.order.require_owner(&cx) {
        return Ok(sign_in);
    }
    let (order_id, proposal): ([u8; 16], Proposal) = cx.unseal("exchange", cx.param("proposal"))?;
    if order_id != change.order.link.order_id {
        return Err(Error::BadLink);
    }
    let (title, resumption) = (cx.t("after.exchange.check"), deal::resume_card(&cx).await);
    if let Some(resumption) = resumption {
        return change.show(title, resumption).await;
    }
    if cx.is_post() {
        let result = submit(&change, &proposal).await;
        if let Some(response) = change.ok_or_show_error(result)? {
            return Ok(response);
        }
    }
    let result = confirmation(&change, &proposal).await;
    let form = change.ok_or_show_error(result)?.unwrap_or_default();
    let body = html! {
        (form)
        @if proposal.places.iter().all(|place| change.order.actions(*place).can_exchange) {
            a.button.wide href=(choice_url(&change, &proposal.places)) { (cx.t("checkout.choose_others")) }
        }
    };
    change.show(title, body).await
}

async fn confirmation(change: &OrderChange<'_>, proposal: &Proposal) -> Result<Markup, Error> {
    let (cx, sale, event) = (change.cx, &change.sale, &change.sale.event);
    let quote = quote(change, proposal).await?;
    let plan = plan(cx, change.event_id).await?;
    let name = |&(section, seat): &(u32, u32)| {
        let name = plan.seat_name(cx, event, api::SeatRef { section, seat });
        let leg = plan.map.sections.get(section as usize);
        let (Some((from, to)), Some(leg)) = (&proposal.trip, leg) else {
            return name;
        };
        // On a trip, a section is one coach on one leg. Show the coach and the whole trip instead.
        let coach_name = cx.name(event, coach(&leg.name, from));
        let name = name.replace(&cx.section(event, &leg.name), coach_name);
        format!("{} → {} · {name}", cx.name(event, from), cx.name(event, to))
    };
    // The old tickets' value splits into credit towards the new ones, a refund, and a part that the seller keeps. The
    // rows add up to the total, whichever way the money goes.
    let new_price = quote.due + quote.credit;
    let old_value = quote.credit + quote.refund + quote.kept;
    let new_name = cx.t("after.exchange.new");
    let old_name = cx.t("after.exchange.credit");
    let kept_name = cx.t("after.exchange.kept");
    let (rows, total) = if quote.refund > 0 {
        let rows = [
            (old_name, old_value),
            (new_name, -new_price),
            (kept_name, -quote.kept),
        ];
        (rows, (cx.t("after.refund"), quote.refund))
    } else {
        let rows = [
            (new_name, new_price),
            (old_name, -old_value),
            (kept_name, quote.kept),
        ];
        (rows, (cx.t("after.exchange.due"), quote.due))
    };
    let form = html! {
        h2 { (new_name) }
        ul.list { @for seat in proposal.seats.iter().take(proposal.places.len()) { li { (ui::icon("ticket")) b.grow { (name(seat)) } } } }
        p.small.muted {
            (cx.t("after.exchange.final")) " "
            @if quote.due > 0 { (cx.t("after.exchange.not_reserved")) } @else if quote.refund > 0 { (cx.t("after.refund_hint")) }
        }
        (deal::fields(cx, sale, quote.due, quote.refund))
        (totals(cx, sale, &rows, total))
        button.button.primary.wide id="confirm" {
            @if quote.due > 0 {
                (ui::icon("lock")) (cx.tf("checkout.pay", &[("total", &change.money(quote.due))]))
            } @else if quote.refund > 0 {
                (cx.tf("after.exchange.for_refund", &[("amount", &change.money(quote.refund))]))
            } @else {
                (cx.t("orders.exchange"))
            }
        }
    };
    Ok(html! {
        section.card { h2 { (cx.t("after.exchange.old")) } (change.list(&proposal.places)) }
        section.card { (cx.form(cx.path(), form)) }
    })
}

async fn submit(change: &OrderChange<'_>, proposal: &Proposal) -> Reply {
    let (cx, order) = (change.cx, &change.order);
    let unreserved = to_api_exchange(change, proposal)?;
    let mailbox = sign_in::mailbox_key(&order.contact.mail);
    cx.check_rate_limit(&EXCHANGES, mailbox.as_bytes(), 1)?;
    let link = order
        .link
        .related(change.event_id, &cx.idempotency_key("exchange"));
    let reserved = reservation::reserve(change, proposal, link, quoted_amount(cx, "due")?).await?;
    let purchase = Purchase {
        link,
        old: Some(order.link),
        is_reserved: reserved.is_some(),
    };
    let deal = api::make_deal_request::Deal::Exchange(reserved.unwrap_or(unreserved));
    let result = purchase
        .submit(cx, &change.sale, deal, order.contact.clone(), Vec::new())
        .await;
    // Release the seats only after a definite failure. If the engine was unavailable, the payment may have started.
    if purchase.is_reserved && result.as_ref().is_err_and(|error| !error.is_unavailable()) {
        reservation::release(cx, link).await;
    }
    result
}
