//! An event as people see it: its translated title, date and venue.

use std::sync::Arc;

use cluster::map::Map;
use onsale_api::performance::zone_of;
use onsale_api::time_zone::Zone;
use proto::log::v1::PutListing;

use crate::routing::{EventEntry, cluster_map};

#[derive(Clone, Debug, Default)]
pub struct Performance {
    pub event_id: u64,
    pub name: String,
    pub organiser: String,
    pub venue: String,
    pub address: String,
    pub zone: Zone,
    pub starts_at_ms: Option<i64>,
    /// Set only if the organiser gave an end.
    pub ends_at_ms: Option<i64>,
    pub last_move: Option<Move>,
    pub listing: Option<Arc<PutListing>>,
}

/// A change of date or venue, with the previous value of whichever changed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Move {
    /// Counts the event's changes from 1.
    pub number: u32,
    pub previous_starts_at_ms: Option<i64>,
    pub previous_venue: Option<String>,
}

impl Performance {
    pub fn in_map(map: &Map, event_id: u64) -> Option<Performance> {
        let entry = cluster_map::entry(map, map.sales.get(&event_id)?);
        Some(Performance::of(&entry))
    }

    pub fn of(entry: &EventEntry) -> Performance {
        let time = |at_ms: i64| (at_ms != 0).then_some(at_ms);
        let listed_zone = entry.listing.as_ref().map_or("", |listing| &listing.zone);
        Performance {
            event_id: entry.sale.0,
            name: entry.name.clone(),
            organiser: entry.organiser.clone(),
            venue: entry.venue.clone(),
            address: entry.details.address.clone(),
            zone: zone_of(&entry.details, listed_zone).unwrap_or_default(),
            starts_at_ms: time(entry.starts_at_ms),
            ends_at_ms: time(entry.details.ends_at_ms),
            last_move: entry.details.last_move.as_ref().map(|last| Move {
                number: last.number,
                previous_starts_at_ms: time(last.previous_starts_at_ms),
                previous_venue: Some(last.previous_venue.clone()).filter(|venue| !venue.is_empty()),
            }),
            listing: entry.listing.clone(),
        }
    }

    /// Returns the listing's title in a language or another variant of it, or else the event's name.
    pub fn title(&self, language: &str) -> &str {
        let tag = language.to_lowercase().replace('_', "-");
        let texts = self.listing.iter().flat_map(|listing| &listing.texts);
        texts
            .filter(|text| {
                !text.title.trim().is_empty()
                    && text.language.split('-').next() == tag.split('-').next()
            })
            .min_by_key(|text| text.language != tag)
            .map_or(self.name.as_str(), |text| text.title.as_str())
    }

    /// Returns the listing's translation of a name, such as a fee's or a stop's, or else the name.
    pub fn translate<'a>(&'a self, name: &'a str, language: &str) -> &'a str {
        let tag = language.to_lowercase().replace('_', "-");
        let wanted = name.to_lowercase();
        let texts = self.listing.iter().flat_map(|listing| &listing.texts);
        texts
            .filter(|text| text.language.split('-').next() == tag.split('-').next())
            .filter_map(|text| {
                let mut names = text.names.iter();
                let listed = names.find(|it| it.name.to_lowercase() == wanted)?;
                // `false` sorts first, so an exact language match wins.
                Some((text.language != tag, listed.text.as_str()))
            })
            .min()
            .map_or(name, |(_, text)| text)
    }

    /// Translates a section's name. One such as `Coach 1 (Hamburg – Berlin)` is translated part by part.
    pub fn translate_section(&self, name: &str, language: &str) -> String {
        let whole = self.translate(name, language);
        let trip = name
            .strip_suffix(')')
            .and_then(|rest| rest.split_once(" ("));
        if let Some((coach, stops)) = trip.filter(|_| whole == name)
            && let Some((from, to)) = stops.split_once(" – ")
        {
            let [coach, from, to] = [coach, from, to].map(|part| self.translate(part, language));
            return format!("{coach} ({from} – {to})");
        }
        whole.to_owned()
    }

    /// Returns the name with the local start time, which distinguishes the performances of a series.
    pub fn label(&self) -> String {
        match self.starts_at_ms {
            Some(at_ms) => format!("{}, {}", self.name, self.zone.format_time(at_ms)),
            None => self.name.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use proto::log::v1::{ListedName, ListedText};

    use super::*;

    #[test]
    fn trip_is_translated_stop_by_stop() {
        let names = [("coach 1", "1 车"), ("Berlin", "柏林")].map(|(name, text)| ListedName {
            name: name.into(),
            text: text.into(),
        });
        let texts = vec![ListedText {
            language: "zh".into(),
            names: names.into(),
            ..Default::default()
        }];
        let listing = Some(Arc::new(PutListing {
            texts,
            ..Default::default()
        }));
        let train = Performance {
            listing,
            ..Default::default()
        };
        let name = "Coach 1 (Halle (Saale) – Berlin)";
        assert_eq!(
            train.translate_section(name, "zh_CN"),
            "1 车 (Halle (Saale) – 柏林)"
        );
        assert_eq!(train.translate_section(name, "en"), name);
    }
}
