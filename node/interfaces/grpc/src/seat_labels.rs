//! Replaces the seat labels of a request with indices, and labels the seats of its response. A *label* is a seat's
//! name as buyers see it, whereas a sale knows only the indices of sections and seats.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use onsale_actors::codec::command::place_hold::SEATS_MAX;
use onsale_core::ids::SaleId;
use onsale_core::outcome::SeatRuns;
use onsale_engine::routing::peer::{ReaderIdentity, peer_request};
use onsale_plan::labels::{Labels, Place};
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::hold_line::Line;
use prost::Message as _;
use tokio::sync::{Mutex, Semaphore};
use tokio::time::Instant;
use tonic::{Request, Status};
use tonic_types::StatusExt as _;
use xxhash_rust::xxh3::xxh3_128;

use crate::reads::{self, Consistency, Location};
use crate::{Port, deadline, peer, status};

/// The cache has at most this many seats, of about 100 bytes each, and this many events.
const CACHED_SEATS_MAX: usize = 400_000;
const CACHED_EVENTS_MAX: usize = 256;
/// Limits the plans that are downloaded at once, because many calls miss the cache when a sale opens.
const DOWNLOADS_MAX: usize = 8;

/// A request that can name seats by label.
pub(crate) trait Labelled: Send + Sync {
    /// Returns the event, if the request or its response needs labels.
    fn labelled_event(&self) -> Option<SaleId>;
    fn resolve(&mut self, labels: &Labels) -> Result<(), Status>;
}

/// Prepares a unary call, and returns its event's labels if it needs any.
pub(crate) async fn accept<M: Labelled>(port: &Port, request: &mut Request<M>) -> Result<Option<Arc<Labels>>, Status> {
    let Some(event_id) = request.get_ref().labelled_event() else {
        return Ok(None);
    };
    let reader = ReaderIdentity::of(&port.partners()?.caller(request)?);
    let deadline = deadline::for_call(request.metadata(), port.timeout())?;
    // Boxed, so that other calls do not carry this future.
    let labels = Box::pin(read(port, reader, event_id, deadline)).await?;
    request.get_mut().resolve(&labels)?;
    Ok(Some(labels))
}

/// Returns one label for each seat, or none without `labels`.
pub(crate) fn of(labels: Option<&Labels>, seats: &SeatRuns) -> Vec<String> {
    let Some(labels) = labels else {
        return Vec::new();
    };
    let runs = seats.as_slice().iter();
    runs.flat_map(|run| (run.first..).take(run.count.into()).map(move |seat| labels.label(run.section.into(), seat)))
        .collect()
}

/// Adds the label of the seat or section that a refusal is about.
pub(crate) fn explain(labels: Option<&Labels>, error: Status) -> Status {
    let Some(labels) = labels else {
        return error;
    };
    let mut details = error.get_error_details();
    let Some(mut info) = details.error_info().cloned() else {
        return error;
    };
    let Some(message) = add_label(labels, error.message(), &mut info.metadata) else {
        return error;
    };
    details.set_error_info(info.reason, info.domain, info.metadata);
    Status::with_error_details(error.code(), message, details)
}

/// Adds `label` to the metadata of a refusal that names a place, and returns its new message.
pub(crate) fn add_label(labels: &Labels, message: &str, metadata: &mut HashMap<String, String>) -> Option<String> {
    let index = |name: &str| metadata.get(name)?.parse::<u32>().ok();
    let (section, seat) = (index("section")?, index("seat").unwrap_or(u32::MAX));
    let label = labels.label(section, seat);
    if label.is_empty() {
        return None;
    }
    let message = match message.split_once(&format!("seat {seat} of section {section}")) {
        Some((before, after)) => format!("{before}seat {label}{after}"),
        None => format!("{label}: {message}"),
    };
    metadata.insert("label".into(), label);
    Some(message)
}

/// Reads the labels of the leader's plan. On a replica that lags behind a revision, a label could mean another seat.
pub(crate) async fn read(
    port: &Port,
    reader: ReaderIdentity,
    event_id: SaleId,
    deadline: Instant,
) -> Result<Arc<Labels>, Status> {
    let cache = &port.partners()?.labels;
    let channel = match reads::find_replica(port, reader, event_id, Consistency::Leader, deadline).await? {
        Location::Remote(channel) => channel,
        Location::Local(replica) => {
            let layout = reads::layout(&replica, deadline).await?;
            let etag = format!("{:032x}", xxh3_128(&layout));
            return cache.get_or_insert(event_id, etag, || onsale_plan::unpack(&layout).ok()).await;
        }
    };
    reads::await_peer(deadline, async {
        // Only a full download needs a permit. Another call may fill the cache while this one waits for it.
        let (mut known, mut _permit) = (cache.get(event_id).await, None);
        if known.is_none() {
            let permit = cache.downloads.acquire().await;
            known = cache.get(event_id).await;
            _permit = known.is_none().then_some(permit);
        }
        let if_none_match = known.as_ref().map(|it| it.etag.clone()).unwrap_or_default();
        let message = pb::GetSeatMapRequest { event_id: event_id.0, if_none_match, ..Default::default() };
        let response = peer::call(channel, peer_request(message, reader, Some(deadline))).await?;
        match known {
            Some(known) if known.etag == response.etag => Ok(known.labels),
            _ => cache.get_or_insert(event_id, response.etag, || response.seat_map).await,
        }
    })
    .await
}

pub(crate) struct LabelCache {
    /// Oldest first. Events with the same plan share their labels.
    events: Mutex<VecDeque<Cached>>,
    downloads: Semaphore,
}

