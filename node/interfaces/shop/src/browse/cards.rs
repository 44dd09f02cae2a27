//! Renders events as cards and as list rows.

use super::{media, status};
use crate::prelude::*;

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
                h3 { a href=(cx.event_url(event.event_id)) { (cx.title(event)) } }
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

pub fn row(cx: &Context, event: &api::Event, label: Markup) -> Markup {
    html! {
        li.event-row {
            (ui::date_tile(cx, event))
            a.grow href=(cx.event_url(event.event_id)) { (label) }
            div.end {
                @if let Some(price) = status::price(cx, event) { span.price { (price) } }
                (status::badges(cx, event))
            }
        }
    }
}
