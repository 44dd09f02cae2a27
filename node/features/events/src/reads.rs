//! Reads events. Lists come from the cluster map, and everything else from this node's replica.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures::future::BoxFuture;
use futures::{StreamExt as _, stream};
use onsale_actors::sale::{ChangeFeed, FreezeState, SeatsView, Summary, WatchFailure, WatchedChange};
use onsale_actors::sales::encode_sale;
use onsale_admin::places::places;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operation::Reply;
use onsale_api::operations::events::lifecycle::{DumpReplica, GetEvent, InspectReplica, ListEvents};
use onsale_api::operations::events::seats::{GetSeats, ListBlockedSeats};
use onsale_api::problem::{Problem, Reason};
use onsale_api::rejection::phase_name;
use onsale_api::requests::{Rules, Span};
use onsale_api::responses;
use onsale_api::responses::{
    Belief, Blocked, Changes, EventEntry, EventList, EventSummary, Feed, Kept, SeatCounts, Seats, SeatsChange,
};
use onsale_api::text::time_text;
use onsale_core::change::SeatState;
use onsale_core::ids::{Revision, SaleId};
use onsale_core::seating::Purpose;
use onsale_engine::sellers::SellerRule;
use onsale_proto::channel::v1::SeatMap;
use prost::Message as _;

use crate::EventAdmin;

const PAGE_SIZE: usize = 100;
const PAGE_SIZE_MAX: usize = 1_000;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::list_events);
    routes.add(EventAdmin::get_event);
    routes.add(EventAdmin::get_seats);
    routes.add(EventAdmin::list_blocked_seats);
    routes.add(EventAdmin::dump_replica);
    routes.add(EventAdmin::inspect_replica);
}

impl EventAdmin {
    async fn list_events(&self, call: &Call, ListEvents { query }: ListEvents) -> Answer<EventList> {
        let count = match query.page_size {
            None if query.page.is_none() => usize::MAX,
            None => PAGE_SIZE,
            Some(size @ 1..=PAGE_SIZE_MAX) => size,
            Some(size) => {
                return Err(Problem::bad_request(format!("page_size: must be 1 to {PAGE_SIZE_MAX}, not {size}")).into());
            }
        };
        // The prefix keeps a page number from being read as an event ID.
        let from = match query.page.as_deref() {
            None | Some("") => Some(SaleId(0)),
            Some(page) => page.strip_prefix('e').and_then(|id| id.parse().ok()),
        };
        let from = from.ok_or_else(|| Problem::bad_request("page: must be the next_page of a response"))?;
        let (events, next) = match query.newest {
            Some(newest) => (self.newest_events(&call.caller, newest), None),
            None => self.event_page(&call.caller, from, count),
        };
        Ok(EventList { events, next_page: next.map(|id| format!("e{id}")) })
    }

    async fn get_event(&self, call: &Call, GetEvent { event_id, query }: GetEvent) -> Answer<EventSummary> {
        if query.linearizable {
            self.node.read_barrier(event_id).await?;
        }
        self.summary_for(&call.caller, event_id).await
    }

    async fn get_seats(&self, _: &Call, GetSeats { event_id, query }: GetSeats) -> Answer<Seats> {
        self.read_seats(event_id, query.linearizable).await
    }

