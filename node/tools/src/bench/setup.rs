//! Prepares a benchmark: creates a partner and the events, finds their leaders and plans the connections.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use onsale_cluster::components::{Net, WallClock};

use super::{Args, Workload};
use crate::load::connect::{Bearer, MachineClock};
use crate::local::LocalCluster;
use crate::local::api::{self, Api, NewEvent};

/// Everything that the load generator needs to know about the cluster.
pub struct Fixture {
    pub net: Arc<dyn Net>,
    pub wall: Arc<dyn WallClock>,
    pub key: Bearer,
    pub api: Api,
    pub events: Vec<u64>,
    pub connections: Vec<Connection>,
    addresses: Vec<String>,
    /// The leader of each event, as an index into `addresses`.
    leaders: Vec<usize>,
}

/// The plan for one connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Connection {
    pub address: String,
    /// Indexes into `Fixture::events`.
    pub events: Vec<usize>,
    /// The number of calls that the connection keeps in flight.
    pub calls: usize,
}

pub(crate) async fn prepare(local: &LocalCluster, args: &Args) -> anyhow::Result<Fixture> {
    let api = local.api();
    let workload = args.workload;
    let (key, events, leaders) = api::run_blocking(move || {
        let key = api.create_partner("bench")?.key;
        Ok((key, open_events(&api, workload)?, leaders(&api)?))
    })
    .await?;
    let leader_of = |event: &api::Event| -> anyhow::Result<usize> {
        let leader = leaders.get(&event.group).context("an event's group is not listed")?;
        local.index_of(*leader).context("the leader is not a known node")
    };
    let mut fixture = Fixture {
        net: local.net()?,
        wall: Arc::new(MachineClock),
        key: Bearer::new(&key).context("the node returned a malformed API key")?,
        api: local.api(),
        events: events.iter().map(|event| event.event_id).collect(),
        connections: Vec::new(),
        addresses: local.partner_addresses(),
        leaders: events.iter().map(leader_of).collect::<anyhow::Result<_>>()?,
    };
    fixture.plan_connections(args);
    Ok(fixture)
}

impl Fixture {
    /// Distributes the requested concurrency over connections.
    pub(crate) fn plan_connections(&mut self, args: &Args) {
        let calls = args.concurrency() as usize;
        self.connections = if args.spread {
            spread(&self.addresses, self.leaders.len(), args.sessions(), calls)
        } else {
            to_leaders(&self.addresses, &self.leaders, args.sessions(), calls)
        };
    }
}

/// Describes a test event. No hold in it expires during a measurement.
pub fn test_event<'a>(name: &'a str, plan: &'a [u8]) -> NewEvent<'a> {
    NewEvent { name, venue: "Benchmark", test_mode: true, hold_ttl_s: 1800, plan, dedupe: false }
}

pub fn live_event<'a>(name: &'a str, plan: &'a [u8]) -> NewEvent<'a> {
    NewEvent { name, venue: "Stadium", test_mode: false, hold_ttl_s: 600, plan, dedupe: false }
}

/// Returns the nodes' partner addresses, starting with that of the event's leader.
pub fn leader_first(local: &LocalCluster, event: &api::Event) -> anyhow::Result<Vec<String>> {
    let leader = event.leader.and_then(|id| local.index_of(id));
    let mut addresses = local.partner_addresses();
    addresses.swap(0, leader.context("the event has no leader")?);
    Ok(addresses)
}

fn open_events(api: &Api, workload: Workload) -> anyhow::Result<Vec<api::Event>> {
    let plan = workload.plan();
    let mut events = Vec::with_capacity(workload.events());
    for number in 0..workload.events() {
        let event = api.open_event(&test_event(&format!("{workload} {number}"), &plan))?;
        if let Some(prices) = workload.prices() {
            api.set_prices(event.event_id, prices)?;
        }
        events.push(event);
    }
    Ok(events)
}

