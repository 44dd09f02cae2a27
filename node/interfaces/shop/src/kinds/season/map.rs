//! Lets a buyer choose the seats of a season ticket on the map or from the list.

use super::dates::Dates;
use super::{PickerRequest, party_size};
use crate::checkout::{Selection, place};
use crate::picker::{Choice, Picker, Season, check_companions, picker};
use crate::prelude::*;
use crate::total;

/// Returns the address of the season's page for a party.
fn url(request: &PickerRequest) -> String {
    let fields = request.cx.fields().iter().filter(|(name, _)| name.starts_with("n."));
    request.url("season", &Vec::from_iter(fields.map(|(name, value)| (name.as_str(), value.as_str()))))
}

pub async fn page(request: &PickerRequest, dates: &Dates, mut party: Vec<api::TicketCount>, title: &str) -> Reply {
    let (cx, url) = (&request.cx, url(request));
    let (choice, mut problem) = (Choice::read(cx), None);
    // With several ticket types, only the party says how many there are of each.
    let quantity = (party.len() > 1).then(|| party_size(&party));
    // The map shows the prices of the first type.
    let mut offer = request.sale.offer.clone();
    for category in &mut offer.categories {
        category.prices.retain(|it| it.ticket_type == party[0].ticket_type);
    }
    if cx.is_post() || total::is_requested(cx) {
        let Some(api::HoldLine { line, .. }) = choice.lines().pop() else {
            return Ok(Response::redirect(&choice.url(&url)));
        };
        let read = async {
            match quantity {
                Some(n) if n != choice.count() => {
                    return Err(Error::Invalid(cx.tn("seats.exactly", n)));
                }
                Some(_) => {}
                None => party[0].count = choice.count(),
            }
            if let Some(plan) = &request.plan {
                check_companions(cx, &request.sale, plan, &choice.seats).await?;
            }
            let selection = Selection {
                lines: vec![api::HoldLine { line, tickets: party }],
                other_event_ids: dates.ids()[1..].to_vec(),
                basket: String::new(),
                ..request.selection(None)
            };
            Ok(selection)
        };
        let selection = read.await;
        if !cx.is_post() {
            return total::reply(cx, &request.sale, selection).await;
        }
        let hold = async { place(cx, selection?).await };
        match hold.await {
            Ok(checkout) => return Ok(Response::redirect(&checkout)),
            Err(error) => problem = Some(cx.form_error_message(error)?),
        }
    }
    let event = request.sale.event.clone();
    let options = Picker {
        event_id: request.event_id(),
        url: &url,
        submit: cx.t("seats.continue"),
        quantity,
        is_quoted: true,
        party: Some((1, request.tickets_max)),
        season: Some(Season {
            sale: Arc::new(crate::offer::Sale { event, offer, day: String::new(), viewer: None }),
            available: dates.available(cx).await?,
        }),
        extra: quantity.map(|_| html! { p.muted.small { (cx.t("kinds.season_mixed")) } }),
        ..Picker::default()
    };
    let (seats, status) = (picker(cx, options).await?, if problem.is_some() { 422 } else { 200 });
    let body = html! {
        h1 { (title) }
        p.muted { (cx.tf("kinds.season_dates", &[("n", &dates.0.len())])) }
        @if let Some(problem) = problem { (ui::notice(Tone::Danger, problem)) }
        (seats)
    };
    Page::new(cx, title).event(request.event_id()).step(1).status(status).show(body).await
}

/// Serves the seats that are available on all dates, for the map's script.
pub(crate) async fn seats_file(cx: Context) -> Reply {
    let sale = crate::offer::from_path(&cx).await?;
    let dates = Dates::load(&cx, &sale).await?.filter(|_| cx.query_string().is_empty());
    let dates = dates.filter(|dates| !dates.0.iter().any(|date| date.is_hidden_from(&cx))).ok_or(Error::NotFound)?;
    let response = Response::new("application/octet-stream", dates.available(&cx).await?.to_bytes());
    Ok(response.header("plan-version", &dates.0[0].offer.plan_version.to_string()))
}
