//! An event's page. It needs only the event's offer, so it omits related events while the engine sheds searches under
//! load.

use futures::future::join4;

use super::catalogue::{find, kind_name, search_url};
use super::status::{self, Status};
use super::{cards, media, search_engines};
use crate::members::join;
use crate::offer::{self, Sale};
use crate::prelude::*;
use crate::terms;

const DATES_MAX: u32 = 6;
const RELATED_MAX: usize = 4;

pub async fn page(cx: Context) -> Reply {
    let sale = offer::from_path(&cx).await?;
    show(cx, sale).await
}

pub async fn preview(cx: Context) -> Reply {
    let sale = offer::load(&cx, crate::preview::event_id(&cx)?).await?;
    if !sale.is_hidden() {
        return cx.redirect(format!("/e/{}", sale.event.event_id));
    }
    sale.admit(&cx);
    show(cx, sale).await
}

async fn show(cx: Context, sale: Arc<Sale>) -> Reply {
    let is_preview = sale.is_preview();
    let event = &sale.event;
    let status = Status::from_event(event);
    let is_over = status.is_over();
    // Reading the terms of a finished event would load it from the archive.
    let terms = async {
        if is_over {
            html! {}
        } else {
            terms::for_event(&cx, event.event_id, &event.time_zone).await
        }
    };
    let (terms, dates, related, has_resale) =
        join4(terms, other_dates(&cx, event), related(&cx, event), has_resale(&cx, event)).await;
    let profile = cx.profile(event.event_id, cx.language()).await;
    let benefits = Box::pin(join::benefits(&cx, &sale)).await;
    let is_membership = sale.offer.membership.is_some();
    let is_donation = sale.offer.donation.is_some();
    let is_goods = sale.offer.goods.is_some();
    let has_tickets = !sale.offer.sells_gift_cards && !is_membership && !is_donation && !is_goods;
    let description = cx.description(event);
    // The main button, as a page name and a label. Omit it if that page could not help the visitor.
    let action = match status::action(&cx, event) {
        _ if is_preview || join::is_over(&sale) => None,
        Some(("waitlist", _)) if has_resale => Some(("resale", cx.t("browse.event.resale"))),
        Some(("waitlist", _)) if !sale.offer.sends_email || is_goods => None,
        Some(("tickets", _)) if !status::is_payable(&cx, &sale) => None,
        Some(("tickets", _)) if sale.offer.sells_gift_cards => Some(("tickets", cx.t("gift_card.buy"))),
        Some(("tickets", _)) if is_donation => Some(("tickets", cx.t("donation.give"))),
        Some(("tickets", _)) if is_goods => Some(("tickets", cx.t("goods.choose"))),
        Some(("tickets", _)) if is_membership => Some(("tickets", cx.t("members.join"))),
        action => action,
    };
    let body = html! {
        @if is_preview { (ui::notice(Tone::Warning, cx.t("browse.notice.preview"))) }
        (hero(&cx, &sale, action, !dates.0.is_empty()))
        (notices(&cx, &sale))
        @if sale.offer.sells_gift_cards {
            (ui::notice(Tone::Info, html! {
                (cx.t("gift_card.use")) " " a href=(link(&cx, event, "gift-card")) { (cx.t("gift_card.check")) }
            }))
        }
        @if !is_over { (crate::members::notices(&cx, &sale)) }
        div.split {
            div.stack.loose {
                @if is_membership && !is_over { section.card { h2 { (cx.t("members.benefits")) } (benefits) } }
                @if !description.is_empty() {
                    section.stack { h2 { (cx.t(if is_donation { "donation.about" } else if is_goods { "goods.about" } else if is_membership { "members.about" } else { "browse.event.about" })) } (ui::paragraphs(description)) }
                }
                (media::gallery(&cx, event))
                @if !is_over && !is_donation && !join::is_over(&sale) && event.prices.is_some() {
                    section.card {
                        h2 { (cx.t("browse.event.prices")) }
                        (offer::price_table(&cx, &sale))
                        // The main button leads to the resale offers in this case, so link the waiting list here.
                        @if has_resale && status != Status::OnSale && event.waiting_room.is_none() && sale.offer.sends_email {
                            a.button href=(link(&cx, event, "waitlist")) { (ui::icon("bell")) (cx.t("browse.action.waitlist")) }
                        }
                        @if has_resale {
                            a.button href=(link(&cx, event, "resale")) { (ui::icon("swap")) (cx.t("browse.event.resale")) }
                        }
                        @if !sale.offer.season_event_ids.is_empty() {
                            a.button href=(link(&cx, event, "season")) { (ui::icon("calendar")) (cx.t("kinds.season_link")) }
                        }
                    }
                }
                (dates)
                @if !terms.0.is_empty() && has_tickets { section.card { h2 { (cx.t("browse.event.refunds")) } (terms) } }
            }
            @if !is_over {
                div.stack.beside {
                    @if has_tickets { (good_to_know(&cx, &sale)) }
                    @if !is_preview { (share(&cx, event)) }
                }
            }
        }
        (related)
    };
    Page::new(&cx, cx.title(event))
        .event(event.event_id)
        .style("browse.css")
        .script("share.js")
        .description(&search_engines::summary(&cx, event))
        .head(search_engines::head(&cx, event, &profile))
        .show(body)
        .await
}

