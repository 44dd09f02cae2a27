//! `SeatsService`: a snapshot of all seats, then every change without a gap.
//!
//! Streams are pull-based: they read the sale's ring buffer of changes only when the connection accepts more. A slow
//! client therefore costs no memory. It falls behind the buffer and gets `COMPACTED`.

use std::sync::Arc;
use std::time::Duration;

use futures::stream::BoxStream;
use futures::{StreamExt as _, TryStreamExt as _};
use onsale_actors::sale::{ChangeFeed, SeatsView, SectionSeats as SectionView, WatchFailure, WatchedChange};
use onsale_core::change::SeatState;
use onsale_core::ids::{Revision, SaleId};
use onsale_engine::routing::peer::peer_request;
use onsale_proto::channel::v1::seats_service_client::SeatsServiceClient;
use onsale_proto::channel::v1::{
    self as pb, GetInventoryRequest, GetInventoryResponse, GetSeatsRequest, GetSeatsResponse, SeatsChange,
    SectionSeats, WatchSeatsRequest, WatchSeatsResponse,
};
use tokio::time::Instant;
use tonic::{Request, Status};

use crate::meter::CallMeter;
use crate::metrics::Method;
use crate::reads::{self, Consistency, Location};
use crate::stream_end::stream_end;
use crate::{CallCategory, Port, deadline, peer, staleness, status};

const CHANGES_PER_MESSAGE: usize = 2000;
/// How long to wait for this replica to reach a later revision, such as one from the leader's snapshot.
const CATCH_UP_MAX: Duration = Duration::from_secs(2);
const CATCH_UP_PAUSE: Duration = Duration::from_millis(20);

#[derive(Clone)]
pub struct Seats {
    port: Port,
    names: onsale_engine::seat_names::SeatNames,
}

impl Seats {
    pub(crate) fn new(port: Port) -> Seats {
        Seats { port, names: Default::default() }
    }

    pub async fn get_inventory(&self, request: Request<GetInventoryRequest>) -> Result<GetInventoryResponse, Status> {
        crate::inventory::get(&self.port, &self.names, request).await
    }

    pub async fn get_seats(&self, request: Request<GetSeatsRequest>) -> Result<GetSeatsResponse, Status> {
        let (reader, deadline) = reads::admit(&self.port, CallCategory::Reporting, &request)?;
        let message = request.into_inner();
        let consistency = if message.linearizable { Consistency::Leader } else { Consistency::Any };
        let sale = SaleId(message.event_id);
        match reads::find_offer(&self.port, reader, sale, consistency, deadline).await? {
            Location::Local(replica) => {
                let seats = replica.seats(message.linearizable);
                let view = reads::await_local(deadline, seats).await?;
                Ok(snapshot(sale, view))
            }
            Location::Remote(channel) => peer::forward(channel, message, reader, deadline).await,
        }
    }

    pub async fn watch_seats(
        &self,
        request: Request<WatchSeatsRequest>,
    ) -> Result<BoxStream<'static, Result<WatchSeatsResponse, Status>>, Status> {
        let reader = self.port.admit_reader(CallCategory::Reporting, &request)?;
        let sale = SaleId(request.get_ref().event_id);
        let end = stream_end(&self.port, Method::WATCH_SEATS, &request, sale)?;
        let deadline = deadline::for_call(request.metadata(), self.port.timeout())?;
        let message = request.into_inner();
        let changes = match reads::find_offer(&self.port, reader, sale, Consistency::Any, deadline).await? {
            Location::Local(replica) => {
                let stale = staleness::watch(&self.port, &replica)?;
                let from = Revision(message.from_revision);
                let caught_up_by = deadline.min(Instant::now() + CATCH_UP_MAX);
                let feed = loop {
                    match replica.watch(from).await {
                        Ok(feed) => break feed,
                        Err(WatchFailure::FromTheFuture) if Instant::now() < caught_up_by => {
                            tokio::time::sleep(CATCH_UP_PAUSE).await;
                        }
                        Err(failure) => return Err(watch_error(failure)),
                    }
                };
                until_ended(stream_changes(feed), stale)
            }
            Location::Remote(channel) => {
                let request = peer_request(message, reader, None);
                let mut client = SeatsServiceClient::new(channel);
                let response = reads::await_peer(deadline, client.watch_seats(request)).await?;
                response.into_inner().map_err(reads::peer_error).boxed()
            }
        };
        Ok(metered(&self.port, Method::WATCH_SEATS, until_ended(changes, end)))
    }
}

