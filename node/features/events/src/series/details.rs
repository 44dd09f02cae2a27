//! Reads and checks the details that a series' performances (*dates*) share, such as the name, venue and pictures, and
//! works out what each inherits. A performance that has its own value for a field overrides it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::events::series::GetSeriesDetails;
use onsale_api::problem::Problem;
use onsale_api::requests;
use onsale_api::requests::ChangeEvent;
use onsale_api::series::details::{DateOverride, DescribeSeries, SeriesDescription, SharedDetails};
use onsale_core::ids::SaleId;
use onsale_domain::administration::series::{GetSeries, SeriesChange, SeriesDetails, Values};
use onsale_log::v1::PutListing;
use onsale_units::text::same_in_order;

use crate::EventAdmin;

/// The fields that say where a performance takes place.
const PLACE: [&str; 3] = ["venue", "address", "city"];

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::get_series_details);
}

fn get<'a>(values: &'a Values, name: &str) -> &'a str {
    values.get(name).map_or("", String::as_str)
}

fn differences(one: &Values, other: &Values) -> BTreeSet<String> {
    one.keys().chain(other.keys()).filter(|name| one.get(*name) != other.get(*name)).cloned().collect()
}

/// Returns the most frequent value of each field. Of equally frequent ones, that of the earliest date wins.
fn most_common(dates: &[Values]) -> Values {
    let names = BTreeSet::from_iter(dates.iter().flat_map(Values::keys));
    let winners = names.into_iter().filter_map(|name| {
        let mut counts = BTreeMap::<&str, usize>::new();
        for date in dates {
            *counts.entry(get(date, name)).or_default() += 1;
        }
        let winner = dates.iter().rev().max_by_key(|date| counts[get(date, name)])?;
        Some((name.clone(), winner.get(name)?.clone()))
    });
    winners.collect()
}

/// Returns a date's values once it has taken those of the series for which `follows` is true.
fn inherit(own: &Values, series: &Values, follows: impl Fn(&str, &str) -> bool) -> Values {
    let mut new = own.clone();
    for name in differences(own, series) {
        if follows(&name, get(own, &name)) {
            let value = get(series, &name).to_owned();
            new.insert(name, value);
        }
    }
    new.retain(|_, value| !value.is_empty());
    new
}

impl EventAdmin {
    fn values_of(&self, event_id: SaleId) -> Answer<Values> {
        let entry = self.node.event_entry(event_id)?;
        let details = SharedDetails {
            name: entry.name,
            venue: entry.venue,
            address: entry.details.address,
            ..SharedDetails::default()
        };
        Ok(details.with_listing(self.read_listing(event_id)?).into_values())
    }

    /// Returns a change that only registers the series and its dates with the organiser.
    pub(super) fn empty_change(&self, organiser: &str, series: u64) -> SeriesChange {
        let dates = self.performances_of(organiser, series);
        let finished = dates.iter().filter(|id| self.node.require_set_up(**id).is_ok());
        let values = Vec::from_iter(finished.filter_map(|id| self.values_of(*id).ok()));
        SeriesChange {
            series,
            initial: most_common(&values),
            dates: dates.into_iter().collect(),
            ..SeriesChange::default()
        }
    }

    /// Returns the details of an event's series. Until it is registered, they are what most dates have.
    pub(crate) async fn series_details(&self, event_id: SaleId) -> Answer<SeriesDetails> {
        let (series, organiser) = (self.series_id(event_id)?, self.organiser_of(event_id)?);
        if let Some(stored) = self.node.query_organiser(&organiser, &GetSeries { series }).await? {
            return Ok(Arc::unwrap_or_clone(stored.details));
        }
        let values = self.empty_change(&organiser, series).initial;
        Ok(SeriesDetails { series, values, ..SeriesDetails::default() })
    }

    async fn get_series_details(
        &self,
        _: &Call,
        GetSeriesDetails { event_id }: GetSeriesDetails,
    ) -> Answer<SeriesDescription> {
        let SeriesDetails { series, values, .. } = self.series_details(event_id).await?;
        let dates = self.performances_of(&self.organiser_of(event_id)?, series);
        let overrides = dates.into_iter().filter_map(|event_id| {
            let fields = Vec::from_iter(differences(&self.values_of(event_id).ok()?, &values));
            (!fields.is_empty()).then_some(DateOverride { event_id: event_id.0, fields })
        });
        Ok(SeriesDescription {
            series_id: series,
            details: SharedDetails::from_values(&values),
            overrides: overrides.collect(),
        })
    }

