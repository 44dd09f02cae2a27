//! `WatchOrders`: a partner's orders as they are placed and change, from any position on.

use std::time::Duration;

use actors::SaleHandle;
use cluster::Cluster;
use domain::Feature;
use domain::ids::OrderId;
use domain::ids::SaleId;
use domain::order::Order;
use domain::sale::{OrderEnding, OrderHistory, Priced, Sale};
use futures::stream::BoxStream;
use futures::{StreamExt as _, TryStreamExt as _};
use onsale_api::prices::price_message;
use onsale_engine::routing::peer::Reader;
use onsale_engine::routing::peer::passed_on;
use proto::channel::v1::sales_service_client::SalesServiceClient;
use proto::channel::v1::{
    GetOrderResponse, NamedSeats, OrderState, Price, PricePart, WatchOrdersRequest,
    WatchOrdersResponse,
};
use tokio::time::{Instant, sleep};
use tonic::{Request, Status};

use crate::ending::{ending, timed_out};
use crate::feed_position::Position;
use crate::meter::Counted;
use crate::metrics::Method;
use crate::reads::{self, Consistency, Location};
use crate::seats::until_ended;
use crate::{Entrance, Lane, deadline, output, staleness};

/// What is looked through for one message.
const LOOKED_AT: usize = 500;
/// Between two looks that found nothing: twice as long each time, as long as nothing happens.
const PAUSE_LEAST: Duration = Duration::from_millis(1);
const PAUSE_MOST: Duration = Duration::from_millis(250);
const HEARTBEAT_EVERY: Duration = Duration::from_secs(5);

pub type Orders = BoxStream<'static, Result<WatchOrdersResponse, Status>>;

pub async fn watch(
    entrance: &Entrance,
    request: Request<WatchOrdersRequest>,
) -> Result<Orders, Status> {
    let reader = entrance.reader(Lane::Reporting, &request)?;
    let ends_after = deadline::timeout(request.metadata())?;
    let ending = match entrance {
        Entrance::Partners(partners) => {
            let caller = partners.caller(&request)?;
            futures::FutureExt::boxed(ending(
                partners,
                Method::WATCH_ORDERS,
                caller,
                Some(request.get_ref().event_id),
                ends_after,
            ))
        }
        Entrance::Peers(_) => futures::FutureExt::boxed(timed_out(ends_after)),
    };
    let until = deadline::of_call(request.metadata(), entrance.timeout())?;
    let message = request.into_inner();
    let sale = SaleId(message.event_id);
    let mark = Position::read(sale, &message.position, entrance.router().cluster())?;
    let mut location = reads::find(entrance, reader, sale, Consistency::Any, until).await?;
    // This replica may only be behind, which is no reason to send all orders again.
    if let Location::Here(replica) = &location
        && !message.position.is_empty()
        && !reads::in_time(until, replica.read(move |sale| mark.is_known_to(sale))).await?
    {
        location = reads::find(entrance, reader, sale, Consistency::Leaders, until).await?;
    }
    let orders = match location {
        Location::Here(replica) => {
            let stale = staleness::watch(entrance, &replica)?;
            let heartbeat = message.heartbeats.then(|| Heartbeat {
                cluster: entrance.router().cluster().cloned(),
                due: Instant::now(),
            });
            until_ended(follow(replica, reader, mark, heartbeat), stale)
        }
        Location::There(channel) => {
            let request = passed_on(message, reader, None);
            let mut client = SalesServiceClient::new(channel);
            let followed = reads::told_in_time(until, client.watch_orders(request)).await?;
            followed.into_inner().map_err(reads::of_peer).boxed()
        }
    };
    let watched = until_ended(orders, ending);
    let Entrance::Partners(partners) = entrance else {
        return Ok(watched);
    };
    let mut counted = Counted::begin(&partners.metrics, Method::WATCH_ORDERS);
    let watched = watched.inspect_err(move |status| counted.ended(status.code()));
    Ok(watched.boxed())
}

/// The next `caught_up` message of a stream.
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

