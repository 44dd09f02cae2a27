//! Exchanges tickets in three steps: selecting the old tickets, choosing new seats, and confirming the quote.
//!
//! `places` are the positions of the old tickets in their order. The choice reaches the confirmation page as an
//! encrypted [`Proposal`] in the URL. The engine's API calls an exchange a *deal*. For another date, it is a
//! [`HeldChoice`].

use super::deal::{self, Deal, Purchase};
use super::new_places::{NewPlaces, Proposal};
use super::other_date::{self, HeldChoice, choice_url};
use super::{OrderChange, quoted_amount, reservation, totals};
use crate::offer::{self, Sale};
use crate::order_link::seat_name;
use crate::picker::Choice;
use crate::plan::plan;
use crate::prelude::*;
use crate::queue::Gate;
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
    let mut new = None;
    if cx.has("selected") || !places.is_empty() {
        let sale = other_date::requested(&change).await?;
        let result = NewPlaces::load(&change, &places, sale).await;
        new = change.ok_or_show_error(result)?;
    }
    let Some(new) = new else {
        let form =
            change.selection(|ticket| ticket.can_exchange, cx.t("after.exchange.which"), cx.t("after.continue")).await;
        return change.show(title, form).await;
    };
    let (event_id, is_other_date) = (new.sale.event.event_id, new.is_other_date(&change));
    let (url, has_seat_picker) = (choice_url(&change, &places, event_id), new.has_seat_picker());
    let mut pass = None;
    if is_other_date {
        match other_date::enter(&cx, event_id, &url).await? {
            Gate::Open(claimed) => pass = claimed,
            Gate::Queue(path) => return Ok(Response::redirect(&path)),
        }
    }
    if cx.is_post() {
        let choice = Choice::read(&cx);
        if has_seat_picker && choice.lines().is_empty() {
            return Ok(Response::redirect(&choice.url(&url)));
        }
        let result =
            if is_other_date { other_date::hold(&change, &new, pass).await } else { propose(&change, &new).await };
        if let Some(path) = change.ok_or_show_error(result)? {
            return cx.redirect(path);
        }
    }
    let dates = other_date::selector(&change, &places, event_id).await;
    let last_choice = other_date::last_choice(&change).await;
    let form = new.form(&change, &url).await?;
    let body = html! {
        section.card {
            h2 { (cx.t("after.exchange.old")) }
            (change.list(&places))
            p.small.muted { (cx.t("after.exchange.hint")) }
        }
        @if let Some((_, path)) = last_choice {
            div.card { p { (cx.t("after.exchange.held")) } a.button.wide href=(cx.url(path)) { (cx.t("after.exchange.quote")) } }
        }
        (dates)
        (form)
    };
    let page = Page::new(&cx, title);
    let page = if has_seat_picker { page } else { page.narrow() };
    change.show_in(page, title, body).await
}

/// Returns the path that confirms the posted choice, if the engine would accept it.
async fn propose(change: &OrderChange<'_>, new: &NewPlaces) -> Result<String, Error> {
    let proposal = new.propose(change).await?;
    quote(change, &proposal).await?;
    let value = (change.order.link.order_id, proposal);
    let token = change.cx.seal("exchange", &value);
    Ok(change.path(&format!("/exchange/{token}")))
}

fn to_api_exchange(change: &OrderChange<'_>, proposal: &Proposal) -> Result<api::Exchange, Error> {
    change.check_own(&proposal.places)?;
    let seats = proposal.seats.iter().map(|&(section, first)| api::SeatRun { section, first, count: 1 });
    Ok(api::Exchange { order_id: change.order.link.id(), places: proposal.places.clone(), seats: seats.collect() })
}

async fn quote(change: &OrderChange<'_>, proposal: &Proposal) -> Result<api::QuoteDealResponse, Error> {
    let exchange = to_api_exchange(change, proposal)?;
    let deal = Some(api::quote_deal_request::Deal::Exchange(exchange));
    let request = api::QuoteDealRequest { event_id: change.event_id, deal, ..Default::default() };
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
            a.button.wide href=(choice_url(&change, &proposal.places, change.event_id)) { (cx.t("checkout.choose_others")) }
        }
    };
    change.show(title, body).await
}

/// Works like `confirm` for another date.
pub(crate) async fn confirm_date(cx: Context) -> Reply {
    let mut change = OrderChange::open(&cx).await?;
    if let Some(sign_in) = change.order.require_owner(&cx) {
        return Ok(sign_in);
    }
    let choice = HeldChoice::read(&change, cx.param("choice"))?;
    let (title, link) = (cx.t("after.exchange.check"), choice.link(&change));
    if cx.has("again") && cx.is_post() {
        reservation::release(&cx, link).await;
        return Ok(Response::redirect(&choice_url(&change, &choice.places, link.event_id)));
    }
    let hold = match choice.hold(&change).await {
        Err(refusal) if refusal.is("HOLD_CONFIRMED") => return cx.redirect(link.path(&cx)),
        result => result,
    };
    let sale = offer::load_complete(&cx, link.event_id).await?;
    sale.admit(&cx);
    if cx.is_post() {
        let purchase = Purchase { link, old: Some(change.order.link), is_reserved: true };
        let (deal, mut contact) = (Deal::OtherDate(choice.tickets(&change)), change.order.contact.clone());
        contact.buyer_check = sign_in::buyer_check(&cx, &contact.mail);
        let result = match limit_exchanges(&change) {
            Ok(()) => purchase.submit(&cx, &sale, deal, contact, Vec::new()).await,
            Err(error) => Err(error),
        };
        let result = result.map_err(|error| match error {
            Error::Refused(refusal) if refusal.is("NAMES_DIFFER") => cx.invalid("after.exchange.other_names"),
            other => other,
        });
        if let Some(response) = change.ok_or_show_error(result)? {
            return Ok(response);
        }
    }
    let mut form = deal::resume_card(&cx).await;
    if form.is_none()
        && let Some(hold) = change.ok_or_show_error(hold)?
    {
        let result = date_confirmation(&change, &choice, &sale, hold).await;
        form = change.ok_or_show_error(result)?;
    }
    let again = html! { button.button.wide name="again" value="1" { (cx.t("checkout.choose_others")) } };
    let body = html! { (form.unwrap_or_default()) (cx.form(cx.path(), again)) };
    change.show(title, body).await
}

