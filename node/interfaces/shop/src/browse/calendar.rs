//! Calendar files for an event, an order, and the opening of a sale.

use onsale_units::calendar::{self, Calendar};
use onsale_units::visit::Visit;

use crate::format::attendance_of;
use crate::order_link::{JoinLink, Order};
use crate::prelude::*;
use crate::{offer, timetable};

pub async fn event(cx: Context) -> Reply {
    let sale = offer::from_path(&cx).await?;
    event_calendar(&cx, sale.event.event_id, &[], None).await
}

pub async fn order(cx: Context) -> Reply {
    let order = Order::open(&cx).await?;
    let join = JoinLink::of_tickets(order.link.event_id, &order.link.order_id, &order.tickets);
    event_calendar(&cx, order.link.event_id, &order.tickets, join).await
}

/// Returns the same calendar entries as an email about these tickets.
async fn event_calendar(cx: &Context, event_id: u64, tickets: &[api::Ticket], join: Option<JoinLink>) -> Reply {
    let request = api::GetOfferRequest {
        event_id,
        with_calendar_id: true,
        skip_archive: tickets.is_empty(),
        slot_day: Some(String::new()),
        ..Default::default()
    };
    let response = cx.cached(request, TtlSecs(1)).await?;
    let event = response.event.as_ref().ok_or(Error::NotFound)?;
    // An archived event reports no ID.
    let id = response.offer.as_ref().map(|it| it.calendar_id.clone()).filter(|it| !it.is_empty());
    let id = id.unwrap_or_else(|| fallback_id(cx, "event", event_id));
    let address = match &event.listing {
        Some(listing) if event.address.is_empty() => cx.name(event, &listing.city),
        _ => event.address.as_str(),
    };
    let visits = timetable::visits(event, &timetable::ticket_times(tickets));
    let location = if attendance_of(event, tickets) == api::Attendance::Online {
        cx.t("online.place").to_owned()
    } else {
        cx.language().locale().list(&[cx.name(event, &event.venue), address])
    };
    let join_url = join.map(|it| cx.absolute_url(it.path(cx))).unwrap_or_default();
    // Some calendars do not show an entry's URL.
    let description = [join_url.as_str(), cx.description(event)].into_iter().filter(|it| !it.is_empty());
    let description = Vec::from_iter(description).join("\n\n");
    let calendar = Calendar {
        entries: calendar::entries(&id, &visits),
        revision: tickets.first().map_or(0, |ticket| ticket.revision),
        title: cx.title(event),
        location: &location,
        description: &description,
        url: &join_url,
        ..Calendar::default()
    };
    download(cx, event, "event", calendar)
}

pub(crate) async fn sale_opening(cx: Context) -> Reply {
    let sale = offer::from_path(&cx).await?;
    let event = &sale.event;
    let opening = Visit::of_event(event.sale_opens_at_ms as i64, 0);
    let entry = (opening.starts_ms != 0).then(|| (fallback_id(&cx, "sale", event.event_id), opening));
    let calendar = Calendar {
        entries: Vec::from_iter(entry),
        title: &cx.tf("browse.reminder.entry", &[("title", &cx.title(event))]),
        has_reminder: true,
        ..Calendar::default()
    };
    download(&cx, event, "sale", calendar)
}

fn fallback_id(cx: &Context, name: &str, event_id: u64) -> String {
    format!("{name}-{event_id}@{}", cx.origin().rsplit('/').next().unwrap_or_default())
}

/// Adds the event's own changes to the calendar's revision.
fn download(cx: &Context, event: &api::Event, name: &str, calendar: Calendar<'_>) -> Reply {
    let id = event.event_id;
    let page = cx.absolute_url(format!("/e/{id}"));
    let calendar = Calendar {
        revision: calendar::revision(event.reschedulings + calendar.revision, event.cancelled),
        written_at_ms: now_ms() as i64,
        is_cancelled: event.cancelled,
        url: if calendar.url.is_empty() { &page } else { calendar.url },
        ..calendar
    };
    let file = calendar.file().ok_or(Error::NotFound)?;
    Ok(Response::new(calendar::CONTENT_TYPE, file).download(&format!("{name}-{id}.ics")))
}