/// Counts a stream in the metrics when it ends. A forwarded one is counted by the node that has forwarded it.
pub(crate) fn metered<T: Send + 'static>(
    port: &Port,
    method: Method,
    stream: BoxStream<'static, Result<T, Status>>,
) -> BoxStream<'static, Result<T, Status>> {
    let Port::Partners(partners) = port else { return stream };
    let mut meter = CallMeter::begin(&partners.metrics, method);
    stream.inspect_err(move |status| meter.set_code(status.code())).boxed()
}

/// Forwards `changes` until it fails or ends, or until `end` resolves. The last item is always an error.
pub(crate) fn until_ended<T: Send + 'static>(
    changes: BoxStream<'static, Result<T, Status>>,
    end: impl Future<Output = Status> + Send + 'static,
) -> BoxStream<'static, Result<T, Status>> {
    let end = futures::stream::once(end).map(Err);
    let mut is_over = false;
    futures::stream::select(changes.chain(sale_moved()), end)
        .take_while(move |next| {
            let is_open = !is_over;
            is_over = next.is_err();
            std::future::ready(is_open)
        })
        .boxed()
}

/// Reports that the sale has left this node, so that the client reconnects elsewhere.
fn sale_moved<T>() -> impl futures::Stream<Item = Result<T, Status>> {
    futures::stream::once(async { Err(status::no_leader()) })
}

fn stream_changes(feed: ChangeFeed) -> BoxStream<'static, Result<WatchSeatsResponse, Status>> {
    struct Cursor {
        feed: ChangeFeed,
        changes: Arc<[WatchedChange]>,
        sent: usize,
    }
    let cursor = Cursor { feed, changes: Arc::default(), sent: 0 };
    futures::stream::try_unfold(cursor, |mut cursor| async move {
        if cursor.sent == cursor.changes.len() {
            cursor.changes = cursor.feed.next().await.map_err(watch_error)?;
            cursor.sent = 0;
        }
        let unsent = &cursor.changes[cursor.sent..];
        let next = &unsent[..unsent.len().min(CHANGES_PER_MESSAGE)];
        let message = message(next);
        cursor.sent += next.len();
        Ok(Some((message, cursor)))
    })
    .boxed()
}

fn message(changes: &[WatchedChange]) -> WatchSeatsResponse {
    WatchSeatsResponse {
        revision: changes.last().map_or(0, |change| change.revision.0),
        changes: changes.iter().filter_map(seats_change).collect(),
    }
}

/// Returns `None` for a change that affects no seat. Its revision still counts.
fn seats_change(change: &WatchedChange) -> Option<SeatsChange> {
    let (run, from, to) = change.seats?;
    Some(SeatsChange {
        revision: change.revision.0,
        at_ms: change.at_ms,
        section: run.section.into(),
        first: run.first,
        count: run.count.into(),
        from: state(from).into(),
        to: state(to).into(),
    })
}

fn state(state: SeatState) -> pb::SeatState {
    match state {
        SeatState::Free => pb::SeatState::Free,
        SeatState::Held => pb::SeatState::Held,
        SeatState::Sold => pb::SeatState::Sold,
        SeatState::Blocked => pb::SeatState::Blocked,
    }
}

fn watch_error(failure: WatchFailure) -> Status {
    match failure {
        WatchFailure::Compacted => status::compacted(),
        WatchFailure::FromTheFuture => status::revision_ahead(),
        WatchFailure::Stopped => status::no_leader(),
    }
}

fn snapshot(sale: SaleId, view: SeatsView) -> GetSeatsResponse {
    let SeatsView { revision, applied_index, sections } = view;
    let sections = (0..).zip(sections).map(|(section, seats)| {
        let SectionView { seat_count, held, sold, blocked, capacity, held_count, sold_count, blocked_count } = seats;
        SectionSeats { section, seat_count, held, sold, blocked, capacity, held_count, sold_count, blocked_count }
    });
    GetSeatsResponse { event_id: sale.0, revision: revision.0, applied_index, sections: sections.collect() }
}