/// Waits until leadership is stable, and returns the leader of each group.
fn leaders(api: &Api) -> anyhow::Result<BTreeMap<u32, u64>> {
    let deadline = Instant::now() + Duration::from_secs(20);
    let mut previous = BTreeMap::new();
    loop {
        let current: BTreeMap<u32, u64> =
            api.groups()?.iter().filter_map(|group| Some((group.group_id, group.leader?))).collect();
        if !current.is_empty() && current == previous {
            return Ok(current);
        }
        if Instant::now() > deadline {
            bail!("timed out waiting for group leadership to stabilise");
        }
        previous = current;
        std::thread::sleep(Duration::from_millis(500));
    }
}

/// Plans connections to all nodes, round-robin. Each connection sells all events.
fn spread(addresses: &[String], events: usize, sessions: usize, calls: usize) -> Vec<Connection> {
    (0..sessions)
        .map(|session| Connection {
            address: addresses[session % addresses.len()].clone(),
            events: (0..events).collect(),
            calls: share(calls, sessions, session),
        })
        .collect()
}

/// Plans connections to leaders only. Each node gets calls in proportion to the number of events that it leads.
fn to_leaders(addresses: &[String], leaders: &[usize], sessions: usize, calls: usize) -> Vec<Connection> {
    let mut nodes: Vec<usize> = leaders.to_vec();
    nodes.sort_unstable();
    nodes.dedup();
    let sessions = sessions.max(nodes.len());
    let mut connections = Vec::new();
    let mut assigned = 0;
    let mut event_count = 0;
    for (index, node) in nodes.iter().enumerate() {
        let events: Vec<usize> = (0..leaders.len()).filter(|event| leaders[*event] == *node).collect();
        event_count += events.len();
        // Round the running total, so that every call is assigned.
        let node_calls = calls * event_count / leaders.len() - assigned;
        assigned += node_calls;
        let node_sessions = share(sessions, nodes.len(), index).clamp(1, node_calls.max(1));
        connections.extend((0..node_sessions).map(|session| Connection {
            address: addresses[*node].clone(),
            events: events.clone(),
            calls: share(node_calls, node_sessions, session),
        }));
    }
    connections.retain(|connection| connection.calls > 0);
    connections
}

/// Splits `total` evenly into `parts`, and returns the size of part `index`.
fn share(total: usize, parts: usize, index: usize) -> usize {
    total * (index + 1) / parts - total * index / parts
}

#[cfg(test)]
mod tests {
    use super::*;

    fn addresses() -> Vec<String> {
        ["a", "b", "c"].map(str::to_owned).to_vec()
    }

    /// Returns each connection's address, number of events and number of calls.
    fn calls(connections: &[Connection]) -> Vec<(&str, usize, usize)> {
        connections.iter().map(|it| (it.address.as_str(), it.events.len(), it.calls)).collect()
    }

    #[test]
    fn single_event_connects_only_to_its_leader() {
        let connections = to_leaders(&addresses(), &[1], 4, 4096);
        assert_eq!(calls(&connections), [("b", 1, 1024); 4]);
        assert_eq!(calls(&to_leaders(&addresses(), &[2], 1, 1)), [("c", 1, 1)]);
    }

    #[test]
    fn calls_are_proportional_to_events_led() {
        let leaders = [0, 0, 0, 1, 1, 1, 2, 2];
        let connections = to_leaders(&addresses(), &leaders, 4, 1000);
        let total: usize = connections.iter().map(|it| it.calls).sum();
        assert_eq!(total, 1000);
        assert_eq!(calls(&connections), [("a", 3, 375), ("b", 3, 375), ("c", 2, 125), ("c", 2, 125)]);
    }

    #[test]
    fn spread_goes_to_every_node() {
        let connections = spread(&addresses(), 1, 4, 10);
        assert_eq!(calls(&connections), [("a", 1, 2), ("b", 1, 3), ("c", 1, 2), ("a", 1, 3)]);
    }
}
