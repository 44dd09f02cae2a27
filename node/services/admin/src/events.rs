//! Finds events in the cluster map, with their dates, time zones and replicas.

use std::ops::Range;
use std::time::Duration;

use futures::future::BoxFuture;
use onsale_actors::SaleHandle;
use onsale_api::accounting::LocalPeriod;
use onsale_api::call::{Answer, Caller, Layout};
use onsale_api::listing::DraftAccess;
use onsale_api::problem::{Problem, Reason};
use onsale_api::series::Series;
use onsale_api::time_zone::Zone;
use onsale_api::{responses, sale_kind, timestamp};
use onsale_core::ids::SaleId;
use onsale_engine::performance::Performance;
use onsale_engine::query::Queries;
use onsale_engine::routing::Router as _;
use onsale_engine::timeline::{EventIndex, View};
use onsale_log::v1::PastPeriod;
use onsale_map::{Move, MoveStage, SaleEntry, SaleState};

use crate::LocalNode;
use crate::refusals::{creation_unfinished, internal};

/// A page may make two queries in a row.
const PAGE_TIMEOUT: Duration = Duration::from_secs(10);

impl LocalNode {
    /// Returns who can open an event that is a draft, or `None` if it is published.
    pub fn draft_access(&self, event_id: SaleId) -> Option<DraftAccess> {
        DraftAccess::of(&self.map().listings.get(&event_id.0)?.0)
    }

    pub fn performance(&self, event_id: SaleId) -> Answer<Performance> {
        Ok(Performance::in_map(&self.map(), event_id).ok_or_else(|| Problem::unknown_event(event_id))?)
    }

    pub fn zone(&self, event_id: SaleId) -> Zone {
        self.performance(event_id).unwrap_or_default().zone
    }

    /// Returns the event's time zone, or `None` if neither its details nor its listing imply one.
    pub fn zone_of(&self, entry: &SaleEntry) -> Option<Zone> {
        onsale_api::performance::zone_of(&entry.details, &self.listed_zone(SaleId(entry.sale_id)))
    }

    pub fn listed_zone(&self, event_id: SaleId) -> String {
        self.map().listings.get(&event_id.0).map(|it| it.0.zone.clone()).unwrap_or_default()
    }

    /// Records the event's present organiser and time zone as valid until `until_ms`, unless that time is covered.
    pub fn past_period(&self, entry: &SaleEntry, until_ms: u64) -> Option<PastPeriod> {
        (until_ms > entry.past_until_ms()).then(|| PastPeriod {
            until_ms,
            organiser: entry.organiser.clone(),
            zone: self.zone_of(entry).unwrap_or_default().name().to_owned(),
        })
    }

    /// Splits a period wherever the event changed its organiser or time zone. Returns the parts oldest first, and with
    /// an `organiser` only that one's.
    pub fn period_parts(
        &self,
        entry: &SaleEntry,
        period: &LocalPeriod,
        organiser: Option<&str>,
    ) -> Result<Vec<(Range<u64>, Zone)>, Problem> {
        let (mut parts, mut from_ms) = (Vec::new(), 0);
        let current = self.past_period(entry, u64::MAX);
        for past in entry.details.past.iter().chain(&current) {
            let zone = Zone::find(&past.zone).unwrap_or_default();
            let wanted = period.at(&zone)?;
            let part = wanted.start.max(from_ms)..wanted.end.min(past.until_ms);
            if !part.is_empty() && organiser.is_none_or(|name| name == past.organiser) {
                parts.push((part, zone));
            }
            from_ms = past.until_ms;
        }
        Ok(parts)
    }

    pub fn event_entry(&self, event_id: SaleId) -> Result<SaleEntry, Problem> {
        self.map().sales.get(&event_id.0).cloned().ok_or_else(|| Problem::unknown_event(event_id))
    }

