//! Links to the most common searches: by day and by kind.

use jiff::ToSpan as _;
use jiff::civil::Date;

use super::catalogue::{facet_name, kind_name, search_url};
use crate::format::zoned;
use crate::prelude::*;

const KINDS_MAX: usize = 8;

/// Renders the shortcuts, except for periods that end before the next event. Days are in that event's time zone.
pub(crate) fn chips(cx: &Context, overview: &api::SearchEventsResponse) -> Markup {
    let mut links = Vec::new();
    if let Some(next) = overview.events.first().filter(|next| next.starts_at_ms != 0) {
        let day = |at_ms: i64| zoned(at_ms, &next.time_zone).date();
        let today = day(confirmed_ms() as i64);
        for (label, (first, last)) in
            [(cx.t("browse.home.today"), (today, today)), (cx.t("browse.home.weekend"), weekend(today))]
        {
            if day(next.starts_at_ms) <= last {
                let (first, last) = (first.to_string(), last.to_string());
                links.push((label.to_owned(), search_url(cx, &[("from", &first), ("to", &last)])));
            }
        }
    }
    if overview.kinds.len() > 1 {
        for kind in overview.kinds.iter().take(KINDS_MAX) {
            links.push((kind_name(cx, facet_name(cx, kind)), search_url(cx, &[("kind", &kind.value)])));
        }
    }
    html! {
        @if overview.total > 1 && !links.is_empty() {
            nav.chips.swipe aria-label=(cx.t("browse.home.shortcuts")) {
                @for (label, url) in links { a.chip href=(url) { (label) } }
            }
        }
    }
}

/// Returns what is left of this week's Friday to Sunday.
fn weekend(today: Date) -> (Date, Date) {
    let sunday = today.saturating_add((6 - today.weekday().to_monday_zero_offset()).days());
    (today.max(sunday.saturating_sub(2.days())), sunday)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn weekend_has_no_past_days() {
        let day = |day| jiff::civil::date(2027, 2, day);
        for (today, first) in [(1, 5), (5, 5), (6, 6), (7, 7)] {
            assert_eq!(weekend(day(today)), (day(first), day(7)));
        }
    }
}
