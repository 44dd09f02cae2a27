//! The search page, with keywords, a sort order, and filters for kind, location, dates and price.

use jiff::civil::Date;

use super::cards;
use super::catalogue::{Catalogue, PAGE_SIZE, facet_name, find, kind_name, search_url};
use crate::prelude::*;

/// The engine's limit for search words.
const TEXT_BYTES_MAX: usize = 200;
/// The query parameters of the filter panel, and the other parameters that links preserve.
const FILTERS: [&str; 5] = ["kind", "place", "from", "to", "price"];
const OTHER_PARAMS: [&str; 5] = ["q", "sort", "currency", "series", "organiser"];

/// A search as the query string describes it. A parameter with an error is left out of the request.
pub struct Query {
    pub request: api::SearchEventsRequest,
    errors: Vec<(&'static str, &'static str)>,
}

impl Query {
    pub fn read(cx: &Context, catalogue: &Catalogue) -> Query {
        let mut errors = Vec::new();
        let [words, kind, place, organiser] = ["q", "kind", "place", "organiser"].map(|name| {
            if cx.value(name).len() > TEXT_BYTES_MAX {
                errors.push((name, cx.t("browse.search.too_long")));
                return String::new();
            }
            cx.value(name).to_owned()
        });
        let [first, last] = ["from", "to"].map(|name| {
            let day = read_day(cx.value(name));
            if day.is_none() && !cx.value(name).is_empty() {
                errors.push((name, cx.t("browse.search.bad_date")));
            }
            day
        });
        if last.is_some() && last < first {
            errors.push(("to", cx.t("browse.search.bad_period")));
        }
        let series_id = cx.value("series").parse().unwrap_or(0);
        let order = match cx.value("sort") {
            "popular" => api::EventOrder::Hot,
            "price" => api::EventOrder::Price,
            "soon" => api::EventOrder::Upcoming,
            _ => api::EventOrder::Start,
        };
        let mut request = api::SearchEventsRequest {
            words,
            kind,
            place,
            organiser,
            first_day: first.map(|day| day.to_string()).unwrap_or_default(),
            last_day: last.map(|day| day.to_string()).unwrap_or_default(),
            series_id,
            one_per_series: series_id == 0,
            order: order.into(),
            page_token: ((page_number(cx) - 1) * PAGE_SIZE).to_string(),
            ..catalogue.all.clone()
        };
        let currencies = &catalogue.overview.currencies;
        let chosen = currencies.iter().find(|it| it.value.eq_ignore_ascii_case(cx.value("currency")));
        if let Some(currency) = chosen.or(currencies.first()).filter(|_| !cx.value("price").is_empty()) {
            request.price_most = cx.amount("price", currency.decimals);
            if request.price_most.is_some() {
                request.currency.clone_from(&currency.value);
            } else {
                errors.push(("price", cx.t("browse.search.bad_price")));
            }
        }
        Query { request, errors }
    }

    fn error(&self, name: &str) -> Option<&'static str> {
        let (_, message) = self.errors.iter().find(|(field, _)| *field == name)?;
        Some(*message)
    }
}

fn page_number(cx: &Context) -> u32 {
    cx.number("page").unwrap_or(1).clamp(1, 10_000)
}

/// Reads 2027-02-01, 2027/2/1, 2027年2月1日 or 1.2.2027. It refuses 1/2/2027, which has two meanings.
fn read_day(text: &str) -> Option<Date> {
    let parts = text.split(['-', '/', '.', ' ', '年', '月', '日']).filter(|part| !part.is_empty());
    let (year, month, day) = match parts.collect::<Vec<_>>()[..] {
        [year, month, day] if year.len() == 4 => (year, month, day),
        [day, month, year] if year.len() == 4 && text.contains('.') => (year, month, day),
        _ => return None,
    };
    Date::new(year.parse().ok()?, month.parse().ok()?, day.parse().ok()?).ok()
}

/// Returns the path of this search's first page, with one parameter changed.
pub(crate) fn url_with(cx: &Context, name: &str, value: &str) -> String {
    let others = OTHER_PARAMS.into_iter().chain(FILTERS).filter(|other| *other != name);
    let mut parameters: Vec<(&str, &str)> = others.map(|other| (other, cx.value(other))).collect();
    parameters.push((name, value));
    search_url(cx, &parameters)
}

pub async fn page(cx: Context) -> Reply {
    let catalogue = Catalogue::load(&cx).await?;
    let query = Query::read(&cx, &catalogue);
    let results = if query.errors.is_empty() {
        search(&cx, &query.request, &catalogue.overview.kinds).await?
    } else {
        html! {}
    };
    let body = html! {
        h1 { (cx.t("browse.search.title")) }
        (form(&cx, &catalogue.overview, &query))
        @if query.errors.is_empty() { (active_filters(&cx, &catalogue.overview, &query)) }
        (results)
    };
    Page::new(&cx, cx.t("browse.search.title"))
        .style("browse.css")
        .head(html! { meta name="robots" content="noindex, follow"; })
        .rejected_if(!query.errors.is_empty())
        .show(body)
        .await
}

