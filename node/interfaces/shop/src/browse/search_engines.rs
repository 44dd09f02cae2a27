//! Metadata for search engines and link previews: schema.org markup, Open Graph tags, the sitemap and `robots.txt`.

use serde_json::{Value, json};

use super::media;
use super::status::Status;
use crate::format::{decimal, zoned};
use crate::offer::is_draft;
use crate::prelude::*;

const SUMMARY_CHARS_MAX: usize = 200;
/// The limit of the sitemap protocol.
const SITEMAP_URLS_MAX: usize = 50_000;
/// Limits the search pages of 1,000 events.
const SITEMAP_PAGES_MAX: usize = 10;

pub fn summary(cx: &Context, event: &api::Event) -> String {
    let description = cx.description(event).lines().next().unwrap_or_default();
    let parts = [cx.event_dates(event), cx.venue_and_city(event), description.to_owned()];
    let mut summary = parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" · ");
    if let Some((end, _)) = summary.char_indices().nth(SUMMARY_CHARS_MAX) {
        summary.replace_range(end.., "…");
    }
    summary
}

pub fn head(cx: &Context, event: &api::Event, organiser: &api::GetProfileResponse) -> Markup {
    let url = cx.absolute_url(format!("/e/{}", event.event_id));
    html! {
        @if event.test_mode || is_draft(event) { meta name="robots" content="noindex"; }
        link rel="canonical" href=(url);
        meta property="og:type" content="website";
        meta property="og:url" content=(url);
        meta property="og:title" content=(cx.title(event));
        meta property="og:description" content=(summary(cx, event));
        @if let Some(picture) = media::picture_urls(cx, event).first() { meta property="og:image" content=(picture); }
        (ui::json_script("application/ld+json", "event-data", &structured_data(cx, event, organiser, &url)))
    }
}

fn structured_data(cx: &Context, event: &api::Event, organiser: &api::GetProfileResponse, url: &str) -> Value {
    let time =
        |at_ms: i64| (at_ms != 0).then(|| zoned(at_ms, &event.time_zone).strftime("%Y-%m-%dT%H:%M:%S%:z").to_string());
    let city = event.listing.as_ref().map_or("", |listing| &listing.city);
    let previous_start = time(event.previous_starts_at_ms).filter(|_| !event.cancelled);
    let status = match previous_start {
        Some(_) => "EventRescheduled",
        None if event.cancelled => "EventCancelled",
        None => "EventScheduled",
    };
    let availability = match Status::from_event(event) {
        Status::OnSale => Some("https://schema.org/InStock"),
        Status::SoldOut => Some("https://schema.org/SoldOut"),
        // `validFrom` describes a sale that has not opened.
        Status::Announced => None,
        _ => Some("https://schema.org/OutOfStock"),
    };
    let offers = event.prices.as_ref().map(|prices| {
        json!({
            "@type": "Offer",
            "url": url,
            "price": decimal(prices.all_in_least, prices.decimals),
            "priceCurrency": prices.currency,
            "availability": availability,
            "validFrom": time(event.sale_opens_at_ms as i64),
        })
    });
    let place = json!({
        "@type": "Place",
        "name": cx.name(event, &event.venue),
        "address": { "@type": "PostalAddress", "streetAddress": event.address, "addressLocality": cx.name(event, city) },
    });
    // The public page stands in for the link, which is only for ticket holders.
    let online = json!({ "@type": "VirtualLocation", "url": url });
    let (mode, location) = match event.attendance() {
        api::Attendance::Unspecified => (None, place),
        api::Attendance::Online => (Some("https://schema.org/OnlineEventAttendanceMode"), online),
        api::Attendance::Mixed => (Some("https://schema.org/MixedEventAttendanceMode"), json!([place, online])),
    };
    let mut data = json!({
        "@context": "https://schema.org",
        "@type": "Event",
        "name": cx.title(event),
        "description": cx.description(event),
        "url": url,
        "image": media::picture_urls(cx, event),
        "startDate": time(event.starts_at_ms),
        "endDate": time(event.ends_at_ms),
        "previousStartDate": previous_start,
        "eventStatus": format!("https://schema.org/{status}"),
        "eventAttendanceMode": mode,
        "location": location,
        "organizer": { "@type": "Organization", "name": organiser.name, "url": organiser.website },
        "offers": offers,
    });
    prune(&mut data);
    data
}

