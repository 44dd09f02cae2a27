//! Validates a catalogue search, and filters and sorts events by it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use jiff::civil::Date;
use onsale_api::sale_kind;
use onsale_core::ids::SaleId;
use onsale_core::product::SaleKind;
use onsale_map::{Map, SaleState};
use onsale_proto::channel::v1::{self as pb, EventOrder, EventPhase, SearchEventsRequest};
use onsale_units::{Message, text};

use super::Hit;
use super::words::{Documents, Words};
use crate::performance::Performance;
use crate::routing::{EventEntry, Router};
use crate::summary::SaleSummary;

const PAGE_DEFAULT: usize = 100;
const PAGE_MAX: usize = 1_000;
const WORDS_BYTES_MAX: usize = 200;
/// No stored kind, city or venue is longer.
const NAME_BYTES_MAX: usize = 800;
const DAY_MS: i64 = 86_400_000;
/// An event that ends this soon after midnight belongs to the day before.
const NIGHT_MS: i64 = 6 * 3_600_000;

/// An invalid field of a search request: its name and an error message.
#[derive(Debug, PartialEq, Eq)]
pub struct InvalidField(pub &'static str, pub Message);

pub struct Search {
    words: Words,
    /// For each event that matches `words`, how many of them it does not contain exactly.
    distances: BTreeMap<SaleId, usize>,
    kind: Option<text::Names>,
    place: text::Search,
    /// The first and the last stop of a trip, in lower case.
    trip: Option<[String; 2]>,
    starts_ms: Option<RangeInclusive<i64>>,
    /// The currency, and the range in its minor units.
    price: Option<(String, RangeInclusive<i64>)>,
    /// 0 matches every event, as does an empty `event_ids`.
    series_id: u64,
    event_ids: BTreeSet<SaleId>,
    organiser: Option<text::Names>,
    only_live: bool,
    /// `None` matches every kind.
    sale_kinds: Option<Vec<SaleKind>>,
    /// Set if events that are over by this time are left out.
    current_ms: Option<i64>,
    days: Option<RangeInclusive<Date>>,
    /// If set, only these events match, in this order.
    pub ranking: Option<Vec<SaleId>>,
    order: EventOrder,
    pub skip: usize,
    pub page_size: usize,
}

impl Search {
    pub fn parse(request: &SearchEventsRequest, now_ms: u64) -> Result<Search, InvalidField> {
        let SearchEventsRequest {
            words,
            kind,
            place,
            from_ms,
            until_ms,
            price_least,
            price_most,
            currency,
            order,
            page_size,
            page_token,
            series_id,
            event_ids,
            only_current,
            only_live,
            first_day,
            last_day,
            organiser,
            sale_kinds,
            all_sale_kinds,
            trip,
            // The caller decides which events are visible.
            include_test_events: _,
            one_per_series: _,
            with_facets: _,
            bought_with_event_id: _,
        } = request;
        if event_ids.len() > PAGE_MAX {
            return Err(InvalidField("event_ids", format!("must have at most {PAGE_MAX} entries").into()));
        }
        let first_day = parse_day("first_day", first_day)?;
        let last_day = parse_day("last_day", last_day)?;
        for (field, text, max) in [
            ("words", words, WORDS_BYTES_MAX),
            ("kind", kind, NAME_BYTES_MAX),
            ("place", place, NAME_BYTES_MAX),
            ("organiser", organiser, NAME_BYTES_MAX),
        ] {
            if text.len() > max {
                return Err(InvalidField(field, onsale_units::message!("input.bytes", max)));
            }
        }
        let mut kinds = Vec::new();
        for number in sale_kinds {
            let kind = pb::SaleKind::try_from(*number).map(sale_kind::from_proto);
            let kind = kind.map_err(|_| InvalidField("sale_kinds", "has an unknown kind".into()))?;
            if !kinds.contains(&kind) {
                kinds.push(kind);
            }
        }
        // A list has only events, but a search by name or ID finds a sale of any kind.
        if kinds.is_empty() && words.trim().is_empty() && event_ids.is_empty() {
            kinds.push(SaleKind::Event);
        }
        let trip = trip.as_ref().map(|trip| [&trip.from_stop, &trip.to_stop]);
        if trip.iter().flatten().any(|stop| stop.len() > NAME_BYTES_MAX) {
            return Err(InvalidField("trip", onsale_units::message!("input.bytes", NAME_BYTES_MAX)));
        }
        let currency = currency.trim().to_uppercase();
        if currency.is_empty() && price_least.or(*price_most).is_some() {
            return Err(InvalidField("currency", "is required when filtering by price".into()));
        }
        let price_range = price_least.unwrap_or(0)..=price_most.unwrap_or(i64::MAX);
        // `until_ms` is exclusive, and 0 means no limit.
        let last_ms = if *until_ms == 0 { i64::MAX } else { until_ms.saturating_sub(1) };
        Ok(Search {
            series_id: *series_id,
            event_ids: event_ids.iter().copied().map(SaleId).collect(),
            organiser: (!organiser.trim().is_empty()).then(|| text::Names::new([organiser])),
            only_live: *only_live,
            sale_kinds: (!*all_sale_kinds && !kinds.is_empty()).then_some(kinds),
            current_ms: only_current.then_some(now_ms as i64),
            days: (first_day.or(last_day)).map(|_| first_day.unwrap_or(Date::MIN)..=last_day.unwrap_or(Date::MAX)),
            ranking: None,
            words: Words::new(words),
            distances: BTreeMap::new(),
            kind: (!kind.trim().is_empty()).then(|| text::Names::new([kind])),
            place: text::Search::new(place),
            trip: trip.map(|ends| ends.map(|stop| stop.trim().to_lowercase())),
            starts_ms: (*from_ms != 0 || *until_ms != 0).then_some(*from_ms..=last_ms),
            price: (!currency.is_empty()).then_some((currency, price_range)),
            order: EventOrder::try_from(*order)
                .map_err(|_| InvalidField("order", "is not a supported sort order".into()))?,
            skip: match page_token.as_str() {
                "" => 0,
                token => token.parse().map_err(|_| {
                    let reason = "must be a page token from an earlier response";
                    InvalidField("page_token", reason.into())
                })?,
            },
            page_size: match *page_size as usize {
                0 => PAGE_DEFAULT,
                size @ ..=PAGE_MAX => size,
                _ => return Err(InvalidField("page_size", format!("must be at most {PAGE_MAX}").into())),
            },
        })
    }

    /// Returns the events that can match. A search for what is on sale or still to come skips the finished ones.
    pub fn candidates(&self, router: &dyn Router) -> Vec<EventEntry> {
        let is_current = self.current_ms.is_some() || matches!(self.order, EventOrder::Hot | EventOrder::Upcoming);
        // A search with words needs the other events too, because they decide whether it tolerates typos.
        let ids = if !self.event_ids.is_empty() && self.words.is_empty() {
            let map = router.cluster().map(onsale_cluster::Cluster::map);
            map.map(|map| {
                let is_created = |id: &SaleId| map.sales.get(&id.0).is_some_and(|it| it.state != SaleState::Reserved);
                Vec::from_iter(self.event_ids.iter().copied().filter(is_created))
            })
        } else if is_current {
            router.timeline().map(|it| it.current(None))
        } else if let Some(range) = self.starts_ms.as_ref().filter(|it| *it.start() > 0) {
            router.timeline().map(|it| it.since(None, range.start().unsigned_abs()))
        } else {
            None
        };
        match ids {
            Some(ids) => ids.into_iter().filter_map(|id| router.event(id)).collect(),
            None => router.events_after(SaleId(0), usize::MAX),
        }
    }

    /// Applies the filters with which a shop hides events from its buyers.
    pub(crate) fn is_in_scope(&self, entry: &EventEntry) -> bool {
        has_name(self.organiser.as_ref(), &entry.organiser) && !(self.only_live && entry.test_mode)
    }

    /// Applies the other filters that do not need the sale's summary.
    pub(crate) fn matches_entry(&self, entry: &EventEntry) -> bool {
        let kind = entry.listing.as_deref().map_or("", |listing| &listing.kind);
        let starts = |range: &RangeInclusive<i64>| entry.starts_at_ms != 0 && range.contains(&entry.starts_at_ms);
        has_name(self.kind.as_ref(), kind)
            && self.sale_kinds.as_ref().is_none_or(|kinds| kinds.contains(&entry.kind))
            && self.starts_ms.as_ref().is_none_or(starts)
            && (self.series_id == 0 || entry.series_id == Some(self.series_id))
            && (self.event_ids.is_empty() || self.event_ids.contains(&entry.sale))
            && self.ranking.as_ref().is_none_or(|events| events.contains(&entry.sale))
    }

    /// Looks for the words in each event's place, name, kind, organiser and texts. Translations count too.
    ///
    /// The events that a filter has `excluded` also decide how far the words are relaxed, so that a filter never brings
    /// in new results.
    pub(crate) fn find_words(
        &mut self,
        hits: &[Hit],
        excluded: &[EventEntry],
        map: Option<&Map>,
        cache: &mut Documents,
    ) {
        if self.words.is_empty() {
            return;
        }
        let events = hits.iter().map(|(entry, summary)| (entry, summary.as_ref()));
        let events = events.chain(excluded.iter().map(|entry| (entry, None)));
        let documents = events.map(|(entry, summary)| {
            let profile = map.and_then(|map| map.profile(&entry.organiser));
            let organiser = profile.map(|it| &it.name).filter(|name| !name.is_empty());
            let (mut names, mut descriptions) = (places(entry, summary), Vec::new());
            names.extend([entry.name.as_str(), organiser.unwrap_or(&entry.organiser).as_str()]);
            if let Some(listing) = &entry.listing {
                names.extend(with_translations(entry, vec![listing.kind.as_str()]));
                names.extend(listing.texts.iter().map(|text| text.title.as_str()));
                descriptions.extend(listing.texts.iter().map(|text| text.description.as_str()));
            }
            cache.get(&names, &descriptions)
        });
        let found = hits.iter().zip(self.words.distances(&documents.collect::<Vec<_>>()));
        self.distances = found.filter_map(|((entry, _), distance)| Some((entry.sale, distance?))).collect();
    }

    /// Checks `place`, and that `find_words` has found the event.
    pub(crate) fn matches_words(&self, entry: &EventEntry, summary: Option<&SaleSummary>) -> bool {
        (self.words.is_empty() || self.distances.contains_key(&entry.sale))
            && (self.place.is_empty() || self.place.matches(places(entry, summary)))
    }

    /// Checks that the event is not over, if that is required, and that it overlaps the requested days in its own time
    /// zone.
    pub(crate) fn matches_days(&self, entry: &EventEntry, summary: Option<&SaleSummary>) -> bool {
        let starts_ms = entry.starts_at_ms;
        // An event without a date is never over, but falls on no day.
        if starts_ms == 0 {
            return self.days.is_none();
        }
        // A sale that closes late, with its last time slot or entry rule, shows that the event lasts until then.
        // Closing exactly a day after the start is the default, which says nothing about the event's end.
        let closes_ms = summary.map(|summary| summary.sale_closes_at_ms as i64);
        let closes_ms = closes_ms.filter(|at_ms| *at_ms != starts_ms + DAY_MS);
        let ends_ms = starts_ms.max(entry.details.ends_at_ms).max(closes_ms.unwrap_or(0));
        self.current_ms.is_none_or(|now_ms| now_ms < ends_ms)
            && self.days.as_ref().is_none_or(|days| {
                let zone = Performance::of(entry).zone;
                zone.civil(starts_ms).date() <= *days.end()
                    && zone.civil(starts_ms.max(ends_ms - NIGHT_MS)).date() >= *days.start()
            })
    }

    /// Applies the filters on price, trip and phase. The sort orders `Hot` and `Upcoming` also act as filters.
    pub(crate) fn matches_summary(&self, summary: Option<&SaleSummary>) -> bool {
        let is_affordable = self.price.as_ref().is_none_or(|(currency, range)| {
            let prices = summary.and_then(|summary| summary.prices.as_ref());
            prices.is_some_and(|prices| {
                // The event's price range need only overlap the requested one: 40 to 90 matches "at most 40".
                prices.currency == *currency
                    && prices.all_in_least <= *range.end()
                    && prices.all_in_most >= *range.start()
            })
        });
        let makes_trip = self.trip.as_ref().is_none_or(|ends| {
            // The search for the last stop continues after the first.
            let mut stops = summary.into_iter().flat_map(|summary| &summary.stops);
            ends.iter().all(|end| stops.any(|stop| stop.to_lowercase() == *end))
        });
        let live = summary.filter(|summary| !summary.cancelled);
        let has_ended = summary.is_some_and(|summary| summary.cancelled || summary.phase == EventPhase::Closed);
        is_affordable
            && makes_trip
            && (self.current_ms.is_none() || !has_ended)
            && match self.order {
                EventOrder::Hot => live.is_some_and(|summary| match summary.phase {
                    EventPhase::Announced => summary.popularity > 0,
                    phase => phase == EventPhase::Open,
                }),
                EventOrder::Upcoming => live.is_some_and(|summary| summary.phase == EventPhase::Announced),
                EventOrder::Unspecified | EventOrder::Start | EventOrder::Price => true,
            }
    }

    /// Returns the sort key. Exact matches sort first, unknown values sort last, and the start time breaks ties.
    pub fn rank(&self, entry: &EventEntry, summary: Option<&SaleSummary>) -> impl Ord + use<> {
        // The string groups prices by currency. The other orders leave it empty.
        let primary = summary.and_then(|summary| match self.order {
            EventOrder::Unspecified | EventOrder::Start => None,
            EventOrder::Price => summary.prices.as_ref().map(|prices| (prices.currency.clone(), prices.all_in_least)),
            EventOrder::Hot => Some((String::new(), -(summary.popularity as i64))),
            EventOrder::Upcoming => {
                (summary.sale_opens_at_ms != 0).then(|| (String::new(), summary.sale_opens_at_ms as i64))
            }
        });
        // `false` sorts before `true`, so each flag puts the events that lack the next value last.
        (
            self.ranking.iter().flatten().position(|sale| *sale == entry.sale),
            self.distances.get(&entry.sale).copied(),
            primary.is_none(),
            primary,
            entry.starts_at_ms == 0,
            entry.starts_at_ms,
            entry.sale,
        )
    }
}

fn has_name(filter: Option<&text::Names>, name: &str) -> bool {
    filter.is_none_or(|names| names.find(name).is_some())
}

/// Returns the city, the venue and the stops, in every language.
fn places<'a>(entry: &'a EventEntry, summary: Option<&'a SaleSummary>) -> Vec<&'a str> {
    let mut names = vec![entry.venue.as_str()];
    names.extend(entry.listing.iter().map(|listing| listing.city.as_str()));
    names.extend(summary.into_iter().flat_map(|it| &it.stops).map(String::as_str));
    with_translations(entry, names)
}

fn with_translations<'a>(entry: &'a EventEntry, mut names: Vec<&'a str>) -> Vec<&'a str> {
    let count = names.len();
    let texts = entry.listing.iter().flat_map(|listing| &listing.texts);
    for display in texts.flat_map(|text| &text.names) {
        if names[..count].iter().any(|name| display.name.eq_ignore_ascii_case(name)) {
            names.push(&display.text);
        }
    }
    names
}

fn parse_day(field: &'static str, text: &str) -> Result<Option<Date>, InvalidField> {
    let day = (!text.is_empty()).then(|| text.parse::<Date>()).transpose();
    day.map_err(|_| InvalidField(field, "must be a day such as 2027-02-01".into()))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use onsale_log::v1::{ListedText, PutListing};
    use onsale_proto::channel::v1::{PriceRange, Trip};

    use super::*;

    fn sample_events() -> Vec<(EventEntry, Option<SaleSummary>)> {
        let event = |id, name: &str, (kind, city, title): (&str, &str, &str), starts_at_ms| EventEntry {
            sale: SaleId(id),
            kind: SaleKind::Event,
            name: name.into(),
            venue: "Große Halle".into(),
            organiser: String::new(),
            starts_at_ms,
            test_mode: false,
            details: Default::default(),
            series_id: None,
            listing: Some(Arc::new(PutListing {
                kind: kind.into(),
                city: city.into(),
                texts: vec![ListedText { title: title.into(), ..ListedText::default() }],
                ..PutListing::default()
            })),
        };
        let summary = |phase, (currency, least, most): (&str, _, _), popularity, sale_opens_at_ms| SaleSummary {
            phase,
            prices: Some(PriceRange {
                currency: currency.into(),
                decimals: 2,
                least: least - 5,
                most: most - 5,
                all_in_least: least,
                all_in_most: most,
            }),
            popularity,
            sale_opens_at_ms,
            ..SaleSummary::default()
        };
        use EventPhase::{Announced, Open};
        vec![
            (event(1, "Aida", ("opera", "Köln", "阿依达"), 300), Some(summary(Open, ("EUR", 40, 90), 5, 0))),
            (event(2, "Derby", ("sport", "Berlin", ""), 100), Some(summary(Open, ("EUR", 10, 30), 70, 0))),
            (event(3, "Tosca", ("opera", "Berlin", ""), 0), Some(summary(Announced, ("USD", 5, 20), 0, 9))),
            (event(4, "Gala", ("opera", "Wien", ""), 200), Some(summary(Announced, ("EUR", 50, 60), 900, 7))),
            (event(5, "Unread", ("talk", "Wien", ""), 400), None),
        ]
    }

    fn find(change: impl FnOnce(&mut SearchEventsRequest)) -> Result<Vec<u64>, &'static str> {
        let mut request = SearchEventsRequest::default();
        change(&mut request);
        let mut search = Search::parse(&request, 250).map_err(|InvalidField(field, _)| field)?;
        let mut events = sample_events();
        search.find_words(&events, &[], None, &mut Documents::default());
        events.retain(|(entry, summary)| {
            search.matches_entry(entry)
                && search.matches_words(entry, summary.as_ref())
                && search.matches_days(entry, summary.as_ref())
                && search.matches_summary(summary.as_ref())
        });
        events.sort_by_key(|(entry, summary)| search.rank(entry, summary.as_ref()));
        Ok(events.iter().map(|(entry, _)| entry.sale.0).collect())
    }

    #[test]
    fn all_filters_must_match() {
        assert_eq!(find(|it| it.words = "KÖLN  aida".into()), Ok(vec![1]));
        assert_eq!(find(|it| it.words = "Aïda GROSSE koln".into()), Ok(vec![1]));
        assert_eq!(find(|it| it.place = "Koeln".into()), Ok(vec![1]));
        assert_eq!(find(|it| it.words = "依达".into()), Ok(vec![1]));
        assert_eq!(find(|it| it.words = "aida berlin".into()), Ok(vec![]));
        assert_eq!(find(|it| (it.kind, it.place) = ("Opera".into(), "berl".into())), Ok(vec![3]));
        assert_eq!(find(|it| (it.from_ms, it.until_ms) = (100, 300)), Ok(vec![2, 4]));
        assert_eq!(find(|it| (it.currency, it.price_most) = ("eur".into(), Some(40))), Ok(vec![2, 1]));
        assert_eq!(find(|it| (it.currency, it.price_least) = ("EUR".into(), Some(61))), Ok(vec![1]));
    }

    #[test]
    fn trip_matches_only_in_the_direction_of_travel() {
        let line = SaleSummary { stops: ["Kiel", "Visby", "Turku"].map(String::from).into(), ..SaleSummary::default() };
        for (from, to, matches) in [("kiel", "TURKU", true), ("Turku", "Kiel", false), ("Kiel", "Kiel", false)] {
            let trip = Some(Trip { from_stop: from.into(), to_stop: to.into() });
            let search = Search::parse(&SearchEventsRequest { trip, ..SearchEventsRequest::default() }, 0).unwrap();
            assert_eq!([Some(&line), None].map(|it| search.matches_summary(it)), [matches, false], "{from} to {to}");
        }
    }

    #[test]
    fn exact_matches_sort_first() {
        // Only "Berlin" contains the optional "in".
        assert_eq!(find(|it| it.words = "opera in".into()), Ok(vec![3, 4, 1]));
    }

    #[test]
    fn unknown_values_sort_last_or_are_omitted() {
        assert_eq!(find(|_| ()), Ok(vec![2, 4, 1, 5, 3]));
        assert_eq!(find(|it| it.set_order(EventOrder::Price)), Ok(vec![2, 1, 4, 3, 5]));
        assert_eq!(find(|it| it.set_order(EventOrder::Hot)), Ok(vec![4, 2, 1]));
        assert_eq!(find(|it| it.set_order(EventOrder::Upcoming)), Ok(vec![4, 3]));
    }

    #[test]
    fn events_are_found_by_id_and_while_they_are_current() {
        assert_eq!(find(|it| it.event_ids = vec![3, 2, 9]), Ok(vec![2, 3]));
        assert_eq!(find(|it| it.only_current = true), Ok(vec![1, 5, 3]));
    }

    #[test]
    fn day_filter_uses_local_time_and_covers_multi_day_events() {
        let (mut entry, _) = sample_events().remove(0);
        entry.details.zone = "+08:00".into();
        // From 2 January, 07:00, to 6 January, 01:00.
        entry.starts_at_ms = DAY_MS - 3_600_000;
        entry.details.ends_at_ms = 5 * DAY_MS - 7 * 3_600_000;
        let days = (1..=7).filter(|day| {
            let request = SearchEventsRequest {
                first_day: format!("1970-01-0{day}"),
                last_day: format!("1970-01-0{day}"),
                ..SearchEventsRequest::default()
            };
            Search::parse(&request, 0).unwrap().matches_days(&entry, None)
        });
        assert_eq!(days.collect::<Vec<_>>(), [2, 3, 4, 5]);
    }

    #[test]
    fn trains_are_found_by_their_stops() {
        let summary = SaleSummary { stops: vec!["Zürich".into()], ..SaleSummary::default() };
        let request = SearchEventsRequest { place: "zurich".into(), ..SearchEventsRequest::default() };
        let search = Search::parse(&request, 0).unwrap();
        let (entry, _) = sample_events().remove(0);
        assert!(search.matches_words(&entry, Some(&summary)));
        assert!(!search.matches_words(&entry, None));
    }

    #[test]
    fn error_names_the_invalid_field() {
        assert_eq!(find(|it| it.last_day = "soon".into()), Err("last_day"));
        assert_eq!(find(|it| it.event_ids = vec![1; 1_001]), Err("event_ids"));
        assert_eq!(find(|it| it.price_most = Some(1)), Err("currency"));
        assert_eq!(find(|it| it.page_size = 1_001), Err("page_size"));
        assert_eq!(find(|it| it.page_token = "x".into()), Err("page_token"));
        assert_eq!(find(|it| it.order = 99), Err("order"));
    }
}
