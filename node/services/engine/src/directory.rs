//! Copies an event's date and place to its entry in the cluster map. The event sends them as messages to the
//! *directory*, which is the map's address among the actors.

use std::time::Duration;

use onsale_cluster::Cluster;
use onsale_cluster::node::MapFailure;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_domain::command::Message;
use onsale_domain::event::directory::DirectoryEntry;
use onsale_domain::packages::seasons::StepReply;
use onsale_domain::protocol::{Batch, Channel};
use onsale_log::v1::ScheduleSale;
use onsale_log::v1::map_change::Change;
use onsale_map::Map;
use prost::Message as _;
use tokio::time::timeout;

const TIMEOUT: Duration = Duration::from_secs(3);

fn to_change(sale_id: SaleId, entry: &DirectoryEntry, test_mode: bool) -> Option<ScheduleSale> {
    let mut change = ScheduleSale::decode(entry.details.as_slice()).ok()?;
    (change.sale_id, change.test_mode) = (sale_id.0, test_mode);
    change.details.as_mut()?.version = entry.version;
    Some(change)
}

/// Returns the change that lists an event's own date and place, if it has them.
pub fn own_schedule(sale_id: SaleId, sale: &Sale) -> Option<ScheduleSale> {
    let entry = sale.extensions().directory_entry.as_ref()?;
    to_change(sale_id, entry, sale.rules().test_mode)
}

/// Returns whether a change has yet to reach a map.
pub fn is_missing(map: &Map, change: &ScheduleSale) -> bool {
    let both = map.sales.get(&change.sale_id).zip(change.details.as_ref());
    both.is_some_and(|(entry, details)| entry.details.version < details.version)
}

/// Each message replaces those before it, so only the last is written.
pub(crate) async fn deliver(cluster: &Cluster, batch: &Batch) -> StepReply {
    let (mut channel, mut last) = (Channel::default(), None);
    for packet in &batch.packets {
        if let Some(Message::DirectoryEntry { entry, test_mode }) = channel.accept(packet) {
            last = to_change(batch.from, &entry, test_mode);
        }
    }
    let Some(change) = last else {
        return StepReply::Done;
    };
    match timeout(TIMEOUT, cluster.change_map(Change::ScheduleSale(change))).await {
        // The map refuses only an event that it does not list.
        Ok(Ok(_) | Err(MapFailure::Rejected(_))) => StepReply::Done,
        _ => StepReply::Nothing,
    }
}