/// Searches for the words as typed. If a word such as "concerts" names a kind of event and matches nothing itself, this
/// shows the events of that kind instead. If it does match, the results link to them.
async fn search(cx: &Context, request: &api::SearchEventsRequest, kinds: &[api::Facet]) -> Result<Markup, Error> {
    let with_words = |words: &str| api::SearchEventsRequest { words: words.to_owned(), ..request.clone() };
    let found = find(cx, request.clone()).await?;
    let mut words = request.words.split_whitespace();
    let listed = words.clone().map(|word| listed_kind(cx, kinds, word).unwrap_or(word));
    let listed = Vec::from_iter(listed).join(" ");
    let replaced = words.find_map(|word| Some((word, listed_kind(cx, kinds, word)?)));
    let Some((word, kind)) = replaced.filter(|_| listed.len() <= TEXT_BYTES_MAX) else {
        return Ok(results(cx, &found));
    };
    let of_kind = find(cx, with_words(&listed)).await?;
    // The engine ignores an unknown word among others, so ask for that word alone.
    if found.total == 0 || find(cx, with_words(word)).await?.total == 0 {
        return Ok(results(cx, &of_kind));
    }
    let is_shown = |id| found.events.iter().any(|it| it.event_id == id);
    Ok(html! {
        @if !of_kind.events.iter().all(|it| is_shown(it.event_id)) {
            nav.chips aria-label=(cx.t("browse.search.kind")) {
                a.chip href=(url_with(cx, "q", &listed)) {
                    (kind_name(cx, kind)) " · " (cx.tn("browse.search.found", of_kind.total))
                }
            }
        }
        (results(cx, &found))
    })
}

/// Returns the name that listings use for a plural or translated kind, such as "concerts" or "Konzerte".
fn listed_kind<'a>(cx: &Context, kinds: &'a [api::Facet], word: &str) -> Option<&'a str> {
    let word = word.to_lowercase();
    let named = kinds.iter().find(|kind| {
        let ending = word.strip_prefix(&kind_name(cx, &kind.value).to_lowercase());
        matches!(ending, Some("" | "s" | "es" | "e" | "n" | "en"))
    });
    named.map(|kind| kind.value.as_str()).filter(|kind| *kind != word)
}

fn form(cx: &Context, facets: &api::SearchEventsResponse, query: &Query) -> Markup {
    let mut kinds = vec![(String::new(), cx.t("browse.search.any_kind").to_owned())];
    for kind in &facets.kinds {
        kinds.push((kind.value.clone(), kind_name(cx, facet_name(cx, kind))));
    }
    // Keep the requested kind selectable, even if no event has it.
    if kinds.iter().all(|(kind, _)| kind != cx.value("kind")) {
        kinds.push((cx.value("kind").to_owned(), kind_name(cx, cx.value("kind"))));
    }
    let currencies: Vec<_> = facets.currencies.iter().map(|it| (it.value.clone(), it.value.clone())).collect();
    let price_label = match &currencies[..] {
        [(currency, _)] => cx.tf("browse.search.price_in", &[("currency", currency)]),
        _ => cx.t("browse.search.price").to_owned(),
    };
    let day = |name: &'static str, label: &'static str| {
        // A date control would drop any other spelling.
        let typed = cx.value(name);
        let is_standard = typed.is_empty() || read_day(typed).is_some_and(|day| day.to_string() == typed);
        Field::new(cx, name, label).kind(if is_standard { "date" } else { "text" }).error(query.error(name))
    };
    let active = FILTERS.iter().filter(|name| !cx.value(name).is_empty()).count();
    html! {
        form.stack action=(cx.url("/search")) role="search" {
            div.search-bar {
                input type="search" name="q" value=(cx.value("q")) maxlength="60" aria-label=(cx.t("browse.search.words")) placeholder=(cx.t("browse.search.words"));
                button.button.primary { (cx.t("browse.search.submit")) }
            }
            @if let Some(message) = ["q", "kind", "organiser"].into_iter().find_map(|name| query.error(name)) {
                (ui::notice(Tone::Danger, message))
            }
            // The other sort orders also filter events, which a new search must not inherit.
            @if cx.value("sort") == "price" { input type="hidden" name="sort" value="price"; }
            @for name in ["series", "organiser"] {
                @if !cx.value(name).is_empty() { input type="hidden" name=(name) value=(cx.value(name)); }
            }
            details.card open[!query.errors.is_empty()] {
                summary { (cx.t("browse.search.filters")) }
                div.filters {
                    (ui::select(cx, "kind", cx.t("browse.search.kind"), &kinds, ""))
                    (Field::new(cx, "place", cx.t("browse.search.place")).max(60).error(query.error("place")))
                    (day("from", cx.t("browse.search.from")))
                    (day("to", cx.t("browse.search.to")))
                    (Field::new(cx, "price", &price_label).inputmode("decimal").error(query.error("price")))
                    @if currencies.len() > 1 {
                        (ui::select(cx, "currency", cx.t("browse.search.currency"), &currencies, &currencies[0].0))
                    }
                }
                @if facets.cities.len() > 1 {
                    nav.chips aria-label=(cx.t("browse.search.cities")) {
                        @for city in facets.cities.iter().take(8) {
                            a.chip href=(url_with(cx, "place", facet_name(cx, city))) { (facet_name(cx, city)) }
                        }
                    }
                }
                div.row {
                    button.button { (cx.t("browse.search.apply")) }
                    @if active > 0 {
                        a.button.quiet href=(search_url(cx, &[("q", cx.value("q"))])) { (cx.t("browse.search.clear")) }
                    }
                }
            }
        }
    }
}