/// Returns the path of one of the event's pages. A promo code in this page's link is passed on.
pub fn link(cx: &Context, event: &api::Event, page: &str) -> String {
    let path = format!("{}/{page}", cx.event_url(event.event_id));
    let path = path.trim_end_matches('/').to_owned();
    match cx.value("code") {
        "" => path,
        code => format!("{path}?{}", encode_query([("code", code)])),
    }
}

fn hero(cx: &Context, sale: &Sale, action: Option<(&str, &str)>, has_dates: bool) -> Markup {
    let event = &sale.event;
    let kind = event.listing.as_ref().map_or("", |listing| &listing.kind);
    let place = cx.venue_and_city(event);
    let address = crate::format::address(event, event.attendance());
    let symbol = if event.attendance() == api::Attendance::Online { "globe" } else { "pin" };
    html! {
        header.hero {
            (media::cover(cx, event, "eager"))
            div.body {
                div.row {
                    @if !kind.is_empty() { p.eyebrow { (kind_name(cx, cx.name(event, kind))) } }
                    (status::badges(cx, event))
                }
                h1 { (cx.title(event)) }
                ul.facts {
                    @if event.starts_at_ms != 0 {
                        li { (ui::icon("calendar")) span {
                            time datetime=(event.starts_at_local) { (period(cx, event)) }
                            @if has_dates { a.more-dates href="#dates" { (cx.t("browse.event.dates")) } }
                        } }
                    }
                    @if !place.is_empty() || !address.is_empty() {
                        li { (ui::icon(symbol)) span { (place) small.detail { (address) } } }
                    }
                    @if !event.stops.is_empty() {
                        li { (ui::icon("train")) span {
                            @for (at, stop) in event.stops.iter().enumerate() { @if at > 0 { " – " } (cx.name(event, stop)) }
                        } }
                    }
                }
                div.buy {
                    @if let Some(price) = status::price(cx, event) {
                        p {
                            b.price id="price" { (price) }
                            @if price != cx.t("offer.free") { small.detail { (cx.t("browse.event.all_in")) } }
                        }
                    }
                    @if let Some((page, label)) = action {
                        a.button.primary id="buy" href=(link(cx, event, page)) { (label) }
                    }
                }
                @if let Some(text) = concession(cx, sale) { p.detail id="concession" { (ui::icon("tag")) " " (text) } }
                @if sale.offer.has_groups && !Status::from_event(event).is_over() { p.detail { (ui::icon("info")) " " (cx.t("kinds.group_prices")) } }
            }
        }
    }
}