#[derive(Clone)]
struct Cached {
    event_id: SaleId,
    etag: String,
    labels: Arc<Labels>,
}

impl Default for LabelCache {
    fn default() -> LabelCache {
        LabelCache { events: Mutex::default(), downloads: Semaphore::new(DOWNLOADS_MAX) }
    }
}

impl LabelCache {
    async fn get(&self, event_id: SaleId) -> Option<Cached> {
        let events = self.events.lock().await;
        events.iter().rfind(|it| it.event_id == event_id).cloned()
    }

    /// Builds the index under the lock, so that concurrent calls build it once.
    async fn get_or_insert(
        &self,
        event_id: SaleId,
        etag: String,
        seat_map: impl FnOnce() -> Option<Bytes>,
    ) -> Result<Arc<Labels>, Status> {
        let mut events = self.events.lock().await;
        let same_plan = events.iter().filter(|it| it.etag == etag);
        let labels = match same_plan.max_by_key(|it| it.event_id == event_id) {
            Some(known) if known.event_id == event_id => return Ok(Arc::clone(&known.labels)),
            Some(known) => Arc::clone(&known.labels),
            None => {
                let map = seat_map().and_then(|bytes| pb::SeatMap::decode(bytes).ok());
                let map = map.ok_or_else(|| status::internal("cannot read the event's seat map"))?;
                Arc::new(Labels::new(&map))
            }
        };
        events.retain(|it| it.event_id != event_id);
        let mut seats = labels.size() + events.iter().map(|it| it.labels.size()).sum::<usize>();
        while (seats > CACHED_SEATS_MAX || events.len() >= CACHED_EVENTS_MAX)
            && let Some(oldest) = events.pop_front()
        {
            seats -= oldest.labels.size();
        }
        events.push_back(Cached { event_id, etag, labels: Arc::clone(&labels) });
        Ok(labels)
    }
}

/// Implements `Labelled` for requests with `lines`. The optional flag asks for labels in the response.
macro_rules! labelled_lines {
    ($( $message:ident $( $flag:ident )? ),+) => {$(
        impl Labelled for pb::$message {
            fn labelled_event(&self) -> Option<SaleId> {
                ($( self.$flag || )? self.lines.iter().any(|it| !line_labels(it).is_empty())).then_some(SaleId(self.event_id))
            }

            fn resolve(&mut self, labels: &Labels) -> Result<(), Status> {
                resolve_lines(&mut self.lines, labels)
            }
        }
    )+};
}

labelled_lines!(PlaceHoldRequest name_seats, ChangeHoldRequest name_seats, HoldAddOnsRequest);

impl Labelled for pb::HoldSeasonRequest {
    fn labelled_event(&self) -> Option<SaleId> {
        self.hold.as_ref()?.labelled_event()
    }

    fn resolve(&mut self, labels: &Labels) -> Result<(), Status> {
        self.hold.as_mut().map_or(Ok(()), |hold| hold.resolve(labels))
    }
}

impl Labelled for pb::ReleaseSeatsRequest {
    fn labelled_event(&self) -> Option<SaleId> {
        (!self.labels.is_empty()).then_some(SaleId(self.event_id))
    }

    fn resolve(&mut self, labels: &Labels) -> Result<(), Status> {
        check_count("labels", self.labels.len())?;
        for (section, seat) in find_all("labels", &self.labels, labels)? {
            match self.seats.iter_mut().find(|it| seat.is_none() && it.section == section) {
                Some(standing) => standing.count = standing.count.saturating_add(1),
                None => self.seats.push(pb::SeatRun { section, first: seat.unwrap_or(0), count: 1 }),
            }
        }
        Ok(())
    }
}

/// Ignores a line that also has indices, which is refused later.
fn line_labels(line: &pb::HoldLine) -> &[String] {
    match &line.line {
        Some(Line::Seats(chosen)) if chosen.seats.is_empty() => &chosen.labels,
        _ => &[],
    }
}

fn resolve_lines(lines: &mut [pb::HoldLine], labels: &Labels) -> Result<(), Status> {
    check_count("lines", lines.iter().map(|it| line_labels(it).len()).sum())?;
    for (index, line) in lines.iter_mut().enumerate() {
        let field = format!("lines[{index}].seats.labels");
        let places = find_all(&field, line_labels(line), labels)?;
        let Some(&(section, _)) = places.first() else {
            continue;
        };
        let seats = places.iter().map(|&(section, seat)| seat.map(|seat| pb::SeatRef { section, seat }));
        line.line = Some(match seats.collect::<Option<Vec<_>>>() {
            Some(seats) => Line::Seats(pb::ChosenSeats { seats, labels: Vec::new() }),
            None if places.iter().all(|it| it.0 == section) => {
                Line::GeneralAdmission(pb::GeneralAdmission { section, quantity: places.len() as u32 })
            }
            None => {
                let reason = "mixes a standing section with other places. Give it its own line";
                return Err(status::bad_field(field, reason));
            }
        });
    }
    Ok(())
}

fn check_count(field: &str, count: usize) -> Result<(), Status> {
    if count > SEATS_MAX {
        return Err(status::bad_field(field, format!("must have at most {SEATS_MAX} labels")));
    }
    Ok(())
}

fn find_all(field: &str, typed: &[String], labels: &Labels) -> Result<Vec<Place>, Status> {
    typed.iter().map(|it| labels.find(it).map_err(|reason| status::bad_field(field, reason))).collect()
}
