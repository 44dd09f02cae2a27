//! The picker of a season ticket: its dates, the party, and seats that are available on all dates.

mod suggestions;

use api::hold_line::Line;
use futures::future::try_join_all;

use super::visit::{CARRIED, Visit, count};
use crate::checkout::{Selection, place};
use crate::prelude::*;

pub async fn page(cx: Context) -> Reply {
    let offered = crate::offer::load(&cx, cx.id("event")?).await?;
    let reads: Vec<_> = offered
        .offer
        .season_event_ids
        .iter()
        .map(|id| cx.event(*id))
        .collect();
    let mut events = try_join_all(reads).await?;
    events.retain(|event| !event.cancelled && event.phase() != api::EventPhase::Closed);
    let ids: Vec<u64> = events.iter().map(|event| event.event_id).collect();
    if ids.len() < 2 {
        return cx.redirect(format!("/e/{}", offered.event.event_id));
    }
    let visit = match Visit::begin(&cx, ids[0]).await? {
        Ok(visit) => visit,
        Err(elsewhere) => return Ok(Response::redirect(&elsewhere)),
    };
    let (party, mut problem) = match party(&visit) {
        Ok(party) => (party, None),
        Err(error) => (Vec::new(), Some(cx.recover(error)?)),
    };
    if cx.is_post() && problem.is_none() {
        match hold(&visit, &ids, &party).await {
            Ok(checkout) => return Ok(Response::redirect(&checkout)),
            Err(error) => problem = Some(cx.recover(error)?),
        }
    }
    let seats = if party.is_empty() {
        html! {}
    } else {
        seat_form(&visit, &ids, &party).await?
    };
    let body = html! {
        details.card open[events.len() <= 6] {
            summary { (cx.tf("kinds.season_dates", &[("n", &events.len())])) }
            ul.list {
                @for event in &events {
                    li { div.grow { b { (cx.title(event)) } div.small.muted { (cx.when(event)) } } }
                }
            }
        }
        (party_form(&visit))
        (seats)
    };
    let title = cx.tf(
        "kinds.season_title",
        &[("name", &visit.name(&offered.offer.season))],
    );
    visit.show(&title, problem, body).await
}

/// Returns each ticket type with its field and its default count.
fn types(visit: &Visit) -> Vec<(&str, String, u32)> {
    let types = visit
        .offered
        .offer
        .ticket_types
        .iter()
        .map(|offer| offer.ticket_type.as_str());
    types
        .enumerate()
        .map(|(at, name)| (name, format!("n.{name}"), u32::from(at == 0)))
        .collect()
}

fn size(party: &[api::TicketCount]) -> u32 {
    party.iter().map(|tickets| tickets.count).sum()
}

fn party(visit: &Visit) -> Result<Vec<api::TicketCount>, Error> {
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
    if !(1..=visit.tickets_max).contains(&size(&party)) {
        return Err(Error::Invalid(
            cx.tf("kinds.party_size", &[("n", &visit.tickets_max)]),
        ));
    }
    Ok(party)
}

fn party_form(visit: &Visit) -> Markup {
    let cx = &visit.cx;
    html! {
        form.card id="party" action={ (visit.url("season", &[])) "#party" } data-auto-submit {
            h2 { (cx.t("kinds.party")) }
            (visit.hidden(&CARRIED))
            ul.list {
                @for (name, field, default) in types(visit) {
                    @let label = visit.type_name(name);
                    li { span.grow { (label) } (ui::stepper(cx, &field, &label, default, 0, visit.tickets_max)) }
                }
            }
            @if visit.plan.has_wheelchair_places() { (ui::checkbox(cx, "wheelchair", cx.t("kinds.wheelchair"))) }
            button.button.no-js-only { (cx.t("kinds.show_seats")) }
        }
    }
}

