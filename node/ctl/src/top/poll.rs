//! Asks a cluster for all that one board shows.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::bail;
use onsale_api::platform_problems::{PlatformProblem, PlatformProblems};
use onsale_api::problem::Problem;
use onsale_api::responses::{EventEntry, EventList, EventSummary, GroupList, NodeList, Queue};

use super::scrape::Scrape;
use crate::catalogue::{Catalogue, start_ms};
use crate::client::Client;
use crate::problems;

/// Each event costs the cluster two calls a look.
pub const EVENTS_MAX: usize = 12;
/// Longer than a node waits for its peers, so that it can name the silent ones.
const CALL_LIMIT: Duration = Duration::from_secs(5);
const METRICS_LIMIT: Duration = Duration::from_secs(2);
/// Reading the catalogue touches every sale, so it is not done for each look.
const CATALOGUE_EVERY: Duration = Duration::from_secs(15);

/// A cluster at one moment.
pub struct Look {
    pub at: Instant,
    /// The node that answered.
    pub url: String,
    pub nodes: NodeList,
    pub groups: GroupList,
    pub metrics: BTreeMap<u64, anyhow::Result<Scrape>>,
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
    pub trouble: Vec<String>,
}

pub struct Lookout {
    client: Client,
    /// The nodes that may be asked when this one does not answer.
    spares: Vec<String>,
    named: Vec<u64>,
    catalogue: Catalogue,
    catalogue_at: Option<Instant>,
}

impl Lookout {
    pub fn new(client: &Client, named: Vec<u64>) -> Lookout {
        Lookout {
            client: client.within(CALL_LIMIT),
            spares: Vec::new(),
            named,
            catalogue: Catalogue::default(),
            catalogue_at: None,
        }
    }

    /// Looks with a recent catalogue, by which the events are chosen.
    pub fn look_at_sales(&mut self) -> anyhow::Result<Look> {
        if self
            .catalogue_at
            .is_none_or(|at| at.elapsed() > CATALOGUE_EVERY)
        {
            let catalogue = Catalogue::read(&self.client);
            self.catalogue.0.extend(catalogue.0);
            self.catalogue_at = Some(Instant::now());
        }
        self.look()
    }

    pub fn look(&mut self) -> anyhow::Result<Look> {
        let at = Instant::now();
        let nodes = self.nodes()?;
        let (client, catalogue) = (&self.client, &self.catalogue);
        let (entries, other_events) = choose(client.get("/v1/events")?, &self.named, catalogue)?;
        let (groups, metrics, events) = thread::scope(|scope| {
            let metrics = nodes.nodes.iter().map(|node| {
                let there = client.at(&node.http_address).within(METRICS_LIMIT);
                let scrape = move || there.metrics().map(|text| Scrape::read(&text));
                (node.node_id, scope.spawn(scrape))
            });
            let metrics: Vec<_> = metrics.collect();
            let events = entries.into_iter();
            let events = events.map(|entry| scope.spawn(move || ask(client, entry, catalogue)));
            let events: Vec<_> = events.collect();
            let groups = client.get("/v1/groups");
            let metrics = metrics.into_iter().map(|(id, task)| (id, joined(task)));
            let events = events.into_iter().map(joined);
            (groups, metrics.collect(), events.collect())
        });
        // Versions before 0.4 lack this route.
        let listed: Option<PlatformProblems> = client.get_unless("UNKNOWN_PATH", "/v1/problems")?;
        Ok(Look {
            at,
            url: client.url().to_owned(),
            nodes,
            groups: groups?,
            metrics,
            events,
            other_events,
            problems: listed.map(|it| it.problems).unwrap_or_default(),
        })
    }

    /// Lists the nodes, and turns to another if the one that was asked is gone.
    fn nodes(&mut self) -> anyhow::Result<NodeList> {
        let nodes: NodeList = match self.client.get("/v1/nodes") {
            Ok(nodes) => nodes,
            Err(refusal) if refusal.is::<Problem>() => return Err(refusal),
            Err(silence) => {
                let mut spares = self.spares.iter().map(|address| self.client.at(address));
                let found = spares.find_map(|spare| Some((spare.get("/v1/nodes").ok()?, spare)));
                let (nodes, spare) = found.ok_or(silence)?;
                self.client = spare;
                nodes
            }
        };
        let addresses = nodes.nodes.iter().map(|node| node.http_address.clone());
        self.spares = spares(self.client.url(), addresses.collect());
        Ok(nodes)
    }
}

