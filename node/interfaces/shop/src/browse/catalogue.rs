//! Decides which events the shop lists.

use crate::offer;
use crate::prelude::*;

pub(crate) const PAGE_SIZE: u32 = 24;

pub struct Catalogue {
    /// The next events, with the facets of all.
    pub overview: Arc<api::SearchEventsResponse>,
    /// The search for everything that is listed.
    pub all: api::SearchEventsRequest,
}

impl Catalogue {
    /// Lists test events only until the first live event is published, so that a new shop shows its sample.
    pub async fn load(cx: &Context) -> Result<Catalogue, Error> {
        let listed = api::SearchEventsRequest {
            only_current: true,
            one_per_series: true,
            page_size: PAGE_SIZE,
            ..Default::default()
        };
        let live = Catalogue::search(cx, api::SearchEventsRequest { only_live: true, ..listed.clone() }).await?;
        // This search covers past events too, so it is made only while nothing is listed.
        let any_live =
            api::SearchEventsRequest { only_live: true, all_sale_kinds: true, page_size: 1, ..Default::default() };
        if live.overview.total > 0 || find(cx, any_live).await?.total > 0 {
            return Ok(live);
        }
        Catalogue::search(cx, api::SearchEventsRequest { include_test_events: true, ..listed }).await
    }

    async fn search(cx: &Context, all: api::SearchEventsRequest) -> Result<Catalogue, Error> {
        let overview = find(cx, api::SearchEventsRequest { with_facets: true, ..all.clone() }).await?;
        Ok(Catalogue { overview, all })
    }
}

pub async fn find(cx: &Context, request: api::SearchEventsRequest) -> Result<Arc<api::SearchEventsResponse>, Error> {
    Ok(cx.cached(request, TtlSecs(2)).await?)
}

/// Returns the listings' name for a facet in the page's language.
pub(crate) fn facet_name<'a>(cx: &Context, facet: &'a api::Facet) -> &'a str {
    let local = facet.names.iter().find(|name| cx.language().matches(&name.language));
    local.map_or(&facet.value, |local| &local.name)
}

/// Translates the common kinds of events.
pub(crate) fn kind_name(cx: &Context, kind: &str) -> String {
    cx.text(&format!("browse.kinds.{}", kind.to_lowercase())).map_or_else(|| offer::humanize(kind), str::to_owned)
}

/// Returns the path of a search. Empty parameters are left out.
pub(crate) fn search_url(cx: &Context, parameters: &[(&str, &str)]) -> String {
    let non_empty: Vec<_> = parameters.iter().filter(|(_, value)| !value.is_empty()).collect();
    let query = encode_query(non_empty);
    cx.url(format!("/search?{query}").trim_end_matches('?'))
}
