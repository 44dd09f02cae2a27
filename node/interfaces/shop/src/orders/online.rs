//! `/j/TOKEN`: checks a ticket, and redirects its holder to an online event. No page contains the organiser's link.

use super::event;
use crate::order_link::{self, JoinLink, ticket_position};
use crate::prelude::*;

pub async fn join(cx: Context) -> Reply {
    let link: JoinLink = cx.unseal(JoinLink::PURPOSE, cx.param("token"))?;
    let found = find(&cx, &link).await?;
    if let Some(online) = found.as_ref().filter(|it| it.url.starts_with("https://")) {
        return Ok(Response::redirect(&online.url));
    }
    let event = event(&cx, link.event_id).await;
    let title = if found.is_some() { cx.t("online.later") } else { cx.t("online.gone") };
    let body = html! {
        (ui::event_header(&cx, &event))
        h1 { (title) }
        @if let Some(online) = &found {
            p.lead { (cx.t("online.later_hint")) }
            (ui::paragraphs(&online.note))
        } @else {
            p.lead { @if event.cancelled { (cx.t("orders.event_cancelled")) } @else { (cx.t("online.gone_hint")) } }
            p { a.button href=(cx.url("/orders")) { (cx.t("orders.find")) } }
        }
    };
    let status = if found.is_some() { 200 } else { 410 };
    Page::new(&cx, title).event(link.event_id).narrow().status(status).show(body).await
}

/// Asks for one ticket at a time, because a request for several fails if one of them has been refunded.
async fn find(cx: &Context, link: &JoinLink) -> Result<Option<api::OnlineAccess>, Error> {
    for &(place, generation) in &link.tickets {
        let order_id = Bytes::copy_from_slice(&link.order_id);
        let tickets = match order_link::tickets(cx, link.event_id, order_id, vec![place]).await {
            Err(Error::Refused(refusal)) if refusal.is("UNKNOWN_ORDER") => return Ok(None),
            tickets => tickets?,
        };
        let ticket = tickets.into_iter().find(|it| ticket_position(it) == place && it.generation == generation);
        if let Some(online) = ticket.and_then(|it| it.online) {
            return Ok(Some(online));
        }
    }
    Ok(None)
}

/// Renders a ticket's button and the organiser's note, if the ticket can join.
pub(super) fn button(cx: &Context, event_id: u64, order_id: &[u8], ticket: &api::Ticket) -> Markup {
    let link = JoinLink::of_tickets(event_id, order_id, std::slice::from_ref(ticket));
    html! {
        @if let (Some(link), Some(online)) = (link, &ticket.online) {
            a.button.primary.wide href=(cx.url(link.path(cx))) { (ui::icon("globe")) (cx.t("online.join")) }
            @if !online.note.is_empty() { div.online-note.small { (ui::paragraphs(&online.note)) } }
        }
    }
}