    /// Returns the caller's `count` newest events of each organiser and mode, oldest first.
    pub(crate) fn newest_events(&self, caller: &Caller, count: usize) -> Vec<EventEntry> {
        // The newest events that an agent may sell need not be its organiser's newest.
        if self.node.agent_of(caller).is_some() {
            let (mut events, _) = self.event_page(caller, SaleId(0), usize::MAX);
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
        let events = self.node.select_events(caller, |index, own| index.newest(own, count));
        events.iter().rev().map(|it| self.node.view(it)).collect()
    }

    /// Returns up to `count` of the caller's events, starting at the ID `from`, and the ID of the next one.
    pub(crate) fn event_page(&self, caller: &Caller, from: SaleId, count: usize) -> (Vec<EventEntry>, Option<SaleId>) {
        let map = self.node.map();
        let agent = self.node.agent_of(caller).map(|id| (id, SellerRule::new(self.node.map(), self.node.now_ms())));
        let mut visible = map.sales.range(from.0..).filter(|(_, sale)| {
            agent.as_ref().is_none_or(|(id, rule)| rule.admits(sale, *id)) && caller.can_access(&sale.organiser)
        });
        let events = visible.by_ref().take(count).map(|(_, sale)| self.node.view(sale));
        (events.collect(), visible.next().map(|(id, _)| SaleId(*id)))
    }

    pub(crate) async fn summary(&self, event_id: SaleId) -> Answer<EventSummary> {
        let handle = self.node.replica(event_id)?;
        let entry = self.node.event_entry(event_id)?;
        let summary = handle.summary().await.map_err(|failure| self.node.read_failed(failure))?;
        // The remarks are the sale's note for staff, its status flags and its blocked seats.
        let remarks = handle.remarks().await.map_err(|failure| self.node.read_failed(failure))?;
        let counts = summary.counts;
        let by_state = [counts.free, counts.held, counts.sold, counts.blocked];
        let seats = SeatCounts {
            total: by_state.into_iter().map(u64::from).sum(),
            free: counts.free.into(),
            held: counts.held.into(),
            sold: counts.sold.into(),
            blocked: counts.blocked.into(),
        };
        Ok(EventSummary {
            entry: self.node.view(&entry),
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

    async fn list_blocked_seats(&self, _: &Call, ListBlockedSeats { event_id }: ListBlockedSeats) -> Answer<Blocked> {
        let remarks = self.node.replica(event_id)?.remarks().await.map_err(|failure| self.node.read_failed(failure))?;
        let map = self.node.read_layout(event_id).await?.map;
        // `purposes` groups the blocked seats by why they are blocked, such as "press". `including_sold` also counts
        // those that have since been sold. The response leaves it empty if it would only repeat `purposes`.
        let any_sold = remarks.including_sold != remarks.purposes;
        let including_sold = remarks.including_sold.into_iter().filter(|_| any_sold);
        let purposes = Vec::from_iter(remarks.purposes.into_iter().map(|purpose| purpose_view(purpose, &map)));
        let with_purpose: u64 = purposes.iter().map(|purpose| purpose.seats).sum();
        let seats = u64::from(remarks.blocked);
        Ok(Blocked {
            event_id: event_id.0,
            seats,
            without_purpose: seats.saturating_sub(with_purpose),
            purposes,
            including_sold: including_sold.map(|purpose| purpose_view(purpose, &map)).collect(),
        })
    }

    pub fn read_seats(&self, event_id: SaleId, is_linearizable: bool) -> BoxFuture<'_, Answer<Seats>> {
        Box::pin(async move {
            let handle = self.node.replica(event_id)?;
            let seats = handle.seats(is_linearizable).await.map_err(|failure| self.node.read_failed(failure))?;
            Ok(seats_view(event_id, &seats))
        })
    }

    /// Streams the seat changes after a revision, until the replica becomes stale.
    pub fn watch_seats(&self, event_id: SaleId, from: u64) -> BoxFuture<'_, Answer<Feed>> {
        Box::pin(async move {
            let handle = self.node.replica(event_id)?;
            self.check_not_stale(event_id)?;
            let stale = self.node.parts.cluster.clone().until_stale(handle.group());
            let (reason, detail) = match handle.watch(Revision(from)).await {
                Ok(feed) => return Ok(change_stream(feed).take_until(stale).boxed()),
                Err(WatchFailure::Stopped) => return Err(onsale_admin::refusals::no_leader()),
                Err(WatchFailure::FromTheFuture) => (Reason::Conflict, "this node has not reached that revision yet"),
                Err(WatchFailure::Compacted) => {
                    let detail = "the changes after that revision are no longer available. Fetch the seats again";
                    (Reason::Compacted, detail)
                }
            };
            Err(Problem::new(reason, detail).with("from", from).into())
        })
    }

    /// Refuses to stream from a stale replica, which a client would mistake for an event without activity.
    pub fn check_not_stale(&self, event_id: SaleId) -> Answer<()> {
        if self.node.parts.cluster.is_stale(self.node.replica(event_id)?.group()) {
            let reason = "this node has lost contact with the event's leader. Use another node";
            return Err(Problem::new(Reason::NoLeader, reason).into());
        }
        Ok(())
    }

    /// Returns a snapshot of this node's replica. It never uses another node's, because audits compare the replicas.
    async fn dump_replica(&self, _: &Call, DumpReplica { event_id }: DumpReplica) -> Answer<Reply> {
        let Some(handle) = self.node.router().sales.get(event_id) else {
            self.node.event_entry(event_id)?; // An unknown event gets its own error.
            let reason = "this node has no replica of the event's group. Use another node";
            return Err(Problem::new(Reason::NoReplicaHere, reason).into());
        };
        let layout = handle.layout().await.map_err(|failure| self.node.read_failed(failure))?;
        let exported = handle.export().await.map_err(|failure| self.node.read_failed(failure))?;
        let applied_index = exported.applied_index;
        let bytes = encode_sale(event_id, layout, &exported).encode_to_vec();
        Ok(Reply::file("application/x-protobuf", bytes).with_header("x-applied-index", applied_index.to_string()))
    }

    async fn inspect_replica(&self, _: &Call, InspectReplica { event_id }: InspectReplica) -> Answer<Belief> {
        let handle = self.node.replica(event_id)?;
        let summary = handle.summary().await.map_err(|failure| self.node.read_failed(failure))?;
        Ok(debug_view(self.node.parts.cluster.node_id(), event_id, &summary))
    }

    /// Returns an event's summary. An agent gets it without the organiser's totals, note and other allotments.
    /// Its `seats.sold` is what it has used of its allotment, including its holds.
    pub fn summary_for<'a>(&'a self, caller: &'a Caller, event_id: SaleId) -> BoxFuture<'a, Answer<EventSummary>> {
        Box::pin(async move {
            let mut summary = self.summary(event_id).await?;
            if self.node.agent_of(caller).is_some() {
                let (_, channel) = onsale_admin::commands::seller(caller);
                let used = self.node.query(event_id, move |sale, _| sale.channel_used(channel)).await?;
                let SeatCounts { total, free, .. } = summary.seats;
                summary.seats = SeatCounts { total, free, sold: used.into(), ..SeatCounts::default() };
                (summary.holds, summary.orders) = (0, 0);
                summary.note.clear();
                summary.rules.channels.retain(|it| it.channel == channel.0);
            }
            Ok(summary)
        })
    }
}

fn purpose_view(purpose: Purpose, map: &SeatMap) -> Kept {
    let house_seats = purpose.is_house();
    let Purpose { name, seats } = purpose;
    let spans = seats.iter().map(|run| Span { section: run.section, seat: run.first, count: u32::from(run.count) });
    Kept {
        purpose: name,
        house_seats,
        seats: seats.iter().map(|run| u64::from(run.count)).sum(),
        spans: spans.collect(),
        places: places(map, &seats),
    }
}

fn debug_view(node_id: u64, event_id: SaleId, summary: &Summary) -> Belief {
    let counts = &summary.counts;
    Belief {
        node_id,
        event_id: event_id.0,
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

fn seats_view(event_id: SaleId, seats: &SeatsView) -> Seats {
    let sections = seats.sections.iter().enumerate();
    Seats {
        event_id: event_id.0,
        revision: seats.revision.0,
        applied_index: seats.applied_index,
        sections: sections
            .map(|(section, seats)| responses::SectionSeats {
                section: section as u32,
                seat_count: seats.seat_count,
                held: STANDARD.encode(&seats.held),
                sold: STANDARD.encode(&seats.sold),
                blocked: STANDARD.encode(&seats.blocked),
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
        let response = Changes {
            revision: changes.last().map_or(0, |change| change.revision.0),
            changes: changes.iter().filter_map(seats_change).collect(),
        };
        Some((response, feed))
    };
    stream::unfold(feed, next).fuse().boxed()
}

fn seats_change(change: &WatchedChange) -> Option<SeatsChange> {
    let (run, from, to) = change.seats?;
    Some(SeatsChange {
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