    /// Checks a request, and returns the change that it makes to the details `old`.
    pub(crate) fn check_details(
        &self,
        event_id: SaleId,
        old: &SeriesDetails,
        request: &DescribeSeries,
    ) -> Answer<SeriesChange> {
        let organiser = self.organiser_of(event_id)?;
        let mut change = self.empty_change(&organiser, old.series);
        for DateOverride { event_id, fields } in &request.reset {
            if !change.dates.contains(&SaleId(*event_id)) {
                let reason = format!("reset: event {event_id} is not a performance of this series");
                return Err(Problem::bad_request(reason).into());
            }
            if let Some(name) = fields.iter().find(|name| !SharedDetails::is_field(name)) {
                let reason =
                    format!("reset: {name:?} is not a detail of a series. Use a name such as venue or title.en");
                return Err(Problem::bad_request(reason).into());
            }
        }
        let (before, request) = (SharedDetails::from_values(&old.values), request.clone());
        let moves = |old: &str, new: &Option<String>| {
            !request.correction && !old.is_empty() && new.as_deref().is_some_and(|new| !same_in_order(old, new))
        };
        let has_new_venue = moves(&before.venue, &request.venue);
        change.is_move = has_new_venue || moves(&before.address, &request.address);
        let event = ChangeEvent {
            name: request.name,
            venue: request.venue,
            // As for one event, a new venue does not keep the old address.
            address: request.address.or(has_new_venue.then(String::new)).or(Some(before.address)),
            ..ChangeEvent::default()
        };
        let (event, sets_media) = (event.into_change()?, request.media.is_some());
        let new = SharedDetails {
            name: event.name.unwrap_or(before.name),
            venue: event.venue.unwrap_or(before.venue),
            address: event.details.create(None)?.1.address,
            kind: request.kind.unwrap_or(before.kind),
            city: request.city.unwrap_or(before.city),
            texts: request.texts.unwrap_or(before.texts),
            media: request.media.unwrap_or(before.media),
        };
        let listing = requests::listing(event_id, new.to_listing(), None)?;
        if sets_media {
            self.check_pictures(&listing, &organiser)?;
        }
        let new = new.with_listing(onsale_engine::catalogue::listing(&listing).into()).into_values();
        for name in differences(&old.values, &new) {
            let value = get(&new, &name).to_owned();
            change.set.insert(name, value);
        }
        Ok(change)
    }

    /// Works out what a performance inherits. Returns its new listing and its other changes, each if there is any.
    ///
    /// `since` is the last version of the details that the sale has applied, and covers the venue and address. The map
    /// stores the other fields and its own version, because a restore can roll back one without the other.
    pub(crate) fn inherited_changes(
        &self,
        event_id: SaleId,
        details: &SeriesDetails,
        since: u64,
        request: &DescribeSeries,
    ) -> Answer<(Option<PutListing>, Option<ChangeEvent>)> {
        let (entry, own) = (self.node.event_entry(event_id)?, self.values_of(event_id)?);
        let since_in_map = self.node.map().series.get(&event_id.0).map_or(0, |it| it.details_version);
        let resets = request.reset.iter().filter(|it| it.event_id == event_id.0);
        let mut reset = BTreeSet::from_iter(resets.flat_map(|it| &it.fields).map(String::as_str));
        let (is_move, venue) = (details.moved_version > since, get(&own, "venue"));
        // The address and city of another venue go with it.
        if reset.contains("venue") && venue != get(&details.values, "venue") {
            reset.extend(PLACE);
        }
        let last_ms = entry.starts_at_ms.max(entry.details.ends_at_ms);
        let has_taken_place = (1..self.node.confirmed_ms() as i64).contains(&last_ms);
        // A performance at another venue does not take the series' address, and one in the past cannot move.
        let shares_venue = venue == get(&details.values, "venue") || details.has_replaced("venue", venue, since);
        let follows_place = reset.contains("venue") || shares_venue && !(is_move && has_taken_place);
        let new = inherit(&own, &details.values, |name, value| {
            let since = if matches!(name, "venue" | "address") { since } else { since_in_map };
            reset.contains(name)
                || details.has_replaced(name, value, since) && (follows_place || !PLACE.contains(&name))
        });

        let changed = |name: &str| (own.get(name) != new.get(name)).then(|| get(&new, name).to_owned());
        let mut change = ChangeEvent {
            name: changed("name"),
            venue: changed("venue"),
            address: changed("address"),
            ..ChangeEvent::default()
        };
        // A new venue would otherwise remove an address that the series keeps.
        if change.venue.is_some() && new.get("address") == details.values.get("address") {
            change.address = Some(get(&new, "address").to_owned());
        }
        let is_changed = change != ChangeEvent::default();
        let resets_place = reset.contains("venue") || reset.contains("address");
        change.correction = if resets_place { request.correction } else { !is_move };
        let [before, after] = [&own, &new].map(|it| SharedDetails::from_values(it).to_listing());
        let listing = (before != after).then(|| requests::listing(event_id, after, self.node.draft_access(event_id)));
        Ok((listing.transpose()?, is_changed.then_some(change)))
    }
}
