//! The waiting list of an event without a waiting room.

use super::join;
use crate::browse::Status;
use crate::offer::{self, Sale};
use crate::prelude::*;
use crate::sign_in;

const PARTY_MAX: u32 = 20;

pub async fn page(cx: Context) -> Reply {
    let sale = offer::from_path(&cx).await?;
    if let Some(path) = redirect_path(&sale.event) {
        return cx.redirect(path);
    }
    show(&cx, &sale, None).await
}

pub async fn submit(cx: Context) -> Reply {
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
    let link = cx.absolute_url(format!("/e/{event_id}"));
    let contact = Some(join::contact(cx, &email, link));
    cx.call(api::JoinWaitlistRequest {
        event_id,
        contact,
        party_size,
    })
    .await?;
    Ok(())
}

async fn show(cx: &Context, sale: &Sale, error: Option<String>) -> Reply {
    let (event, max) = (&sale.event, party_max(sale));
    let is_done = cx.has("done") && error.is_none();
    let event_url = cx.url(format!("/e/{}", event.event_id));
    let title = if !sale.offer.sends_email {
        cx.t("queue.waitlist.unavailable")
    } else if is_done {
        cx.t("queue.sold_out.title")
    } else {
        cx.t("queue.waitlist.title")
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
                p.muted { (cx.t("queue.waitlist.done")) }
                a.button href=(event_url) { (cx.t("queue.back")) }
            }
        } @else {
            section.card {
                h1 { (title) }
                p.muted { (cx.t("queue.waitlist.note")) }
                @if sale.offer.tickets > 0 { (ui::notice(Tone::Info, html! { a href=(event_url) { (cx.t("queue.waitlist.available")) } })) }
                @if let Some(error) = &error { (ui::notice(Tone::Danger, error)) }
                (cx.form(cx.path(), html! {
                    div.row.between { b { (cx.t("queue.party")) } (ui::stepper(cx, "party", cx.t("queue.party"), max.min(2), 1, max)) }
                    (Field::new(cx, "email", cx.t("queue.email")).kind("email").autocomplete("email").required().max(254).hint(cx.t("queue.notify.hint")))
                    button.button.primary.wide id="join" { (title) }
                }))
            }
        }
    };
    let status = if error.is_some() { 422 } else { 200 };
    let page = Page::new(cx, format!("{title} · {}", cx.title(event)));
    let page = page.event(event.event_id).narrow().status(status);
    page.show(body).await
}
