//! The running total of every picker. The page's script sends the form's fields with the parameter `quote`. The picker
//! reads them as it would for a hold, and the engine prices that selection.
//!
//! A quote is a read on any replica, and buyers with the same selection share one through the cache.

use std::collections::BTreeMap;

use api::hold_line::Line;
use futures::future::try_join_all;
use serde_json::json;

use crate::checkout::{Selection, limit_code_attempts};
use crate::offer::{SEASON_MEMBER, Sale};
use crate::prelude::*;
use crate::sign_in;

/// A guest is counted by address at checkout, so in a quote one key stands for all guests.
const GUEST_KEY: [u8; 16] = [1; 16];

/// Fees and taxes are rounded for the whole order, so it may cost two minor units more for each further ticket.
pub(crate) fn rounding_tolerance(tickets: i64) -> i64 {
    2 * (tickets - 1)
}

/// Adds up a form's prices, each given as `PRICE:ORDER_FEES` with a number of tickets. Every price includes the order
/// fees, which are charged only once.
pub(crate) fn sum_shown_prices(shown: &[(&str, u32)]) -> Option<i64> {
    let (mut total, mut order_fees) = (0_i64, 0);
    for &(entry, count) in shown {
        let (price, fees) = entry.split_once(':')?;
        let (price, fees): (i64, i64) = (price.parse().ok()?, fees.parse().ok()?);
        total = total.checked_add(price.checked_sub(fees)?.checked_mul(count.into())?)?;
        order_fees = fees.max(order_fees);
    }
    total.checked_add(order_fees)
}

pub(crate) fn is_requested(cx: &Context) -> bool {
    !cx.is_post() && cx.has("quote")
}

/// Returns the total that the script showed when the form was posted.
pub fn shown(cx: &Context) -> Option<i64> {
    cx.value("quoted").parse().ok().filter(|it: &i64| *it >= 0)
}

/// Answers the script. A selection that cannot be priced has no total, and the buyer learns why on continuing.
pub async fn reply(cx: &Context, sale: &Sale, selection: Result<Selection, Error>) -> Reply {
    let priced = async {
        let mut selection = selection?;
        let (lines, is_exact) = lines(cx, sale, &selection).await.ok_or(Error::NotFound)?;
        let codes = selection.codes.len();
        let total = async {
            let error = match quote(cx, sale, &selection, lines.clone()).await {
                Ok(total) => return Ok(total),
                Err(refusal) => Error::from(refusal),
            };
            if !selection.accept_voucher(cx, &error).await? {
                return Err(error);
            }
            quote(cx, sale, &selection, lines).await.map_err(Error::from)
        };
        let total = limit_code_attempts(cx, codes, Box::pin(total)).await?;
        Ok::<_, Error>((total, is_exact))
    };
    let priced = Box::pin(priced).await;
    Ok(Response::json(&match priced {
        Ok((total, true)) => json!({ "text": sale.money(cx, total), "total": total }),
        Ok((total, false)) => json!({ "text": cx.tf("seats.from", &[("price", &sale.money(cx, total))]) }),
        Err(Error::Refused(refusal)) => json!({ "is_wrong_code": refusal.is("UNKNOWN_CODE") }),
        Err(_) => json!({}),
    }))
}

/// Returns what `lines` cost in all of the selection's events, with its codes and its trip.
pub async fn quote(
    cx: &Context,
    sale: &Sale,
    selection: &Selection,
    lines: Vec<api::QuoteLine>,
) -> Result<i64, Refusal> {
    let buyer = sale.offer.has_discounts_per_buyer.then(|| sign_in::person(cx)).flatten();
    let mut request = api::QuoteTicketsRequest {
        lines,
        codes: selection.codes.clone(),
        trip: selection.trip.clone(),
        member: if selection.other_event_ids.is_empty() {
            sale.viewer.clone().unwrap_or_default().class
        } else {
            SEASON_MEMBER.into()
        },
        buyer: Bytes::copy_from_slice(&buyer.unwrap_or(GUEST_KEY)),
        ..Default::default()
    };
    // The script sends `accepted` from the page that reports a price rise.
    let risen_total = cx.risen_total().or(cx.value("accepted").parse().ok());
    let mut quotes = Vec::new();
    for &event_id in [&selection.event_id].into_iter().chain(&selection.other_event_ids) {
        request.event_id = event_id;
        quotes.push(cx.cached_prices(request.clone(), TtlSecs(2), risen_total));
    }
    let quotes = try_join_all(quotes).await?;
    let prices = quotes.iter().flat_map(|quote| &quote.price);
    Ok(prices.map(|price| price.total).sum())
}

/// Returns the lines of a quote, and `false` if the engine may yet choose a dearer section.
async fn lines(cx: &Context, sale: &Sale, selection: &Selection) -> Option<(Vec<api::QuoteLine>, bool)> {
    let (categories, mut is_exact) = (&sale.offer.categories, true);
    // The number of tickets by category, section and ticket type.
    let mut counts = BTreeMap::<((u32, Option<u32>), &str), u32>::new();
    for line in &selection.lines {
        // The category and the section of each ticket.
        let places: Vec<(u32, Option<u32>)> = match line.line.as_ref()? {
            Line::Seats(chosen) => {
                let plan = crate::plan::plan(cx, selection.event_id).await.ok()?;
                let place = |seat: &api::SeatRef| Some((plan.category(*seat)?, Some(seat.section)));
                chosen.seats.iter().map(place).collect::<Option<_>>()?
            }
            Line::GeneralAdmission(area) => {
                let has_area = |it: &api::CategoryOffer| it.sections.iter().any(|it| it.section == area.section);
                vec![(categories.iter().position(has_area)? as u32, Some(area.section))]
            }
            Line::BestAvailable(best) => {
                let category = best.category?;
                let parts = categories.get(category as usize)?.sections.iter();
                let priced = parts
                    .filter(|it| {
                        best.sections.contains(&it.section)
                            || best.sections.is_empty() && it.has_seats && it.tickets > 0
                    })
                    .map(|it| (sale.price(category, Some(it.section)), it.section));
                let ((lowest, cheapest_section), (highest, _)) = priced.clone().min().zip(priced.max())?;
                is_exact &= lowest == highest;
                vec![(category, Some(cheapest_section))]
            }
        };
        let types = line.tickets.iter().flat_map(|it| std::iter::repeat_n(it.ticket_type.as_str(), it.count as usize));
        for key in places.into_iter().cycle().zip(types) {
            *counts.entry(key).or_default() += 1;
        }
    }
    let lines = Vec::from_iter(counts.into_iter().map(|(((category, section), id), count)| api::QuoteLine {
        category,
        section,
        tickets: Some(api::TicketCount { ticket_type: id.to_owned(), count, amount: None }),
    }));
    (!lines.is_empty()).then_some((lines, is_exact))
}