/// Names the cheapest concession. The advertised price leaves it out, because not everybody can have it.
fn concession(cx: &Context, sale: &Sale) -> Option<String> {
    let price = sale.concession().filter(|_| !Status::from_event(&sale.event).is_over())?;
    let name = sale.type_name(cx, &price.ticket_type);
    let amount = sale.money(cx, price.total);
    Some(cx.tf("browse.event.concession", &[("name", &name), ("price", &amount)]))
}

fn period(cx: &Context, event: &api::Event) -> String {
    let start = cx.date_time(event.starts_at_ms, &event.time_zone);
    let zone = &event.time_zone;
    if crate::format::last_ms(event) != event.ends_at_ms {
        cx.event_dates(event)
    } else if event.ends_at_ms <= event.starts_at_ms {
        start
    } else if cx.date(event.starts_at_ms, zone) == cx.date(event.ends_at_ms, zone) {
        format!("{start}–{}", cx.time(event.ends_at_ms, zone))
    } else {
        format!("{start} – {}", cx.date_time(event.ends_at_ms, zone))
    }
}

/// Explains why tickets cannot be bought now, and a change of date.
fn notices(cx: &Context, sale: &Sale) -> Markup {
    let Sale { event, offer, .. } = sale;
    let timed = |key: &'static str, at_ms: u64| cx.tf_time(key, at_ms, &event.time_zone);
    let status = Status::from_event(event);
    let text = match status {
        Status::Cancelled => cx.t("browse.notice.cancelled").to_owned(),
        Status::Ended => cx.t("browse.notice.ended").to_owned(),
        Status::Announced if event.sale_opens_at_ms > confirmed_ms() => {
            timed("browse.notice.opens", event.sale_opens_at_ms)
        }
        Status::Announced => cx.t("browse.notice.announced").to_owned(),
        Status::Paused => cx.t("browse.notice.paused").to_owned(),
        _ if !status::is_payable(cx, sale) => cx.t("browse.notice.not_online").to_owned(),
        Status::TemporarilyUnavailable | Status::OnSale if offer.next_batch_ms > 0 => {
            timed("browse.notice.batch", offer.next_batch_ms)
        }
        Status::TemporarilyUnavailable => cx.t("browse.notice.in_baskets").to_owned(),
        Status::SoldOut | Status::OnSale | Status::Unknown => String::new(),
    };
    html! {
        @if !text.is_empty() {
            (ui::notice(if event.cancelled { Tone::Warning } else { Tone::Info }, html! {
                (text)
                @if let Some(room) = event.waiting_room.as_ref().filter(|room| status == Status::Announced && room.lobby_at_ms > confirmed_ms()) {
                    " " (timed("browse.notice.lobby", room.lobby_at_ms))
                }
                @if status == Status::TemporarilyUnavailable { " " a href=(cx.url("/basket")) { (cx.t("basket.view")) } }
            }))
        }
        @if event.previous_starts_at_ms > 0 && !status.is_over() {
            (ui::notice(Tone::Warning, timed("browse.notice.moved", event.previous_starts_at_ms as u64)))
        }
    }
}

fn good_to_know(cx: &Context, Sale { event, offer, .. }: &Sale) -> Markup {
    let is_accessible = offer.categories.iter().any(|it| it.accessible_tickets > 0);
    html! {
        section.card {
            h2 { (cx.t("browse.event.good_to_know")) }
            ul.facts {
                @if event.test_mode { (ui::fact("info", cx.t("browse.event.test"))) }
                (ui::fact("ticket", cx.t("browse.event.delivery")))
                @if offer.buyer_limit > 0 { (ui::fact("users", cx.tn("browse.event.limit", offer.buyer_limit))) }
                @if offer.real_names { (ui::fact("user", cx.t("browse.event.real_names"))) }
                @if is_accessible {
                    li { (ui::icon("wheelchair")) span {
                        (cx.t("browse.event.wheelchair"))
                        @if Status::from_event(event) == Status::OnSale {
                            " " a href={ (cx.event_url(event.event_id)) "/tickets?wheelchair=1" } { (cx.t("browse.event.wheelchair_link")) }
                        }
                    } }
                } @else if offer.categories.iter().any(|category| category.has_accessible) {
                    (ui::fact("wheelchair", cx.t("browse.event.wheelchair_gone")))
                }
                (ui::fact("clock", cx.tf("browse.event.zone", &[("zone", &event.time_zone.replace('_', " "))])))
            }
        }
    }
}

