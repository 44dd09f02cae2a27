//! The event list and the button that organisers put into a frame on their own sites. Their links leave the frame, so
//! no checkout depends on a third-party cookie.

use super::cards;
use super::catalogue::{self, Catalogue, PAGE_SIZE};
use super::search::{self, Query};
use super::status::{self, Status};
use crate::prelude::*;

/// Takes the parameters of the search page, and `limit`.
pub async fn list(cx: Context) -> Reply {
    let catalogue = Catalogue::load(&cx).await?;
    let mut request = Query::read(&cx, &catalogue).request;
    request.page_size = cx.number("limit").unwrap_or(10).clamp(1, PAGE_SIZE);
    let found = catalogue::find(&cx, request).await?;
    let body = html! {
        h1.sr-only { (cx.t("browse.home.next")) }
        @if found.events.is_empty() {
            p.muted { (cx.t("browse.home.empty")) }
        } @else {
            ul.list {
                @for event in &found.events {
                    (cards::row(&cx, event, html! { b { (cx.title(event)) } small.muted { (cards::when_and_where(&cx, event)) } }))
                }
            }
        }
        @if !found.next_page_token.is_empty() {
            a.button.wide href=(search::url_with(&cx, "page", "")) { (cx.t("browse.all_events")) }
        }
    };
    let mut page = Page::new(&cx, cx.t("browse.home.next")).embedded().style("browse.css");
    // A list of one organiser's events takes that organiser's branding from the first event.
    let is_for_one_organiser = !cx.value("organiser").is_empty();
    if is_for_one_organiser && let Some(event) = found.events.first() {
        page = page.event(event.event_id);
    }
    page.show(body).await
}

pub async fn button(cx: Context) -> Reply {
    let sale = match crate::offer::from_path(&cx).await {
        Ok(sale) => sale,
        // A browser would refuse to show the usual error page in a frame.
        Err(error) if !error.is_unavailable() => {
            let text = cx.t("browse.notice.not_online");
            let body = html! { h1.sr-only { (text) } (ui::notice(Tone::Info, text)) };
            return Page::new(&cx, text).embedded().style("browse.css").status(404).show(body).await;
        }
        Err(error) => return Err(error),
    };
    let event = &sale.event;
    let is_on_sale = Status::from_event(event) == Status::OnSale && status::is_payable(&cx, &sale);
    let body = html! {
        h1.sr-only { (cx.title(event)) }
        a.button.framed.wide.primary[is_on_sale] href=(super::event::link(&cx, event, "")) {
            @if is_on_sale {
                (cx.t("browse.action.buy"))
                @if let Some(price) = status::price(&cx, event) { " · " (price) }
            } @else {
                (cx.t("browse.action.details")) " " (status::badges(&cx, event))
            }
        }
    };
    Page::new(&cx, cx.title(event)).event(event.event_id).embedded().style("browse.css").show(body).await
}
