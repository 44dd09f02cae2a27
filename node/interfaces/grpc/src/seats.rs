//! `SeatsService`: a snapshot of all seats, then every change without a gap.
//!
//! A watcher pulls: its stream reads the sale's ring of changes only when the connection takes
//! more, so a slow one costs no memory, falls behind the ring and gets `COMPACTED`.

use std::sync::Arc;
use std::time::Duration;

use actors::sale::{
    ChangeFeed, SeatsView, SectionSeats as SectionView, WatchFailure, WatchedChange,
};
use domain::change::SeatState;
use domain::ids::{Revision, SaleId};
use futures::stream::BoxStream;
use futures::{FutureExt as _, StreamExt as _, TryStreamExt as _};
use onsale_engine::routing::peer::passed_on;
use proto::channel::v1::seats_service_client::SeatsServiceClient;
use proto::channel::v1::seats_service_server::SeatsService;
use proto::channel::v1::{
    FailureReason, GetInventoryRequest, GetInventoryResponse, GetSeatsRequest, GetSeatsResponse,
    SeatsChange, SectionSeats, WatchSeatsRequest, WatchSeatsResponse,
};
use tokio::time::Instant;
use tonic::{Request, Response, Status};

use crate::ending::{ending, timed_out};
use crate::meter::Counted;
use crate::metrics::Method;
use crate::reads::{self, Consistency, Location};
use crate::{Entrance, Lane, deadline, staleness, status};

/// Changes put into one message.
const CHANGES_PER_MESSAGE: usize = 2000;
/// How long a revision from ahead of this replica (a snapshot of the leader's) is waited for.
const CATCH_UP_MAX: Duration = Duration::from_secs(2);
const CATCH_UP_PAUSE: Duration = Duration::from_millis(20);
/// Largest answer taken from another node: bit planes of ten million seats are below 4 MiB.
const PASSED_BYTES_MAX: usize = 64 << 20;

#[derive(Clone)]
pub struct Seats(pub(crate) Entrance);

#[tonic::async_trait]
impl SeatsService for Seats {
    type WatchSeatsStream = BoxStream<'static, Result<WatchSeatsResponse, Status>>;

    async fn get_inventory(
        &self,
        request: Request<GetInventoryRequest>,
    ) -> Result<Response<GetInventoryResponse>, Status> {
        crate::inventory::get(&self.0, request).await
    }

    async fn get_seats(
        &self,
        request: Request<GetSeatsRequest>,
    ) -> Result<Response<GetSeatsResponse>, Status> {
        let (reader, until) = reads::read(&self.0, Lane::Reporting, &request)?;
        let message = request.into_inner();
        let copy = if message.linearizable {
            Consistency::Leaders
        } else {
            Consistency::Any
        };
        let sale = SaleId(message.event_id);
        match reads::find(&self.0, reader, sale, copy, until).await? {
            Location::Here(replica) => {
                let seats = replica.seats(message.linearizable);
                let view = reads::in_time(until, seats).await?;
                Ok(Response::new(snapshot(sale, view)))
            }
            Location::There(channel) => {
                let mut client =
                    SeatsServiceClient::new(channel).max_decoding_message_size(PASSED_BYTES_MAX);
                let request = passed_on(message, reader, Some(until));
                reads::told_in_time(until, client.get_seats(request)).await
            }
        }
    }

    async fn watch_seats(
        &self,
        request: Request<WatchSeatsRequest>,
    ) -> Result<Response<Self::WatchSeatsStream>, Status> {
        let reader = self.0.reader(Lane::Reporting, &request)?;
        let ends_after = deadline::timeout(request.metadata())?;
        let ending = match &self.0 {
            Entrance::Partners(partners) => {
                let caller = partners.caller(&request)?;
                ending(
                    partners,
                    Method::WATCH_SEATS,
                    caller,
                    Some(request.get_ref().event_id),
                    ends_after,
                )
                .boxed()
            }
            Entrance::Peers(_) => timed_out(ends_after).boxed(),
        };
        let until = deadline::of_call(request.metadata(), self.0.timeout())?;
        let message = request.into_inner();
        let sale = SaleId(message.event_id);
        let changes = match reads::find(&self.0, reader, sale, Consistency::Any, until).await? {
            Location::Here(replica) => {
                let stale = staleness::watch(&self.0, &replica)?;
                let from = Revision(message.from_revision);
                let caught_up_by = until.min(Instant::now() + CATCH_UP_MAX);
                let feed = loop {
                    match replica.watch(from).await {
                        Ok(feed) => break feed,
                        Err(WatchFailure::FromTheFuture) if Instant::now() < caught_up_by => {
                            tokio::time::sleep(CATCH_UP_PAUSE).await;
                        }
                        Err(failure) => return Err(watch_failed(failure)),
                    }
                };
                until_ended(follow(feed), stale)
            }
            Location::There(channel) => {
                let request = passed_on(message, reader, None);
                let mut client = SeatsServiceClient::new(channel);
                let followed = reads::told_in_time(until, client.watch_seats(request)).await?;
                followed.into_inner().map_err(reads::of_peer).boxed()
            }
        };
        let watched = until_ended(changes, ending);
        let Entrance::Partners(partners) = &self.0 else {
            return Ok(Response::new(watched));
        };
        let mut counted = Counted::begin(&partners.metrics, Method::WATCH_SEATS);
        let watched = watched.inspect_err(move |status| counted.ended(status.code()));
        Ok(Response::new(watched.boxed()))
    }
}