/// Removes empty properties, which validators report as errors. Returns whether anything is left.
fn prune(value: &mut Value) -> bool {
    match value {
        Value::Null => false,
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => {
            items.retain_mut(prune);
            !items.is_empty()
        }
        Value::Object(properties) => {
            properties.retain(|_, value| prune(value));
            properties.keys().any(|key| key != "@type")
        }
        Value::Bool(_) | Value::Number(_) => true,
    }
}

pub(crate) async fn sitemap(cx: Context) -> Reply {
    let ttl = Duration::from_secs(10);
    let pages = cx.get_or_load("sitemap".to_owned(), ttl, listed_pages(&cx)).await?;
    let urls = html! {
        (PreEscaped(r#"<?xml version="1.0" encoding="UTF-8"?>"#))
        urlset xmlns="http://www.sitemaps.org/schemas/sitemap/0.9" {
            @for page in pages.iter() {
                url { loc { (cx.origin()) "/" (page.language.code()) "/" @if page.event_id != 0 { "e/" (page.event_id) } } }
            }
        }
    };
    Ok(Response::new("application/xml; charset=utf-8", urls.into_string()))
}

struct ListedPage {
    /// The position of `language` among those that the organiser offers.
    rank: usize,
    language: Language,
    /// 0 for the home page.
    event_id: u64,
}

/// Returns the home page and the current live events in the offered languages, and their size in bytes.
async fn listed_pages(cx: &Context) -> Result<(Vec<ListedPage>, usize), Error> {
    // Event IDs by organiser. The home page has neither.
    let mut by_organiser = std::collections::BTreeMap::from([(None, vec![0])]);
    let mut page_token = String::new();
    for _ in 0..SITEMAP_PAGES_MAX {
        let request = api::SearchEventsRequest {
            only_current: true,
            only_live: true,
            all_sale_kinds: true,
            page_size: 1000,
            page_token,
            ..Default::default()
        };
        let page = cx.call(request).await?;
        for event in page.events {
            by_organiser.entry(Some(event.organiser)).or_default().push(event.event_id);
        }
        page_token = page.next_page_token;
        if page_token.is_empty() {
            break;
        }
    }
    let mut pages: Vec<ListedPage> = Vec::new();
    for ids in by_organiser.into_values() {
        let profile = cx.profile_if_quick(ids[0], Language::default()).await;
        for (rank, language) in Language::offered(&profile).into_iter().enumerate() {
            pages.extend(ids.iter().map(|&event_id| ListedPage { rank, language, event_id }));
        }
    }
    // A full sitemap still has every event in its default language.
    pages.sort_by_key(|page| page.rank);
    pages.truncate(SITEMAP_URLS_MAX);
    pages.shrink_to_fit();
    let bytes = size_of_val(pages.as_slice());
    Ok((pages, bytes))
}

pub(crate) async fn robots(cx: Context) -> Reply {
    // Carts, orders, tickets and queues are personal. Searches and an event's subpages are not worth indexing.
    let disallowed = ["c/", "o/", "t/", "j/", "q/", "w/", "basket", "orders", "search?", "e/*/"];
    let rules = disallowed.map(|path| format!("Disallow: /*/{path}\n")).concat();
    let text = format!("User-agent: *\n{rules}Sitemap: {}/sitemap.xml\n", cx.origin());
    Ok(Response::new("text/plain; charset=utf-8", text))
}
