//! The waiting list of an event without a waiting room.

use super::join;
use crate::browse::Status;
use crate::offer::{self, Offered};
use crate::prelude::*;
use crate::sign_in;

const PARTY_MAX: u32 = 20;

pub async fn page(cx: Context) -> Reply {
    let offered = offer::requested(&cx).await?;
    if let Some(path) = replacement(&offered.event) {
        return cx.redirect(path);
    }
    show(&cx, &offered, None).await
}

pub async fn submit(cx: Context) -> Reply {
    let event_id = cx.id("event")?;
    let offered = offer::requested(&cx).await?;
    if let Some(path) = replacement(&offered.event) {
        return cx.redirect(path);
    }
    if !offered.offer.sends_email {
        return cx.redirect(format!("/e/{event_id}/waitlist"));
    }
    match add(&cx, &offered).await {
        Ok(()) => cx.redirect(format!("/e/{event_id}/waitlist?done=1")),
        Err(error) => show(&cx, &offered, Some(cx.recover(error)?)).await,
    }
}

/// Returns the page to show instead, if the event has no such list.
fn replacement(event: &api::Event) -> Option<String> {
    let path = format!("/e/{}", event.event_id);
    if Status::of(event).is_over() {
        return Some(path);
    }
    event.waiting_room.is_some().then(|| path + "/queue")
}

fn party_max(offered: &Offered) -> u32 {
    offered.tickets_max().clamp(1, PARTY_MAX)
}

async fn add(cx: &Context, offered: &Offered) -> Result<(), Error> {
    let (event_id, party_size) = (
        offered.event.event_id,
        join::typed_party(cx, party_max(offered))?,
    );
    let email = join::typed_email(cx)?;
    sign_in::limit_emails(cx, &email)?;
    let contact = Some(join::contact(
        cx,
        &email,
        cx.absolute_url(format!("/e/{event_id}")),
    ));
    cx.call(api::JoinWaitlistRequest {
        event_id,
        contact,
        party_size,
    })
    .await?;
    Ok(())
}

async fn show(cx: &Context, offered: &Offered, error: Option<String>) -> Reply {
    let (event, most) = (&offered.event, party_max(offered));
    let (is_done, event_url) = (
        cx.has("done") && error.is_none(),
        cx.url(format!("/e/{}", event.event_id)),
    );
    let title = if !offered.offer.sends_email {
        cx.t("queue.waitlist.unavailable")
    } else if is_done {
        cx.t("queue.sold_out.title")
    } else {
        cx.t("queue.waitlist.title")
    };
    let body = html! {
        (ui::event_header(cx, event))
        @if !offered.offer.sends_email {
            section.card.center {
                h1 { (title) }
                p.muted { (cx.t("queue.waitlist.no_email")) }
                a.button href=(event_url) { (cx.t("queue.back")) }
            }
        } @else if is_done {
            section.card.center {
                div.status-mark.good { (ui::icon("check")) }
                h1 { (title) }
                p.muted { (cx.t("queue.waitlist.done")) }
                a.button href=(event_url) { (cx.t("queue.back")) }
            }
        } @else {
            section.card {
                h1 { (title) }
                p.muted { (cx.t("queue.waitlist.note")) }
                @if offered.offer.tickets > 0 { (ui::notice(Tone::Info, html! { a href=(event_url) { (cx.t("queue.waitlist.available")) } })) }
                @if let Some(error) = &error { (ui::notice(Tone::Danger, error)) }
                (cx.form(cx.path(), html! {
                    div.row.between { b { (cx.t("queue.party")) } (ui::stepper(cx, "party", cx.t("queue.party"), most.min(2), 1, most)) }
                    (Field::new(cx, "email", cx.t("queue.email")).kind("email").autocomplete("email").required().max(254).hint(cx.t("queue.notify.hint")))
                    button.button.primary.wide id="join" { (title) }
                }))
            }
        }
    };
    let page = Page::new(cx, format!("{title} · {}", cx.title(event)))
        .event(event.event_id)
        .narrow();
    page.status(if error.is_some() { 422 } else { 200 })
        .show(body)
        .await
}