/// Shows each filter in use as a link that removes it.
fn active_filters(cx: &Context, facets: &api::SearchEventsResponse, query: &Query) -> Markup {
    let label = |name: &str| {
        let value = cx.value(name);
        let day = read_day(value).map(|day| cx.day(day)).unwrap_or_default();
        match name {
            "kind" => {
                let facet = facets.kinds.iter().find(|kind| kind.value.eq_ignore_ascii_case(value));
                kind_name(cx, facet.map_or(value, |facet| facet_name(cx, facet)))
            }
            "from" => cx.tf("browse.search.from_day", &[("day", &day)]),
            "to" => cx.tf("browse.search.to_day", &[("day", &day)]),
            "price" => {
                let currency = facets.currencies.iter().find(|it| it.value == query.request.currency);
                let price = currency.zip(query.request.price_most).map_or_else(
                    || value.to_owned(),
                    |(currency, max)| cx.money(max, &currency.value, currency.decimals),
                );
                cx.tf("browse.search.up_to", &[("price", &price)])
            }
            "series" => cx.t("browse.search.one_series").to_owned(),
            _ => value.to_owned(),
        }
    };
    let names = FILTERS.into_iter().chain(["series", "organiser"]);
    html! {
        div.row.applied {
            @for name in names.filter(|name| !cx.value(name).is_empty()) {
                a.chip href=(url_with(cx, name, "")) {
                    span.sr-only { (cx.t("browse.search.remove")) " " } (label(name)) (ui::icon("close"))
                }
            }
        }
    }
}

fn results(cx: &Context, found: &api::SearchEventsResponse) -> Markup {
    let orders = [
        ("", cx.t("browse.search.by_date")),
        ("popular", cx.t("browse.search.by_popularity")),
        ("price", cx.t("browse.search.by_price")),
        ("soon", cx.t("browse.home.soon")),
    ];
    let (page, has_next) = (page_number(cx), !found.next_page_token.is_empty());
    html! {
        div.row.between {
            h2 { (cx.tn("browse.search.found", found.total)) }
            nav.tabs.sort aria-label=(cx.t("browse.search.sort")) {
                @for (order, label) in orders {
                    a href=(url_with(cx, "sort", order)) aria-current=[(order == cx.value("sort")).then_some("true")] { (label) }
                }
            }
        }
        @if found.events.is_empty() {
            (ui::empty_state("search", cx.t("browse.search.nothing"), html! {
                p { (cx.t("browse.search.nothing_hint")) }
                a.button href=(cx.url("/search")) { (cx.t("browse.all_events")) }
            }))
        } @else {
            (cards::grid(cx, &found.events))
            p.muted.small { (cx.t("offer.all_in")) }
        }
        @if page > 1 || has_next {
            nav.row aria-label=(cx.t("browse.search.pages")) {
                @if page > 1 {
                    a.button rel="prev" href=(url_with(cx, "page", &(page - 1).to_string())) { (ui::icon("left")) (cx.t("browse.search.previous")) }
                }
                @if has_next {
                    a.button rel="next" href=(url_with(cx, "page", &(page + 1).to_string())) { (cx.t("browse.search.next")) (ui::icon("right")) }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_are_read_in_every_unambiguous_spelling() {
        for text in ["2027-02-01", "2027/2/1", "2027年2月1日", "1.2.2027", "01. 02. 2027"] {
            assert_eq!(read_day(text), Date::new(2027, 2, 1).ok(), "{text}");
        }
        for text in ["", "1/2/2027", "2027-02-30", "27-2-1", "tomorrow"] {
            assert_eq!(read_day(text), None, "{text}");
        }
    }
}
