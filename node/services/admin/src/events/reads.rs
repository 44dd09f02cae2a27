//! Reads events. Lists come from the cluster map, and everything else from this node's replica.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use futures::{StreamExt as _, stream};
use onsale_actors::SaleHandle;
use onsale_actors::sale::{ChangeFeed, FreezeState, SeatsView, Summary, WatchFailure, WatchedChange};
use onsale_actors::sales::encode_sale;
use onsale_api::operation::{Answer, Dump, Layout, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::rejection::phase_name;
use onsale_api::requests::{Rules, Span};
use onsale_api::responses::{self, Feed};
use onsale_api::text::time_text;
use onsale_api::timestamp;
use onsale_cluster::map::{SaleEntry, SaleState};
use onsale_domain::Purpose;
use onsale_domain::change::SeatState;
use onsale_domain::ids::{Revision, SaleId};
use onsale_engine::routing::Router as _;
use onsale_engine::timeline::{EventIndex, View};
use onsale_proto::channel::v1::SeatMap;
use prost::Message as _;

use crate::Admin;
use crate::refusals::{creation_unfinished, internal};
use crate::seats::places;

impl Admin {
    pub(crate) fn event_entry(&self, event_id: u64) -> Result<SaleEntry, Problem> {
        let map = self.map();
        let entry = map.sales.get(&event_id).cloned();
        entry.ok_or_else(|| Problem::unknown_event(event_id))
    }

    /// Returns this node's replica, or a redirect to the leader if it is missing or still catching up.
    pub fn replica(&self, event_id: u64) -> Answer<SaleHandle> {
        let router = self.router();
        if let Some(handle) = router.assigned_replica(SaleId(event_id))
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
    pub(crate) fn events_visible_to(&self, caller: &Operator) -> Vec<SaleEntry> {
        self.select_events(caller, EventIndex::all)
    }

    /// Like `events_visible_to`, for one of the timeline's selections.
    pub(crate) fn select_events(
        &self,
        caller: &Operator,
        select: impl FnOnce(&EventIndex, Option<&str>) -> Vec<u64>,
    ) -> Vec<SaleEntry> {
        let index = self.event_index();
        let mut events = index.newest_first(select(&index, caller.organiser.as_deref()));
        events.retain(|it| caller.can_access(&it.organiser));
        events
    }

    pub(crate) fn event_index(&self) -> View<'_> {
        self.router().timeline_of(&self.parts.cluster)
    }

    /// Returns the caller's `count` newest events of each organiser and mode, oldest first.
    pub fn newest_events(&self, caller: &Operator, count: usize) -> Vec<responses::EventEntry> {
        // The newest events that an agent may sell need not be its organiser's newest.
        if self.agent_of(caller).is_some() {
            let (mut events, _) = self.event_page(caller, 0, usize::MAX);
            let mut seen = std::collections::BTreeMap::new();
            events.reverse();
            events.retain(|it| {
                let rank = seen.entry((it.organiser.clone(), it.test_mode)).or_insert(0);
                *rank += 1;
                *rank <= count
            });
            events.reverse();
            return events;
        }
        let events = self.select_events(caller, |index, own| index.newest(own, count));
        events.iter().rev().map(|it| self.view(it)).collect()
    }

    /// Returns up to `count` of the caller's events, starting at the ID `from`, and the ID of the next one.
    pub fn event_page(&self, caller: &Operator, from: u64, count: usize) -> (Vec<responses::EventEntry>, Option<u64>) {
        let map = self.map();
        let agent =
            self.agent_of(caller).map(|id| (id, onsale_engine::sellers::SellerRule::new(self.map(), self.now_ms())));
        let mut visible = map
            .sales
            .range(from..)
            .filter(|(_, sale)| agent.as_ref().is_none_or(|(id, rule)| rule.admits(sale, *id)))
            .filter(|(_, sale)| caller.can_access(&sale.organiser));
        let events = visible.by_ref().take(count).map(|(_, sale)| self.view(sale));
        (events.collect(), visible.next().map(|(id, _)| *id))
    }

    pub fn view(&self, sale: &SaleEntry) -> responses::EventEntry {
        let moving = self.map().assignments.get(&sale.sale_id).and_then(|it| it.moving);
        let (zone, details) = (self.zone_of(sale), &sale.details);
        let zone = zone.unwrap_or_default();
        let local = |at_ms: i64| (at_ms != 0).then(|| zone.local(at_ms).to_string());
        responses::EventEntry {
            moving: moving.map(crate::events::moves::view),
            event_id: sale.sale_id,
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
    pub async fn read_barrier(&self, event_id: u64) -> Answer<()> {
        let proof = self.replica(event_id)?.read_barrier().await;
        proof.map(drop).map_err(|failure| self.read_failed(failure))
    }

    pub async fn summary(&self, event_id: u64) -> Answer<responses::EventSummary> {
        let handle = self.replica(event_id)?;
        let entry = self.event_entry(event_id)?;
        let summary = handle.summary().await;
        let summary = summary.map_err(|failure| self.read_failed(failure))?;
        // The remarks are the sale's note for staff, its status flags and its blocked seats.
        let remarks = handle.remarks().await;
        let remarks = remarks.map_err(|failure| self.read_failed(failure))?;
        let counts = summary.counts;
        let by_state = [counts.free, counts.held, counts.sold, counts.blocked];
        let seats = responses::SeatCounts {
            total: by_state.into_iter().map(u64::from).sum(),
            free: counts.free.into(),
            held: counts.held.into(),
            sold: counts.sold.into(),
            blocked: counts.blocked.into(),
        };
        Ok(responses::EventSummary {
            entry: self.view(&entry),
            phase: phase_name(summary.phase).into(),
            seats,
            holds: counts.holds as u64,
            orders: counts.orders as u64,
            rules: Rules::from(&summary.rules),
            revision: summary.revision.0,
            applied_index: summary.applied_index,
            digest: format!("{:016x}", summary.digest),
            frozen: summary.frozen.as_ref().map(freeze_reason),
            cancelled: remarks.is_cancelled,
            has_waiting_room: remarks.has_waiting_room,
            note: remarks.note,
            stage: None,
            plan_warnings: Vec::new(),
        })
    }

    pub async fn read_blocked(&self, event_id: u64) -> Answer<responses::Blocked> {
        let remarks = self.replica(event_id)?.remarks().await;
        let remarks = remarks.map_err(|failure| self.read_failed(failure))?;
        let map = self.read_layout(event_id).await?.map;
        // `purposes` groups the blocked seats by why they are blocked, such as "press". `including_sold` also counts
        // those that have since been sold. The response leaves it empty if it would only repeat `purposes`.
        let any_sold = remarks.including_sold != remarks.purposes;
        let including_sold = remarks.including_sold.into_iter().filter(|_| any_sold);
        let purposes = remarks.purposes.into_iter();
        let purposes = Vec::from_iter(purposes.map(|purpose| purpose_view(purpose, &map)));
        let with_purpose: u64 = purposes.iter().map(|purpose| purpose.seats).sum();
        let seats = u64::from(remarks.blocked);
        Ok(responses::Blocked {
            event_id,
            seats,
            without_purpose: seats.saturating_sub(with_purpose),
            purposes,
            including_sold: including_sold.map(|purpose| purpose_view(purpose, &map)).collect(),
        })
    }

    pub async fn read_layout(&self, event_id: u64) -> Answer<Layout> {
        let handle = self.replica(event_id)?;
        let packed = handle.layout().await;
        let packed = packed.map_err(|failure| self.read_failed(failure))?;
        let (etag, map) = onsale_plan::layout_from_bytes(&packed).map_err(internal)?;
        Ok(Layout { etag, map })
    }

    pub async fn read_seats(&self, event_id: u64, is_linearizable: bool) -> Answer<responses::Seats> {
        let handle = self.replica(event_id)?;
        let seats = handle.seats(is_linearizable).await;
        let seats = seats.map_err(|failure| self.read_failed(failure))?;
        Ok(seats_view(event_id, &seats))
    }

    /// Streams the seat changes after a revision, until the replica becomes stale.
    pub async fn watch_seats(&self, event_id: u64, from: u64) -> Answer<Feed> {
        let handle = self.replica(event_id)?;
        self.check_not_stale(event_id)?;
        let stale = self.parts.cluster.clone().until_stale(handle.group());
        match handle.watch(Revision(from)).await {
            Ok(feed) => Ok(change_stream(feed).take_until(stale).boxed()),
            Err(WatchFailure::Compacted) => Err(Problem::new(
                Reason::Compacted,
                "the changes after that revision are no longer available. Fetch the seats \
                 again",
            )
            .with("from", from)
            .into()),
            Err(WatchFailure::FromTheFuture) => {
                Err(Problem::new(Reason::Conflict, "this node has not reached that revision yet")
                    .with("from", from)
                    .into())
            }
            Err(WatchFailure::Stopped) => Err(crate::refusals::no_leader()),
        }
    }

    /// Refuses to stream from a stale replica, which a client would mistake for an event without activity.
    pub fn check_not_stale(&self, event_id: u64) -> Answer<()> {
        if self.parts.cluster.is_stale(self.replica(event_id)?.group()) {
            let reason = "this node has lost contact with the event's leader. Use another node";
            return Err(Problem::new(Reason::NoLeader, reason).into());
        }
        Ok(())
    }

    pub async fn dump_replica(&self, event_id: u64) -> Answer<Dump> {
        let Some(handle) = self.router().sales.get(SaleId(event_id)) else {
            self.event_entry(event_id)?; // An unknown event gets its own error.
            let reason = "this node has no replica of the event's group. Use another node";
            return Err(Problem::new(Reason::NoReplicaHere, reason).into());
        };
        let layout = handle.layout().await;
        let layout = layout.map_err(|failure| self.read_failed(failure))?;
        let exported = handle.export().await;
        let exported = exported.map_err(|failure| self.read_failed(failure))?;
        let applied_index = exported.applied_index;
        let bytes = encode_sale(SaleId(event_id), layout, &exported).encode_to_vec();
        Ok(Dump { applied_index, bytes: bytes.into() })
    }

    /// Returns this replica's view of a sale, for debugging.
    pub async fn debug_replica(&self, event_id: u64) -> Answer<responses::Belief> {
        let handle = self.replica(event_id)?;
        let summary = handle.summary().await;
        let summary = summary.map_err(|failure| self.read_failed(failure))?;
        Ok(debug_view(self.parts.cluster.node_id(), event_id, &summary))
    }
}

/// Describes the seats that are blocked for one purpose.
fn purpose_view(purpose: Purpose, map: &SeatMap) -> responses::Kept {
    let house_seats = purpose.is_house();
    let Purpose { name, seats } = purpose;
    let spans = seats.iter().map(|run| Span { section: run.section, seat: run.first, count: u32::from(run.count) });
    responses::Kept {
        purpose: name,
        house_seats,
        seats: seats.iter().map(|run| u64::from(run.count)).sum(),
        spans: spans.collect(),
        places: places(map, &seats),
    }
}

fn debug_view(node_id: u64, event_id: u64, summary: &Summary) -> responses::Belief {
    let counts = &summary.counts;
    responses::Belief {
        node_id,
        event_id,
        phase: phase_name(summary.phase).into(),
        leads_in_term: summary.leads,
        revision: summary.revision.0,
        applied_index: summary.applied_index,
        digest: format!("{:016x}", summary.digest),
        log_time: time_text(summary.now_ms),
        next_deadline: summary.next_deadline_ms.map(time_text),
        waiting_commands: summary.waiting_commands as u64,
        proposals_in_flight: summary.in_flight as u64,
        free: counts.free,
        held: counts.held,
        sold: counts.sold,
        blocked: counts.blocked,
        holds: counts.holds as u64,
        orders: counts.orders as u64,
        remembered_keys: counts.remembered as u64,
        frozen: summary.frozen.as_ref().map(freeze_reason),
    }
}

pub(crate) fn freeze_reason(state: &FreezeState) -> String {
    let (command, log_index) = (state.command, state.log_index);
    format!("command {command} of entry {log_index}: {}", state.why)
}

fn seats_view(event_id: u64, seats: &SeatsView) -> responses::Seats {
    let encode = |bytes: &Bytes| STANDARD.encode(bytes);
    let sections = seats.sections.iter().enumerate();
    responses::Seats {
        event_id,
        revision: seats.revision.0,
        applied_index: seats.applied_index,
        sections: sections
            .map(|(section, seats)| responses::SectionSeats {
                section: section as u32,
                seat_count: seats.seat_count,
                held: encode(&seats.held),
                sold: encode(&seats.sold),
                blocked: encode(&seats.blocked),
                capacity: seats.capacity,
                held_count: seats.held_count,
                sold_count: seats.sold_count,
                blocked_count: seats.blocked_count,
            })
            .collect(),
    }
}

/// Streams seat changes as they happen. The stream ends at the first error.
fn change_stream(feed: ChangeFeed) -> Feed {
    let next = |mut feed: ChangeFeed| async move {
        let changes = feed.next().await.ok()?;
        let response = responses::Changes {
            revision: changes.last().map_or(0, |change| change.revision.0),
            changes: changes.iter().filter_map(seats_change).collect(),
        };
        Some((response, feed))
    };
    stream::unfold(feed, next).fuse().boxed()
}

fn seats_change(change: &WatchedChange) -> Option<responses::SeatsChange> {
    let (run, from, to) = change.seats?;
    Some(responses::SeatsChange {
        revision: change.revision.0,
        at_ms: change.at_ms,
        section: run.section,
        first: run.first,
        count: run.count,
        from: seat_state(from).into(),
        to: seat_state(to).into(),
    })
}

fn seat_state(state: SeatState) -> &'static str {
    match state {
        SeatState::Free => "free",
        SeatState::Held => "held",
        SeatState::Sold => "sold",
        SeatState::Blocked => "blocked",
    }
}
