//! Counts the kinds, cities and currencies of the events that a search has found.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use proto::channel::v1::{Facet, LocalName, SearchEventsResponse};
use units::text::fold;

use super::Found;

const VALUES_MAX: usize = 100;

pub(super) fn add(response: &mut SearchEventsResponse, found: &[Found]) {
    response.kinds = count(found, |(entry, _)| {
        Some((entry.listing.as_ref()?.kind.as_str(), 0))
    });
    response.cities = count(found, |(entry, _)| {
        Some((entry.listing.as_ref()?.city.as_str(), 0))
    });
    response.currencies = count(found, |(_, summary)| {
        let prices = summary.as_ref()?.prices.as_ref()?;
        Some((prices.currency.as_str(), prices.decimals))
    });
}

fn count(found: &[Found], value_of: fn(&Found) -> Option<(&str, u32)>) -> Vec<Facet> {
    let mut facets: BTreeMap<String, Facet> = BTreeMap::new();
    for one in found {
        let Some((value, decimals)) = value_of(one).filter(|(value, _)| !value.is_empty()) else {
            continue;
        };
        let facet = facets.entry(fold(value)).or_insert_with(|| Facet {
            value: value.to_owned(),
            decimals,
            ..Facet::default()
        });
        facet.events += 1;
        for text in one.0.listing.iter().flat_map(|listing| &listing.texts) {
            if facet
                .names
                .iter()
                .all(|name| name.language != text.language)
                && let Some(named) = text
                    .names
                    .iter()
                    .find(|named| named.name.eq_ignore_ascii_case(value))
            {
                facet.names.push(LocalName {
                    language: text.language.clone(),
                    name: named.text.clone(),
                });
            }
        }
    }
    let mut facets: Vec<Facet> = facets.into_values().collect();
    facets.sort_by_key(|facet| Reverse(facet.events));
    facets.truncate(VALUES_MAX);
    facets
}
