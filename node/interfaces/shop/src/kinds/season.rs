//! The picker of a season ticket: its dates, the party, and seats that are available on all dates.
//!
//! Each date is a separate event. The *party* is the number of tickets of each type. Under load, the engine *sheds*
//! (refuses) reads, and the page then does without seat suggestions or prices.

mod dates;
pub mod map;
pub mod renewal;
mod suggestions;

use api::hold_line::Line;
use futures::future::try_join_all;

use self::dates::Dates;
use super::visit::{PickerRequest, Problem, count};
use crate::checkout::{Selection, limit_code_attempts, place};
use crate::prelude::*;

pub async fn page(cx: Context) -> Reply {
    let sale = crate::offer::from_path(&cx).await?;
    let Some(dates) = Dates::load(&cx, &sale).await? else {
        return cx.redirect(format!("/e/{}", sale.event.event_id));
    };
    let mut picker = match PickerRequest::load(&cx, dates.ids()[0]).await? {
        Ok(picker) => picker,
        Err(path) => return Ok(Response::redirect(&path)),
    };
    // A season is not on sale until all its dates are published.
    if dates.is_any_hidden_from(&cx) {
        (picker.sale, picker.is_open) = (sale, false);
        return picker.show(html! {}, cx.t("kinds.season_link"), None, html! {}).await;
    }
    picker.sale = dates.offer(&cx).await?;
    let name = picker.name(&sale.offer.season);
    let title = cx.tf("kinds.season_title", &[("name", &name)]);
    let mut notices = html! {};
    // During a presale, only members and buyers with a code get further.
    if let Some(date) = dates.last_presale() {
        let date = Box::pin(crate::members::on_sale(&cx, date, Bytes::new())).await?;
        notices = crate::members::notices(&cx, &date);
        let is_member = date.viewer.as_ref().is_some_and(|it| it.tickets_left > 0);
        if !is_member && picker.codes().is_empty() && !cx.is_post() {
            let body = html! {
                (dates.list(&cx, &name))
                @if date.offer.takes_codes { (party_form(&picker)) }
            };
            return picker.show(notices, &title, None, body).await;
        }
    } else if picker.sale.offer.types_open_at_ms > 0 && picker.codes().is_empty() && !cx.is_post() {
        let opening = cx.tf_time("kinds.on_sale_from", picker.sale.offer.types_open_at_ms, picker.zone());
        let body = html! {
            (dates.list(&cx, &name))
            @if picker.sale.offer.takes_codes { (party_form(&picker)) }
        };
        return picker.show(ui::notice(Tone::Info, &opening), &title, None, body).await;
    }
    let (party, mut problem) = match party(&picker) {
        Ok(party) => (party, None),
        Err(error) => (Vec::new(), Some(picker.problem(error, None)?)),
    };
    let has_map = picker.plan.is_some() && picker.is_open && !party.is_empty();
    if has_map && matches!(cx.value("view"), "map" | "list") {
        return Box::pin(map::page(&picker, &dates, &party, &title)).await;
    }
    if cx.is_post() && problem.is_none() {
        // The form carries the total that the buyer saw for each choice of seats.
        let total_field = format!("shown.{}", cx.value("places"));
        let shown_total = cx.value(&total_field).parse().ok();
        match hold(&picker, &dates, &party, shown_total).await {
            Ok(checkout) => return Ok(Response::redirect(&checkout)),
            Err(error) => problem = Some(picker.problem(error, shown_total)?),
        }
    }
    let mut seats = html! {};
    if !party.is_empty() {
        let load = Box::pin(priced_choices(&picker, &dates, &party));
        match limit_code_attempts(&cx, picker.codes().len(), load).await {
            Ok(choices) => seats = seat_form(&picker, party_size(&party), &choices, problem.as_ref()),
            Err(error) => problem = Some(picker.problem(error, None)?),
        }
    }
    let body = html! {
        (dates.list(&cx, &name))
        (party_form(&picker))
        (seats)
    };
    picker.show(notices, &title, problem, body).await
}

/// A set of seats for the whole party.
struct Choice {
    /// `SECTION.FIRST_SEAT`, or `best.CATEGORY`.
    value: String,
    category: u32,
    section: Option<u32>,
    description: String,
    total: Option<i64>,
}