/// What is told until the stream ends by itself.
pub(crate) fn until_ended<T: Send + 'static>(
    changes: BoxStream<'static, Result<T, Status>>,
    ending: impl Future<Output = Status> + Send + 'static,
) -> BoxStream<'static, Result<T, Status>> {
    let end = futures::stream::once(ending).map(Err);
    // Whatever comes first ends the stream: an error, or the end of it all.
    let mut is_over = false;
    futures::stream::select(changes.chain(over()), end)
        .take_while(move |next| {
            let goes_on = !is_over;
            is_over = next.is_err();
            std::future::ready(goes_on)
        })
        .boxed()
}

/// The sale left this node: its watcher starts anew elsewhere.
fn over<T>() -> impl futures::Stream<Item = Result<T, Status>> {
    futures::stream::once(async { Err(status::failed(FailureReason::NoLeader, 0)) })
}

fn follow(feed: ChangeFeed) -> BoxStream<'static, Result<WatchSeatsResponse, Status>> {
    struct Following {
        feed: ChangeFeed,
        changes: Arc<[WatchedChange]>,
        told: usize,
    }
    let following = Following {
        feed,
        changes: Arc::default(),
        told: 0,
    };
    futures::stream::try_unfold(following, |mut following| async move {
        if following.told == following.changes.len() {
            following.changes = following.feed.next().await.map_err(watch_failed)?;
            following.told = 0;
        }
        let left = &following.changes[following.told..];
        let next = &left[..left.len().min(CHANGES_PER_MESSAGE)];
        let message = message(next);
        following.told += next.len();
        Ok(Some((message, following)))
    })
    .boxed()
}

fn message(changes: &[WatchedChange]) -> WatchSeatsResponse {
    WatchSeatsResponse {
        revision: changes.last().map_or(0, |change| change.revision.0),
        changes: changes.iter().filter_map(seats_change).collect(),
    }
}

/// `None` for a change that moves no seat; its revision counts all the same.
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

fn state(state: SeatState) -> proto::channel::v1::SeatState {
    match state {
        SeatState::Free => proto::channel::v1::SeatState::Free,
        SeatState::Held => proto::channel::v1::SeatState::Held,
        SeatState::Sold => proto::channel::v1::SeatState::Sold,
        SeatState::Blocked => proto::channel::v1::SeatState::Blocked,
    }
}

fn watch_failed(failure: WatchFailure) -> Status {
    match failure {
        WatchFailure::Compacted => status::compacted(),
        WatchFailure::FromTheFuture => status::revision_ahead(),
        WatchFailure::Stopped => status::failed(FailureReason::NoLeader, 0),
    }
}

fn snapshot(sale: SaleId, view: SeatsView) -> GetSeatsResponse {
    let SeatsView {
        revision,
        applied_index,
        sections,
    } = view;
    let sections = (0..).zip(sections).map(|(section, seats)| {
        let SectionView {
            seat_count,
            held,
            sold,
            blocked,
            capacity,
            held_count,
            sold_count,
            blocked_count,
        } = seats;
        SectionSeats {
            section,
            seat_count,
            held,
            sold,
            blocked,
            capacity,
            held_count,
            sold_count,
            blocked_count,
        }
    });
    GetSeatsResponse {
        event_id: sale.0,
        revision: revision.0,
        applied_index,
        sections: sections.collect(),
    }
}
