//! The prices that an offer does not list: the fares of one trip, and ticket types that a promo code unlocks.

use super::products::{Price, Product};
use super::visit::PickerRequest;
use crate::prelude::*;

/// Returns the total for one ticket. `request` supplies the trip and the promo codes.
async fn quote_one(
    picker: &PickerRequest,
    product: &Product,
    ticket_type: &str,
    request: api::QuoteTicketsRequest,
) -> Result<i64, Refusal> {
    let lines = vec![api::QuoteLine {
        category: product.category,
        tickets: Some(api::TicketCount { ticket_type: ticket_type.to_owned(), count: 1, amount: None }),
        section: product.sections.first().copied(),
    }];
    let request = api::QuoteTicketsRequest {
        event_id: picker.event_id(),
        lines,
        member: picker.sale.viewer.clone().unwrap_or_default().class,
        ..request
    };
    let quote = picker.cx.cached_prices(request, TtlSecs(2), picker.cx.risen_total()).await?;
    Ok(quote.price.as_ref().map_or(0, |price| price.total))
}

/// Replaces the cheapest trip's price with this trip's. If the quote fails, the price first appears at checkout.
pub(crate) async fn set_fares(picker: &PickerRequest, trip: &api::Trip, products: &mut [Product]) {
    for product in products {
        for at in 0..product.prices.len() {
            let request = api::QuoteTicketsRequest { trip: Some(trip.clone()), ..Default::default() };
            let total = quote_one(picker, product, &product.prices[at].ticket_type, request).await;
            product.prices[at].total = total.ok();
        }
    }
}

/// Adds the ticket types that the buyer's code unlocks. Returns whether the engine has accepted the code.
pub async fn unlock(picker: &PickerRequest, trip: Option<api::Trip>, products: &mut [Product]) -> Result<bool, Error> {
    let (codes, event_id) = (picker.codes(), picker.event_id());
    if codes.is_empty() {
        return Ok(false);
    }
    // If the engine is shedding quotes, the code is checked when the hold is placed.
    let Ok(list) = picker.cx.cached(api::GetPriceListRequest { event_id }, TtlSecs(5)).await else {
        return Ok(false);
    };
    let request = api::QuoteTicketsRequest { codes, trip, ..Default::default() };
    let mut is_accepted = false;
    for product in products {
        let listed = list.categories.get(product.category as usize);
        for listed in listed.map_or(&[][..], |category| &category.prices) {
            // Only public types have an all-inclusive price in the list. They are quoted just to validate the code, so
            // one success is enough. A restricted type is unlocked if its quote succeeds.
            let is_public = listed.all_in.is_some();
            if is_public && is_accepted {
                continue;
            }
            let total = match quote_one(picker, product, &listed.ticket_type, request.clone()).await {
                Ok(total) => Some(total),
                Err(refusal) if refusal.reason.contains("CODE") => return Err(refusal.into()),
                Err(_) => continue,
            };
            is_accepted = true;
            let is_same_type = |price: &Price| price.ticket_type == listed.ticket_type;
            if !is_public && !product.prices.iter().any(is_same_type) {
                let order_fees = product.prices.first().map_or(0, |price| price.order_fees);
                let name = type_name(picker, &list, &listed.ticket_type);
                product.prices.push(Price { ticket_type: listed.ticket_type.clone(), name, total, order_fees });
            }
        }
    }
    Ok(is_accepted)
}

/// Looks up a ticket type's name in the price list, because the offer omits the types that need a code.
fn type_name(picker: &PickerRequest, list: &api::GetPriceListResponse, id: &str) -> String {
    let kind = list.ticket_types.iter().find(|kind| kind.ticket_type == id);
    let names = kind.into_iter().flat_map(|kind| &kind.names);
    picker.cx.type_name(&picker.sale.event, id, names)
}
