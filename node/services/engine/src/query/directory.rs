//! Selects the events that matter in a period. The map lists all events, but only a node that has an event knows that
//! it is finished, so each group is asked about its own.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use onsale_api::call::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_core::ids::{PartnerId, SaleId};
use onsale_map::GroupId;
use serde::{Deserialize, Serialize};

use super::Queries;
use crate::query_handlers::{Freshness, Query, Share};
use crate::readable::is_readable;
use crate::routing::{ClusterRouter, Router};

/// A selection only saves work, so it does not wait long.
const TIMEOUT: Duration = Duration::from_millis(500);

/// The events that are not finished, and those that may have had business in a period.
#[derive(Serialize, Deserialize)]
pub(crate) struct Selection {
    pub organiser: Option<String>,
    pub period_ms: Range<u64>,
    /// Adds the events in which this partner has a balance.
    pub partner_id: Option<u32>,
    /// A node with an older map does not answer.
    pub map_version: u64,
    pub needs_leader: bool,
}

impl Query for Selection {
    const NAME: &'static str = "directory.select";
    /// `None` if the node cannot tell.
    type Part = Option<(GroupId, Vec<u64>)>;

    fn freshness(&self) -> Freshness {
        if self.needs_leader { Freshness::Latest } else { Freshness::Any }
    }
}

impl Selection {
    /// Selects from a group that has a replica here. Returns `None` while this node's map is too old.
    pub(crate) fn in_group(&self, router: &dyn Router, group: GroupId) -> Option<Vec<u64>> {
        let view = router.timeline().filter(|it| it.map.version >= self.map_version)?;
        let (map, organiser) = (&view.map, self.organiser.as_deref());
        let mut ids = view.during(organiser, self.period_ms.clone());
        if let Some(partner) = self.partner_id {
            ids.extend(view.unsettled(organiser, PartnerId(partner)));
        }
        // Two nodes may disagree on the group of an event that has moved, so each reports it.
        let is_in_group =
            |id: &u64| map.assignments.contains_key(id) || map.sales.get(id).is_some_and(|it| it.group == group);
        Some(ids.iter().map(|id| id.0).filter(is_in_group).collect())
    }
}

pub(crate) fn register(router: &Arc<ClusterRouter>) {
    let weak = Arc::downgrade(router);
    router.handlers.add(move || weak.upgrade(), select);
}

async fn select(router: &ClusterRouter, selection: &Selection, share: &Share) -> Answer<Option<(GroupId, Vec<u64>)>> {
    // A follower could lack a recent refund.
    if selection.needs_leader && share.log_index.is_none() {
        return Ok(None);
    }
    let ids = selection.in_group(router, share.group);
    let ids = ids.ok_or_else(|| Problem::new(Reason::NotReady, "the node's map is behind. Try again shortly"))?;
    Ok(Some((share.group, ids)))
}

impl Queries<'_> {
    /// Returns the events that are not finished, by ID, and possibly more: all those of a group that does not answer.
    pub async fn current_events(self, organiser: Option<&str>) -> Vec<SaleId> {
        let Some(cluster) = self.router.cluster() else {
            return Vec::new();
        };
        let map = cluster.map();
        if map.groups.keys().all(|group| is_readable(cluster, *group)) {
            return self.router.timeline().map(|it| it.current(organiser)).unwrap_or_default();
        }
        let selection = Selection {
            organiser: organiser.map(str::to_owned),
            period_ms: Range { start: u64::MAX, end: u64::MAX },
            partner_id: None,
            map_version: map.version,
            needs_leader: false,
        };
        self.select(selection).await
    }

    /// Like `current_events`, and adds those that may have had business in a period, or have a balance with `partner`.
    pub async fn active_events(
        self,
        organiser: Option<&str>,
        period_ms: Range<u64>,
        partner: Option<PartnerId>,
    ) -> Vec<SaleId> {
        let selection = Selection {
            organiser: organiser.map(str::to_owned),
            period_ms,
            partner_id: partner.map(|it| it.0),
            map_version: self.router.cluster().map_or(0, |it| it.map().version),
            needs_leader: true,
        };
        self.select(selection).await
    }

    async fn select(self, selection: Selection) -> Vec<SaleId> {
        let organiser = selection.organiser.clone();
        let gathered = self.within(TIMEOUT).ask_groups(selection).await;
        let (mut answered, mut ids) = (BTreeSet::new(), Vec::new());
        for (group, selected) in gathered.map(|it| it.parts).unwrap_or_default().into_iter().flatten() {
            answered.insert(group);
            ids.extend(selected.into_iter().map(SaleId));
        }
        if let Some(view) = self.router.timeline()
            && view.map.groups.keys().any(|group| !answered.contains(group))
        {
            let is_unknown = |id: &SaleId| view.map.sales.get(&id.0).is_some_and(|it| !answered.contains(&it.group));
            ids.extend(view.all(organiser.as_deref()).into_iter().filter(is_unknown));
        }
        ids.sort_unstable();
        ids.dedup();
        ids
    }
}
