//! Finds the events that an organiser sells together as a season.

use onsale_core::ids::SaleId;
use onsale_domain::protocol::EVENTS_MAX;
use onsale_proto::channel::v1::SaleOffer;

use crate::Partners;

/// Names an event's season and lists its remaining events, if a season ticket can cover them.
pub(crate) fn add_to(offer: &mut SaleOffer, event_id: SaleId, partners: &Partners) {
    let Some(map) = partners.router.cluster().map(onsale_cluster::Cluster::map) else {
        return;
    };
    let Some(event) = map.sales.get(&event_id.0).filter(|event| !event.details.season.is_empty()) else {
        return;
    };
    let now_ms = partners.clock.confirmed_ms() as i64;
    let mut events = onsale_engine::season::events(&map, event, &event.details.season);
    events.retain(|event| event.starts_at_ms > now_ms);
    if (2..=EVENTS_MAX).contains(&events.len()) {
        offer.season.clone_from(&event.details.season);
        offer.season_event_ids = events.iter().map(|event| event.sale_id).collect();
    }
}

/// Lists the events that a request names, starting with the first one.
pub(super) fn list(first: SaleId, others: &[u64]) -> Vec<SaleId> {
    std::iter::once(first).chain(others.iter().map(|id| SaleId(*id))).collect()
}
