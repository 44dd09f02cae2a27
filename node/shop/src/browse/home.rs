//! The home page: what is popular, what goes on sale soon, and what is on next.

use super::cards;
use super::catalogue::{Catalogue, facet_name, find, kind_name, search_url};
use crate::prelude::*;

const RAIL_SIZE: u32 = 4;
const NEXT_MAX: usize = 12;
const KINDS_MAX: usize = 8;

pub async fn page(cx: Context) -> Reply {
    let Catalogue { overview, all } = Catalogue::load(&cx).await?;
    let ordered = |order: api::EventOrder| api::SearchEventsRequest {
        order: order.into(),
        page_size: RAIL_SIZE,
        ..all.clone()
    };
    let hot = find(&cx, ordered(api::EventOrder::Hot)).await?;
    let soon = find(&cx, ordered(api::EventOrder::Upcoming)).await?;
    let hot: Vec<_> = hot
        .events
        .iter()
        .filter(|event| event.popularity > 0)
        .collect();
    let soon: Vec<_> = soon.events.iter().collect();
    let next = &overview.events[..overview.events.len().min(NEXT_MAX)];
    let body = html! {
        section.banner {
            h1 { (cx.t("browse.home.title")) }
            p { (cx.t("browse.home.lead")) }
            form.search-bar action=(cx.url("/search")) role="search" {
                input type="search" name="q" maxlength="60" aria-label=(cx.t("browse.search.words")) placeholder=(cx.t("browse.search.words"));
                button.button.primary { (cx.t("browse.search.submit")) }
            }
        }
        @if overview.kinds.len() > 1 {
            nav.chips aria-label=(cx.t("browse.search.kind")) {
                @for kind in overview.kinds.iter().take(KINDS_MAX) {
                    a.chip href=(search_url(&cx, &[("kind", &kind.value)])) { (kind_name(&cx, facet_name(&cx, kind))) }
                }
            }
        }
        @if overview.total > 1 {
            (cards::rail(&cx, cx.t("browse.home.hot"), Some(search_url(&cx, &[("sort", "popular")])), &hot))
            (cards::rail(&cx, cx.t("browse.home.soon"), Some(search_url(&cx, &[("sort", "soon")])), &soon))
        }
        @if next.is_empty() {
            (ui::empty("calendar", cx.t("browse.home.empty"), html! { p { (cx.t("browse.home.empty_hint")) } }))
        } @else {
            section.stack {
                div.section-head {
                    h2 { (cx.t("browse.home.next")) }
                    a href=(cx.url("/search")) { (cx.t("browse.see_all")) }
                }
                (cards::grid(&cx, next))
            }
        }
    };
    let page = Page::new(&cx, cx.t("browse.home.next")).description(cx.t("browse.home.lead"));
    page.show(body).await
}
