//! Polls a cluster for the state and metrics that `onsale ctl top` and `onsale ctl rollout` need.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use onsale_api::platform_problems::PlatformProblem;
use onsale_api::problem::Problem;
use onsale_api::responses::{EventEntry, EventList, EventSummary, GroupList, NodeList, Queue};
use onsale_core::ids::SaleId;

use super::scrape::Scrape;
use crate::catalogue::{Catalogue, start_ms};
use crate::client::Client;
use crate::{api, problems};

/// Each event costs two requests per poll.
pub const EVENTS_MAX: usize = 12;
/// Longer than a node waits for its peers, so that it has time to report the unresponsive ones.
const CALL_TIMEOUT: Duration = Duration::from_secs(5);
const METRICS_TIMEOUT: Duration = Duration::from_secs(2);
/// Reading the catalogue touches every sale, so it is not done on every poll.
const CATALOGUE_TTL: Duration = Duration::from_secs(15);

/// The state of a cluster at one point in time.
pub struct Sample {
    pub at: Instant,
    /// The node that answered.
    pub url: String,
    pub nodes: NodeList,
    pub groups: GroupList,
    pub metrics: BTreeMap<u64, Result<Scrape>>,
    pub events: Vec<Event>,
    /// Events that are not closed and not shown.
    pub other_events: usize,
    pub problems: Vec<PlatformProblem>,
}

pub struct Event {
    pub entry: EventEntry,
    pub starts_at: String,
    pub is_cancelled: bool,
    pub at: Instant,
    pub summary: Option<EventSummary>,
    pub queue: Option<Queue>,
    pub problems: Vec<String>,
}

pub struct Poller {
    client: Client,
    /// The addresses to try if the current node does not respond.
    fallbacks: Vec<String>,
    /// The events given on the command line.
    selected: Vec<SaleId>,
    catalogue: Catalogue,
    catalogue_at: Option<Instant>,
}

impl Poller {
    pub fn new(client: &Client, selected: Vec<SaleId>) -> Poller {
        Poller {
            client: client.with_timeout(CALL_TIMEOUT),
            fallbacks: Vec::new(),
            selected,
            catalogue: Catalogue::default(),
            catalogue_at: None,
        }
    }

    /// Like `poll`, but first refreshes a stale catalogue, which determines the busiest events.
    pub(crate) fn poll_with_catalogue(&mut self) -> Result<Sample> {
        if self.catalogue_at.is_none_or(|at| at.elapsed() > CATALOGUE_TTL) {
            self.catalogue.0.extend(Catalogue::read(&self.client).0);
            self.catalogue_at = Some(Instant::now());
        }
        self.poll()
    }

    pub fn poll(&mut self) -> Result<Sample> {
        let at = Instant::now();
        let nodes = self.nodes()?;
        let (client, catalogue) = (&self.client, &self.catalogue);
        let (entries, other_events) = choose(client.send(&api::list_events())?, &self.selected, catalogue)?;
        let (groups, metrics, events) = thread::scope(|scope| {
            let metrics = nodes.nodes.iter().map(|node| {
                let remote = client.for_address(&node.http_address).with_timeout(METRICS_TIMEOUT);
                let scrape = move || remote.metrics().map(|text| Scrape::parse(&text));
                (node.node_id, scope.spawn(scrape))
            });
            let metrics: Vec<_> = metrics.collect();
            let events = entries.into_iter().map(|entry| scope.spawn(move || fetch_event(client, entry, catalogue)));
            let events: Vec<_> = events.collect();
            let groups = client.send(&api::list_groups());
            let metrics = metrics.into_iter().map(|(id, task)| (id, join(task)));
            let events = events.into_iter().map(join);
            (groups, metrics.collect(), events.collect())
        });
        let listed = client.send(&api::ListProblems { query: Default::default() })?;
        Ok(Sample {
            at,
            url: client.url().to_owned(),
            nodes,
            groups: groups?,
            metrics,
            events,
            other_events,
            problems: listed.problems,
        })
    }

    /// Lists the nodes, and switches to another one if the current node is unreachable.
    fn nodes(&mut self) -> Result<NodeList> {
        let nodes: NodeList = match self.client.send(&api::ListNodes {}) {
            Ok(nodes) => nodes,
            // The node did answer, with an API error, so another node would not help.
            Err(error) if error.is::<Problem>() => return Err(error),
            Err(error) => {
                let mut fallbacks = self.fallbacks.iter().map(|address| self.client.for_address(address));
                let reachable = fallbacks.find_map(|client| Some((client.send(&api::ListNodes {}).ok()?, client)));
                let (nodes, client) = reachable.ok_or(error)?;
                self.client = client;
                nodes
            }
        };
        let addresses = nodes.nodes.iter().map(|node| node.http_address.clone());
        self.fallbacks = fallbacks(self.client.url(), addresses.collect());
        Ok(nodes)
    }
}

