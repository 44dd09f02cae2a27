//! Finds and replaces a browser's earlier choice for an event.

use super::basket::{Basket, BasketId};
use super::cookie;
use super::limits::UnpaidHolds;
use super::overview::is_ordered;
use super::state::is_hold_gone;
use crate::offer;
use crate::prelude::*;

/// Stores the ID of the browser's latest hold, and the key of the picker's form that placed or last changed it.
const CHOICE_COOKIE: &str = "choice";
/// How often a buyer can submit the same choice without reloading the picker.
pub(crate) const RESUBMISSIONS_MAX: usize = 16;

pub(crate) fn remember_choice(cx: &Context, id: &BasketId) {
    let value = [&id.hold[..], &cx.idempotency_key("hold")[..]].concat();
    cx.set_cookie(CHOICE_COOKIE, &hex::encode(value), None);
}

/// Returns the hold's ID and the form's key.
fn last_choice(cx: &Context) -> Option<(Vec<u8>, Vec<u8>)> {
    let value = hex::decode(cx.cookie(CHOICE_COOKIE)?).ok()?;
    let (hold_id, form_key) = value.split_at_checked(16)?;
    Some((hold_id.to_vec(), form_key.to_vec()))
}

/// Returns whether a hold differs from this form's choice of `tickets`. After going back, a buyer can submit a form
/// again whose choice has since been replaced.
pub(crate) fn has_other_choice(cx: &Context, id: &BasketId, hold: &api::GetHoldResponse, tickets: u32) -> bool {
    hold.tickets.len() != tickets as usize
        || last_choice(cx).is_some_and(|(hold_id, key)| hold_id == id.hold && key != cx.idempotency_key("hold"))
}

/// Returns the browser's latest hold, even if it has left the basket. In that case it may be another event's.
pub(crate) fn latest_hold(cx: &Context, event_id: u64) -> Option<BasketId> {
    from_cookie(cx, event_id).or_else(|| last_choice(cx).map(|(hold_id, _)| BasketId::new(event_id, &hold_id)))
}

pub(crate) async fn is_released(cx: &Context, id: &BasketId) -> bool {
    id.read(cx, id.event_id).await.is_err_and(|it| it.is("HOLD_RELEASED"))
}

/// Returns the key with which a form holds its choice once more. It is derived, which keeps a double click harmless.
pub fn next_key(cx: &Context, key: &[u8]) -> Bytes {
    cx.derive_key(key, "again")
}

/// Skips the idempotency keys that would only replay a released hold. A hold's key is also its ID.
pub(crate) async fn skip_released(cx: &Context, event_id: u64, mut key: Bytes) -> Bytes {
    for _ in 0..RESUBMISSIONS_MAX {
        if !is_released(cx, &BasketId::new(event_id, &key)).await {
            break;
        }
        key = next_key(cx, &key);
    }
    key
}

/// Returns what the buyer can choose now. A new choice replaces their basket, whose member tickets are then free again.
pub async fn on_sale(cx: &Context, sale: Arc<offer::Sale>) -> Result<Arc<offer::Sale>, Error> {
    let (event_id, mut replaced) = (sale.event.event_id, Bytes::new());
    if crate::members::address(cx, &sale).is_some()
        && cx.value("basket").is_empty()
        && let Some(id) = from_cookie(cx, event_id)
        && id.read(cx, event_id).await.is_ok_and(|it| !is_ordered(&it))
    {
        replaced = id.hold_id();
    }
    Box::pin(crate::members::on_sale(cx, sale, replaced)).await
}

/// Returns the seats of the browser's basket, which a new choice would replace.
pub(crate) async fn held_seats(cx: &Context, event_id: u64) -> Vec<api::SeatRun> {
    let Some(id) = from_cookie(cx, event_id) else {
        return Vec::new();
    };
    match id.read(cx, event_id).await {
        Ok(hold) if !is_ordered(&hold) => hold.seats,
        _ => Vec::new(),
    }
}

/// Finds the browser's basket for the event. The cookie works on every instance, and `unpaid` covers requests that were
/// sent before the browser received the cookie.
pub(crate) async fn earlier_basket(
    cx: &Context,
    unpaid: &UnpaidHolds,
    new: &Basket,
) -> Result<Option<(BasketId, api::GetHoldResponse)>, Error> {
    let mut candidates = Vec::from_iter(from_cookie(cx, new.id.event_id));
    candidates.extend(unpaid.latest_of(new.browser));
    candidates.dedup();
    for id in candidates {
        match id.read(cx, id.event_id).await {
            // A buyer can order more while the money for the first order is on its way.
            Ok(hold) if is_ordered(&hold) && id != new.id => {}
            Ok(hold) => return Ok(Some((id, hold))),
            Err(refusal) if is_hold_gone(&refusal) => {}
            Err(refusal) => return Err(refusal.into()),
        }
    }
    Ok(None)
}

pub(crate) fn from_cookie(cx: &Context, event_id: u64) -> Option<BasketId> {
    let mut ids = cookie::read(cx).into_iter().map(|part| part.id);
    ids.rfind(|id| id.event_id == event_id)
}

/// Returns whether a hold's payment has started. During a basket's payment, only its first hold says so.
pub(crate) async fn is_being_paid(cx: &Context, id: &BasketId, hold: &api::GetHoldResponse) -> bool {
    for other in cookie::without(cx, |other| other == id) {
        let started = other.id.read(cx, other.id.event_id).await.ok().and_then(|it| it.basket);
        if started.is_some_and(|it| BasketId::all_of(&it).contains(id)) {
            return true;
        }
    }
    hold.open_payment.is_some() || hold.basket.is_some()
}

/// Changes a hold, and returns its seats. A key that was used before has no effect, so the return to an earlier choice
/// needs a new one.
pub(crate) async fn replace_choice(
    cx: &Context,
    id: &BasketId,
    before: &api::GetHoldResponse,
    mut change: api::ChangeHoldRequest,
    has_other_choice: bool,
) -> Result<Vec<api::SeatRun>, Refusal> {
    if let Err(refusal) = cx.call(change.clone()).await
        && !refusal.is("KEY_REUSED")
    {
        return Err(refusal);
    }
    let after = id.read(cx, id.event_id).await?;
    if has_other_choice && after.seats == before.seats && after.price == before.price {
        change.idempotency_key = cx.new_key();
        return Ok(cx.call(change).await?.seats);
    }
    Ok(after.seats)
}
