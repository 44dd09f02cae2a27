//! The events that a search covers. They are listed only on demand, because most searches read few of them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::ids::SaleId;
use onsale_map::{Map, SaleState};

use crate::routing::Router;

pub(super) enum Events {
    OfOrganisers(Arc<Map>, BTreeSet<String>),
    /// The organiser of each event, for a router without a cluster.
    Listed(BTreeMap<SaleId, String>),
}

impl Events {
    pub(super) fn new(router: &dyn Router, knows_organiser: &dyn Fn(&str) -> bool) -> Events {
        if let Some(timeline) = router.timeline() {
            let known = timeline.organisers().filter(|name| knows_organiser(name));
            let known = known.map(str::to_owned).collect();
            return Events::OfOrganisers(Arc::clone(&timeline.map), known);
        }
        let all = router.events_after(SaleId(0), usize::MAX).into_iter();
        let known = all.filter(|event| knows_organiser(&event.organiser));
        Events::Listed(known.map(|event| (event.sale, event.organiser)).collect())
    }

    /// Returns `None` for an event that is not covered.
    pub(super) fn organiser(&self, event_id: SaleId) -> Option<&String> {
        match self {
            Events::OfOrganisers(map, known) => {
                let entry = map.sales.get(&event_id.0)?;
                known.get(&entry.organiser).filter(|_| entry.state != SaleState::Reserved)
            }
            Events::Listed(events) => events.get(&event_id),
        }
    }

    pub(super) fn has_organiser(&self, name: &str) -> bool {
        match self {
            Events::OfOrganisers(_, known) => known.contains(name),
            Events::Listed(events) => events.values().any(|it| it == name),
        }
    }

    pub(super) fn contains(&self, event_id: SaleId) -> bool {
        self.organiser(event_id).is_some()
    }

    /// Returns the events of one organiser, or all.
    pub(super) fn of(&self, organiser: Option<&String>) -> Vec<SaleId> {
        let mut ids: Vec<SaleId> = match self {
            Events::OfOrganisers(map, _) => map.sales.keys().map(|id| SaleId(*id)).collect(),
            Events::Listed(events) => events.keys().copied().collect(),
        };
        ids.retain(|id| self.organiser(*id).is_some_and(|own| organiser.is_none_or(|it| it == own)));
        ids
    }
}
