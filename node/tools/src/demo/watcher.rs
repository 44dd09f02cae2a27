//! Polls seat availability through the public gRPC API.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use onsale_client::Client;
use onsale_proto::channel::v1::{GetSeatMapRequest, GetSeatsRequest, SeatMap};
use prost::Message as _;
use tokio::sync::watch;

use super::layout::View;

const INTERVAL: Duration = Duration::from_millis(150);

pub async fn seat_map(client: &Client, event: u64) -> anyhow::Result<SeatMap> {
    let request = GetSeatMapRequest { event_id: event, ..Default::default() };
    let response = client.call(request).await.context("cannot read the seat map")?;
    SeatMap::decode(response.seat_map.unwrap_or_default()).context("cannot decode the seat map")
}

/// Publishes fresh views until all receivers are dropped.
pub async fn watch(client: Client, event: u64, uncounted: BTreeSet<u16>, views: watch::Sender<Arc<View>>) {
    while !views.is_closed() {
        if let Ok(view) = fetch_view(&client, event, &uncounted).await {
            views.send_replace(Arc::new(view));
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// Fetches the current availability. The `uncounted` sections are treated as empty.
pub(crate) async fn fetch_view(client: &Client, event: u64, uncounted: &BTreeSet<u16>) -> anyhow::Result<View> {
    let request = GetSeatsRequest { event_id: event, linearizable: false };
    let mut seats = client.call(request).await.context("cannot read the seats")?;
    for section in uncounted {
        let section = seats.sections.get_mut(usize::from(*section));
        *section.context("the event lacks a section of its plan")? = Default::default();
    }
    Ok(View::new(&seats))
}
