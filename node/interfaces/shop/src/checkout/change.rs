//! Applies the checkout form to the hold: ticket types, removed tickets, codes, delivery and more time.

use std::collections::BTreeMap;

use futures::future::join_all;

use super::basket::{Basket, Ticket};
use super::state::{HeldBasket, voucher_quote};
use super::{answers, limits, referral};
use crate::prelude::*;
use crate::voucher;

const CODES_MAX: usize = 5;

pub async fn apply(cx: &Context, basket: &mut Basket, held: HeldBasket) -> Result<HeldBasket, Error> {
    // The holds of a season cannot change together.
    if basket.id.is_season() {
        return Ok(held);
    }
    let mut has_changed = apply_to_part(cx, basket, &held).await?;
    for (part, held) in basket.others.iter_mut().zip(&held.others) {
        has_changed |= apply_to_part(cx, part, held).await?;
    }
    if !has_changed {
        return Ok(held);
    }
    let held = HeldBasket::read(cx, basket).await?;
    held.update(basket);
    Ok(held)
}

/// Applies one part's changes with one call. Returns whether there were any.
async fn apply_to_part(cx: &Context, basket: &mut Basket, held: &HeldBasket) -> Result<bool, Error> {
    let mut wanted = edited(cx, basket, held.price.decimals)?;
    if strands_companion(held, &wanted.tickets) {
        return Err(cx.invalid("checkout.companion_first"));
    }
    let (code, was_by_post) = (cx.value(&basket.field("code")), held.hold.by_post);
    let by_post = cx.value(&basket.field("delivery")) == "post" && limits::can_post(held);
    // Resolves to whether anything changed. `limit_code_attempts` below runs it under the rate limit for wrong codes.
    let apply_changes = async {
        let is_referral = !code.is_empty() && referral::enter(cx, basket, code).await;
        if !code.is_empty() {
            enter_code(cx, &mut wanted, held, code).await?;
        }
        if by_post == was_by_post && release_seat(cx, basket, &wanted).await? {
            return Ok(true);
        }
        let Some(change) = request(cx, basket, &wanted, held, by_post) else {
            return Ok(wanted.paying_codes() != basket.paying_codes());
        };
        crate::members::attach(cx, &held.sale, basket.id.hold_id()).await?;
        match cx.call(change).await {
            Ok(_) => Ok(true),
            // A referral code may be a promo code too. This one is not, so make the other changes without it.
            Err(refusal) if is_referral && refusal.is("UNKNOWN_CODE") => {
                wanted = edited(cx, basket, held.price.decimals)?;
                if let Some(mut change) = request(cx, basket, &wanted, held, by_post) {
                    change.idempotency_key = cx.idempotency_key("change without code");
                    cx.call(change).await?;
                }
                Ok(true)
            }
            Err(refusal) if refusal.is("PRICE_ABOVE_MAXIMUM") => Err(cx.invalid("checkout.code_costs_more")),
            Err(refusal) => Err(refusal.into()),
        }
    };
    let has_changed = limits::limit_code_attempts(cx, usize::from(!code.is_empty()), apply_changes).await?;
    *basket = wanted;
    Ok(has_changed)
}

/// Returns the request that turns a part into the `wanted` one, or `None` if its hold stays as it is.
fn request(
    cx: &Context,
    basket: &Basket,
    wanted: &Basket,
    held: &HeldBasket,
    by_post: bool,
) -> Option<api::ChangeHoldRequest> {
    let was_by_post = held.hold.by_post;
    let mut change = wanted.change_request(cx, by_post);
    if wanted.tickets == basket.tickets && wanted.codes == basket.codes {
        if by_post == was_by_post {
            return None;
        }
        // Only the delivery changes. Leave the tickets out of the request, so that they keep their prices.
        (change.lines, change.codes, change.trip) = (Vec::new(), Vec::new(), None);
    } else if wanted.tickets == basket.tickets && by_post == was_by_post && !cx.has(&basket.field("remove_code")) {
        // The only change is a new code, which must not raise the price.
        change.total_max = Some(held.price.total);
    }
    Some(change)
}

