//! Lets a buyer choose the seats of a season ticket on the map or from the list.
//!
//! The *party* is the number of tickets of each type, which the buyer has entered on the season's first page.

use super::dates::Dates;
use super::{PickerRequest, party_size, season_selection};
use crate::checkout::{Selection, place};
use crate::offer::{self, Sale};
use crate::picker::{Choice, Picker, Season, check_companions, picker};
use crate::prelude::*;
use crate::total;

/// Shows the seat picker, answers its script's request for the running total, or holds the posted seats.
pub async fn page(request: &PickerRequest, dates: &Dates, party: &[api::TicketCount], title: &str) -> Reply {
    let (cx, url) = (&request.cx, url_with_party(request));
    let mut error = None;
    if cx.is_post() || total::is_requested(cx) {
        let choice = Choice::read(cx);
        if choice.lines().is_empty() {
            return Ok(Response::redirect(&choice.url(&url)));
        }
        let selection = read_selection(request, dates, party, &choice).await;
        if total::is_requested(cx) {
            return total::reply(cx, &request.sale, selection).await;
        }
        let hold = async { place(cx, selection?).await };
        match hold.await {
            Ok(checkout) => return Ok(Response::redirect(&checkout)),
            Err(failure) => error = Some(cx.form_error_message(failure)?),
        }
    }

    // The map shows the prices of the party's first ticket type.
    let mut offer = request.sale.offer.clone();
    for category in &mut offer.categories {
        category.prices.retain(|price| price.ticket_type == party[0].ticket_type);
    }
    let sale = Arc::new(Sale { event: request.sale.event.clone(), offer, day: String::new(), viewer: None });
    let quantity = required_seats(party);
    let options = Picker {
        event_id: request.event_id(),
        url: &url,
        submit: cx.t("seats.continue"),
        quantity,
        is_quoted: true,
        default_quantity: Some(1),
        quantity_max: Some(request.tickets_max),
        season: Some(Season { sale, available: dates.available(cx).await? }),
        extra: quantity.map(|_| html! { p.muted.small { (cx.t("kinds.season_mixed")) } }),
        ..Picker::default()
    };
    let seats = picker(cx, options).await?;
    let body = html! {
        h1 { (title) }
        p.muted { (cx.tf("kinds.season_dates", &[("n", &dates.sales.len())])) }
        (ui::error_notice(error.as_deref()))
        (seats)
    };
    Page::new(cx, title).event(request.event_id()).step(Progress::Tickets).rejected_if(error.is_some()).show(body).await
}

/// Returns the URL of the season's page with the party's quantity fields, whose names start with `n.`.
fn url_with_party(request: &PickerRequest) -> String {
    let fields = request.cx.fields().iter().filter(|(name, _)| name.starts_with("n."));
    request.url("season", &Vec::from_iter(fields.map(|(name, value)| (name.as_str(), value.as_str()))))
}

/// A party with several ticket types needs exactly one seat for each ticket. With one type, any number can be chosen.
fn required_seats(party: &[api::TicketCount]) -> Option<u32> {
    (party.len() > 1).then(|| party_size(party))
}

/// Checks the chosen seats, and gives them the party's ticket types.
async fn read_selection(
    request: &PickerRequest,
    dates: &Dates,
    party: &[api::TicketCount],
    choice: &Choice,
) -> Result<Selection, Error> {
    let mut tickets = party.to_vec();
    match required_seats(party) {
        Some(count) if count != choice.count() => return Err(Error::Invalid(request.cx.tn("seats.exactly", count))),
        Some(_) => {}
        None => tickets[0].count = choice.count(),
    }
    if let Some(plan) = &request.plan {
        check_companions(&request.cx, &request.sale, plan, &choice.seats).await?;
    }
    let line = choice.lines().pop().and_then(|hold_line| hold_line.line);
    Ok(season_selection(request, dates, api::HoldLine { line, tickets }, None))
}

/// Serves the seats that are available on all dates, for the map's script.
pub(crate) async fn seats_file(cx: Context) -> Reply {
    let sale = offer::from_path(&cx).await?;
    let dates = Dates::load(&cx, &sale).await?.ok_or(Error::NotFound)?;
    if !cx.query_string().is_empty() || dates.is_any_hidden_from(&cx) {
        return Err(Error::NotFound);
    }
    let response = Response::new("application/octet-stream", dates.available(&cx).await?.to_bytes());
    Ok(response.header("plan-version", &dates.sales[0].offer.plan_version.to_string()))
}
