//! The page on which the holder of last season's ticket buys the same seats again. Its link has the renewal code.

use api::hold_line::Line;

use super::dates::Dates;
use crate::checkout::{Selection, place};
use crate::offer::{self, Sale};
use crate::plan::{Plan, plan};
use crate::prelude::*;

pub async fn page(cx: Context) -> Reply {
    let code = hex::decode(cx.param("code")).ok().filter(|it| it.len() == 16);
    let (event_id, code) = (cx.id("event")?, Bytes::from(code.ok_or(Error::NotFound)?));
    // Holders can renew before the season is published.
    let linked = offer::load(&cx, event_id).await?;
    let Some(dates) = Dates::load(&cx, &linked).await? else {
        return closed(&cx, event_id, cx.t("kinds.renewal_over")).await;
    };
    let ids = dates.ids();
    let request = api::GetRenewalRequest { event_id: ids[0], renewal_code: code.clone() };
    let renewal = match cx.call(request).await {
        Err(refusal) if refusal.is("HOLD_CONFIRMED") => return closed(&cx, event_id, cx.t("kinds.renewal_done")).await,
        Err(refusal) if refusal.is("HOLD_EXPIRED") => return closed(&cx, event_id, cx.t("kinds.renewal_over")).await,
        Err(refusal) if refusal.is("UNKNOWN_ORDER") => return closed(&cx, event_id, cx.t("kinds.renewal_none")).await,
        renewal => renewal?,
    };
    let (sale, plan, mut problem) = (dates.offer(&cx).await?, plan(&cx, ids[0]).await?, None);
    if cx.is_post() {
        let selection = Selection {
            event_id: ids[0],
            other_event_ids: ids[1..].to_vec(),
            lines: lines(&cx, &plan, &renewal.places),
            renewal_code: code,
            ..Selection::default()
        };
        problem = Some(if selection.lines.is_empty() {
            cx.t("kinds.none_chosen").to_owned()
        } else {
            match place(&cx, selection).await {
                Ok(checkout) => return Ok(Response::redirect(&checkout)),
                Err(error) => cx.form_error_message(error)?,
            }
        });
    }
    let name = cx.name(&sale.event, &linked.offer.season);
    let title = cx.tf("kinds.renewal_title", &[("name", &name)]);
    let deadline = cx.date_time(renewal.until_ms, &sale.event.time_zone);
    let form = html! {
        div.card { @for (at, place) in renewal.places.iter().enumerate() { (type_field(&cx, &sale, &plan, at, place)) } }
        div.action-bar { button.button.primary id="continue" { (cx.t("kinds.continue")) } }
    };
    let body = html! {
        h1 { (title) }
        p.lead { (cx.tf("kinds.renewal_until", &[("time", &deadline)])) }
        (ui::error_notice(problem.as_deref()))
        (dates.list(&cx, name))
        (cx.form(cx.path(), form))
    };
    Page::new(&cx, title)
        .event(event_id)
        .narrow()
        .step(Progress::Tickets)
        .rejected_if(problem.is_some())
        .show(body)
        .await
}

async fn closed(cx: &Context, event_id: u64, reason: &str) -> Reply {
    let title = cx.t("kinds.renewal_link");
    let body = html! {
        h1 { (title) }
        p.lead { (reason) }
        p { a.button href=(cx.url("/orders")) { (cx.t("orders.title")) } }
    };
    Page::new(cx, title).event(event_id).narrow().show(body).await
}

fn seat_of(place: &api::RenewalPlace) -> api::SeatRef {
    api::SeatRef { section: place.section, seat: place.seat }
}

/// Offers each ticket type with its price for all dates, and the choice to give the seat up.
fn type_field(cx: &Context, sale: &Sale, plan: &Plan, at: usize, place: &api::RenewalPlace) -> Markup {
    let category = plan.category(seat_of(place)).and_then(|it| sale.offer.categories.get(it as usize));
    let mut options = Vec::from_iter(category.iter().flat_map(|it| &it.prices).map(|price| {
        let own = price.sections.iter().find(|it| it.section == place.section);
        let total = sale.money(cx, own.map_or(price.total, |it| it.total));
        let name = sale.type_name(cx, &price.ticket_type);
        (price.ticket_type.clone(), format!("{name} · {total}"))
    }));
    options.push((String::new(), cx.t("kinds.renewal_skip").to_owned()));
    // An imported ticket has a type such as `child`, whose season ticket the console calls `season-child`.
    let is_same = |id: &str| id == place.ticket_type || id.strip_prefix("season-") == Some(place.ticket_type.as_str());
    let (default, _) = options.iter().find(|(id, _)| !id.is_empty() && is_same(id)).unwrap_or(&options[0]);
    let label = plan.seat_name(cx, &sale.event, seat_of(place));
    ui::select(cx, &format!("type.{at}"), &label, &options, default)
}

/// Returns one line for all seats, and one for each standing area.
fn lines(cx: &Context, plan: &Plan, places: &[api::RenewalPlace]) -> Vec<api::HoldLine> {
    let mut groups = std::collections::BTreeMap::<Option<u32>, (Vec<_>, Vec<_>)>::new();
    for (at, place) in places.iter().enumerate() {
        let ticket_type = cx.value(&format!("type.{at}")).to_owned();
        if !ticket_type.is_empty() {
            let area = plan.seat(seat_of(place)).is_none().then_some(place.section);
            let (seats, tickets) = groups.entry(area).or_default();
            seats.push(seat_of(place));
            tickets.push(api::TicketCount { ticket_type, count: 1, amount: None });
        }
    }
    Vec::from_iter(groups.into_iter().map(|(area, (seats, tickets))| {
        let quantity = seats.len() as u32;
        let line = Some(match area {
            Some(section) => Line::GeneralAdmission(api::GeneralAdmission { section, quantity }),
            None => Line::Seats(api::ChosenSeats { seats, ..Default::default() }),
        });
        api::HoldLine { line, tickets }
    }))
}
