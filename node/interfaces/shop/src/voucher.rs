//! Pays for a basket with a voucher or with gift cards, and for the rest at a provider.

use crate::prelude::*;

/// The most gift cards that the engine takes for one order.
pub(crate) const CARDS_MAX: usize = 5;

/// Returns what a voucher contributes to a hold, and what is left to pay.
pub async fn quote(cx: &Context, event_id: u64, hold_id: &[u8], code: &str) -> Result<api::QuoteDealResponse, Error> {
    let deal = Some(api::quote_deal_request::Deal::Voucher(code.into()));
    let request = api::QuoteDealRequest { event_id, hold_id: Bytes::copy_from_slice(hold_id), deal };
    Ok(cx.call(request).await?)
}

/// Returns what a card with this much `available` pays of an amount that is `due`.
pub(crate) fn share(card: &api::GiftCard, available: i64, due: i64) -> i64 {
    let available = available.max(0);
    if available < due { available - available % card.step.max(1) } else { due }
}

/// Returns whether a code that was refused as a promo code is a voucher or a gift card. It fails with the reason if it
/// is a card that cannot pay.
pub(crate) async fn explains(cx: &Context, error: &Error, event_id: u64, code: &str) -> Result<bool, Error> {
    let is_wrong_code = |it: &Refusal| it.is("UNKNOWN_CODE") || it.fields.iter().any(|field| field == "codes");
    if code.is_empty() || !matches!(error, Error::Refused(refusal) if is_wrong_code(refusal)) {
        return Ok(false);
    }
    match Box::pin(quote(cx, event_id, &[], code)).await {
        Ok(api::QuoteDealResponse { gift_card: Some(card), voucher_balance: 0, .. }) => {
            Err(cx.invalid(obstacle(&card)))
        }
        found => Ok(found.is_ok()),
    }
}

/// Returns the key of the text that says why a gift card cannot pay.
pub(crate) fn obstacle(card: &api::GiftCard) -> &'static str {
    if card.is_blocked {
        "gift_card.blocked"
    } else if card.balance == 0 {
        "gift_card.empty"
    } else if card.reserved >= card.balance {
        "gift_card.in_use"
    } else {
        "gift_card.not_here"
    }
}

/// Starts a payment of at most `due`. Returns `None` if the voucher has paid for the whole order.
pub async fn pay(
    cx: &Context,
    order: api::StartPaymentRequest,
    code: &str,
    further_cards: &[String],
    due: i64,
) -> Result<Option<api::Payment>, Error> {
    let request = api::MakeDealRequest {
        order: Some(order),
        deal: Some(api::make_deal_request::Deal::Voucher(code.into())),
        further_gift_cards: further_cards.to_vec(),
        total_max: Some(due),
        ..Default::default()
    };
    Ok(cx.call(request).await?.payment)
}
