//! The page on which a visitor requests a reminder email shortly before a sale opens.

use super::status::Status;
use crate::offer::{self, Sale};
use crate::prelude::*;
use crate::sign_in;

pub async fn page(cx: Context) -> Reply {
    let sale = offer::from_path(&cx).await?;
    show(&cx, &sale, None).await
}

pub async fn submit(cx: Context) -> Reply {
    let sale = offer::from_path(&cx).await?;
    if !sale.event.takes_reminders {
        return show(&cx, &sale, None).await;
    }
    let event_id = sale.event.event_id;
    match subscribe(&cx, event_id).await {
        Ok(()) => cx.redirect(format!("/e/{event_id}/remind?done=1")),
        Err(error) => {
            let message = cx.form_error_message(error)?;
            show(&cx, &sale, Some(&message)).await
        }
    }
}

async fn subscribe(cx: &Context, event_id: u64) -> Result<(), Error> {
    let invalid = || cx.invalid("browse.reminder.invalid");
    let email = sign_in::normalize_email(cx.value("email")).ok_or_else(invalid)?;
    sign_in::limit_emails(cx, &email)?;
    let contact = Some(sign_in::contact(cx, &email, cx.absolute_url(format!("/e/{event_id}"))));
    match cx.call(api::AskReminderRequest { event_id, contact }).await {
        Ok(_) => Ok(()),
        Err(refusal) if refusal.fields.iter().any(|field| field.ends_with("mail")) => Err(invalid()),
        Err(refusal) => Err(refusal.into()),
    }
}

async fn show(cx: &Context, sale: &Sale, error: Option<&str>) -> Reply {
    let event = &sale.event;
    if !event.takes_reminders && Status::from_event(event) != Status::Announced {
        return cx.redirect(format!("/e/{}", event.event_id));
    }
    let event_url = cx.event_url(event.event_id);
    let opens = cx.date_time(event.sale_opens_at_ms, &event.time_zone);
    let body = html! {
        (ui::event_header(cx, event))
        h1 { (cx.t("browse.reminder.title")) }
        @if cx.has("done") {
            (ui::notice(Tone::Success, cx.t("browse.reminder.done")))
        } @else if event.takes_reminders {
            section.card {
                p { (cx.tf("browse.notice.opens", &[("time", &opens)])) " " (cx.t("browse.reminder.lead")) }
                (cx.form(format!("{event_url}/remind"), html! {
                    (Field::email(cx, cx.t("browse.reminder.email")).required().error(error))
                    @if let Some(terms) = &sale.offer.reminder_use {
                        p.small.muted { (cx.tn("browse.reminder.privacy", terms.keep_days)) " " (terms.statement) }
                    }
                    button.button.primary.wide { (ui::icon("bell")) (cx.t("browse.action.remind")) }
                }))
            }
        } @else {
            (ui::notice(Tone::Info, cx.t("browse.reminder.closed")))
        }
        div.row {
            @if event.sale_opens_at_ms > confirmed_ms() {
                a.button href={ (event_url) "/sale.ics" } { (ui::icon("calendar")) (cx.t("browse.action.calendar")) }
            }
            a.button.quiet href=(event_url) { (cx.t("browse.reminder.back")) }
        }
    };
    let page = Page::new(cx, cx.t("browse.reminder.title")).event(event.event_id);
    page.narrow().rejected_if(error.is_some()).show(body).await
}