async fn date_confirmation(
    change: &OrderChange<'_>,
    choice: &HeldChoice,
    sale: &Sale,
    hold: api::GetHoldResponse,
) -> Result<Markup, Error> {
    let (cx, event) = (change.cx, &sale.event);
    let quote = choice.quote(change).await?;
    let plan = plan(cx, event.event_id).await?;
    let trip = hold.trip.map(|trip| (trip.from_stop, trip.to_stop));
    let prices = hold.price.unwrap_or_default().tickets;
    let tickets = html! {
        (ui::event_header(cx, event))
        ul.list {
            @for (ticket, price) in hold.tickets.iter().zip(&prices) {
                li {
                    (ui::icon("ticket"))
                    span.grow {
                        b { (seat_name(cx, event, &plan, trip.as_ref(), api::SeatRef { section: ticket.section, seat: ticket.seat.unwrap_or(0) })) } br;
                        span.small.muted { (sale.type_name(cx, &price.ticket_type)) }
                    }
                }
            }
        }
    };
    Ok(quote_form(change, sale, &choice.places, tickets, &quote))
}

async fn confirmation(change: &OrderChange<'_>, proposal: &Proposal) -> Result<Markup, Error> {
    let (cx, sale) = (change.cx, &change.sale);
    let quote = quote(change, proposal).await?;
    let plan = plan(cx, change.event_id).await?;
    let name =
        |(section, seat)| seat_name(cx, &sale.event, &plan, proposal.trip.as_ref(), api::SeatRef { section, seat });
    let tickets = html! {
        ul.list { @for seat in proposal.seats.iter().take(proposal.places.len()) { li { (ui::icon("ticket")) b.grow { (name(*seat)) } } } }
    };
    Ok(quote_form(change, sale, &proposal.places, tickets, &quote))
}

fn quote_form(
    change: &OrderChange<'_>,
    sale: &Sale,
    places: &[u32],
    tickets: Markup,
    quote: &api::QuoteDealResponse,
) -> Markup {
    let cx = change.cx;
    let risk = if sale.event.event_id == change.event_id {
        cx.t("after.exchange.not_reserved")
    } else {
        cx.t("after.exchange.refunded_on_failure")
    };
    // The old tickets' value splits into credit towards the new ones, a refund, and a part that the seller keeps. The
    // rows add up to the total, whichever way the money goes.
    let new_price = quote.due + quote.credit;
    let old_value = quote.credit + quote.refund + quote.kept;
    let new_name = cx.t("after.exchange.new");
    let old_name = cx.t("after.exchange.credit");
    let kept_name = cx.t("after.exchange.kept");
    let (rows, (label, total)) = if quote.refund > 0 {
        let rows = [(old_name, old_value), (new_name, -new_price), (kept_name, -quote.kept)];
        (rows, (cx.t("after.refund"), quote.refund))
    } else {
        let rows = [(new_name, new_price), (old_name, -old_value), (kept_name, quote.kept)];
        (rows, (cx.t("after.exchange.due"), quote.due))
    };
    let form = html! {
        h2 { (new_name) }
        (tickets)
        p.small.muted {
            (cx.t("after.exchange.final")) " "
            @if quote.due > 0 { (risk) } @else if quote.refund > 0 { (cx.t("after.refund_hint")) }
        }
        (deal::fields(cx, sale, quote.due, quote.refund))
        (totals(cx, sale, &rows, label, total))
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
    html! {
        section.card { h2 { (cx.t("after.exchange.old")) } (change.list(places)) }
        section.card { (cx.form(cx.path(), form)) }
    }
}

fn limit_exchanges(change: &OrderChange<'_>) -> Result<(), Error> {
    sign_in::limit_mailbox(change.cx, &EXCHANGES, &change.order.contact.mail).map(drop)
}

async fn submit(change: &OrderChange<'_>, proposal: &Proposal) -> Reply {
    let (cx, order) = (change.cx, &change.order);
    let unreserved = to_api_exchange(change, proposal)?;
    limit_exchanges(change)?;
    let link = order.link.related(change.event_id, &cx.idempotency_key("exchange"));
    let reserved = reservation::reserve(change, proposal, link, quoted_amount(cx, "due")?).await?;
    let purchase = Purchase { link, old: Some(order.link), is_reserved: reserved.is_some() };
    let deal = api::make_deal_request::Deal::Exchange(reserved.unwrap_or(unreserved));
    let result = purchase.submit(cx, &change.sale, deal, order.contact.clone(), Vec::new()).await;
    // Release the seats only after a definite failure. If the engine was unavailable, the payment may have started.
    if purchase.is_reserved && result.as_ref().is_err_and(|error| !error.is_unavailable()) {
        reservation::release(cx, link).await;
    }
    result
}
