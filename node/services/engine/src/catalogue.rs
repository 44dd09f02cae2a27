//! The catalogue: each event's description from the cluster map, with figures from its sale. Partners' `SearchEvents` and
//! `/v1/catalogue` both search it.

mod facets;
mod search;

use std::collections::BTreeMap;
use std::time::Duration;

use domain::Feature;
use domain::ids::{ChannelId, SaleId};
use futures::{StreamExt as _, stream};
use onsale_auth::Bound;
use prost::Message as _;
use proto::channel::v1::{
    DisplayName, Event, EventMedium, EventText, Listing, SearchEventsRequest, SearchEventsResponse,
};
use proto::log::v1::{ListedName, PutListing};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout_at};

use self::search::Search;
use crate::archive::ArchiveNote;
use crate::performance::Performance;
use crate::routing::peer::{Reader, event_at_peer};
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

/// An event, with its figures if they could be read.
type Found = (EventEntry, Option<SaleSummary>);
/// The figures of each sale for a channel or for staff, and when they were asked for.
type Known = BTreeMap<(SaleId, Option<ChannelId>), (Instant, Option<SaleSummary>)>;

#[derive(Default)]
pub struct Catalogue {
    known: Mutex<Known>,
}

/// Who searches, and when. The default is a member of staff.
#[derive(Clone, Copy, Default)]
pub struct Viewer {
    pub partner: Option<Reader>,
    /// Needed only for `only_current`.
    pub now_ms: u64,
}

impl Catalogue {
    /// Returns one page of the events that match, of those that `may_know` lets through.
    pub async fn search(
        &self,
        router: &dyn Router,
        request: &SearchEventsRequest,
        viewer: Viewer,
        may_know: impl Fn(&EventEntry) -> bool,
    ) -> Result<SearchEventsResponse, Fault> {
        let mut search = Search::read(request, viewer.now_ms)?;
        if request.bought_with_event_id != 0 {
            let event = SaleId(request.bought_with_event_id);
            search.ranking = Some(also_bought(router, event, viewer).await.unwrap_or_default());
        }
        let mut entries = router.events_after(SaleId(0), usize::MAX);
        entries.retain(|entry| may_know(entry) && search.fits_description(entry));
        let figures = self.figures(router, &entries, viewer.partner).await;
        let mut found: Vec<Found> = entries.into_iter().zip(figures).collect();
        found.retain(|(entry, figures)| {
            search.fits_words(entry, figures.as_ref()) && search.fits_days(entry, figures.as_ref())
        });
        let unread = found
            .iter()
            .filter(|(_, figures)| figures.is_none())
            .count();
        found.retain(|(_, figures)| search.fits_figures(figures.as_ref()));
        found.sort_by_cached_key(|(entry, figures)| search.rank(entry, figures.as_ref()));
        let mut performances = BTreeMap::new();
        if request.one_per_series {
            performances = keep_one_per_series(&mut found);
        }

        let mut response = SearchEventsResponse {
            total: found.len() as u32,
            events_unread: unread as u32,
            ..SearchEventsResponse::default()
        };
        if request.with_facets {
            facets::add(&mut response, &found);
        }
        let mut bytes = 0;
        let page = found.into_iter().skip(search.skip).take(search.page_size);
        let events = page.map(|(entry, figures)| {
            let count = performances.get(&entry.sale).copied();
            Event {
                performances: count.unwrap_or(request.one_per_series.into()),
                ..whole(entry, figures)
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

    async fn figures(
        &self,
        router: &dyn Router,
        entries: &[EventEntry],
        reader: Option<Reader>,
    ) -> Vec<Option<SaleSummary>> {
        let channel = reader.map(|reader| reader.channel);
        let mut known = self.known.lock().await;
        known.retain(|_, (at, _)| at.elapsed() < FRESH);
        let sales = entries.iter().map(|entry| entry.sale);
        let missing: Vec<SaleId> = sales
            .filter(|sale| !known.contains_key(&(*sale, channel)))
            .collect();
        let until = Instant::now() + READ_LIMIT;
        let reads = stream::iter(missing).map(|sale| async move {
            let figures = timeout_at(until, read(router, sale, reader, until)).await;
            ((sale, channel), (Instant::now(), figures.ok().flatten()))
        });
        known.extend(
            reads
                .buffer_unordered(READS_AT_ONCE)
                .collect::<Vec<_>>()
                .await,
        );
        entries
            .iter()
            .map(|entry| known.get(&(entry.sale, channel))?.1.clone())
            .collect()
    }
}

/// Keeps each series' first performance that is not sold out, and returns how many each of those stands for.
fn keep_one_per_series(found: &mut Vec<Found>) -> BTreeMap<SaleId, u32> {
    let mut series: BTreeMap<u64, (SaleId, bool, u32)> = BTreeMap::new();
    for (entry, figures) in found.iter() {
        let Some(id) = entry.series_id else { continue };
        let sold_out = figures.as_ref().is_some_and(|figures| figures.sold_out);
        let (kept, kept_is_sold_out, count) = series.entry(id).or_insert((entry.sale, sold_out, 0));
        if *kept_is_sold_out && !sold_out {
            (*kept, *kept_is_sold_out) = (entry.sale, false);
        }
        *count += 1;
    }
    let kept: BTreeMap<_, _> = series
        .into_values()
        .map(|(sale, _, count)| (sale, count))
        .collect();
    found.retain(|(entry, _)| entry.series_id.is_none() || kept.contains_key(&entry.sale));
    kept
}

/// A partner that is limited to one organiser learns only from that organiser's orders.
async fn also_bought(router: &dyn Router, event: SaleId, viewer: Viewer) -> Option<Vec<SaleId>> {
    let (bound, organiser) = (viewer.partner?.bound, router.event(event)?.organiser);
    if !bound.knows(&organiser) {
        return None;
    }
    let scope = if bound == Bound::default() {
        (String::new(), None)
    } else {
        let all = router.events_after(SaleId(0), usize::MAX).into_iter();
        let own = all.filter(|entry| bound.knows(&entry.organiser));
        (organiser, Some(own.map(|entry| entry.sale).collect()))
    };
    router.also_bought()?.with(event, scope).await
}

/// Reads this node's replica, or asks the leader where there is none.
async fn read(
    router: &dyn Router,
    sale: SaleId,
    reader: Option<Reader>,
    until: Instant,
) -> Option<SaleSummary> {
    match (router.replica(sale), router.keeper(sale)) {
        (Some(replica), _) if router.has_caught_up(&replica) => {
            let channel = reader.map(|reader| reader.channel);
            let read = replica.read_or_note(
                move |sale, now_ms| SaleSummary::for_channel(sale, channel, now_ms),
                |noted: &ArchiveNote| Some(noted.figures.clone()),
            );
            read.await.ok()
        }
        (_, Owner::There(channel)) => {
            let mut event = event_at_peer(channel, sale, reader, until).await?;
            // During an upgrade, the leader may not know all-in prices yet.
            if let Some(prices) = &mut event.prices
                && prices.all_in_most == 0
                && !Feature::AllInPrices.is_active_at(router.log_level())
            {
                (prices.all_in_least, prices.all_in_most) = (prices.least, prices.most);
            }
            Some(event.into())
        }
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
        previous_starts_at_ms: entry
            .details
            .last_move
            .map_or(0, |last| last.previous_starts_at_ms),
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
        names: (text.names.into_iter())
            .map(|ListedName { name, text }| DisplayName { name, text })
            .collect(),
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
    }
}