fn follow(
    replica: SaleHandle,
    reader: Reader,
    mark: Position,
    heartbeat: Option<Heartbeat>,
) -> Orders {
    let following = (replica, mark, heartbeat);
    futures::stream::try_unfold(following, move |following| async move {
        let (replica, mut mark, mut heartbeat) = following;
        let mut pause = PAUSE_LEAST;
        loop {
            let is_confirmed = heartbeat
                .as_ref()
                .is_some_and(|it| it.is_confirmed(&replica));
            let look = replica.read(move |sale| {
                let (ids, next) = mark.advance(sale, LOOKED_AT);
                let orders = ids.iter().filter_map(|id| {
                    let order = sale
                        .order(*id)
                        .filter(|order| order.partner == reader.partner)?;
                    Some((order, particulars(sale, *id)))
                });
                let caught_up = is_confirmed && next.advance(sale, 1).1 == next;
                (orders.collect::<Vec<_>>(), next, caught_up)
            });
            let (orders, next, caught_up) = look.await.map_err(reads::read_failed)?;
            let has_moved = next != mark;
            mark = next;
            if caught_up && let Some(heartbeat) = &mut heartbeat {
                heartbeat.due = Instant::now() + HEARTBEAT_EVERY;
            }
            if caught_up || !orders.is_empty() {
                let orders = orders.into_iter();
                let told = WatchOrdersResponse {
                    orders: orders
                        .map(|(order, more)| order_message(order, Vec::new(), more))
                        .collect(),
                    position: mark.show(replica.id()),
                    caught_up,
                };
                return Ok(Some((told, (replica, mark, heartbeat))));
            }
            if !has_moved {
                sleep(pause).await;
                pause = PAUSE_MOST.min(2 * pause);
            }
        }
    })
    .boxed()
}

pub(crate) fn order_message(
    order: Order,
    names: Vec<NamedSeats>,
    Particulars {
        priced,
        premium,
        history,
    }: Particulars,
) -> GetOrderResponse {
    let Order {
        id,
        hold,
        buyer,
        partner: _,
        channel,
        payment,
        placed_at_ms,
        seats,
        state,
    } = order;
    let state = match state {
        domain::order::OrderState::Paid => OrderState::Paid,
        domain::order::OrderState::Cancelled => OrderState::Cancelled,
    };
    GetOrderResponse {
        order_id: output::id(id.0),
        hold_id: output::id(hold.0),
        buyer: output::id(buyer.0),
        state: state.into(),
        payment_reference: String::from_utf8_lossy(payment.as_bytes()).into_owned(),
        placed_at_ms,
        seats: output::runs(&seats),
        names,
        price: priced.map(|priced| with_premium(price_message(&priced, channel), premium)),
        number: history.number,
        ending: history.ending.map_or(0, |it| ending_message(it).into()),
        successor_order_ids: history
            .successors
            .iter()
            .map(|it| output::id(it.0))
            .collect(),
    }
}

fn ending_message(ending: OrderEnding) -> proto::channel::v1::OrderEnding {
    use proto::channel::v1::OrderEnding as Message;
    match ending {
        OrderEnding::Refunded => Message::Refunded,
        OrderEnding::Exchanged => Message::Exchanged,
        OrderEnding::Resold => Message::Resold,
        OrderEnding::EventCancelled => Message::EventCancelled,
        OrderEnding::GroupFailed => Message::GroupFailed,
        OrderEnding::Voided => Message::Voided,
        OrderEnding::ChargedBack => Message::ChargedBack,
    }
}

/// What an order's message needs from the sale beside the order.
pub(crate) struct Particulars {
    priced: Option<Priced>,
    /// What the buyer paid above face value in a resale.
    premium: i64,
    history: OrderHistory,
}

pub(crate) fn particulars(sale: &Sale, order: OrderId) -> Particulars {
    // Until an upgrade is finished, every node must report the same as version 0.2.
    let (premium, history) = if sale.has(Feature::OrderHistory) {
        (
            sale.premium(order),
            sale.order_history(order).unwrap_or_default(),
        )
    } else {
        Default::default()
    };
    Particulars {
        priced: sale.price_of_order(order),
        premium,
        history,
    }
}

pub(crate) fn with_premium(mut price: Price, amount: i64) -> Price {
    if amount > 0 {
        let name = "Resale premium".to_owned();
        price.fees.push(PricePart { name, amount });
        price.total = price.total.saturating_add(amount);
    }
    price
}
