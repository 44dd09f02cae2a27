//! Exchanges tickets in three steps: the old tickets, the new places, and the quote.

use super::deal::{self, Purchase};
use super::new_places::{NewPlaces, Proposal};
use super::{Change, quoted, reservation, totals};
use crate::order_link::coach;
use crate::picker::Choice;
use crate::plan::plan;
use crate::prelude::*;
use crate::sign_in;

/// Each exchange sends emails to an address that may not be the buyer's, and may cost nothing.
const EXCHANGES: Limit = Limit::new("exchanges", 12, Duration::from_secs(3_600));

pub async fn choose(cx: Context) -> Reply {
    let mut change = Change::open(&cx).await?;
    if let Some(sign_in) = change.order.require_owner(&cx) {
        return Ok(sign_in);
    }
    let (title, places, dates) = (
        cx.t("orders.exchange"),
        change.selected(),
        other_dates(&change).await,
    );
    let mut new = None;
    if cx.has("selected") || !places.is_empty() {
        let result = NewPlaces::load(&change, &places).await;
        new = change.attempt(result)?;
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
        if let Some(token) = change.attempt(result)? {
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
    change
        .show_in(
            if has_seat_picker { page } else { page.narrow() },
            title,
            body,
        )
        .await
}

fn choice_url(change: &Change<'_>, places: &[u32]) -> String {
    let fields: Vec<_> = places
        .iter()
        .map(|place| format!("ticket={place}"))
        .collect();
    change
        .cx
        .url(change.path(&format!("/exchange?{}", fields.join("&"))))
}

/// Lists the other dates of the series. The engine exchanges only within an event.
async fn other_dates(change: &Change<'_>) -> Markup {
    let (cx, series_id) = (change.cx, change.offered.event.series_id);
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
                div.chips { @for event in others { a.chip href=(cx.url(format!("/e/{}", event.event_id))) { (cx.when(event)) } } }
            }
        }
    }
}

/// Returns the token of the posted choice, if the engine would accept it.
async fn propose(change: &Change<'_>, new: &NewPlaces) -> Result<String, Error> {
    let proposal = new.propose(change).await?;
    quote(change, &proposal).await?;
    Ok(change.cx.seal(
        "exchange",
        &(change.order.link.order_id, proposal),
        u64::MAX,
    ))
}

fn exchange(change: &Change<'_>, proposal: &Proposal) -> Result<api::Exchange, Error> {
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

async fn quote(change: &Change<'_>, proposal: &Proposal) -> Result<api::QuoteDealResponse, Error> {
    let deal = Some(api::quote_deal_request::Deal::Exchange(exchange(
        change, proposal,
    )?));
    Ok(change
        .cx
        .call(api::QuoteDealRequest {
            event_id: change.event_id,
            deal,
            ..Default::default()
        })
        .await?)
}

pub async fn confirm(cx: Context) -> Reply {
    let mut change = Change::open(&cx).await?;
    if let Some(sign_in) = change.order.require_owner(&cx) {
        return Ok(sign_in);
    }
    let (order_id, proposal): ([u8; 16], Proposal) = cx.open("exchange", cx.param("proposal"))?;
    if order_id != change.order.link.order_id {
        return Err(Error::BadLink);
    }
    let (title, resumption) = (cx.t("after.exchange.check"), deal::resumption(&cx).await);
    if let Some(resumption) = resumption {
        return change.show(title, resumption).await;
    }
    if cx.is_post() {
        let result = submit(&change, &proposal).await;
        if let Some(response) = change.attempt(result)? {
            return Ok(response);
        }
    }
    let result = confirmation(&change, &proposal).await;
    let form = change.attempt(result)?.unwrap_or_default();
    let body = html! {
        (form)
        @if proposal.places.iter().all(|place| change.order.actions(*place).can_exchange) {
            a.button.wide href=(choice_url(&change, &proposal.places)) { (cx.t("checkout.choose_others")) }
        }
    };
    change.show(title, body).await
}

async fn confirmation(change: &Change<'_>, proposal: &Proposal) -> Result<Markup, Error> {
    let (cx, offered, event) = (change.cx, &change.offered, &change.offered.event);
    let (quote, plan) = (
        quote(change, proposal).await?,
        plan(cx, change.event_id).await?,
    );
    let name = |&(section, seat): &(u32, u32)| {
        let name = plan.seat_name(cx, event, api::SeatRef { section, seat });
        match proposal
            .trip
            .as_ref()
            .zip(plan.map.sections.get(section as usize))
        {
            Some(((from, to), leg)) => {
                format!(
                    "{} → {} · {}",
                    cx.name(event, from),
                    cx.name(event, to),
                    name.replace(
                        &cx.section(event, &leg.name),
                        cx.name(event, coach(&leg.name, from))
                    )
                )
            }
            None => name,
        }
    };
    // The rows add up to the total, whichever way the money goes.
    let (new, old) = (
        quote.due + quote.credit,
        quote.credit + quote.refund + quote.kept,
    );
    let [new_name, old_name, kept_name] = [
        cx.t("after.exchange.new"),
        cx.t("after.exchange.credit"),
        cx.t("after.exchange.kept"),
    ];
    let (rows, total) = if quote.refund > 0 {
        (
            [(old_name, old), (new_name, -new), (kept_name, -quote.kept)],
            (cx.t("after.refund"), quote.refund),
        )
    } else {
        (
            [(new_name, new), (old_name, -old), (kept_name, quote.kept)],
            (cx.t("after.exchange.due"), quote.due),
        )
    };
    let form = html! {
        h2 { (new_name) }
        ul.list { @for seat in proposal.seats.iter().take(proposal.places.len()) { li { (ui::icon("ticket")) b.grow { (name(seat)) } } } }
        p.small.muted {
            (cx.t("after.exchange.final")) " "
            @if quote.due > 0 { (cx.t("after.exchange.not_reserved")) } @else if quote.refund > 0 { (cx.t("after.refund_hint")) }
        }
        (deal::fields(cx, offered, quote.due, quote.refund))
        (totals(cx, offered, &rows, total))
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

async fn submit(change: &Change<'_>, proposal: &Proposal) -> Reply {
    let (cx, order) = (change.cx, &change.order);
    let named = exchange(change, proposal)?;
    cx.limit(
        &EXCHANGES,
        sign_in::mailbox(&order.contact.mail).as_bytes(),
        1,
    )?;
    let link = order.link.related(change.event_id, &cx.key("exchange"));
    let reserved = reservation::reserve(change, proposal, link, quoted(cx, "due")?).await?;
    let purchase = Purchase {
        link,
        old: Some(order.link),
        is_reserved: reserved.is_some(),
    };
    let deal = api::make_deal_request::Deal::Exchange(reserved.unwrap_or(named));
    let result = purchase
        .make(cx, &change.offered, deal, order.contact.clone(), Vec::new())
        .await;
    if purchase.is_reserved && result.as_ref().is_err_and(|error| !error.is_unavailable()) {
        reservation::release(cx, link).await;
    }
    result
}
