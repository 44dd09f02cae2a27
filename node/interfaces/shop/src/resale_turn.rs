//! The resale offers that are reserved for somebody on the waiting list or in the queue, because it is their *turn*.
//!
//! Their waiting page lists these offers. Each link carries the sealed buyer key, which alone can buy the offer.

use crate::offer::Sale;
use crate::order_link::seat_name;
use crate::plan::{Plan, plan};
use crate::prelude::*;

const PURPOSE: &str = "resale turn";
/// The name of the token in a link and in a form.
pub(crate) const FIELD: &str = "turn";

/// Renders the offers that are reserved for a buyer. The page is still of use without them, so errors are ignored.
pub(crate) async fn card(cx: &Context, sale: &Sale, buyer: [u8; 16]) -> Markup {
    let event_id = sale.event.event_id;
    if !crate::browse::has_resale(cx, &sale.event).await {
        return Markup::default();
    }
    let offers = offers(cx, event_id, buyer).await.unwrap_or_default();
    let Some(until_ms) = offers.iter().map(|offer| offer.reserved_until_ms).min() else {
        return Markup::default();
    };
    let Ok(plan) = plan(cx, event_id).await else {
        return Markup::default();
    };
    let token = cx.seal(PURPOSE, &(event_id, buyer));
    html! {
        section.card id="resale-turn" {
            h2 { (cx.t("after.offers.title")) }
            p { (cx.tf_time("after.offers.yours", until_ms, &sale.event.time_zone)) }
            ul.list { @for offer in &offers { li {
                (label(cx, sale, &plan, offer))
                a.button.primary href=(cx.url(format!("/e/{event_id}/resale/{}?{FIELD}={token}", offer.ticket))) {
                    (cx.t("after.offers.buy")) " " (sale.money(cx, offer.total))
                }
            } } }
        }
    }
}

pub(crate) fn buyer(cx: &Context, event_id: u64) -> Option<[u8; 16]> {
    let (event, buyer): (u64, [u8; 16]) = cx.unseal(PURPOSE, cx.value(FIELD)).ok()?;
    (event == event_id).then_some(buyer)
}

pub(crate) async fn offers(cx: &Context, event_id: u64, buyer: [u8; 16]) -> Result<Vec<api::Offer>, Refusal> {
    let request = api::ListOffersRequest { event_id, from: String::new(), buyer: Bytes::copy_from_slice(&buyer) };
    Ok(cx.call(request).await?.offers)
}

pub(crate) fn label(cx: &Context, sale: &Sale, plan: &Plan, offer: &api::Offer) -> Markup {
    let (run, event) = (offer.seat.unwrap_or_default(), &sale.event);
    let trip = offer.trip.clone().map(|it| (it.from_stop, it.to_stop));
    let seat = api::SeatRef { section: run.section, seat: run.first };
    html! {
        span.grow {
            b { (seat_name(cx, event, plan, trip.as_ref(), seat)) } br;
            span.small.muted {
                (sale.type_name(cx, &offer.ticket_type))
                @if let Some((_, seat)) = plan.seat(seat) {
                    @if seat.accessible { " · " (cx.t("seats.wheelchair")) }
                    @if seat.companion { " · " (cx.t("seats.companion")) }
                    @if seat.restricted_view { " · " (cx.t("seats.restricted_view")) }
                }
                @if offer.is_taken {
                    " · " @if offer.reserved_until_ms > 0 { (cx.t("after.offers.reserved")) } @else { (cx.t("after.offers.taken")) }
                }
            }
        }
    }
}