/// Returns each ticket type's name, form field and default count: one ticket of the first type.
fn types(picker: &PickerRequest) -> Vec<(&str, String, u32)> {
    let types = picker.sale.offer.ticket_types.iter().map(|offer| offer.ticket_type.as_str());
    types.enumerate().map(|(at, name)| (name, format!("n.{name}"), u32::from(at == 0))).collect()
}

fn party_size(party: &[api::TicketCount]) -> u32 {
    party.iter().map(|tickets| tickets.count).sum()
}

fn party(picker: &PickerRequest) -> Result<Vec<api::TicketCount>, Error> {
    let (cx, mut party) = (&picker.cx, Vec::new());
    for (name, field, default) in types(picker) {
        let count = if cx.has(&field) { count(cx, &field)? } else { default };
        party.extend((count > 0).then(|| api::TicketCount { ticket_type: name.to_owned(), count, amount: None }));
    }
    if !(1..=picker.tickets_max).contains(&party_size(&party)) {
        return Err(Error::Invalid(cx.tf("kinds.party_size", &[("n", &picker.tickets_max)])));
    }
    Ok(party)
}

fn party_form(picker: &PickerRequest) -> Markup {
    let cx = &picker.cx;
    html! {
        form.card id="party" action={ (picker.url("season", &[])) "#party" } data-auto-submit {
            h2 { (cx.t("kinds.party")) }
            (picker.hidden_fields(&["group", "place"]))
            ul.list {
                @for (name, field, default) in types(picker) {
                    @let label = picker.type_name(name);
                    li { span.grow { (label) } (ui::stepper(cx, &field, &label, default, 0..=picker.tickets_max)) }
                }
            }
            @if picker.sale.offer.categories.iter().any(|category| category.has_accessible) {
                (ui::checkbox(cx, "wheelchair", cx.t("kinds.wheelchair")))
            }
            (picker.season_code_field())
            button.button.no-js-only { (cx.t("kinds.show_seats")) }
            @if picker.plan.is_some() { p { button.button name="view" value="map" { (cx.t("kinds.season_map")) } } }
        }
    }
}

/// Returns the places that are available on all dates, or `None` while the engine sheds the plan or the seats.
async fn suggest_seats(picker: &PickerRequest, dates: &Dates, party: u32) -> Option<Vec<Choice>> {
    let (cx, sale) = (&picker.cx, &picker.sale);
    // A picker loads only a plan that has seats.
    let plan = if sale.offer.has_seats {
        picker.plan.clone()?
    } else {
        crate::plan::plan(cx, sale.event.event_id).await.ok()?
    };
    let read = |event_id| cx.cached(api::GetSeatsRequest { event_id, linearizable: false }, TtlSecs(1));
    let reads = Vec::from_iter(dates.ids().into_iter().map(read));
    let available = dates.available(cx).await.ok()?;
    let seats_by_date = try_join_all(reads).await.ok()?;
    let mut choices = Vec::new();
    for (category, best) in suggestions::find(&plan.map, &seats_by_date, &available, party, cx.has("wheelchair")) {
        for places in best {
            let is_table = plan.tables.contains(&places.section);
            choices.push(Choice {
                value: format!("{}.{}", places.section, places.first),
                category,
                section: Some(places.section),
                description: cx.seats(&picker.sale.event, &places.names, is_table),
                total: None,
            });
        }
    }
    Some(choices)
}

/// Leaves the seats to the engine, which chooses them by the first date alone.
fn best_available(picker: &PickerRequest, party: u32) -> Vec<Choice> {
    let categories = (0..).zip(&picker.sale.offer.categories);
    categories
        .filter(|(_, category)| category.has_seats && category.tickets >= party)
        .map(|(category, _)| Choice {
            value: format!("best.{category}"),
            category,
            section: None,
            description: picker.cx.t("seats.best").into(),
            total: None,
        })
        .collect()
}

