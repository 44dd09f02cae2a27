//! Polls seat availability through the public gRPC API, and switches nodes when one does not respond.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use cluster::components::Net;
use prost::Message as _;
use proto::channel::v1::GetSeatsRequest;
use proto::channel::v1::catalogue_service_client::CatalogueServiceClient;
use proto::channel::v1::seats_service_client::SeatsServiceClient;
use proto::channel::v1::{GetSeatMapRequest, SeatMap};
use tokio::sync::watch;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;

use super::layout::View;
use crate::load::connect::{self, Bearer};

const MESSAGE_BYTES_MAX: usize = 256 << 20;
const INTERVAL: Duration = Duration::from_millis(150);
const TIMEOUT: Duration = Duration::from_secs(1);

pub type Node = InterceptedService<Channel, Bearer>;

pub fn connect_all(
    net: &Arc<dyn Net>,
    nodes: &[String],
    key: &Bearer,
) -> Result<Vec<Node>, tonic::transport::Error> {
    nodes
        .iter()
        .map(|node| {
            let channel = connect::connect_lazily(net, node)?;
            Ok(InterceptedService::new(channel, key.clone()))
        })
        .collect()
}

/// Fetches the seat map from the first node that has it.
pub async fn seat_map(nodes: &[Node], event: u64) -> anyhow::Result<SeatMap> {
    let mut error = anyhow::anyhow!("no node is available");
    for _ in 0..20 {
        for node in nodes {
            let request = GetSeatMapRequest {
                event_id: event,
                ..Default::default()
            };
            let response = CatalogueServiceClient::new(node.clone())
                .max_decoding_message_size(MESSAGE_BYTES_MAX)
                .get_seat_map(request)
                .await;
            match response {
                Ok(response) => {
                    let map = response.into_inner().seat_map.unwrap_or_default();
                    return SeatMap::decode(map).context("cannot decode the seat map");
                }
                Err(status) => error = anyhow::anyhow!("cannot read the seat map: {status}"),
            }
        }
        tokio::time::sleep(INTERVAL).await;
    }
    Err(error)
}

/// Publishes fresh views until all receivers are dropped.
pub async fn watch(
    nodes: Vec<Node>,
    event: u64,
    uncounted: BTreeSet<u16>,
    views: watch::Sender<Arc<View>>,
) {
    let mut node = 0;
    while !views.is_closed() {
        match fetch_view(&nodes[node % nodes.len()], event, &uncounted).await {
            Some(view) => {
                views.send_replace(Arc::new(view));
                tokio::time::sleep(INTERVAL).await;
            }
            None => {
                node += 1;
                tokio::time::sleep(INTERVAL / 4).await;
            }
        }
    }
}

/// Fetches the current availability. The `uncounted` sections are treated as empty.
pub async fn fetch_view(node: &Node, event: u64, uncounted: &BTreeSet<u16>) -> Option<View> {
    let request = GetSeatsRequest {
        event_id: event,
        linearizable: false,
    };
    let mut seats =
        SeatsServiceClient::new(node.clone()).max_decoding_message_size(MESSAGE_BYTES_MAX);
    let response = tokio::time::timeout(TIMEOUT, seats.get_seats(request)).await;
    let mut seats = response.ok()?.ok()?.into_inner();
    for section in uncounted {
        *seats.sections.get_mut(usize::from(*section))? = Default::default();
    }
    Some(View::new(&seats))
}
