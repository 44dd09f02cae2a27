//! Pays for a basket with a voucher, and for the rest at a provider.

use crate::prelude::*;

/// Returns what a voucher contributes to a hold, and what is left to pay.
pub async fn quote(cx: &Context, event_id: u64, hold_id: &[u8], code: &str) -> Result<api::QuoteDealResponse, Error> {
    let deal = Some(api::quote_deal_request::Deal::Voucher(code.into()));
    let request = api::QuoteDealRequest { event_id, hold_id: Bytes::copy_from_slice(hold_id), deal };
    Ok(cx.call(request).await?)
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
    due: i64,
) -> Result<Option<api::Payment>, Error> {
    let request = api::MakeDealRequest {
        order: Some(order),
        deal: Some(api::make_deal_request::Deal::Voucher(code.into())),
        total_max: Some(due),
        ..Default::default()
    };
    Ok(cx.call(request).await?.payment)
}
