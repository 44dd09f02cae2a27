//! Holds the new places of an exchange while the buyer pays.
//!
//! A hold is subject to the waiting room, the buyer limit and the conditions of ticket types. If it is refused, or
//! would change the price, the exchange lists its seats explicitly and goes ahead without a hold.

use api::hold_line::Line;

use super::OrderChange;
use super::new_places::Proposal;
use crate::checkout;
use crate::order_link::OrderLink;
use crate::plan::plan;
use crate::prelude::*;

/// Holds the proposed seats for `new_order`, and returns an exchange that uses the hold. Returns `None` if no hold is
/// needed, or if none is possible at the price `due`.
pub async fn reserve(
    change: &OrderChange<'_>,
    proposal: &Proposal,
    new_order: OrderLink,
    due: i64,
) -> Result<Option<api::Exchange>, Error> {
    let (cx, event_id) = (change.cx, change.event_id);
    if due <= 0 || change.sale.event.waiting_room.is_some() {
        return Ok(None);
    }
    let hold = async { checkout::hold(cx, request(change, proposal, new_order).await?).await };
    match hold.await {
        Ok(_) => {}
        Err(error) if error.is_unavailable() => return Err(error),
        Err(_) => return Ok(None),
    }
    let exchange =
        api::Exchange { order_id: change.order.link.id(), places: proposal.places.clone(), seats: Vec::new() };
    let quote = api::QuoteDealRequest {
        event_id,
        hold_id: hold_id(cx, new_order),
        deal: Some(api::quote_deal_request::Deal::Exchange(exchange.clone())),
    };
    match cx.call(quote).await {
        Ok(quote) if quote.due == due => Ok(Some(exchange)),
        Err(refusal) if refusal.is_unavailable() => Err(refusal.into()),
        _ => {
            release(cx, new_order).await;
            Ok(None)
        }
    }
}

pub async fn request(
    change: &OrderChange<'_>,
    proposal: &Proposal,
    new_order: OrderLink,
) -> Result<api::PlaceHoldRequest, Error> {
    let (cx, event_id) = (change.cx, new_order.event_id);
    let plan = plan(cx, event_id).await?;
    let line = |(place, &(section, seat)): (&u32, &(u32, u32))| {
        let seat = api::SeatRef { section, seat };
        let ticket_type = change.order.ticket(*place)?.ticket_type.clone();
        Some(api::HoldLine {
            line: Some(match plan.seat(seat) {
                Some(_) => Line::Seats(api::ChosenSeats { seats: vec![seat], ..Default::default() }),
                None => Line::GeneralAdmission(api::GeneralAdmission { section, quantity: 1 }),
            }),
            tickets: vec![api::TicketCount { ticket_type, count: 1, amount: None }],
        })
    };
    let pairs = proposal.places.iter().zip(&proposal.seats);
    let Some(lines) = pairs.map(line).collect() else {
        return Err(Refusal::new("UNKNOWN_TICKET").into());
    };
    let trip = proposal.trip.clone();
    Ok(api::PlaceHoldRequest {
        event_id,
        idempotency_key: hold_id(cx, new_order),
        buyer: change.order.order.buyer.clone(),
        lines,
        trip: trip.map(|(from_stop, to_stop)| api::Trip { from_stop, to_stop }),
        ..Default::default()
    })
}

pub fn hold_id(cx: &Context, new_order: OrderLink) -> Bytes {
    cx.derive_key(&new_order.order_id, "reservation")
}

pub async fn read(cx: &Context, new_order: OrderLink) -> Result<api::GetHoldResponse, Refusal> {
    let request =
        api::GetHoldRequest { event_id: new_order.event_id, hold_id: hold_id(cx, new_order), name_seats: false };
    cx.call(request).await
}

/// Releases the places, so that the buyer can choose them again. If that fails, the hold expires.
pub async fn release(cx: &Context, new_order: OrderLink) {
    let request = api::ReleaseHoldRequest {
        event_id: new_order.event_id,
        idempotency_key: cx.derive_key(&new_order.order_id, "release"),
        hold_id: hold_id(cx, new_order),
        ..Default::default()
    };
    let _refusal = cx.call(request).await;
}