async fn seat_form(
    visit: &Visit,
    ids: &[u64],
    party: &[api::TicketCount],
) -> Result<Markup, Error> {
    let cx = &visit.cx;
    let reads: Vec<_> = ids
        .iter()
        .map(|&event_id| {
            cx.cached(
                api::GetSeatsRequest {
                    event_id,
                    linearizable: false,
                },
                1,
            )
        })
        .collect();
    let dates = try_join_all(reads).await?;
    let mut choices = Vec::new();
    for (category, best) in
        suggestions::find(&visit.plan.map, &dates, size(party), cx.has("wheelchair"))
    {
        let name = visit
            .plan
            .map
            .categories
            .get(category as usize)
            .map(|category| visit.name(&category.name))
            .unwrap_or_default();
        for places in best {
            let total = match total(cx, ids, party, (category, places.section)).await {
                Ok(total) => total,
                Err(refusal) if refusal.is_unavailable() => return Err(refusal.into()),
                // Some ticket type is not sold here.
                Err(_) => continue,
            };
            let names = api::NamedSeats {
                section: visit.name(&places.names.section),
                ..places.names
            };
            let label = html! { span.grow { b { (name) } small { (cx.seats(&names)) } } span.price { (visit.money(total)) } };
            choices.push((format!("{}.{}", places.section, places.first), label));
        }
    }
    if choices.is_empty() {
        return Ok(ui::notice(Tone::Warning, cx.t("kinds.no_season_seats")));
    }
    let checked = choices
        .iter()
        .position(|(value, _)| value == cx.value("places"))
        .unwrap_or(0);
    Ok(cx.form(visit.url("season", &[]), html! {
        @for (_, field, _) in types(visit) { (visit.hidden(&[&field])) }
        (visit.hidden(&["wheelchair"]))
        fieldset.choices {
            legend { (cx.tn("kinds.season_seats", size(party))) }
            @for (at, (value, label)) in choices.into_iter().enumerate() { (ui::choice("radio", "places", &value, at == checked, label)) }
        }
        (visit.submit())
    }))
}

/// Returns what the party pays for all dates.
async fn total(
    cx: &Context,
    ids: &[u64],
    party: &[api::TicketCount],
    (category, section): (u32, u32),
) -> Result<i64, Refusal> {
    let lines: Vec<_> = party
        .iter()
        .map(|tickets| api::QuoteLine {
            category,
            tickets: Some(tickets.clone()),
            section: Some(section),
        })
        .collect();
    let mut quotes = Vec::new();
    for &event_id in ids {
        quotes.push(cx.cached(
            api::QuoteTicketsRequest {
                event_id,
                lines: lines.clone(),
                member: "season".into(),
                ..Default::default()
            },
            10,
        ));
    }
    let quotes = try_join_all(quotes).await?;
    Ok(quotes
        .iter()
        .flat_map(|quote| &quote.price)
        .map(|price| price.total)
        .sum())
}

/// The form names the seats, so sending it again asks for the same hold.
async fn hold(visit: &Visit, ids: &[u64], party: &[api::TicketCount]) -> Result<String, Error> {
    let (cx, quantity) = (&visit.cx, size(party));
    let line = cx
        .value("places")
        .split_once('.')
        .and_then(|(section, first)| {
            let (section, first): (u32, u32) = (section.parse().ok()?, first.parse().ok()?);
            if visit
                .plan
                .map
                .sections
                .get(section as usize)?
                .rows
                .is_empty()
            {
                return Some(Line::GeneralAdmission(api::GeneralAdmission {
                    section,
                    quantity,
                }));
            }
            let seats = (first..first.checked_add(quantity)?)
                .map(|seat| api::SeatRef { section, seat })
                .collect();
            Some(Line::Seats(api::ChosenSeats { seats }))
        });
    if line.is_none() {
        return Err(Error::Invalid(cx.t("kinds.none_chosen").into()));
    }
    let lines = vec![api::HoldLine {
        line,
        tickets: party.to_vec(),
    }];
    place(
        cx,
        Selection {
            lines,
            other_event_ids: ids[1..].to_vec(),
            basket: String::new(),
            ..visit.selection()
        },
    )
    .await
}