    /// Returns this node's replica, or a redirect to the leader if it is missing or still catching up.
    pub fn replica(&self, event_id: SaleId) -> Answer<SaleHandle> {
        let router = self.router();
        if let Some(handle) = router.assigned_replica(event_id)
            && router.has_caught_up(&handle)
        {
            return Ok(handle);
        }
        let entry = self.event_entry(event_id)?;
        if entry.state == SaleState::Reserved {
            return Err(creation_unfinished(event_id).into());
        }
        Err(self.redirect_to_leader(entry.group))
    }

    /// Returns the fully created events that the caller may see, newest first.
    pub fn events_visible_to(&self, caller: &Caller) -> Vec<SaleEntry> {
        self.select_events(caller, EventIndex::all)
    }

    /// Returns the IDs of the fully created events that the caller may see, oldest first.
    pub fn visible_event_ids(&self, caller: &Caller) -> Vec<SaleId> {
        let ids = self.event_index().all(caller.organiser.as_deref());
        self.only_visible(caller, ids)
    }

    /// Like `visible_event_ids`, without the events that their groups know to be finished.
    pub async fn current_event_ids(&self, caller: &Caller) -> Vec<SaleId> {
        let ids = self.page_queries().current_events(caller.organiser.as_deref()).await;
        self.only_visible(caller, ids)
    }

