//! Turns the posted choice into the request for a hold: lines with ticket types, and the total that the buyer saw.

use std::collections::BTreeMap;

use api::hold_line::Line;

use crate::checkout::Selection;
use crate::offer::Sale;
use crate::picker::{Area, COMPANIONS_MAX, Choice, TICKETS_MAX, View, check_companions, standing_areas};
use crate::plan::plan;
use crate::prelude::*;
use crate::{sign_in, total};

const CODE_QUOTES: Limit = Limit::new("code_quotes", 40, Duration::from_secs(600));

struct Part {
    category: Option<u32>,
    count: u32,
    line: Option<Line>,
}

/// Returns the selection, and its total at the prices that the form showed.
pub async fn read(cx: &Context, sale: &Sale, choice: &Choice) -> Result<(Selection, Option<i64>), Error> {
    let max = sale.tickets_max().min(TICKETS_MAX);
    if choice.count() > max {
        return Err(Error::Invalid(cx.tn("seats.max", max)));
    }
    let parts = parts(cx, sale, choice).await?;
    let (basket, code) = (cx.value("basket"), cx.value("code"));
    // Cap the price at what the form showed, or at a higher total that the buyer has since accepted. There is no cap
    // when adding to a basket, whose total includes other tickets.
    let mut shown = shown_total(cx.value("shown"), &parts).filter(|_| basket.is_empty());
    let accepted = cx.value("accepted").parse().unwrap_or(0);
    let tolerance = total::rounding_tolerance(choice.count().into());
    let mut lines = Vec::new();
    let mut member_tickets_left = sale.viewer.as_ref().map_or(0, |it| it.tickets_left);
    for Part { category, count, line } in parts {
        let ticket_type = ticket_type(cx, sale, category).await?;
        let mut tickets =
            Vec::from_iter(ticket_type.map(|ticket_type| api::TicketCount { ticket_type, count, amount: None }));
        // Seats beyond a member's allowance get the public type, if that is on sale.
        if let Some((own, public)) = member_and_public_price(sale, category) {
            let extra = count.saturating_sub(member_tickets_left);
            member_tickets_left -= count - extra;
            let counts = [(own, count - extra), (public, extra)].into_iter().filter(|(_, count)| *count > 0);
            tickets = Vec::from_iter(counts.map(|(price, count)| api::TicketCount {
                ticket_type: price.ticket_type.clone(),
                count,
                amount: None,
            }));
            shown = shown.map(|total| total.saturating_add((public.total_most - own.total_most) * i64::from(extra)));
        }
        lines.push(api::HoldLine { line, tickets });
    }
    // Without the script, the buyer saw only the prices of single tickets.
    let shown = total::shown(cx).or(shown);
    let selection = Selection {
        event_id: sale.event.event_id,
        lines,
        codes: Vec::from_iter((!code.is_empty()).then(|| code.to_owned())),
        total_max: shown.map(|shown| shown.saturating_add(tolerance).max(accepted)),
        group: cx.value("group").to_owned(),
        basket: basket.to_owned(),
        ..Selection::default()
    };
    Ok((selection, shown))
}

/// Returns a category's first price if it is for members, together with the first that is not.
fn member_and_public_price(sale: &Sale, category: Option<u32>) -> Option<(&api::AllInPrice, &api::AllInPrice)> {
    let prices = &sale.offer.categories.get(category.unwrap_or(0) as usize)?.prices;
    let is_public = |price: &&api::AllInPrice| {
        sale.offer.ticket_types.iter().any(|it| it.ticket_type == price.ticket_type && !it.is_for_members)
    };
    prices.first().filter(|it| !is_public(it)).zip(prices.iter().find(is_public))
}

