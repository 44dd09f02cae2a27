//! An event as people see it: its translated title, date and venue.

use std::sync::Arc;

use onsale_api::performance::zone_of;
use onsale_api::time_zone::Zone;
use onsale_core::ids::{SaleId, SeatRef};
use onsale_locale::names::SectionParts;
use onsale_locale::{Language, names};
use onsale_log::v1::PutListing;
use onsale_map::Map;
use onsale_plan::names::{SeatRange, seat_names};
use onsale_proto::channel::v1::{NamedSeats, SeatMap};
use onsale_units::visit::Visit;

use crate::routing::{EventEntry, cluster_map};
use crate::seat_names::trip_section;

#[derive(Clone, Debug, Default)]
pub struct Performance {
    pub event_id: SaleId,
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
    pub fn in_map(map: &Map, event_id: SaleId) -> Option<Performance> {
        let entry = cluster_map::entry(map, map.sales.get(&event_id.0)?);
        Some(Performance::of(&entry))
    }

    pub fn of(entry: &EventEntry) -> Performance {
        let time = |at_ms: i64| (at_ms != 0).then_some(at_ms);
        let listed_zone = entry.listing.as_ref().map_or("", |listing| &listing.zone);
        Performance {
            event_id: entry.sale,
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

    /// Returns the listing's title in a language or in English, or else the event's name.
    pub fn title(&self, language: &str) -> &str {
        let texts = self.listing.iter().flat_map(|listing| &listing.texts);
        let titles = texts.map(|it| (it.language.as_str(), it.title.as_str()));
        let title = [language, "en"].into_iter().find_map(|tag| names::in_language(titles.clone(), tag));
        title.unwrap_or(&self.name)
    }

    /// Returns the listing's translation of a name, such as a fee's or a stop's, or else the name.
    pub fn translate<'a>(&'a self, name: &'a str, language: &str) -> &'a str {
        let wanted = name.to_lowercase();
        let texts = self.listing.iter().flat_map(|listing| &listing.texts);
        let listed = texts.filter_map(|text| {
            let listed = text.names.iter().find(|it| it.name.to_lowercase() == wanted)?;
            Some((text.language.as_str(), listed.text.as_str()))
        });
        names::in_language(listed, language).unwrap_or(name)
    }

    /// Names the section of some seats for a reader of `tag`. A time slot or a leg is translated part by part.
    pub fn section_name(&self, language: &Language, tag: &str, seats: &NamedSeats) -> String {
        let parts = match (&seats.slot, &seats.leg) {
            (Some(slot), _) => SectionParts::Slot { product: &slot.product, local_start_ms: slot.local_start_ms },
            (None, Some(leg)) => SectionParts::Leg { vehicle: &leg.vehicle, from: &leg.from_stop, to: &leg.to_stop },
            (None, None) => SectionParts::Plain,
        };
        language.section(&seats.section, parts, &|part| self.translate(part, tag).to_owned())
    }

    /// Names a ticket's seat for a reader of `tag`. A trip ends in `last_section`, and the rows of the sections in
    /// `tables` are tables.
    pub fn seat_name(
        &self,
        language: &Language,
        tag: &str,
        map: &SeatMap,
        tables: &[u16],
        place: SeatRef,
        last_section: u16,
    ) -> String {
        let run = SeatRange { section: place.section, first: place.seat, count: 1 };
        let Some(seat) = seat_names(map, run).pop() else {
            return String::new();
        };
        let name = self.section_name(language, tag, &trip_section(map, place.section, last_section));
        language.seats(&name, seat.row, [seat.first; 2], tables.contains(&place.section))
    }

    /// Names a ticket type for a reader of `tag`. `names` are the price list's, by language.
    pub fn type_name(&self, language: &Language, tag: &str, id: &str, names: &[(String, String)]) -> String {
        let names = Vec::from_iter(names.iter().map(|(tag, name)| (tag.as_str(), name.as_str())));
        language.ticket_type(tag, id, &names, &|id| self.translate(id, tag).to_owned())
    }

    pub fn address_or_city(&self, language: &str) -> &str {
        match &self.listing {
            Some(listing) if self.address.is_empty() => self.translate(&listing.city, language),
            _ => &self.address,
        }
    }

    pub fn visit(&self) -> Visit {
        Visit::of_event(self.starts_at_ms.unwrap_or(0), self.ends_at_ms.unwrap_or(0))
    }

    /// Returns the name with the local start time, which distinguishes the performances of a series.
    pub fn label(&self) -> String {
        match self.starts_at_ms {
            Some(at_ms) => format!("{}, {}", self.name, self.zone.format_time(at_ms)),
            None => self.name.clone(),
        }
    }
}

/// Returns what distinguishes an event from those of other clusters in a buyer's calendar.
pub fn calendar_id(event_id: SaleId, ticket_secret: [u8; 32]) -> String {
    let input = [&b"calendar"[..], &event_id.0.to_le_bytes(), &ticket_secret].concat();
    format!("{:032x}", onsale_core::digest::hash_key(input))
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::{ListedName, ListedText};
    use onsale_proto::channel::v1::Leg;

    use super::*;

    #[test]
    fn trip_is_translated_stop_by_stop() {
        let names = [("coach 1", "1 车"), ("Berlin", "柏林")]
            .map(|(name, text)| ListedName { name: name.into(), text: text.into() });
        let texts = vec![ListedText { language: "zh".into(), names: names.into(), ..Default::default() }];
        let listing = Some(Arc::new(PutListing { texts, ..Default::default() }));
        let train = Performance { listing, ..Default::default() };
        let leg = Leg { vehicle: "Coach 1".into(), from_stop: "Halle (Saale)".into(), to_stop: "Berlin".into() };
        let seats = NamedSeats { section: leg.name(), leg: Some(leg), ..Default::default() };
        let name = |tag| train.section_name(&Language::default(), tag, &seats);
        assert_eq!(name("zh_CN"), "1 车 (Halle (Saale) – 柏林)");
        assert_eq!(name("en"), "Coach 1 (Halle (Saale) – Berlin)");
    }
}
