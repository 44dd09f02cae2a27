//! `onsale ctl events list --problems`: checks every open event, and lists those that are frozen, leaderless or
//! unresponsive, or whose waiting room admits nobody although seats are available. Alerts cannot name these events,
//! because metrics have no event label.

use std::thread;

use onsale_api::responses::{EventEntry, EventList, EventSummary, Queue};
use onsale_core::ids::SaleId;
use serde::Serialize;

use crate::api;
use crate::client::Client;

/// Events are checked in parallel, because a request for one whose leader is down waits for a timeout.
const THREADS: usize = 8;

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ProblemList {
    /// Sorted by ID.
    pub events: Vec<ProblemEvent>,
    /// The number of events that were checked.
    pub asked: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ProblemEvent {
    pub event_id: u64,
    pub name: String,
    #[serde(skip)]
    pub starts_at: String,
    pub leader: Option<u64>,
    pub why: Vec<String>,
}

pub fn list(client: &Client) -> anyhow::Result<ProblemList> {
    let EventList { events: mut open, .. } = client.send(&api::list_events())?;
    open.retain(|entry| entry.state == "opened");
    let check_all = |entries: &[EventEntry]| Vec::from_iter(entries.iter().filter_map(|it| check(client, it)));
    let chunks = open.chunks(open.len().div_ceil(THREADS).max(1));
    let mut events: Vec<ProblemEvent> = thread::scope(|scope| {
        let threads = Vec::from_iter(chunks.map(|chunk| scope.spawn(move || check_all(chunk))));
        threads.into_iter().filter_map(|it| it.join().ok()).flatten().collect()
    });
    events.sort_by_key(|event| event.event_id);
    Ok(ProblemList { events, asked: open.len() })
}

fn check(client: &Client, entry: &EventEntry) -> Option<ProblemEvent> {
    let summary = client.send(&api::get_event(SaleId(entry.event_id)));
    let queue = client.send_optional("NO_ROOM", &api::GetQueue { event_id: SaleId(entry.event_id) });
    let problems = diagnose(entry, summary, queue);
    (!problems.is_empty()).then(|| ProblemEvent {
        event_id: entry.event_id,
        name: entry.name.clone(),
        starts_at: entry.starts_at.clone().unwrap_or_default(),
        leader: entry.leader,
        why: problems,
    })
}

/// Describes an event's problems. `queue` is `None` if the event has no waiting room.
pub(crate) fn diagnose(
    entry: &EventEntry,
    summary: anyhow::Result<EventSummary>,
    queue: anyhow::Result<Option<Queue>>,
) -> Vec<String> {
    let mut problems = Vec::new();
    if entry.leader.is_none() {
        problems.push(format!("group {} has no leader", entry.group));
    }
    let summary = match summary {
        Ok(summary) => summary,
        Err(error) => {
            problems.push(format!("not responding: {error}"));
            return problems;
        }
    };
    if let Some(reason) = &summary.frozen {
        problems.push(format!("frozen: {reason}"));
        return problems;
    }
    match queue {
        Ok(Some(queue)) => problems.extend(stall_reason(&summary.phase, &queue)),
        Ok(None) => {}
        Err(error) => problems.push(format!("waiting room is not responding: {error}")),
    }
    problems
}

/// Explains why a waiting room admits nobody although visitors are waiting and seats are available.
fn stall_reason(sale_phase: &str, queue: &Queue) -> Option<String> {
    if queue.waiting == 0 || queue.free == 0 || sale_phase == "closed" {
        return None;
    }
    let waiting = queue.waiting;
    match queue.phase.as_str() {
        // The beacon is a public random value that an operator must supply before visitors can be shuffled.
        "awaits_beacon" => Some(format!("waiting room needs its beacon, {waiting} waiting")),
        "open" if queue.paused => Some(format!("waiting room is paused, {waiting} waiting")),
        "open" if sale_phase != "open" => Some(format!("sale is {sale_phase}, {waiting} waiting")),
        "open" if queue.outflow_per_s == 0.0 => Some(format!(
            "no recent admissions: {waiting} waiting, {} active, target {:.2} per second",
            queue.at_the_desk, queue.outflow_target_per_s
        )),
        _ => None,
    }
}
