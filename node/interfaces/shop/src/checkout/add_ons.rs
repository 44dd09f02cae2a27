//! Creates the basket of add-ons for the tickets of a paid order.

use super::basket::{Basket, BasketId};
use super::earlier::{self, earlier_basket, is_being_paid};
use super::holding::{count_tickets, finish};
use super::limits::UnpaidHolds;
use crate::order_link::Order;
use crate::prelude::*;
use crate::{buyer_key, offer};

/// Holds the add-ons instead of the browser's earlier choice for the event, and returns the checkout's full path.
pub(crate) async fn place_add_ons(cx: &Context, order: &Order, lines: Vec<api::HoldLine>) -> Result<String, Error> {
    let (event_id, tickets) = (order.link.event_id, count_tickets(&lines));
    let mut key = earlier::skip_released(cx, event_id, cx.idempotency_key("hold")).await;
    let sale = offer::load(cx, event_id).await?;
    let mut basket = Basket { id: BasketId::new(event_id, &key), browser: cx.buyer(), ..Basket::default() };
    basket.details.name.clone_from(&order.contact.name);
    basket.details.email.clone_from(&order.contact.mail);
    let mut note = "";
    let mut unpaid = UnpaidHolds::lock(cx, event_id).await?;
    // Release the earlier choice, unless this is a double click or its payment has started.
    if let Some((id, hold)) = earlier_basket(cx, &unpaid, &basket).await?
        && (id != basket.id || earlier::has_other_choice(cx, &id, &hold, tickets))
    {
        if is_being_paid(cx, &id, &hold).await {
            drop(unpaid);
            return Ok(finish(cx, Basket { id, ..basket }).await? + "?note=paying");
        }
        id.release(cx).await?;
        if id == basket.id {
            key = earlier::next_key(cx, &key);
            basket.id = BasketId::new(event_id, &key);
        }
        note = "?note=replaced";
    }
    unpaid.reserve(cx, &basket.id, Some(basket.browser), tickets).await?;
    crate::members::attach(cx, &sale, basket.id.hold_id()).await?;
    let request = api::HoldAddOnsRequest {
        event_id,
        order_id: order.link.id(),
        buyer: Bytes::copy_from_slice(&buyer_key::for_purchase(cx, &sale, basket.browser, &key)),
        idempotency_key: key,
        lines,
        ..Default::default()
    };
    cx.call(request).await?;
    earlier::remember_choice(cx, &basket.id);
    drop(unpaid);
    Ok(finish(cx, basket).await? + note)
}
