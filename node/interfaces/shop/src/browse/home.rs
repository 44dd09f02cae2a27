//! The home page: what is popular, what goes on sale soon, what is on next, and what is sold besides events.

use super::catalogue::{Catalogue, find, search_url};
use super::{cards, shortcuts};
use crate::prelude::*;

const CAROUSEL_SIZE: usize = 4;
const NEXT_MAX: usize = 12;
const OTHER_KINDS: [api::SaleKind; 4] =
    [api::SaleKind::Membership, api::SaleKind::GiftCards, api::SaleKind::Donations, api::SaleKind::Goods];

pub async fn page(cx: Context) -> Reply {
    let Catalogue { overview, all } = Catalogue::load(&cx).await?;
    let ordered = |order: api::EventOrder| api::SearchEventsRequest {
        order: order.into(),
        page_size: 2 * CAROUSEL_SIZE as u32,
        ..all.clone()
    };
    let hot = find(&cx, ordered(api::EventOrder::Hot)).await?;
    let soon = find(&cx, ordered(api::EventOrder::Upcoming)).await?;
    let others = api::SearchEventsRequest { sale_kinds: OTHER_KINDS.map(i32::from).into(), ..all.clone() };
    let others = find(&cx, others).await?;
    let mut hot: Vec<_> = hot.events.iter().filter(|event| event.popularity > 0).collect();
    hot.sort_by_key(|event| event.sold_out);
    hot.truncate(CAROUSEL_SIZE);
    let soon: Vec<_> = soon.events.iter().take(CAROUSEL_SIZE).collect();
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
        (shortcuts::chips(&cx, &overview))
        @if overview.total > 1 {
            (cards::carousel(&cx, cx.t("browse.home.hot"), Some(search_url(&cx, &[("sort", "popular")])), &hot))
            (cards::carousel(&cx, cx.t("browse.home.soon"), Some(search_url(&cx, &[("sort", "soon")])), &soon))
        }
        @if next.is_empty() {
            (ui::empty_state("calendar", cx.t("browse.home.empty"), html! { p { (cx.t("browse.home.empty_hint")) } }))
        } @else {
            section.stack {
                div.section-head {
                    h2 { (cx.t("browse.home.next")) }
                    a href=(cx.url("/search")) { (cx.t("browse.see_all")) }
                }
                (cards::grid(&cx, next))
                @if overview.total as usize > next.len() {
                    div.row.center { a.button href=(cx.url("/search")) { (cx.t("browse.all_events")) } }
                }
            }
        }
        @if !others.events.is_empty() {
            section.stack {
                h2 { (cx.t("browse.home.others")) }
                (cards::grid(&cx, &others.events))
            }
        }
    };
    let page = Page::new(&cx, cx.t("browse.home.next")).description(cx.t("browse.home.lead"));
    let response = page.style("browse.css").show(body).await?;
    // The visitor of an empty shop is probably the organiser, who is about to add the first event.
    Ok(if next.is_empty() { response.short_lived() } else { response })
}
