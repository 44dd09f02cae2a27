//! Holds a basket's seats again after its holds have ended.

use super::basket::Basket;
use super::cookie;
use super::holding::{Placed, RENEWAL_COOKIE, Selection, create, finish};
use super::overview::is_ordered;
use super::state::is_hold_gone;
use crate::prelude::*;

/// Holds the seats of a basket's expired or released parts again. If one fails, `basket` keeps those that did not.
pub async fn renew(cx: &Context, basket: &mut Basket) -> Result<String, Error> {
    let (mut parts, mut note) = (basket.split(), "");
    for (at, part) in basket.split().into_iter().enumerate() {
        if part.tickets.is_empty() || parts.len() > 1 && (is_cancelled(cx, &part).await || is_live(cx, &part).await?) {
            continue;
        }
        match renew_part(cx, &part).await? {
            Placed::Elsewhere(path) => return Ok(path),
            Placed::Held(renewed, part_note) => (parts[at], note) = (*renewed, note.max(part_note)),
        }
        *basket = Basket::join(parts.clone()).unwrap_or_default();
        if at + 1 < parts.len() {
            cookie::write(cx, cookie::with(cx, basket));
        }
    }
    let mut live = Vec::new();
    for part in parts {
        if is_live(cx, &part).await? {
            live.push(part);
        }
    }
    Ok(finish(cx, Basket::join(live).unwrap_or_else(|| basket.clone())).await? + note)
}

pub async fn is_cancelled(cx: &Context, part: &Basket) -> bool {
    cx.event(part.id.event_id).await.is_ok_and(|it| it.cancelled)
}

/// Returns whether a part can still go to the checkout.
pub async fn is_live(cx: &Context, part: &Basket) -> Result<bool, Error> {
    match part.id.read(cx, part.id.event_id).await {
        Err(refusal) if is_hold_gone(&refusal) => Ok(false),
        hold => Ok(!is_ordered(&hold?)),
    }
}

fn renewal_code(cx: &Context, basket: &Basket) -> Option<Vec<u8>> {
    hex::decode(cx.cookie(RENEWAL_COOKIE)?.strip_prefix(&hex::encode(&basket.id.hold))?).ok()
}

async fn renew_part(cx: &Context, basket: &Basket) -> Result<Placed, Error> {
    if basket.id.is_season() {
        // A season ticket's holds do not all expire at the same moment, so release any that remain.
        basket.id.release(cx).await?;
    }
    let selection = Selection {
        event_id: basket.id.event_id,
        other_event_ids: basket.id.other_event_ids.clone(),
        renewal_code: renewal_code(cx, basket).unwrap_or_default().into(),
        lines: basket.lines(),
        codes: basket.codes.clone(),
        trip: basket.trip(),
        ..Selection::default()
    };
    match create(cx, selection, basket.clone()).await {
        // Add-ons for an earlier order are chosen again on its page.
        Err(Error::Refused(refusal)) if refusal.is("ADDITION_ALONE") => {
            let mut orders = crate::orders::recent_orders(cx).into_iter();
            let order = orders.find(|it| it.event_id == basket.id.event_id);
            let path = order.map_or("/orders".into(), |it| it.path(cx) + "/add-ons");
            Ok(Placed::Elsewhere(cx.url(path)))
        }
        placed => placed,
    }
}
