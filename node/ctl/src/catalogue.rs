//! Fetches the event catalogue, which gives tables each event's sale state, local start time and demand.

use std::collections::BTreeMap;

use onsale_api::responses::EventEntry;
use onsale_api::timestamp;
use onsale_core::ids::SaleId;
use serde::Deserialize;

use crate::api;
use crate::client::Client;

#[derive(Default)]
pub struct Catalogue(pub BTreeMap<SaleId, CatalogueEntry>);

#[derive(Default, Deserialize)]
pub struct CatalogueEntry {
    pub event_id: u64,
    pub name: String,
    /// The start time, with the venue's UTC offset.
    pub starts_at: Option<String>,
    pub phase: String,
    /// Orders of the last 24 hours, plus waiting visitors.
    pub popularity: u64,
    pub sold_out: bool,
    #[serde(default)]
    pub time_zone: String,
}

#[derive(Deserialize)]
struct Page {
    events: Vec<CatalogueEntry>,
    next_page: Option<String>,
}

impl Catalogue {
    /// Reads as much as it can: a list must also work during an outage, and with a node that has no catalogue.
    pub fn read(client: &Client) -> Catalogue {
        let mut events = BTreeMap::new();
        let mut next = Some(String::new());
        while let Some(token) = next {
            let query = [("page_size", "1000"), ("page", token.as_str()), ("all_sale_kinds", "true")];
            let read = |query: &[(&str, &str)]| {
                let search = api::request::<api::SearchCatalogue>().with_query(&query);
                search.and_then(|it| client.send_request::<Page>(&it))
            };
            // A node of release 0.4 refuses the last parameter, and lists every kind without it.
            let Ok(page) = read(&query).or_else(|_| read(&query[..2])) else {
                break;
            };
            events.extend(page.events.into_iter().map(|it| (SaleId(it.event_id), it)));
            next = page.next_page.filter(|next| *next != token);
        }
        Catalogue(events)
    }

    pub(crate) fn read_if(client: &Client, is_needed: bool) -> Catalogue {
        if is_needed { Catalogue::read(client) } else { Catalogue::default() }
    }

    pub fn phase(&self, event: SaleId) -> &str {
        self.0.get(&event).map_or("unknown", |it| it.phase.as_str())
    }

    /// Returns the state to display. A `reserved` event has an ID, but its creation has not finished.
    pub fn state(&self, entry: &EventEntry) -> &str {
        match (entry.state.as_str(), self.0.get(&SaleId(entry.event_id))) {
            ("reserved", _) => "incomplete",
            ("closed", None) => "closed",
            (_, Some(it)) if it.sold_out && it.phase == "open" => "open (sold out)",
            _ => self.phase(SaleId(entry.event_id)),
        }
    }

    pub fn starts_at(&self, entry: &EventEntry) -> String {
        let listed = self.0.get(&SaleId(entry.event_id));
        listed.and_then(|it| date(it.starts_at.as_deref()?)).or_else(|| local_start(entry)).unwrap_or_default()
    }

    pub(crate) fn local_time(&self, event: SaleId, at: &str) -> String {
        let zone = self.0.get(&event).map(|it| it.time_zone.as_str());
        crate::venue_time::in_zone(at, zone.unwrap_or_default())
    }

    /// Returns the name with the start time, which tells performances apart.
    pub fn title(&self, event: SaleId) -> String {
        let Some(listed) = self.0.get(&event) else {
            return String::new();
        };
        match listed.starts_at.as_deref().and_then(date) {
            Some(date) => format!("{}, {date}", listed.name),
            None => listed.name.clone(),
        }
    }
}

pub(crate) fn local_start(entry: &EventEntry) -> Option<String> {
    date(entry.starts_at_local.as_deref()?)
}

/// Returns the sort key for an event's start. Events without a start come last.
pub fn start_ms(entry: &EventEntry) -> i64 {
    entry.starts_at.as_deref().and_then(timestamp::parse).unwrap_or(i64::MAX)
}

/// Turns `2027-06-01T19:30:00+02:00` into `2027-06-01 19:30 +02:00`.
pub fn date(text: &str) -> Option<String> {
    let (day, time) = text.split_once('T')?;
    let offset = match &time[time.find(['Z', '+', '-'])?..] {
        "Z" | "+00:00" => "UTC",
        offset => offset,
    };
    Some(format!("{day} {} {offset}", time.get(..5)?))
}
