//! The event catalogue, which joins each event's description in the cluster map with a summary of its sale. It serves
//! both the `SearchEvents` rpc and `/v1/catalogue`.

mod facets;
mod search;
mod words;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt as _, stream};
use onsale_auth::OrganiserScope;
use onsale_core::ids::{ChannelId, SaleId};
use onsale_log::v1::{ListedName, PutListing};
use onsale_proto::channel::v1::{
    DisplayName, Event, EventMedium, EventText, Listing, SearchEventsRequest, SearchEventsResponse,
};
use prost::Message as _;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout_at};

pub use self::search::InvalidField;
use self::search::Search;
use self::words::Documents;
use crate::archive::ArchiveSummary;
use crate::performance::Performance;
use crate::recommend::AlsoBought;
use crate::routing::peer::{ReaderIdentity, event_at_peer};
use crate::routing::{EventEntry, LeaderLocation, Router};
use crate::summary::SaleSummary;

const LOG_TARGET: &str = "onsale::catalogue";

/// Summaries are cached, so that the load on the sales does not grow with the number of searches.
const CACHE_TTL: Duration = Duration::from_secs(2);
/// A search proceeds without the summaries that take longer than this to read.
const READ_TIMEOUT: Duration = Duration::from_secs(2);
const CONCURRENT_READS: usize = 32;
/// Most gRPC libraries limit a message to 4 MiB.
const PAGE_BYTES_MAX: usize = 3 << 20;

/// A matching event, with its summary if that could be read.
type Hit = (EventEntry, Option<SaleSummary>);
/// Each sale's summary as a channel or staff (`None`) see it, and when it was read.
type Cache = BTreeMap<(SaleId, Option<ChannelId>), (Instant, Option<SaleSummary>)>;

#[derive(Default)]
pub struct Catalogue {
    cache: Mutex<Cache>,
    documents: Mutex<Documents>,
    also_bought: Arc<AlsoBought>,
}

/// The caller and time of a search. The default is a member of staff.
#[derive(Clone, Copy, Default)]
pub struct Viewer {
    pub partner: Option<ReaderIdentity>,
    /// Needed only for `only_current`.
    pub now_ms: u64,
}

impl Catalogue {
    /// Returns one page of the events that match the request and pass `is_visible`.
    pub async fn search(
        &self,
        router: &Arc<dyn Router>,
        request: &SearchEventsRequest,
        viewer: Viewer,
        is_visible: impl Fn(&EventEntry) -> bool,
    ) -> Result<SearchEventsResponse, InvalidField> {
        let mut search = Search::parse(request, viewer.now_ms)?;
        if request.bought_with_event_id != 0 {
            let event = SaleId(request.bought_with_event_id);
            search.ranking = Some(self.bought_with(router, event, viewer).await.unwrap_or_default());
        }
        let router = router.as_ref();
        let mut entries = search.candidates(router);
        let event_count = entries.len();
        tracing::debug!(target: LOG_TARGET, "searching {event_count} events");
        entries.retain(|entry| is_visible(entry) && search.is_in_scope(entry));
        let (entries, excluded): (Vec<_>, Vec<_>) =
            (entries.into_iter()).partition(|entry| search.matches_entry(entry));
        let summaries = self.summaries(router, &entries, viewer.partner).await;
        let mut hits: Vec<Hit> = entries.into_iter().zip(summaries).collect();
        if !request.words.is_empty() {
            let mut documents = self.documents.lock().await;
            let map = router.cluster().map(onsale_cluster::Cluster::map);
            documents.trim(map.as_ref().map_or(event_count, |map| map.sales.len()));
            search.find_words(&hits, &excluded, map.as_deref(), &mut documents);
        }
        hits.retain(|(entry, summary)| {
            search.matches_words(entry, summary.as_ref()) && search.matches_days(entry, summary.as_ref())
        });
        let without_summary = hits.iter().filter(|(_, summary)| summary.is_none()).count();
        hits.retain(|(_, summary)| search.matches_summary(summary.as_ref()));
        hits.sort_by_cached_key(|(entry, summary)| search.rank(entry, summary.as_ref()));
        let mut performances = BTreeMap::new();
        if request.one_per_series {
            performances = keep_one_per_series(&mut hits);
        }

        let mut response = SearchEventsResponse {
            total: hits.len() as u32,
            events_unread: without_summary as u32,
            ..SearchEventsResponse::default()
        };
        if request.with_facets {
            facets::add(&mut response, &hits);
        }
        let mut bytes = 0;
        let page = hits.into_iter().skip(search.skip).take(search.page_size);
        let events = page.map(|(entry, summary)| {
            let count = performances.get(&entry.sale).copied();
            Event {
                // When grouping by series, an event outside any series counts as one performance.
                performances: count.unwrap_or(request.one_per_series.into()),
                ..full_event(entry, summary)
            }
        });
        response.events.extend(events.take_while(|event| {
            bytes += event.encoded_len();
            bytes < PAGE_BYTES_MAX
        }));
        let next = search.skip.saturating_add(response.events.len());
        if next < response.total as usize {
            response.next_page_token = next.to_string();
        }
        Ok(response)
    }

    /// Returns other events that this event's buyers bought. For a partner that is restricted to one organiser, only
    /// that organiser's orders count.
    async fn bought_with(&self, router: &Arc<dyn Router>, event: SaleId, viewer: Viewer) -> Option<Vec<SaleId>> {
        let (access, organiser) = (viewer.partner?.bound, router.event(event)?.organiser);
        if !access.can_access(&organiser) {
            return None;
        }
        let organiser = (access != OrganiserScope::default()).then_some(organiser);
        Arc::clone(&self.also_bought).related_events(Arc::clone(router), event, organiser).await
    }