/// Returns whether the basket would give up its last wheelchair place, but keep a companion seat.
fn strands_companion(held: &HeldBasket, wanted: &[Ticket]) -> bool {
    let mut before = held.hold.tickets.iter().filter_map(|it| held.seat(it.section, it.seat));
    let seat_of = |ticket: &Ticket| held.seat(ticket.section, ticket.seat);
    let after = || wanted.iter().filter_map(seat_of);
    before.any(|seat| seat.accessible) && !after().any(|seat| seat.accessible) && after().any(|seat| seat.companion)
}

/// Removes a seat if that is the only change, and returns whether it did. Unlike `ChangeHold`, this also works while
/// sales are paused.
async fn release_seat(cx: &Context, basket: &Basket, wanted: &Basket) -> Result<bool, Error> {
    let mut remaining = basket.tickets.clone();
    let position = cx.number(&basket.field("remove")).map(|at| at as usize);
    let removed = position.filter(|at| *at < remaining.len()).map(|at| remaining.remove(at));
    let Some(Ticket { section, seat: Some(first), .. }) =
        removed.filter(|_| remaining == wanted.tickets && basket.codes == wanted.codes)
    else {
        return Ok(false);
    };
    let request = api::ReleaseSeatsRequest {
        event_id: basket.id.event_id,
        idempotency_key: cx.idempotency_key("remove"),
        hold_id: basket.id.hold_id(),
        seats: vec![api::SeatRun { section, first, count: 1 }],
        ..Default::default()
    };
    match cx.call(request).await {
        Err(refusal) if refusal.is_unavailable() => Err(refusal.into()),
        released => Ok(released.is_ok()),
    }
}

/// Returns a copy of the basket with the posted types, amounts and removals. The last ticket cannot be removed.
fn edited(cx: &Context, basket: &Basket, decimals: u32) -> Result<Basket, Refusal> {
    let mut basket = basket.clone();
    for (at, ticket) in basket.tickets.iter_mut().enumerate() {
        let [field, amount] = ["type", "amount"].map(|name| format!("{}{name}{at}", basket.prefix));
        if cx.has(&field) && cx.value(&field) != ticket.ticket_type {
            (ticket.ticket_type, ticket.amount) = (cx.value(&field).into(), None);
        } else if ticket.amount.is_some() && cx.has(&amount) {
            ticket.amount = Some(cx.amount(&amount, decimals).ok_or_else(|| Refusal::new("AMOUNT_NOT_ALLOWED"))?);
        }
    }
    let removed = cx.number(&basket.field("remove")).map(|at| at as usize);
    if let Some(at) = removed.filter(|at| *at < basket.tickets.len() && basket.tickets.len() > 1) {
        answers::remove_ticket(&mut basket, at);
        basket.tickets.remove(at);
        if at < basket.details.holders.len() {
            basket.details.holders.remove(at);
        }
        if at < basket.details.recipients.len() {
            basket.details.recipients.remove(at);
        }
    }
    let removed = cx.value(&basket.field("remove_code"));
    basket.codes.retain(|code| code != removed);
    if cx.has(&basket.field("remove_voucher")) {
        let (removed, codes) = (cx.value(&basket.field("remove_voucher")), basket.paying_codes());
        basket.set_paying_codes(codes.into_iter().filter(|code| code.trim() != removed));
    }
    Ok(basket)
}

/// One field takes promo codes, vouchers and gift cards, because buyers do not tell them apart.
async fn enter_code(cx: &Context, basket: &mut Basket, held: &HeldBasket, code: &str) -> Result<(), Error> {
    if let Some(quote) = voucher_quote(cx, basket, code).await? {
        add_paying_code(cx, basket, held, code, &quote)?;
    } else if basket.codes.len() >= CODES_MAX {
        return Err(Error::Invalid(cx.tf("checkout.too_many_codes", &[("n", &CODES_MAX)])));
    } else if !basket.codes.contains(&code.to_uppercase()) {
        basket.codes.push(code.into());
    }
    Ok(())
}

