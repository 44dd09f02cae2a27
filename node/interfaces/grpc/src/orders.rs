//! `WatchOrders`: streams a partner's new and changed orders, starting at any position.

use std::time::Duration;

use futures::stream::BoxStream;
use futures::{StreamExt as _, TryStreamExt as _};
use onsale_actors::SaleHandle;
use onsale_cluster::Cluster;
use onsale_core::ids::SaleId;
pub(crate) use onsale_engine::order_message::{extras, order_message, with_premium};
use onsale_engine::routing::peer::{ReaderIdentity, peer_request};
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::{WatchOrdersRequest, WatchOrdersResponse};
use tokio::time::{Instant, sleep};
use tonic::{Request, Status};

use crate::feed_position::Position;
use crate::metrics::Method;
use crate::reads::{self, Consistency, Location};
use crate::seats::{metered, until_ended};
use crate::stream_end::stream_end;
use crate::{CallCategory, Port, deadline, staleness};

/// The maximum number of orders that are scanned for one message.
const SCAN_LIMIT: usize = 500;
/// The pause after a poll that found nothing. It doubles for as long as nothing changes.
const PAUSE_MIN: Duration = Duration::from_millis(1);
const PAUSE_MAX: Duration = Duration::from_millis(250);
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(5);

pub type Orders = BoxStream<'static, Result<WatchOrdersResponse, Status>>;

pub async fn watch(port: &Port, request: Request<WatchOrdersRequest>) -> Result<Orders, Status> {
    let reader = port.admit_reader(CallCategory::Reporting, &request)?;
    let sale = SaleId(request.get_ref().event_id);
    let end = stream_end(port, Method::WATCH_ORDERS, &request, sale)?;
    let deadline = deadline::for_call(request.metadata(), port.timeout())?;
    let message = request.into_inner();
    let position = Position::parse(sale, &message.position, port.router().cluster())?;
    let mut location = reads::find_replica(port, reader, sale, Consistency::Any, deadline).await?;
    // An unknown position restarts the feed from the first order. This replica may merely lag, so ask the leader then.
    if let Location::Local(replica) = &location
        && !message.position.is_empty()
        && !reads::await_local(deadline, replica.read(move |sale| position.is_known_to(sale))).await?
    {
        location = reads::find_replica(port, reader, sale, Consistency::Leader, deadline).await?;
    }
    let orders = match location {
        Location::Local(replica) => {
            let stale = staleness::watch(port, &replica)?;
            let heartbeat = message
                .heartbeats
                .then(|| Heartbeat { cluster: port.router().cluster().cloned(), due: Instant::now() });
            until_ended(poll_orders(replica, reader, position, heartbeat), stale)
        }
        Location::Remote(channel) => {
            let request = peer_request(message, reader, None);
            let mut client = SalesServiceClient::new(channel);
            let response = reads::await_peer(deadline, client.watch_orders(request)).await?;
            response.into_inner().map_err(reads::peer_error).boxed()
        }
    };
    Ok(metered(port, Method::WATCH_ORDERS, until_ended(orders, end)))
}

/// Schedules a stream's next `caught_up` message, which tells the partner that it has received every order so far.
struct Heartbeat {
    cluster: Option<Cluster>,
    due: Instant,
}

impl Heartbeat {
    /// Returns whether the replica has been up to date since the message became due.
    fn is_confirmed(&self, replica: &SaleHandle) -> bool {
        match &self.cluster {
            Some(cluster) => cluster.current_at(replica.group()) >= Some(self.due),
            None => Instant::now() >= self.due,
        }
    }
}

/// Polls the replica, and streams the partner's orders after `position`.
fn poll_orders(
    replica: SaleHandle,
    reader: ReaderIdentity,
    position: Position,
    heartbeat: Option<Heartbeat>,
) -> Orders {
    let state = (replica, position, heartbeat);
    futures::stream::try_unfold(state, move |state| async move {
        let (replica, mut position, mut heartbeat) = state;
        let mut pause = PAUSE_MIN;
        loop {
            let is_confirmed = heartbeat.as_ref().is_some_and(|it| it.is_confirmed(&replica));
            let read = replica.read(move |sale| {
                let (ids, next) = position.advance(sale, SCAN_LIMIT);
                let orders = ids.iter().filter_map(|id| {
                    let order = sale.order(*id).filter(|order| order.partner == reader.partner)?;
                    Some((order, extras(sale, *id)))
                });
                // The stream has caught up if the replica is current and a further read would not move the position.
                let caught_up = is_confirmed && next.advance(sale, 1).1 == next;
                (orders.collect::<Vec<_>>(), next, caught_up)
            });
            let (orders, next, caught_up) = read.await.map_err(reads::read_error)?;
            let has_moved = next != position;
            position = next;
            if caught_up && let Some(heartbeat) = &mut heartbeat {
                heartbeat.due = Instant::now() + HEARTBEAT_INTERVAL;
            }
            if caught_up || !orders.is_empty() {
                let orders = orders.into_iter();
                let response = WatchOrdersResponse {
                    orders: orders.map(|(order, extras)| order_message(order, Vec::new(), extras)).collect(),
                    position: position.encode(replica.id()),
                    caught_up,
                };
                return Ok(Some((response, (replica, position, heartbeat))));
            }
            if !has_moved {
                sleep(pause).await;
                pause = PAUSE_MAX.min(2 * pause);
            }
        }
    })
    .boxed()
}
