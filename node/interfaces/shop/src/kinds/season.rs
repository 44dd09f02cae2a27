//! The picker of a season ticket: its dates, the party, and seats that are available on all dates.
//!
//! Each date is a separate event. The *party* is the number of tickets of each type. Under load, the engine *sheds*
//! (refuses) reads, and the page then does without seat suggestions or prices.

mod suggestions;

use api::hold_line::Line;
use futures::future::try_join_all;

use super::visit::{PickerRequest, Problem, count};
use crate::checkout::{Selection, limit_code_attempts, place};
use crate::prelude::*;

pub async fn page(cx: Context) -> Reply {
    let sale = crate::offer::from_path(&cx).await?;
    let reads: Vec<_> = sale
        .offer
        .season_event_ids
        .iter()
        .map(|id| crate::offer::load(&cx, *id))
        .collect();
    let dates = try_join_all(reads).await?;
    let mut events: Vec<&api::Event> = dates.iter().map(|date| &date.event).collect();
    events.retain(|event| !event.cancelled && event.phase() != api::EventPhase::Closed);
    let ids: Vec<u64> = events.iter().map(|event| event.event_id).collect();
    if ids.len() < 2 {
        return cx.redirect(format!("/e/{}", sale.event.event_id));
    }
    let mut visit = match PickerRequest::load(&cx, ids[0]).await? {
        Ok(visit) => visit,
        Err(path) => return Ok(Response::redirect(&path)),
    };
    // A season is not on sale until all its dates are published.
    if dates.iter().any(|date| date.is_hidden()) {
        (visit.sale, visit.is_open) = (sale, false);
        return visit
            .show(html! {}, cx.t("kinds.season_link"), None, html! {})
            .await;
    }
    let (party, mut problem) = match party(&visit) {
        Ok(party) => (party, None),
        Err(error) => (Vec::new(), Some(visit.problem(error, None)?)),
    };
    if cx.is_post() && problem.is_none() {
        let shown_total = cx
            .value(&format!("shown.{}", cx.value("places")))
            .parse()
            .ok();
        match hold(&visit, &ids, &party, shown_total).await {
            Ok(checkout) => return Ok(Response::redirect(&checkout)),
            Err(error) => problem = Some(visit.problem(error, shown_total)?),
        }
    }
    let mut seats = html! {};
    if !party.is_empty() {
        let load = Box::pin(priced_choices(&visit, &ids, &party));
        match limit_code_attempts(&cx, visit.codes().len(), load).await {
            Ok(choices) => {
                seats = seat_form(&visit, party_size(&party), &choices, problem.as_ref())
            }
            Err(error) => problem = Some(visit.problem(error, None)?),
        }
    }
    let name = visit.name(&sale.offer.season);
    let prefix = format!("{name}: ");
    let body = html! {
        details.card open[events.len() <= 6] {
            summary { (cx.tf("kinds.season_dates", &[("n", &events.len())])) }
            ul.list {
                @for event in &events {
                    li {
                        div.grow {
                            b { (cx.title(event).trim_start_matches(prefix.as_str())) }
                            div.small.muted { (cx.event_dates(event)) }
                        }
                        span.small.muted { (event.venue) }
                    }
                }
            }
        }
        (party_form(&visit))
        (seats)
    };
    let title = cx.tf("kinds.season_title", &[("name", &name)]);
    visit.show(html! {}, &title, problem, body).await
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

/// Returns each ticket type with its field and its default count.
fn types(visit: &PickerRequest) -> Vec<(&str, String, u32)> {
    let types = visit
        .sale
        .offer
        .ticket_types
        .iter()
        .map(|offer| offer.ticket_type.as_str());
    types
        .enumerate()
        .map(|(at, name)| (name, format!("n.{name}"), u32::from(at == 0)))
        .collect()
}

fn party_size(party: &[api::TicketCount]) -> u32 {
    party.iter().map(|tickets| tickets.count).sum()
}

fn party(visit: &PickerRequest) -> Result<Vec<api::TicketCount>, Error> {
    let (cx, mut party) = (&visit.cx, Vec::new());
    for (name, field, default) in types(visit) {
        let count = if cx.has(&field) {
            count(cx, &field)?
        } else {
            default
        };
        party.extend((count > 0).then(|| api::TicketCount {
            ticket_type: name.to_owned(),
            count,
        }));
    }
    if !(1..=visit.tickets_max).contains(&party_size(&party)) {
        return Err(Error::Invalid(
            cx.tf("kinds.party_size", &[("n", &visit.tickets_max)]),
        ));
    }
    Ok(party)
}

fn party_form(visit: &PickerRequest) -> Markup {
    let cx = &visit.cx;
    html! {
        form.card id="party" action={ (visit.url("season", &[])) "#party" } data-auto-submit {
            h2 { (cx.t("kinds.party")) }
            (visit.hidden_fields(&["group", "place"]))
            ul.list {
                @for (name, field, default) in types(visit) {
                    @let label = visit.type_name(name);
                    li { span.grow { (label) } (ui::stepper(cx, &field, &label, default, 0, visit.tickets_max)) }
                }
            }
            @if visit.sale.offer.categories.iter().any(|category| category.has_accessible) {
                (ui::checkbox(cx, "wheelchair", cx.t("kinds.wheelchair")))
            }
            (visit.code_field(false))
            button.button.no-js-only { (cx.t("kinds.show_seats")) }
        }
    }
}

/// Returns the places that are available on all dates, or `None` while the engine sheds the plan or the seats.
async fn suggest_seats(visit: &PickerRequest, ids: &[u64], party: u32) -> Option<Vec<Choice>> {
    let (cx, plan) = (&visit.cx, visit.plan.as_ref()?);
    let reads: Vec<_> = ids
        .iter()
        .map(|&event_id| {
            let request = api::GetSeatsRequest {
                event_id,
                linearizable: false,
            };
            cx.cached(request, 1)
        })
        .collect();
    let dates = try_join_all(reads).await.ok()?;
    let mut choices = Vec::new();
    for (category, best) in suggestions::find(&plan.map, &dates, party, cx.has("wheelchair")) {
        for places in best {
            let names = api::NamedSeats {
                section: visit.name(&places.names.section),
                ..places.names
            };
            choices.push(Choice {
                value: format!("{}.{}", places.section, places.first),
                category,
                section: Some(places.section),
                description: cx.seats(&names),
                total: None,
            });
        }
    }
    Some(choices)
}

/// Leaves the seats to the engine, which chooses them by the first date alone.
fn best_available(visit: &PickerRequest, party: u32) -> Vec<Choice> {
    let categories = (0..).zip(&visit.sale.offer.categories);
    categories
        .filter(|(_, category)| category.has_seats && category.tickets >= party)
        .map(|(category, _)| Choice {
            value: format!("best.{category}"),
            category,
            section: None,
            description: visit.cx.t("seats.best").into(),
            total: None,
        })
        .collect()
}

async fn priced_choices(
    visit: &PickerRequest,
    ids: &[u64],
    party: &[api::TicketCount],
) -> Result<Vec<Choice>, Error> {
    let suggested = suggest_seats(visit, ids, party_size(party)).await;
    let mut choices = Vec::new();
    for choice in suggested.unwrap_or_else(|| best_available(visit, party_size(party))) {
        let total = match total(visit, ids, party, &choice).await {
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

/// Returns what the party pays for all dates.
async fn total(
    visit: &PickerRequest,
    ids: &[u64],
    party: &[api::TicketCount],
    choice: &Choice,
) -> Result<i64, Refusal> {
    let line = |tickets: &api::TicketCount| api::QuoteLine {
        category: choice.category,
        tickets: Some(tickets.clone()),
        section: choice.section,
    };
    let mut request = api::QuoteTicketsRequest {
        lines: party.iter().map(line).collect(),
        member: "season".into(),
        codes: visit.codes(),
        ..Default::default()
    };
    // A code may have a limit for each buyer. Other quotes are shared.
    if !request.codes.is_empty() {
        request.buyer = Bytes::copy_from_slice(&visit.cx.buyer());
    }
    let mut quotes = Vec::new();
    for &event_id in ids {
        request.event_id = event_id;
        quotes.push(visit.cx.cached(request.clone(), 5));
    }
    let quotes = try_join_all(quotes).await?;
    Ok(quotes
        .iter()
        .flat_map(|quote| &quote.price)
        .map(|price| price.total)
        .sum())
}

fn seat_form(
    visit: &PickerRequest,
    party: u32,
    choices: &[Choice],
    problem: Option<&Problem>,
) -> Markup {
    let cx = &visit.cx;
    let posted = choices
        .iter()
        .find(|choice| choice.value == cx.value("places"));
    let Some(checked) = posted.or(choices.first()) else {
        return ui::notice(Tone::Warning, cx.t("kinds.no_season_seats"));
    };
    let label = |choice: &Choice| {
        let category = visit.sale.offer.categories.get(choice.category as usize);
        html! {
            span.grow {
                b { (visit.name(category.map_or("", |category| &category.name))) }
                small { (choice.description) }
            }
            @if let Some(total) = choice.total { span.price { (visit.money(total)) } }
        }
    };
    let body = html! {
        @for (_, field, _) in types(visit) { (visit.hidden_fields(&[&field])) }
        (visit.hidden_fields(&["wheelchair"]))
        fieldset.choices {
            legend { (cx.tn("kinds.season_seats", party)) }
            @for choice in choices {
                (ui::choice("radio", "places", &choice.value, choice.value == checked.value, label(choice)))
                input type="hidden" name={ "shown." (choice.value) } value=[choice.total];
            }
        }
        p.small.muted { @if checked.total > Some(0) { (cx.t("kinds.all_in")) } @else if checked.total.is_none() { (cx.t("kinds.price_later")) } }
        (visit.submit_bar(problem, html! {}))
    };
    cx.form(visit.url("season", &[]), body)
}

/// Reads the value of the posted choice.
fn posted_line(visit: &PickerRequest, quantity: u32) -> Option<Line> {
    let (section, number) = visit.cx.value("places").split_once('.')?;
    let number: u32 = number.parse().ok()?;
    if section == "best" {
        return Some(Line::BestAvailable(api::BestAvailable {
            quantity,
            category: Some(number),
            accessible: visit.cx.has("wheelchair"),
            ..Default::default()
        }));
    }
    let section: u32 = section.parse().ok()?;
    let mut parts = visit
        .sale
        .offer
        .categories
        .iter()
        .flat_map(|category| &category.sections);
    if !parts.find(|part| part.section == section)?.has_seats {
        return Some(Line::GeneralAdmission(api::GeneralAdmission {
            section,
            quantity,
        }));
    }
    let seats = (number..number.checked_add(quantity)?)
        .map(|seat| api::SeatRef { section, seat })
        .collect();
    Some(Line::Seats(api::ChosenSeats { seats }))
}

async fn hold(
    visit: &PickerRequest,
    ids: &[u64],
    party: &[api::TicketCount],
    shown_total: Option<i64>,
) -> Result<String, Error> {
    let line = posted_line(visit, party_size(party));
    if line.is_none() {
        return Err(Error::Invalid(visit.cx.t("kinds.none_chosen").into()));
    }
    let selection = Selection {
        lines: vec![api::HoldLine {
            line,
            tickets: party.to_vec(),
        }],
        other_event_ids: ids[1..].to_vec(),
        basket: String::new(),
        ..visit.selection(shown_total)
    };
    place(&visit.cx, selection).await
}
