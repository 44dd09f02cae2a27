//! The components that pages share. `static/shop.css` styles them.

mod field;
mod icons;

use std::sync::LazyLock;

use maud::{Markup, PreEscaped, Render, html};
use onsale_locale::Memo;
use onsale_proto::channel::v1 as api;
use xxhash_rust::xxh3::xxh3_64;

pub use self::field::{Field, choice, select};
pub(crate) use self::field::{checkbox, stepper};
pub(crate) use self::icons::icon;
use crate::context::Context;
use crate::format::zoned;
use crate::language::Language;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    Info,
    Success,
    Warning,
    Danger,
}

impl Tone {
    fn class(self) -> &'static str {
        match self {
            Tone::Info => "info",
            Tone::Success => "success",
            Tone::Warning => "warning",
            Tone::Danger => "danger",
        }
    }
}

/// Renders nothing, but makes room for this many bytes, so that long markup is not copied as it grows.
pub struct Reserve(pub usize);

impl maud::Render for Reserve {
    fn render_to(&self, buffer: &mut String) {
        buffer.reserve(self.0);
    }
}

pub fn notice(tone: Tone, text: impl Render) -> Markup {
    let (symbol, role) = match tone {
        Tone::Info => ("info", None),
        Tone::Success => ("check", Some("status")),
        Tone::Warning => ("alert", Some("status")),
        Tone::Danger => ("alert", Some("alert")),
    };
    html! { div class={ "notice " (tone.class()) } role=[role] { (icon(symbol)) div { (text) } } }
}

pub fn error_notice(message: Option<&str>) -> Markup {
    html! { @if let Some(message) = message { (notice(Tone::Danger, message)) } }
}

/// Renders an item of a `ul.facts`.
pub fn fact(symbol: &str, text: impl Render) -> Markup {
    html! { li { (icon(symbol)) span { (text) } } }
}

pub fn back_link(url: &str, label: &str) -> Markup {
    html! { p { a.button.quiet href=(url) { (icon("left")) (label) } } }
}

pub fn badge(tone: Tone, text: impl Render) -> Markup {
    html! { span class={ "badge " (tone.class()) } { (text) } }
}

/// Renders plain text, in which an empty line begins a paragraph.
pub(crate) fn paragraphs(text: &str) -> Markup {
    let lines: Vec<&str> = text.lines().map(str::trim_end).collect();
    let paragraphs = lines.split(|line| line.is_empty()).filter(|lines| !lines.is_empty());
    html! { div.prose { @for lines in paragraphs { p dir="auto" { (lines.join("\n")) } } } }
}

pub(crate) fn empty_state(symbol: &str, title: &str, body: Markup) -> Markup {
    html! { div.empty { span.status-mark { (icon(symbol)) } h2 { (title) } (body) } }
}

/// Embeds JSON in a `script` element. `<` is escaped, so that no string can close the element.
pub(crate) fn json_script(kind: &str, id: &str, value: &impl serde::Serialize) -> Markup {
    let json = serde_json::to_string(value).expect("scripts get plain data");
    let json = json.replace('<', "\\u003c");
    html! { script type=(kind) id=(id) { (PreEscaped(json)) } }
}

/// Renders a picture, or else a pattern that the event's name determines.
pub fn poster(event: &api::Event, picture_url: Option<&str>) -> Markup {
    const HUES: [u64; 8] = [172, 200, 222, 248, 272, 300, 326, 346];
    let hash = xxh3_64(event.name.as_bytes());
    // Separate parts of the hash choose the hue, one of four patterns, and its horizontal position in percent.
    let (hue, pattern, x) = (HUES[(hash % 8) as usize], hash / 8 % 4, 50 + hash / 32 % 35);
    html! {
        div class={ "poster art" (pattern) } style={ "--h:" (hue) ";--x:" (x) "%" } {
            @if let Some(url) = picture_url { img src=(url) alt="" loading="lazy"; }
        }
    }
}

/// Renders the month and day as decoration. The full date must be nearby.
pub(crate) fn date_tile(cx: &Context, event: &api::Event) -> Markup {
    let start = zoned(event.starts_at_ms, &event.time_zone);
    html! {
        @if event.starts_at_ms != 0 {
            span.date-tile aria-hidden="true" { small { (cx.day_as(onsale_locale::DateStyle::Month, start.date())) } b { (start.day()) } }
        }
    }
}

/// Names the event at the top of the pages of a purchase.
pub(crate) fn event_header(cx: &Context, event: &api::Event) -> Markup {
    let mut media = event.listing.iter().flat_map(|listing| &listing.media);
    let picture = media.find(|medium| {
        !medium.upload_id.is_empty() && (medium.language.is_empty() || cx.language().matches(&medium.language))
    });
    let picture = picture.map(|medium| picture_path(event.event_id, &medium.upload_id));
    html! {
        div.event-header {
            (poster(event, picture.as_deref()))
            div {
                a href=(cx.event_url(event.event_id)) { (cx.title(event)) }
                p { span { (cx.event_dates(event)) } " " span { (cx.venue_and_city(event)) } }
            }
        }
    }
}

/// Renders a picker's number of tickets, and their total if `is_quoted`. `static/total.js` fills it in.
pub(crate) fn running_total(cx: &Context, tickets_max: u32, is_quoted: bool) -> Markup {
    static COUNTS: LazyLock<Memo<(Language, u32), String>> = LazyLock::new(Memo::default);
    let counts = COUNTS.get((cx.language(), tickets_max), || {
        let mut counts = vec![cx.t("seats.none").to_owned()];
        counts.extend((1..=tickets_max.min(40)).map(|n| cx.tn("seats.tickets", n)));
        counts.join("|")
    });
    // Adding tickets changes the price of the whole basket, which the checkout shows.
    let is_quoted = is_quoted && cx.value("basket").is_empty();
    html! {
        div.grow.total id="total" role="status" data-counts=(counts) data-quoted[is_quoted] {
            small.muted {} " " span.price {} input type="hidden" name="quoted";
        }
        script type="module" src=(crate::assets::url("total.js")) {}
    }
}

pub(crate) fn picture_path(event_id: u64, upload_id: &str) -> String {
    format!("/pictures/{event_id}/{upload_id}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_never_becomes_markup() {
        let script = json_script("application/json", "data", &"</script><!--");
        assert_eq!(script.0.matches('<').count(), 2);
        let expected = "<div class=\"prose\"><p dir=\"auto\">&lt;b&gt;\na</p><p dir=\"auto\">b</p></div>";
        assert_eq!(paragraphs("<b>\r\na\r\n \r\n\nb").0, expected);
    }
}