async fn parts(cx: &Context, sale: &Sale, choice: &Choice) -> Result<Vec<Part>, Error> {
    let event_id = sale.event.event_id;
    if choice.view == View::Best {
        let category = match choice.area {
            Area::Standing { section } => {
                standing_areas(&sale.offer).find_map(|(category, area)| (area.section == section).then_some(category))
            }
            Area::Wheelchair(_) if choice.count() > 1 + COMPANIONS_MAX => {
                return Err(cx.invalid("seats.too_many_companions"));
            }
            Area::Wheelchair(None) => {
                let mut categories = (0..).zip(&sale.offer.categories);
                categories.find_map(|(index, category)| category.has_accessible.then_some(index))
            }
            area => area.category(),
        };
        let line = choice.lines().pop().and_then(|line| line.line);
        return Ok(vec![Part { category, count: choice.count(), line }]);
    }
    let plan = plan(cx, event_id).await?;
    check_companions(cx, sale, &plan, &choice.seats).await?;
    let mut by_category: BTreeMap<Option<u32>, Vec<api::SeatRef>> = BTreeMap::new();
    for seat in &choice.seats {
        let category = plan.category(*seat);
        by_category.entry(category).or_default().push(*seat);
    }
    let parts = by_category.into_iter().map(|(category, seats)| Part {
        category,
        count: seats.len() as u32,
        line: Some(Line::Seats(api::ChosenSeats { seats, ..Default::default() })),
    });
    Ok(parts.collect())
}

/// Returns the type whose price the form showed. In a presale, which shows none, it is the type that the code unlocks.
async fn ticket_type(cx: &Context, sale: &Sale, category: Option<u32>) -> Result<Option<String>, Error> {
    let (event_id, offer) = (sale.event.event_id, &sale.offer);
    let index = category.unwrap_or(0) as usize;
    if let Some(price) = offer.categories.get(index).and_then(|category| category.prices.first()) {
        return Ok(Some(price.ticket_type.clone()));
    }
    if !offer.takes_codes {
        return Ok(None);
    }
    let list = cx.cached(api::GetPriceListRequest { event_id }, TtlSecs(5)).await?;
    let code = cx.value("code");
    let prices = list.categories.get(index).filter(|_| !code.is_empty());
    // The price list does not say which type a code unlocks, so ask for a quote for each type in turn.
    for (tries, price) in (1..).zip(prices.map_or(&[][..], |category| &category.prices)) {
        sign_in::limit_client(cx, &CODE_QUOTES, sign_in::WHOLE_SHOP, 1)?;
        let tickets = Some(api::TicketCount { ticket_type: price.ticket_type.clone(), count: 1, amount: None });
        let request = api::QuoteTicketsRequest {
            event_id,
            lines: vec![api::QuoteLine { category: index as u32, tickets, section: None }],
            codes: vec![code.to_owned()],
            buyer: Bytes::copy_from_slice(&cx.buyer()),
            ..Default::default()
        };
        match cx.call(request).await {
            Ok(_) => {
                // The running total asks again after every change, which must not lock out a valid code.
                cx.refund_limit(&CODE_QUOTES, &sign_in::client(cx, sign_in::WHOLE_SHOP), tries);
                return Ok(Some(price.ticket_type.clone()));
            }
            Err(refusal) if refusal.reason.starts_with("TICKET_TYPE_") => {}
            Err(refusal) => return Err(refusal.into()),
        }
    }
    Err(cx.invalid("seats.code_required"))
}

/// Lists each category's highest price for one ticket, and the fee per order that it includes.
pub(crate) fn shown_prices(offer: &api::SaleOffer) -> String {
    let prices = offer.categories.iter().map(|category| match category.prices.first() {
        Some(price) => format!("{}:{}", price.total_most, price.order_fees),
        None => String::new(),
    });
    prices.collect::<Vec<_>>().join(",")
}

/// Adds up `parts` at the prices that `shown_prices` encoded, counting the order fee once.
fn shown_total(prices: &str, parts: &[Part]) -> Option<i64> {
    let shown = parts.iter().map(|part| Some((prices.split(',').nth(part.category? as usize)?, part.count)));
    total::sum_shown_prices(&shown.collect::<Option<Vec<_>>>()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shown_total_counts_the_order_fee_once() {
        let parts = [(0, 2), (2, 1)].map(|(category, count)| Part { category: Some(category), count, line: None });
        assert_eq!(shown_total("5200:200,,3200:200", &parts), Some(13_200));
        for unusable in ["", "5200:200,,", "9223372036854775807:0,,1:0"] {
            assert_eq!(shown_total(unusable, &parts), None);
        }
    }
}
