//! Joins the waiting list of an event without a waiting room.

mod place;

use crate::browse::Status;
use crate::offer::{self, Sale};
use crate::prelude::*;
use crate::queue::join;
use crate::sign_in;

const PARTY_MAX: u32 = 20;

pub fn routes(routes: &mut Routes) {
    routes.get("/e/{event}/waitlist", page);
    routes.post("/e/{event}/waitlist", submit);
    routes.get_and_post("/w/{token}", place::page);
}

async fn page(cx: Context) -> Reply {
    let sale = offer::from_path(&cx).await?;
    if let Some(path) = redirect_path(&sale.event) {
        return cx.redirect(path);
    }
    show(&cx, &sale, None).await
}

async fn submit(cx: Context) -> Reply {
    let event_id = cx.id("event")?;
    let sale = offer::from_path(&cx).await?;
    if let Some(path) = redirect_path(&sale.event) {
        return cx.redirect(path);
    }
    if !sale.offer.sends_email {
        return cx.redirect(format!("/e/{event_id}/waitlist"));
    }
    match add(&cx, &sale).await {
        Ok(()) => cx.redirect(format!("/e/{event_id}/waitlist?done=1")),
        Err(error) => show(&cx, &sale, Some(cx.form_error_message(error)?)).await,
    }
}

/// Returns the page to show instead, if the event has no such list.
fn redirect_path(event: &api::Event) -> Option<String> {
    let path = format!("/e/{}", event.event_id);
    if Status::from_event(event).is_over() {
        return Some(path);
    }
    event.waiting_room.is_some().then(|| path + "/queue")
}

fn party_max(sale: &Sale) -> u32 {
    sale.tickets_max().clamp(1, PARTY_MAX)
}

async fn add(cx: &Context, sale: &Sale) -> Result<(), Error> {
    let event_id = sale.event.event_id;
    let party_size = join::read_party_size(cx, party_max(sale))?;
    let email = join::read_email(cx)?;
    sign_in::limit_emails(cx, &email)?;
    let mut request = api::JoinWaitlistRequest { event_id, party_size, ..Default::default() };
    let mut path = format!("/e/{event_id}");
    if sale.offer.waitlist_reserve_ms > 0 {
        request.hold_id = cx.idempotency_key("waitlist");
        request.section = cx.number("section");
        request.trip =
            cx.has("from").then(|| api::Trip { from_stop: cx.value("from").into(), to_stop: cx.value("to").into() });
        path = place::path(cx, event_id, &request.hold_id);
    }
    let mut contact = sign_in::contact(cx, &email, cx.absolute_url(path));
    contact.buyer_check = sign_in::buyer_check(cx, &email);
    request.contact = Some(contact);
    cx.call(request).await.map_err(|it| explain(cx, it))?;
    Ok(())
}

fn explain(cx: &Context, refusal: Refusal) -> Error {
    if refusal.is("PHASE_FORBIDS") { cx.invalid("waitlist.available") } else { refusal.into() }
}

/// A long calendar offers only its next slots.
const CHOICES_MAX: usize = 1_000;

/// Renders the choice of a trip, or of a day, time slot or pass, because another one would be of no use to the party.
async fn choices(cx: &Context, sale: &Sale) -> Result<Markup, Error> {
    if !sale.offer.has_inventory {
        return Ok(Markup::default());
    }
    let event = &sale.event;
    // A party may wait for any slot.
    let request = api::GetInventoryRequest { event_id: event.event_id, trip: None, slot_day: None };
    let inventory = cx.cached(request, TtlSecs(5)).await?;
    let stops = Vec::from_iter(inventory.stops.iter().map(|it| (it.clone(), cx.name(event, it).to_owned())));
    if let [(first, _), .., (last, _)] = &stops[..] {
        return Ok(html! { div.columns {
            (ui::select(cx, "from", cx.t("kinds.from"), &stops[..stops.len() - 1], first))
            (ui::select(cx, "to", cx.t("kinds.to"), &stops[1..], last))
        } });
    }
    let mut sections = Vec::from_iter(&inventory.sections);
    sections.retain(|it| (it.is_on_sale || it.next_batch_ms > 0) && it.kind() != api::SectionKind::Addition);
    sections.sort_by_key(|it| it.starts_ms);
    sections.truncate(CHOICES_MAX);
    if sections.len() < 2 {
        return Ok(Markup::default());
    }
    let mut options = vec![(String::new(), cx.t("waitlist.any").to_owned())];
    options.extend(sections.iter().filter_map(|it| {
        let name = match it.starts_ms {
            0 => cx.name(event, sale.section_name(it.section)?).to_owned(),
            starts_ms => cx.date_time(starts_ms, &event.time_zone),
        };
        Some((it.section.to_string(), name))
    }));
    Ok(ui::select(cx, "section", cx.t("waitlist.section"), &options, ""))
}

async fn show(cx: &Context, sale: &Sale, error: Option<String>) -> Reply {
    let (event, max) = (&sale.event, party_max(sale));
    let is_done = cx.has("done") && error.is_none();
    let event_url = cx.event_url(event.event_id);
    let title = if !sale.offer.sends_email {
        cx.t("queue.waitlist.unavailable")
    } else if is_done {
        cx.t("queue.sold_out.title")
    } else {
        cx.t("queue.waitlist.title")
    };
    let (note, done, choices) = match sale.offer.waitlist_reserve_ms.div_ceil(60_000) {
        0 => (cx.t("queue.waitlist.note"), cx.t("queue.waitlist.done").to_owned(), Markup::default()),
        minutes => {
            let time = if minutes.is_multiple_of(60) {
                cx.tf("waitlist.hours", &[("n", &(minutes / 60))])
            } else {
                cx.tf("waitlist.minutes", &[("n", &minutes)])
            };
            let done = cx.tf("waitlist.done", &[("time", &time)]);
            (cx.t("waitlist.note"), done, choices(cx, sale).await?)
        }
    };
    let body = html! {
        (ui::event_header(cx, event))
        @if !sale.offer.sends_email {
            section.card.center {
                h1 { (title) }
                p.muted { (cx.t("queue.waitlist.no_email")) }
                a.button href=(event_url) { (cx.t("queue.back")) }
            }
        } @else if is_done {
            section.card.center {
                div.status-mark.good { (ui::icon("check")) }
                h1 { (title) }
                p.muted { (done) }
                a.button href=(event_url) { (cx.t("queue.back")) }
            }
        } @else {
            section.card {
                h1 { (title) }
                p.muted { (note) }
                @if sale.offer.tickets > 0 { (ui::notice(Tone::Info, html! { a href=(event_url) { (cx.t("queue.waitlist.available")) } })) }
                (ui::error_notice(error.as_deref()))
                (cx.form(cx.path(), html! {
                    (choices)
                    div.row.between { b { (cx.t("queue.party")) } (ui::stepper(cx, "party", cx.t("queue.party"), max.min(2), 1..=max)) }
                    (Field::email(cx, cx.t("queue.email")).required())
                    button.button.primary.wide id="join" { (title) }
                }))
            }
        }
    };
    let page = Page::new(cx, format!("{title} · {}", cx.title(event)));
    let page = page.event(event.event_id).narrow().rejected_if(error.is_some());
    page.show(body).await
}
