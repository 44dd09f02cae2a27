//! `/w/TOKEN`: a party's place on the waiting list, and the tickets that are reserved for it. Only the party's emails
//! have the link, and it needs no cookie. Only a POST changes anything, because mail scanners open links.

use super::{explain, join, party_max};
use crate::browse::Status;
use crate::offer::{self, Sale};
use crate::prelude::*;
use crate::{checkout, timetable};

/// `email_link` also seals these tokens.
const PURPOSE: &str = "waiting list";

pub fn path(cx: &Context, event_id: u64, hold_id: &[u8]) -> String {
    let hold: [u8; 16] = hold_id.try_into().unwrap_or_default();
    format!("/w/{}", cx.seal(PURPOSE, &(event_id, hold)))
}

pub async fn page(cx: Context) -> Reply {
    let (event_id, hold): (u64, [u8; 16]) = cx.unseal(PURPOSE, cx.param("token"))?;
    let (sale, hold_id) = (offer::load(&cx, event_id).await?, Bytes::copy_from_slice(&hold));
    sale.admit(&cx);
    let request = api::GetWaitlistPlaceRequest { event_id, hold_id: hold_id.clone() };
    let place = match cx.call(request).await {
        Err(refusal) if refusal.is("UNKNOWN_VISITOR") => None,
        place => Some(place?),
    };
    let mut error = None;
    if let Some(place) = place.as_ref().filter(|_| cx.is_post()) {
        match submit(&cx, &sale, hold_id, place).await {
            Ok(url) => return Ok(Response::redirect(&url)),
            Err(failure) => error = Some(cx.form_error_message(failure)?),
        }
    }
    let mut event = api::Event::clone(&sale.event);
    let resale = crate::resale_turn::card(&cx, &sale, hold).await;
    let (title, body) = match place {
        Some(place) if place.reserved_until_ms > 0 && !event.cancelled => {
            let request = api::GetHoldRequest { event_id, hold_id: place.hold_id, name_seats: true };
            let hold = cx.call(request).await?;
            event = timetable::at_held_time(&sale, &hold);
            (cx.t("waitlist.reserved"), reserved(&cx, &sale, &hold))
        }
        Some(place) if !Status::from_event(&event).is_over() => {
            (cx.t("queue.sold_out.title"), waiting(&cx, &sale, &place))
        }
        _ => {
            let body = html! { p { (cx.t("waitlist.ended_hint")) } a.button href=(cx.url("/orders")) { (cx.t("orders.find")) } };
            (cx.t("waitlist.ended"), body)
        }
    };
    let body = html! {
        (ui::event_header(&cx, &event))
        (ui::error_notice(error.as_deref()))
        (resale)
        section.card { h1 { (title) } (body) }
        (ui::back_link(&cx.event_url(event_id), cx.t("queue.back")))
    };
    let page = Page::new(&cx, format!("{title} · {}", cx.title(&event))).event(event_id).narrow();
    page.rejected_if(error.is_some()).show(body).await
}

async fn submit(
    cx: &Context,
    sale: &Sale,
    hold_id: Bytes,
    place: &api::GetWaitlistPlaceResponse,
) -> Result<String, Error> {
    let (event_id, is_reserved) = (sale.event.event_id, place.reserved_until_ms > 0);
    let party_size = match cx.value("step") {
        "buy" if is_reserved => {
            return checkout::adopt(cx, event_id, hold_id, &place.hold_id).await;
        }
        "change" if !is_reserved => join::read_party_size(cx, party_max(sale))?,
        "leave" => 0,
        _ => return Ok(cx.path().to_owned()),
    };
    let request = api::ChangeWaitlistPlaceRequest {
        event_id,
        hold_id,
        party_size,
        leave: party_size == 0,
        new_hold_id: Bytes::new(),
    };
    cx.call(request).await.map_err(|it| explain(cx, it))?;
    Ok(format!("{}?done=1", cx.path()))
}

fn waiting(cx: &Context, sale: &Sale, place: &api::GetWaitlistPlaceResponse) -> Markup {
    html! {
        @if cx.has("done") { (ui::notice(Tone::Info, cx.t("waitlist.changed"))) }
        p.muted { (cx.tf("waitlist.position", &[("n", &(place.parties_ahead + 1))])) }
        (cx.form(cx.path(), html! {
            div.row.between { b { (cx.t("queue.party")) } (ui::stepper(cx, "party", cx.t("queue.party"), place.party_size, 1..=party_max(sale))) }
            button.button.wide id="change" name="step" value="change" { (cx.t("waitlist.change")) }
            button.button.wide id="leave" name="step" value="leave" formnovalidate { (cx.t("waitlist.leave")) }
        }))
    }
}

fn reserved(cx: &Context, sale: &Sale, hold: &api::GetHoldResponse) -> Markup {
    let seats = hold.tickets.iter().map(|ticket| sale.seat_name(cx, ticket));
    let total = sale.money(cx, hold.price.as_ref().map_or(0, |price| price.total));
    html! {
        p { (cx.tf_time("waitlist.until", hold.deadline_ms, &sale.event.time_zone)) }
        ul.list { @for seat in seats { li { (ui::icon("ticket")) span.grow { (seat) } } } }
        (cx.form(cx.path(), html! {
            button.button.primary.wide id="buy" name="step" value="buy" { (cx.tf("waitlist.buy", &[("amount", &total)])) }
            button.button.wide id="leave" name="step" value="leave" { (cx.t("waitlist.decline")) }
        }))
    }
}