async fn priced_choices(
    picker: &PickerRequest,
    dates: &Dates,
    party: &[api::TicketCount],
) -> Result<Vec<Choice>, Error> {
    let suggested = suggest_seats(picker, dates, party_size(party)).await;
    let mut choices = Vec::new();
    for choice in suggested.unwrap_or_else(|| best_available(picker, party_size(party))) {
        if picker.sale.offer.categories.get(choice.category as usize).is_some_and(|it| it.add_on) {
            continue;
        }
        let total = match total(picker, &dates.ids(), party, &choice).await {
            Ok(total) => Some(total),
            Err(refusal) if refusal.is_unavailable() => None,
            Err(refusal) if refusal.reason.contains("CODE") => return Err(refusal.into()),
            // Some ticket type is not sold here.
            Err(_) => continue,
        };
        choices.push(Choice { total, ..choice });
    }
    Ok(choices)
}

async fn total(
    picker: &PickerRequest,
    ids: &[u64],
    party: &[api::TicketCount],
    choice: &Choice,
) -> Result<i64, Refusal> {
    let line = |tickets: &api::TicketCount| api::QuoteLine {
        category: choice.category,
        tickets: Some(tickets.clone()),
        section: choice.section,
    };
    let selection = Selection { other_event_ids: ids[1..].to_vec(), ..picker.selection(None) };
    let lines = party.iter().map(line).collect();
    crate::total::quote(&picker.cx, &picker.sale, &selection, lines).await
}

fn seat_form(picker: &PickerRequest, party: u32, choices: &[Choice], problem: Option<&Problem>) -> Markup {
    let cx = &picker.cx;
    let posted = choices.iter().find(|choice| choice.value == cx.value("places"));
    let Some(checked) = posted.or(choices.first()) else {
        return ui::notice(Tone::Warning, cx.t("kinds.no_season_seats"));
    };
    let label = |choice: &Choice| {
        let category = picker.sale.offer.categories.get(choice.category as usize);
        html! {
            span.grow {
                b { (picker.name(category.map_or("", |category| &category.name))) }
                small { (choice.description) }
            }
            @if let Some(total) = choice.total { span.price { (picker.money(total)) } }
        }
    };
    let body = html! {
        @for (_, field, _) in types(picker) { (picker.hidden_fields(&[&field])) }
        (picker.hidden_fields(&["wheelchair"]))
        fieldset.choices {
            legend { (cx.tn("kinds.season_seats", party)) }
            @for choice in choices {
                (ui::choice("radio", "places", &choice.value, choice.value == checked.value, label(choice)))
                input type="hidden" name={ "shown." (choice.value) } value=[choice.total];
            }
        }
        p.small.muted { @if checked.total > Some(0) { (cx.t("kinds.all_in")) } @else if checked.total.is_none() { (cx.t("kinds.price_later")) } }
        (picker.submit_bar(problem, html! {}))
    };
    cx.form(picker.url("season", &[]), body)
}

fn posted_line(picker: &PickerRequest, quantity: u32) -> Option<Line> {
    let (section, number) = picker.cx.value("places").split_once('.')?;
    let number: u32 = number.parse().ok()?;
    if section == "best" {
        return Some(Line::BestAvailable(api::BestAvailable {
            quantity,
            category: Some(number),
            accessible: picker.cx.has("wheelchair"),
            ..Default::default()
        }));
    }
    let section: u32 = section.parse().ok()?;
    let mut parts = picker.sale.offer.categories.iter().flat_map(|category| &category.sections);
    if !parts.find(|part| part.section == section)?.has_seats {
        return Some(Line::GeneralAdmission(api::GeneralAdmission { section, quantity }));
    }
    let seats = (number..number.checked_add(quantity)?).map(|seat| api::SeatRef { section, seat }).collect();
    Some(Line::Seats(api::ChosenSeats { seats, ..Default::default() }))
}

async fn hold(
    picker: &PickerRequest,
    dates: &Dates,
    party: &[api::TicketCount],
    shown_total: Option<i64>,
) -> Result<String, Error> {
    let line = posted_line(picker, party_size(party)).ok_or_else(|| picker.cx.invalid("kinds.none_chosen"))?;
    let line = api::HoldLine { line: Some(line), tickets: party.to_vec() };
    place(&picker.cx, season_selection(picker, dates, line, shown_total)).await
}

/// A season ticket is never added to an existing basket.
fn season_selection(picker: &PickerRequest, dates: &Dates, line: api::HoldLine, total_max: Option<i64>) -> Selection {
    let other_event_ids = dates.ids()[1..].to_vec();
    Selection { lines: vec![line], other_event_ids, basket: String::new(), ..picker.selection(total_max) }
}