/// Returns the other nodes' addresses, or none if `url` is a tunnel or proxy, which the API key must not bypass.
fn fallbacks(url: &str, addresses: Vec<String>) -> Vec<String> {
    let current = url.split_once("://").map_or(url, |(_, address)| address);
    let (own, others): (Vec<_>, _) = addresses.into_iter().partition(|it| it == current);
    if own.is_empty() { Vec::new() } else { others }
}

/// Returns the events to show, and the number of others that are not closed.
fn choose(list: EventList, selected: &[SaleId], catalogue: &Catalogue) -> Result<(Vec<EventEntry>, usize)> {
    let is_listed = |id: &&SaleId| list.events.iter().any(|entry| entry.event_id == id.0);
    if let Some(id) = selected.iter().find(|id| !is_listed(id)) {
        bail!("there is no event {id}. List events with `onsale ctl events list`");
    }
    let is_open = |entry: &EventEntry| entry.state == "opened";
    let open = list.events.iter().filter(|entry| is_open(entry)).count();
    let mut events = list.events;
    events.retain(|entry| selected.contains(&SaleId(entry.event_id)) || selected.is_empty() && is_open(entry));
    events.sort_by_key(|entry| {
        let phase = catalogue.phase(SaleId(entry.event_id));
        let is_finished = matches!(phase, "closed" | "cancelled");
        let id = SaleId(entry.event_id);
        let demand = Reverse(catalogue.0.get(&id).map_or(0, |it| it.popularity));
        // Demand outranks being on sale, because an announced event can already have a full waiting room.
        (is_finished, demand, phase == "announced", start_ms(entry), Reverse(id))
    });
    events.truncate(EVENTS_MAX);
    let others = open - events.iter().filter(|entry| is_open(entry)).count();
    Ok((events, others))
}

fn fetch_event(client: &Client, entry: EventEntry, catalogue: &Catalogue) -> Event {
    let summary = client.send(&api::get_event(SaleId(entry.event_id)));
    let at = Instant::now();
    let queue = match summary {
        Ok(_) => client.send_optional("NO_ROOM", &api::GetQueue { event_id: SaleId(entry.event_id) }),
        Err(_) => Ok(None),
    };
    Event {
        at,
        starts_at: catalogue.starts_at(&entry),
        is_cancelled: catalogue.phase(SaleId(entry.event_id)) == "cancelled",
        summary: summary.as_ref().ok().cloned(),
        queue: queue.as_ref().ok().cloned().flatten(),
        problems: problems::diagnose(&entry, summary, queue),
        entry,
    }
}

fn join<T>(task: thread::ScopedJoinHandle<'_, T>) -> T {
    task.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalogue::CatalogueEntry;

    #[test]
    fn fallback_does_not_bypass_a_tunnel() {
        let addresses = || vec!["one:7200".to_owned(), "two:7200".to_owned()];
        assert_eq!(fallbacks("https://one:7200", addresses()), ["two:7200"]);
        assert!(fallbacks("http://localhost:7200", addresses()).is_empty());
    }

    #[test]
    fn the_busiest_events_are_shown_unless_others_are_named() {
        let entry = |event_id| EventEntry {
            event_id,
            state: if event_id == 20 { "closed" } else { "opened" }.into(),
            ..EventEntry::default()
        };
        let sales = [(1, "open", 5), (2, "announced", 9), (18, "announced", 0), (19, "cancelled", 99)];
        let sales = sales.map(|(id, phase, popularity)| {
            let listed = CatalogueEntry { phase: phase.into(), popularity, ..CatalogueEntry::default() };
            (SaleId(id), listed)
        });
        let catalogue = Catalogue(sales.into());
        let chosen = |selected: &[u64]| {
            let events = (1..=20).map(entry).collect();
            let selected = Vec::from_iter(selected.iter().copied().map(SaleId));
            let (entries, others) = choose(EventList { events, next_page: None }, &selected, &catalogue).ok()?;
            Some((entries.iter().map(|entry| entry.event_id).collect(), others))
        };
        // Events 2 and 1 have demand. The newest of the rest follow, except 18 (announced) and 19 (cancelled).
        let busiest: Vec<u64> = [2, 1].into_iter().chain((8..=17).rev()).collect();
        assert_eq!(chosen(&[]), Some((busiest, 7)));
        assert_eq!(chosen(&[3, 20]), Some((vec![20, 3], 18)));
        assert_eq!(chosen(&[3, 21]), None);
    }
}
