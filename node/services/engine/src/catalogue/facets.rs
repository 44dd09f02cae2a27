//! Counts the kinds, cities and currencies of the events that a search has found.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use onsale_proto::channel::v1::{Facet, LocalName, SearchEventsResponse};
use onsale_units::text::fold;

use super::Hit;

const VALUES_MAX: usize = 100;

pub(super) fn add(response: &mut SearchEventsResponse, hits: &[Hit]) {
    response.kinds = count(hits, |(entry, _)| Some((entry.listing.as_ref()?.kind.as_str(), 0)));
    response.cities = count(hits, |(entry, _)| Some((entry.listing.as_ref()?.city.as_str(), 0)));
    response.currencies = count(hits, |(_, summary)| {
        let prices = summary.as_ref()?.prices.as_ref()?;
        Some((prices.currency.as_str(), prices.decimals))
    });
}

/// Counts the hits for each value, most frequent first. `value_of` also returns a currency's decimal places, or 0.
fn count(hits: &[Hit], value_of: fn(&Hit) -> Option<(&str, u32)>) -> Vec<Facet> {
    let mut facets: BTreeMap<String, Facet> = BTreeMap::new();
    for hit @ (entry, _) in hits {
        let Some((value, decimals)) = value_of(hit).filter(|(value, _)| !value.is_empty()) else {
            continue;
        };
        let facet = facets.entry(fold(value)).or_insert_with(|| Facet {
            value: value.to_owned(),
            decimals,
            ..Facet::default()
        });
        facet.events += 1;
        // Keep the first translation of the value that is found for each language.
        for text in entry.listing.iter().flat_map(|listing| &listing.texts) {
            if facet.names.iter().all(|name| name.language != text.language)
                && let Some(display) = text.names.iter().find(|display| display.name.eq_ignore_ascii_case(value))
            {
                facet.names.push(LocalName { language: text.language.clone(), name: display.text.clone() });
            }
        }
    }
    let mut facets: Vec<Facet> = facets.into_values().collect();
    facets.sort_by_key(|facet| Reverse(facet.events));
    facets.truncate(VALUES_MAX);
    facets
}