/// Returns the other nodes' addresses, or none behind a tunnel or proxy: the key must not go round that.
fn spares(url: &str, addresses: Vec<String>) -> Vec<String> {
    let asked = url.split_once("://").map_or(url, |(_, address)| address);
    let (own, others): (Vec<_>, _) = addresses.into_iter().partition(|known| known == asked);
    if own.is_empty() { Vec::new() } else { others }
}

/// Returns the events to show, and the number of others that are not closed.
fn choose(
    list: EventList,
    named: &[u64],
    catalogue: &Catalogue,
) -> anyhow::Result<(Vec<EventEntry>, usize)> {
    let is_listed = |id: &&u64| list.events.iter().any(|entry| entry.event_id == **id);
    if let Some(id) = named.iter().find(|id| !is_listed(id)) {
        bail!("there is no event {id}. List events with `onsale ctl events list`");
    }
    let is_open = |entry: &EventEntry| entry.state == "opened";
    let open = list.events.iter().filter(|entry| is_open(entry)).count();
    let mut shown = list.events;
    shown.retain(|entry| named.contains(&entry.event_id) || named.is_empty() && is_open(entry));
    shown.sort_by_key(|entry| {
        let stage = match catalogue.phase(entry.event_id) {
            "closed" | "cancelled" => 2,
            "announced" => 1,
            _ => 0,
        };
        let demand = catalogue
            .0
            .get(&entry.event_id)
            .map_or(0, |it| it.popularity);
        // An announced event has demand once its lobby fills.
        (
            stage == 2,
            Reverse(demand),
            stage,
            start_ms(entry),
            Reverse(entry.event_id),
        )
    });
    shown.truncate(EVENTS_MAX);
    let others = open - shown.iter().filter(|entry| is_open(entry)).count();
    Ok((shown, others))
}

fn ask(client: &Client, entry: EventEntry, catalogue: &Catalogue) -> Event {
    let path = format!("/v1/events/{}", entry.event_id);
    let summary = client.get::<EventSummary>(&path);
    let at = Instant::now();
    let queue = match summary {
        Ok(_) => client.get_unless("NO_ROOM", &format!("{path}/queue")),
        Err(_) => Ok(None),
    };
    Event {
        at,
        starts_at: catalogue.starts_at(&entry),
        is_cancelled: catalogue.phase(entry.event_id) == "cancelled",
        summary: summary.as_ref().ok().cloned(),
        queue: queue.as_ref().ok().cloned().flatten(),
        trouble: problems::why(&entry, summary, queue),
        entry,
    }
}

fn joined<T>(task: thread::ScopedJoinHandle<'_, T>) -> T {
    task.join()
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalogue::Listed;

    #[test]
    fn the_key_does_not_go_round_a_tunnel() {
        let addresses = || vec!["one:7200".to_owned(), "two:7200".to_owned()];
        assert_eq!(spares("https://one:7200", addresses()), ["two:7200"]);
        assert!(spares("http://localhost:7200", addresses()).is_empty());
    }

    #[test]
    fn the_busiest_events_are_shown_unless_others_are_named() {
        let entry = |event_id| EventEntry {
            moving: None,
            event_id,
            name: String::new(),
            venue: String::new(),
            organiser: String::new(),
            starts_at: None,
            test_mode: false,
            state: if event_id == 20 { "closed" } else { "opened" }.into(),
            group: 1,
            leader: None,
            ..EventEntry::default()
        };
        let sales = [
            (1, "open", 5),
            (2, "announced", 9),
            (18, "announced", 0),
            (19, "cancelled", 99),
        ];
        let sales = sales.map(|(id, phase, popularity)| {
            let listed = Listed {
                phase: phase.into(),
                popularity,
                ..Listed::default()
            };
            (id, listed)
        });
        let catalogue = Catalogue(sales.into());
        let chosen = |named: &[u64]| {
            let events = (1..=20).map(entry).collect();
            let (shown, others) = choose(EventList { events }, named, &catalogue).ok()?;
            Some((shown.iter().map(|entry| entry.event_id).collect(), others))
        };
        let busiest: Vec<u64> = [2, 1].into_iter().chain((8..=17).rev()).collect();
        assert_eq!(chosen(&[]), Some((busiest, 7)));
        assert_eq!(chosen(&[3, 20]), Some((vec![20, 3], 18)));
        assert_eq!(chosen(&[3, 21]), None);
    }
}
