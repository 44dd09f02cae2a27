//! Renders events as cards and as list rows.

use super::{media, status};
use crate::prelude::*;

pub(crate) fn event_url(cx: &Context, event: &api::Event) -> String {
    cx.url(format!("/e/{}", event.event_id))
}

/// Returns a titled row of cards, or nothing if there are no events.
pub(crate) fn carousel(cx: &Context, title: &str, more_url: Option<String>, events: &[&api::Event]) -> Markup {
    html! {
        @if !events.is_empty() {
            section.stack {
                div.section-head {
                    h2 { (title) }
                    @if let Some(url) = more_url {
                        a href=(url) { (cx.t("browse.see_all")) span.sr-only { ": " (title) } }
                    }
                }
                ul.events.rail { @for event in events { (card(cx, event)) } }
            }
        }
    }
}

pub fn grid(cx: &Context, events: &[api::Event]) -> Markup {
    html! { ul.events { @for event in events { (card(cx, event)) } } }
}

fn card(cx: &Context, event: &api::Event) -> Markup {
    html! {
        li.event-card {
            (media::cover(cx, event, "lazy"))
            (ui::date_tile(cx, event))
            div.body {
                h3 { a href=(event_url(cx, event)) { (cx.title(event)) } }
                p.muted { (when_and_where(cx, event)) }
                div.row {
                    @if let Some(price) = status::price(cx, event) { p.price { (price) } }
                    (status::badges(cx, event))
                }
            }
        }
    }
}

pub(crate) fn when_and_where(cx: &Context, event: &api::Event) -> Markup {
    html! {
        @if event.starts_at_ms != 0 {
            (cx.event_dates(event))
            br;
        }
        (cx.venue_and_city(event))
        @if event.performances > 1 { span.more-dates { (cx.tn("browse.more_dates", event.performances - 1)) } }
    }
}

/// Returns one linked row of a `ul.list`, with the event's status and price after `label`.
pub fn row(cx: &Context, event: &api::Event, label: Markup) -> Markup {
    html! {
        li.event-row {
            (ui::date_tile(cx, event))
            a.grow href=(event_url(cx, event)) { (label) }
            div.end {
                @if let Some(price) = status::price(cx, event) { span.price { (price) } }
                (status::badges(cx, event))
            }
        }
    }
}