/// Adds a voucher or a gift card to those that pay, and drops the codes that no longer can.
pub(super) fn add_paying_code(
    cx: &Context,
    basket: &mut Basket,
    held: &HeldBasket,
    code: &str,
    quote: &api::QuoteDealResponse,
) -> Result<(), Error> {
    let mut codes = basket.paying_codes();
    codes.retain(|code| held.has_own_voucher() || held.gift_cards.iter().any(|it| it.code == *code));
    let is_known = |card: &api::GiftCard| held.gift_cards.iter().any(|it| it.card.number == card.number);
    match &quote.gift_card {
        Some(card) if quote.voucher_balance == 0 => return Err(cx.invalid(voucher::obstacle(card))),
        Some(card) if is_known(card) => return Ok(()),
        None if codes.iter().any(|it| it.eq_ignore_ascii_case(code)) => return Ok(()),
        card if !codes.is_empty() && (card.is_none() || held.has_own_voucher()) => {
            return Err(cx.invalid("gift_card.voucher_alone"));
        }
        _ if held.gift_cards.len() >= voucher::CARDS_MAX => {
            return Err(Error::Invalid(cx.tf("gift_card.too_many", &[("max", &voucher::CARDS_MAX)])));
        }
        _ => codes.push(code.into()),
    }
    basket.set_paying_codes(codes);
    Ok(())
}

/// Extends every part. Fails if the one that expires first cannot be extended.
pub async fn extend(cx: &Context, basket: &Basket, held: &HeldBasket) -> Result<(), Refusal> {
    for (part, held_part) in basket.parts().zip(held.parts()) {
        let result = extend_part(cx, part, held_part).await;
        if std::ptr::eq(held_part, held.soonest()) {
            result?;
        }
    }
    Ok(())
}

async fn extend_part(cx: &Context, basket: &Basket, held: &HeldBasket) -> Result<(), Refusal> {
    if held.extension_ms() == 0 {
        return Err(Refusal::new("EXTENSION_TOO_LONG"));
    }
    let ttl_s = ((held.remaining_ms() + held.extension_ms()) / 1000) as u32;
    let extend = |event_id| {
        cx.call(api::ExtendHoldRequest {
            event_id,
            idempotency_key: cx.idempotency_key("extend"),
            hold_id: basket.id.hold_id(),
            ttl_s,
            ..Default::default()
        })
    };
    let calls: Vec<_> = basket.id.event_ids().into_iter().map(extend).collect();
    let results = join_all(calls).await;
    results.into_iter().try_for_each(|result| result.map(drop))
}

/// Returns the picker that adds tickets to one part of the `whole` basket.
pub(crate) fn picker_url(cx: &Context, whole: &Basket, basket: &Basket, held: &HeldBasket) -> String {
    let mut query = vec![("basket", whole.token(cx)), ("quantity", "1".into())];
    let seated = held.hold.tickets.iter().find(|it| it.seat.is_some());
    query.extend(seated.map(|ticket| ("category", ticket.category.to_string())));
    if let Some((from, to)) = basket.trip.clone() {
        query.extend([("from", from), ("to", to)]);
    }
    let query = encode_query(query);
    cx.url(format!("/e/{}/tickets?{query}", basket.id.event_id))
}

/// Returns the picker for a new basket, with the party, the trip and the invitation of this one.
pub(crate) fn new_choice_url(cx: &Context, basket: &Basket) -> String {
    let mut query = BTreeMap::new();
    if let Some((from, to)) = basket.trip.clone() {
        query.extend([("from".to_owned(), from), ("to".to_owned(), to)]);
    }
    if !basket.group.is_empty() {
        query.insert("group".into(), basket.group.clone());
    }
    let picker = if basket.id.is_season() {
        for ticket in &basket.tickets {
            let same_type = basket.tickets.iter().filter(|it| it.ticket_type == ticket.ticket_type);
            let quantity = same_type.count().to_string();
            query.insert(format!("n.{}", ticket.ticket_type), quantity);
        }
        "season"
    } else {
        "tickets"
    };
    let query = encode_query(query);
    cx.url(format!("/e/{}/{picker}?{query}", basket.id.event_id).trim_end_matches('?'))
}