    async fn summaries(
        &self,
        router: &dyn Router,
        entries: &[EventEntry],
        reader: Option<ReaderIdentity>,
    ) -> Vec<Option<SaleSummary>> {
        let channel = reader.map(|reader| reader.channel);
        let mut cache = self.cache.lock().await;
        cache.retain(|_, (at, _)| at.elapsed() < CACHE_TTL);
        let sales = entries.iter().map(|entry| entry.sale);
        let missing: Vec<SaleId> = sales.filter(|sale| !cache.contains_key(&(*sale, channel))).collect();
        let deadline = Instant::now() + READ_TIMEOUT;
        let reads = stream::iter(missing).map(|sale| async move {
            let summary = timeout_at(deadline, read_summary(router, sale, reader, deadline)).await;
            ((sale, channel), (Instant::now(), summary.ok().flatten()))
        });
        let fetched: Vec<_> = reads.buffer_unordered(CONCURRENT_READS).collect().await;
        cache.extend(fetched);
        entries.iter().map(|entry| cache.get(&(entry.sale, channel)).and_then(|(_, summary)| summary.clone())).collect()
    }
}

/// Keeps one performance of each series, preferring the first that is not sold out. Returns the number of hits that
/// each retained performance represents.
fn keep_one_per_series(hits: &mut Vec<Hit>) -> BTreeMap<SaleId, u32> {
    let mut series = BTreeMap::new();
    for (entry, summary) in hits.iter() {
        let Some(id) = entry.series_id else { continue };
        let sold_out = summary.as_ref().is_some_and(|summary| summary.sold_out);
        let (chosen, chosen_sold_out, count) = series.entry(id).or_insert((entry.sale, sold_out, 0));
        if *chosen_sold_out && !sold_out {
            (*chosen, *chosen_sold_out) = (entry.sale, false);
        }
        *count += 1;
    }
    let counts: BTreeMap<_, _> = series.into_values().map(|(sale, _, count)| (sale, count)).collect();
    hits.retain(|(entry, _)| entry.series_id.is_none() || counts.contains_key(&entry.sale));
    counts
}

/// Reads the summary from the local replica, or from the leader if no local replica has caught up.
async fn read_summary(
    router: &dyn Router,
    sale: SaleId,
    reader: Option<ReaderIdentity>,
    deadline: Instant,
) -> Option<SaleSummary> {
    match (router.replica(sale), router.leader_location(sale)) {
        (Some(replica), _) if router.has_caught_up(&replica) => {
            let channel = reader.map(|reader| reader.channel);
            let read = replica.read_or_cached(
                move |sale, now_ms| SaleSummary::for_channel(sale, channel, now_ms),
                |archived: &ArchiveSummary| Some(archived.sale.clone()),
            );
            read.await.ok()
        }
        (_, LeaderLocation::There(channel)) => event_at_peer(channel, sale, reader, deadline).await.map(Into::into),
        _ => None,
    }
}

/// Returns an event as the cluster map describes it, without its listing.
pub fn event_from_entry(entry: EventEntry) -> Event {
    let zone = Performance::of(&entry).zone;
    let starts_at_local = (entry.starts_at_ms != 0).then(|| zone.local(entry.starts_at_ms));
    Event {
        event_id: entry.sale.0,
        sale_kind: onsale_api::sale_kind::to_proto(entry.kind).into(),
        name: entry.name,
        venue: entry.venue,
        organiser: entry.organiser,
        starts_at_ms: entry.starts_at_ms,
        starts_at_local: starts_at_local.map(|local| local.to_string()).unwrap_or_default(),
        time_zone: zone.name().to_owned(),
        address: entry.details.address,
        ends_at_ms: entry.details.ends_at_ms,
        reschedulings: entry.details.last_move.as_ref().map_or(0, |last| last.number),
        previous_starts_at_ms: entry.details.last_move.map_or(0, |last| last.previous_starts_at_ms),
        series_id: entry.series_id.unwrap_or(0),
        test_mode: entry.test_mode,
        ..Event::default()
    }
}

pub fn full_event(entry: EventEntry, summary: Option<SaleSummary>) -> Event {
    // Publishing an event that nobody has described leaves a listing without content.
    let listing = entry.listing.as_deref().map(listing).filter(|it| *it != Listing::default());
    let mut event = event_from_entry(entry);
    event.listing = listing.map(|listing| Listing { zone: event.time_zone.clone(), ..listing });
    match summary {
        Some(summary) => summary.add_to(event),
        None => event,
    }
}

/// Returns whether an event is a draft that only those with its private link may see.
pub fn is_private(stored: &PutListing) -> bool {
    stored.is_draft && stored.draft_access() != onsale_log::v1::DraftAccess::Unspecified
}

pub fn listing(stored: &PutListing) -> Listing {
    let PutListing { sale_id: _, kind, city, zone, texts, media, is_draft, draft_access: _ } = stored.clone();
    let texts = texts.into_iter().map(|text| EventText {
        language: text.language,
        title: text.title,
        description: text.description,
        names: (text.names.into_iter()).map(|ListedName { name, text }| DisplayName { name, text }).collect(),
    });
    let media = media.into_iter().map(|medium| EventMedium {
        url: medium.url,
        video: medium.is_video,
        language: medium.language,
        caption: medium.caption,
        upload_id: medium.upload_id,
    });
    Listing {
        kind,
        city,
        zone,
        texts: texts.collect(),
        media: media.collect(),
        draft: is_draft,
        is_private: is_private(stored),
    }
}