fn share(cx: &Context, event: &api::Event) -> Markup {
    let url = cx.absolute_url(format!("/e/{}", event.event_id));
    html! {
        div.row.no-print {
            @if event.starts_at_ms != 0 {
                a.button.grow href={ (cx.event_url(event.event_id)) "/event.ics" } { (ui::icon("calendar")) (cx.t("browse.event.calendar")) }
            }
            button.button.grow.js-only type="button" id="share" data-title=(cx.title(event)) data-copied=(cx.t("browse.event.copied")) {
                (ui::icon("share")) span aria-live="polite" { (cx.t("browse.event.share")) }
            }
        }
        label.no-js-only.no-print {
            (cx.t("browse.event.link"))
            input type="url" id="share-link" value=(url) readonly;
        }
    }
}

pub(crate) async fn has_resale(cx: &Context, event: &api::Event) -> bool {
    event.phase() == api::EventPhase::Open && offer::has_resale_offers(cx, event.event_id, TtlSecs(2)).await
}

async fn other_dates(cx: &Context, event: &api::Event) -> Markup {
    if event.series_id == 0 {
        return html! {};
    }
    let request = api::SearchEventsRequest {
        series_id: event.series_id,
        only_current: true,
        only_live: !event.test_mode,
        include_test_events: event.test_mode,
        page_size: DATES_MAX,
        ..Default::default()
    };
    let found = find(cx, request).await.unwrap_or_default();
    let others: Vec<_> = found.events.iter().filter(|other| other.event_id != event.event_id).collect();
    html! {
        @if !others.is_empty() {
            section.card id="dates" {
                h2 { (cx.t("browse.event.dates")) }
                ul.list {
                    @for other in others {
                        (cards::row(cx, other, html! {
                            b { (cx.event_dates(other)) }
                            @if cx.title(other) != cx.title(event) { small { (cx.title(other)) } }
                            @if other.venue != event.venue { small.muted { (cx.venue_and_city(other)) } }
                        }))
                    }
                }
                @if found.total > DATES_MAX {
                    a.button href=(search_url(cx, &[("series", &event.series_id.to_string())])) {
                        (cx.tf("browse.event.all_dates", &[("n", &found.total)]))
                    }
                }
            }
        }
    }
}

/// Renders the events that this event's buyers also bought, or the organiser's popular events if there is too little
/// data.
async fn related(cx: &Context, event: &api::Event) -> Markup {
    let popular = api::SearchEventsRequest {
        only_current: true,
        only_live: !event.test_mode,
        include_test_events: event.test_mode,
        one_per_series: true,
        order: api::EventOrder::Hot.into(),
        page_size: RELATED_MAX as u32 + 1,
        ..Default::default()
    };
    let also_bought = api::SearchEventsRequest { bought_with_event_id: event.event_id, ..popular.clone() };
    let own = api::SearchEventsRequest { organiser: event.organiser.clone(), ..popular };
    for (title, request) in [(cx.t("browse.event.also_bought"), also_bought), (cx.t("browse.event.more"), own)] {
        let Ok(found) = cx.cached(request, TtlSecs(10)).await else {
            break;
        };
        // Other dates of the same series have their own section.
        let others = found.events.iter().filter(|other| {
            other.event_id != event.event_id && (other.series_id == 0 || other.series_id != event.series_id)
        });
        let others: Vec<_> = others.take(RELATED_MAX).collect();
        if !others.is_empty() {
            return cards::carousel(cx, title, None, &others);
        }
    }
    html! {}
}