    /// Returns the queries of a page, which would rather leave a silent group out than run into the request's timeout.
    pub fn page_queries(&self) -> Queries<'_> {
        self.queries().within(PAGE_TIMEOUT)
    }

    /// Removes the events that the caller may not see, such as those that its organiser has given away.
    pub fn only_visible(&self, caller: &Caller, mut ids: Vec<SaleId>) -> Vec<SaleId> {
        let map = self.map();
        ids.retain(|id| map.sales.get(&id.0).is_some_and(|it| caller.can_access(&it.organiser)));
        ids
    }

    /// Like `events_visible_to`, for one of the timeline's selections.
    pub fn select_events(
        &self,
        caller: &Caller,
        select: impl FnOnce(&EventIndex, Option<&str>) -> Vec<SaleId>,
    ) -> Vec<SaleEntry> {
        let index = self.event_index();
        let mut events = index.newest_first(select(&index, caller.organiser.as_deref()));
        events.retain(|it| caller.can_access(&it.organiser));
        events
    }

    pub fn event_index(&self) -> View<'_> {
        self.router().timeline_of(&self.parts.cluster)
    }

    pub fn view(&self, sale: &SaleEntry) -> responses::EventEntry {
        let moving = self.map().assignments.get(&sale.sale_id).and_then(|it| it.moving);
        let (zone, details) = (self.zone_of(sale).unwrap_or_default(), &sale.details);
        let local = |at_ms: i64| (at_ms != 0).then(|| zone.local(at_ms).to_string());
        responses::EventEntry {
            moving: moving.map(describe_move),
            event_id: sale.sale_id,
            sale_kind: sale_kind::listed(sale).into(),
            name: sale.name.clone(),
            venue: sale.venue.clone(),
            organiser: sale.organiser.clone(),
            starts_at: (sale.starts_at_ms != 0).then(|| timestamp::format(sale.starts_at_ms)),
            starts_at_local: local(sale.starts_at_ms),
            time_zone: Some(zone.name().to_owned()),
            address: Some(details.address.clone()).filter(|address| !address.is_empty()),
            season: Some(details.season.clone()).filter(|season| !season.is_empty()),
            ends_at: local(details.ends_at_ms),
            sale_opens_at: local(details.sale_opens_at_ms),
            sale_closes_at: local(details.sale_closes_at_ms),
            series_id: self.map().series_of(sale.sale_id),
            test_mode: sale.test_mode,
            state: match sale.state {
                SaleState::Reserved => "reserved",
                SaleState::Opened => "opened",
                SaleState::Closed => "closed",
            }
            .into(),
            group: sale.group,
            leader: self.parts.cluster.leader(sale.group),
        }
    }

    /// Waits until this node's replica has every acknowledged change. A follower redirects to its leader.
    pub fn read_barrier(&self, event_id: SaleId) -> BoxFuture<'_, Answer<()>> {
        Box::pin(async move {
            self.replica(event_id)?.read_barrier().await.map(drop).map_err(|failure| self.read_failed(failure))
        })
    }

    pub fn read_layout(&self, event_id: SaleId) -> BoxFuture<'_, Answer<Layout>> {
        Box::pin(async move {
            let packed = self.replica(event_id)?.layout().await.map_err(|failure| self.read_failed(failure))?;
            let (etag, map) = onsale_plan::layout_from_bytes(&packed).map_err(internal)?;
            Ok(Layout { etag, map })
        })
    }

    /// Returns the event alone or, with `is_series`, all of the organiser's events in its series.
    pub fn events_in_scope(&self, event_id: SaleId, organiser: &str, is_series: bool) -> Vec<SaleId> {
        let map = self.map();
        let Some(series) = map.series_of(event_id.0).filter(|_| is_series) else {
            return vec![event_id];
        };
        let ids = map.series_members(series).map(|it| SaleId(it.sale_id));
        ids.filter(|id| map.sales.get(&id.0).is_some_and(|it| it.organiser == organiser)).collect()
    }

    /// Lists an event's series, without the performances of organisers that the caller may not see.
    pub fn series(&self, caller: &Caller, event_id: SaleId) -> Answer<Series> {
        let (entry, map) = (self.event_entry(event_id)?, self.map());
        let series_id = map.series_of(event_id.0);
        let mut sales = match series_id {
            Some(id) => map.series_members(id).filter_map(|member| map.sales.get(&member.sale_id)).collect(),
            None => vec![&entry],
        };
        sales.retain(|sale| caller.can_access(&sale.organiser));
        sales.sort_by_key(|sale| (sale.starts_at_ms, sale.sale_id));
        Ok(Series {
            series_id,
            unfinished: sales
                .iter()
                .map(|sale| sale.sale_id)
                .filter(|id| self.require_set_up(SaleId(*id)).is_err())
                .collect(),
            events: sales.into_iter().map(|sale| self.view(sale)).collect(),
        })
    }

    /// Refuses a performance that may still lack its prices, policy or blocked seats.
    pub fn require_set_up(&self, event_id: SaleId) -> Result<(), Problem> {
        let map = self.map();
        let member = map.series.get(&event_id.0);
        // The idempotency key of a performance's creation is stored until its last step, which clears it.
        if member.is_some_and(|member| !member.creation_key.is_empty()) {
            let reason =
                "the creation of this performance was interrupted. Repeat `onsale ctl series create` to finish it";
            return Err(Problem::new(Reason::Conflict, reason).with("event_id", event_id));
        }
        Ok(())
    }

    /// Returns this node's replica if it leads the event, or else a redirect to the leader.
    pub fn leading_replica(&self, event_id: SaleId) -> Answer<SaleHandle> {
        let entry = self.event_entry(event_id)?;
        let cluster = &self.parts.cluster;
        match self.router().assigned_replica(event_id) {
            Some(handle) if cluster.leader(entry.group) == Some(cluster.node_id()) => Ok(handle),
            _ => Err(self.redirect_to_leader(entry.group)),
        }
    }

    /// Checks that an event belongs to an organiser. Any other event is reported as not found.
    pub fn check_event_owner(&self, event_id: SaleId, organiser: &str) -> Result<(), Problem> {
        if self.event_entry(event_id)?.organiser == organiser { Ok(()) } else { Err(Problem::unknown_event(event_id)) }
    }
}

fn describe_move(Move { from, to, stage }: Move) -> responses::Moving {
    let stage = match stage {
        MoveStage::Copying => "copying",
        MoveStage::Committed => "committed",
        MoveStage::Undone => "undone",
    };
    responses::Moving { from_group: from, to_group: to, stage: stage.into() }
}
