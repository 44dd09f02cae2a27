//! The catalogue: each event's description from the cluster map, with figures from its sale. Partners' `SearchEvents` and
//! `/v1/catalogue` both search it.

mod search;

use std::collections::BTreeMap;
use std::time::Duration;

use domain::ids::SaleId;
use futures::{StreamExt as _, stream};
use prost::Message as _;
use proto::channel::v1::{
    Event, EventMedium, EventText, Listing, SearchEventsRequest, SearchEventsResponse,
};
use proto::log::v1::PutListing;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout_at};

use self::search::Search;
use crate::archive::ArchiveNote;
use crate::performance::Performance;
use crate::routing::peer::event_at_peer;
use crate::routing::{EventEntry, Owner, Router};
use crate::summary::SaleSummary;

pub use self::search::Fault;

/// Figures are read again after this, so that searches cost the sales the same however many there are.
const FRESH: Duration = Duration::from_secs(2);
/// A search goes on without the figures that it has not got by then.
const READ_LIMIT: Duration = Duration::from_secs(2);
const READS_AT_ONCE: usize = 32;
/// Most gRPC libraries take 4 MiB.
const PAGE_BYTES_MAX: usize = 3 << 20;

#[derive(Default)]
pub struct Catalogue {
    /// The figures of each sale, and when they were asked for.
    known: Mutex<BTreeMap<SaleId, (Instant, Option<SaleSummary>)>>,
}

impl Catalogue {
    /// Returns one page of the events that match, of those that `may_know` lets through.
    pub async fn search(
        &self,
        router: &dyn Router,
        request: &SearchEventsRequest,
        may_know: impl Fn(&EventEntry) -> bool,
    ) -> Result<SearchEventsResponse, Fault> {
        let search = Search::read(request)?;
        let mut entries = router.events_after(SaleId(0), usize::MAX);
        entries.retain(|entry| may_know(entry) && search.fits_description(entry));
        let figures = self.figures(router, &entries).await;
        let unread = figures.iter().filter(|figures| figures.is_none()).count();
        let mut found: Vec<_> = entries.into_iter().zip(figures).collect();
        found.retain(|(_, figures)| search.fits_figures(figures.as_ref()));
        found.sort_by_cached_key(|(entry, figures)| search.rank(entry, figures.as_ref()));

        let (total, mut bytes) = (found.len(), 0);
        let page = found.into_iter().skip(search.skip).take(search.page_size);
        let events = page.map(|(entry, figures)| whole(entry, figures));
        let events: Vec<Event> = events
            .take_while(|event| {
                bytes += event.encoded_len();
                bytes < PAGE_BYTES_MAX
            })
            .collect();
        let next = search.skip.saturating_add(events.len());
        Ok(SearchEventsResponse {
            events,
            next_page_token: if next < total {
                next.to_string()
            } else {
                String::new()
            },
            total: total as u32,
            events_unread: unread as u32,
        })
    }

    async fn figures(
        &self,
        router: &dyn Router,
        entries: &[EventEntry],
    ) -> Vec<Option<SaleSummary>> {
        let mut known = self.known.lock().await;
        known.retain(|_, (at, _)| at.elapsed() < FRESH);
        let sales = entries.iter().map(|entry| entry.sale);
        let missing: Vec<SaleId> = sales.filter(|sale| !known.contains_key(sale)).collect();
        let until = Instant::now() + READ_LIMIT;
        let reads = stream::iter(missing).map(|sale| async move {
            let figures = timeout_at(until, read(router, sale, until)).await;
            (sale, (Instant::now(), figures.ok().flatten()))
        });
        known.extend(
            reads
                .buffer_unordered(READS_AT_ONCE)
                .collect::<Vec<_>>()
                .await,
        );
        entries
            .iter()
            .map(|entry| known.get(&entry.sale)?.1.clone())
            .collect()
    }
}

/// Reads this node's replica, or asks the leader where there is none.
async fn read(router: &dyn Router, sale: SaleId, until: Instant) -> Option<SaleSummary> {
    match (router.replica(sale), router.keeper(sale)) {
        (Some(replica), _) if router.has_caught_up(&replica) => {
            let noted = |noted: &ArchiveNote| Some(noted.figures.clone());
            replica.read_or_note(SaleSummary::of, noted).await.ok()
        }
        (_, Owner::There(channel)) => event_at_peer(channel, sale, until)
            .await
            .map(SaleSummary::from),
        _ => None,
    }
}

/// Returns an event as the cluster map describes it, without its listing.
pub fn described(entry: EventEntry) -> Event {
    let zone = Performance::of(&entry).zone;
    let starts_at_local = (entry.starts_at_ms != 0).then(|| zone.local(entry.starts_at_ms));
    Event {
        event_id: entry.sale.0,
        name: entry.name,
        venue: entry.venue,
        organiser: entry.organiser,
        starts_at_ms: entry.starts_at_ms,
        starts_at_local: starts_at_local
            .map(|local| local.to_string())
            .unwrap_or_default(),
        time_zone: zone.name().to_owned(),
        address: entry.details.address,
        ends_at_ms: entry.details.ends_at_ms,
        series_id: entry.series_id.unwrap_or(0),
        test_mode: entry.test_mode,
        ..Event::default()
    }
}

/// Returns an event with its listing and its figures.
pub fn whole(entry: EventEntry, figures: Option<SaleSummary>) -> Event {
    let listing = entry.listing.as_deref().map(listing);
    let mut event = described(entry);
    event.listing = listing.map(|listing| Listing {
        zone: event.time_zone.clone(),
        ..listing
    });
    match figures {
        Some(figures) => figures.add_to(event),
        None => event,
    }
}

pub fn listing(stored: &PutListing) -> Listing {
    let PutListing {
        sale_id: _,
        kind,
        city,
        zone,
        texts,
        media,
        is_draft,
    } = stored.clone();
    let texts = texts.into_iter().map(|text| EventText {
        language: text.language,
        title: text.title,
        description: text.description,
    });
    let media = media.into_iter().map(|medium| EventMedium {
        url: medium.url,
        video: medium.is_video,
        language: medium.language,
        caption: medium.caption,
    });
    Listing {
        kind,
        city,
        zone,
        texts: texts.collect(),
        media: media.collect(),
        draft: is_draft,
    }
}
