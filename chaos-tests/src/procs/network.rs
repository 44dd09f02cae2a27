//! Builds a cluster's virtual network: a namespace for each node and one for the clients, joined by a bridge in its own
//! namespace. The host's network is not touched.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use super::filter::{Filter, Rule};
use super::leftovers::CleanupList;
use super::namespace::{Namespace, NamespaceGuard};
use super::relay::{Impairment, Relay, RelayStats};
use super::{BoxError, box_error};

pub struct Network {
    cleanup: Arc<CleanupList>,
    bridge: Namespace,
    /// The namespace of the buyers and the harness.
    clients: Namespace,
    nodes: Vec<Namespace>,
    filter: Filter,
    /// The running relays, each with its node's index.
    relays: Vec<(usize, Relay)>,
    /// The nodes whose bandwidth is limited.
    shaped: Vec<usize>,
}

const CLIENTS: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 100);

impl Network {
    pub fn create(cleanup: &Arc<CleanupList>) -> Result<Network, BoxError> {
        let bridge = Namespace::create(cleanup, "bridge")?;
        bridge.ip("link add br0 type bridge forward_delay 0 stp_state 0\nlink set br0 up")?;
        let clients = Namespace::create(cleanup, "clients")?;
        let network = Network {
            cleanup: Arc::clone(cleanup),
            bridge,
            clients,
            nodes: Vec::new(),
            filter: Filter::default(),
            relays: Vec::new(),
            shaped: Vec::new(),
        };
        network.attach(&network.clients, "clients", CLIENTS)?;
        Ok(network)
    }

    /// Creates the namespace of the next node, and returns its address.
    pub(crate) fn add_node(&mut self) -> Result<Ipv4Addr, BoxError> {
        let index = self.nodes.len();
        let netns = Namespace::create(&self.cleanup, &format!("n{}", index + 1))?;
        let address = Self::address(index);
        self.attach(&netns, &port(index), address)?;
        self.nodes.push(netns);
        Ok(address)
    }

    fn attach(&self, netns: &Namespace, port: &str, address: Ipv4Addr) -> Result<(), BoxError> {
        self.bridge.ip(&format!(
            "link add {port} type veth peer name eth0 netns {}\nlink set {port} master br0 up",
            netns.name()
        ))?;
        netns.ip(&format!("addr add {address}/24 dev eth0\nlink set eth0 up"))
    }

    pub fn address(index: usize) -> Ipv4Addr {
        Ipv4Addr::new(10, 77, 0, index as u8 + 1)
    }

    pub fn node(&self, index: usize) -> &Namespace {
        &self.nodes[index]
    }

    /// Moves this thread into the clients' namespace until the guard is dropped.
    pub(crate) fn enter_clients(&self) -> Result<NamespaceGuard, BoxError> {
        Ok(self.clients.enter_scoped()?)
    }

    /// Drops packets in one direction only.
    pub(crate) fn cut(&mut self, from: usize, to: usize) -> Result<(), BoxError> {
        self.add_rule(to, Rule::Drop(Self::address(from)))
    }

    pub(crate) fn cut_clients(&mut self, to: usize) -> Result<(), BoxError> {
        self.add_rule(to, Rule::Drop(CLIENTS))
    }

    /// Answers all packets to the node with TCP resets.
    pub(crate) fn reset(&mut self, index: usize) -> Result<(), BoxError> {
        let others = (0..self.nodes.len()).filter(|other| *other != index);
        for from in others.map(Self::address).chain([CLIENTS]) {
            self.filter.add(index, Rule::Reset(from));
        }
        self.filter.apply(index, &self.nodes[index])
    }

    pub(crate) fn drop_packets(&mut self, index: usize, percent: u32) -> Result<(), BoxError> {
        self.add_rule(index, Rule::Loss(percent))
    }

    fn add_rule(&mut self, index: usize, rule: Rule) -> Result<(), BoxError> {
        self.filter.add(index, rule);
        self.filter.apply(index, &self.nodes[index])
    }

    /// Removes these nodes' filter rules, and returns how many packets matched them.
    pub(crate) fn clear_rules(&mut self, nodes: &[usize]) -> Result<u64, BoxError> {
        let mut packets = 0;
        for index in self.filter.nodes() {
            if nodes.contains(&index) {
                packets += self.filter.remove(index, &self.nodes[index])?;
            }
        }
        Ok(packets)
    }

    /// Routes all of a node's frames through a relay that delays, duplicates or reorders them.
    pub(crate) fn start_relay(&mut self, index: usize, impairment: Impairment, seed: u64) -> Result<(), BoxError> {
        // The new path is: the node's port, the relay, `far`, its veth peer `near`, and the bridge.
        let (port, near, far) = (port(index), format!("near{index}"), format!("far{index}"));
        self.bridge.ip(&format!(
            "link add {near} type veth peer name {far}\nlink set {near} master br0 up\n\
             link set {far} up"
        ))?;
        let relay = {
            let _guard = self.bridge.enter_scoped()?;
            Relay::start(&port, &far, impairment, seed)?
        };
        self.relays.push((index, relay));
        self.bridge.ip(&format!("link set {port} nomaster"))
    }

    pub(crate) fn stop_relay(&mut self, index: usize) -> Result<RelayStats, BoxError> {
        let position = self.relays.iter().position(|(node, _)| *node == index);
        let position = position.ok_or_else(|| box_error("there is no relay"))?;
        self.bridge.ip(&format!("link set {} master br0", port(index)))?;
        let stats = self.relays.swap_remove(position).1.stop()?;
        self.bridge.ip(&format!("link delete near{index}"))?;
        Ok(stats)
    }

    /// Limits a node to `kbit` kilobits per second in each direction. Packets wait for at most `queue`.
    pub(crate) fn limit_bandwidth(&mut self, index: usize, kbit: u32, queue: Duration) -> Result<(), BoxError> {
        let (rate, latency) = (format!("{kbit}kbit"), format!("{}ms", queue.as_millis()));
        let port = port(index);
        self.shaped.push(index);
        for (netns, device) in [(&self.nodes[index], "eth0"), (&self.bridge, port.as_str())] {
            let add = ["qdisc", "replace", "dev", device, "root", "tbf", "rate"];
            let rest = [rate.as_str(), "burst", "16kb", "latency", latency.as_str()];
            netns.run("tc", &[&add[..], &rest[..]].concat(), "")?;
        }
        Ok(())
    }

    /// Lifts the bandwidth limit, and returns how many packets it delayed or dropped.
    pub(crate) fn unlimit_bandwidth(&mut self, index: usize) -> Result<u64, BoxError> {
        self.shaped.retain(|shaped| *shaped != index);
        let port = port(index);
        let mut packets = 0;
        for (netns, device) in [(&self.nodes[index], "eth0"), (&self.bridge, port.as_str())] {
            packets += overlimits(&netns.run("tc", &["-s", "qdisc", "show", "dev", device], "")?);
            netns.run("tc", &["qdisc", "delete", "dev", device, "root"], "")?;
        }
        Ok(packets)
    }

    /// Ends all network faults.
    pub(crate) fn heal(&mut self) -> Result<(), BoxError> {
        self.clear_rules(&self.filter.nodes())?;
        for index in 0..self.nodes.len() {
            if self.relays.iter().any(|(node, _)| *node == index) {
                self.stop_relay(index)?;
            }
            if self.shaped.contains(&index) {
                self.unlimit_bandwidth(index)?;
            }
        }
        Ok(())
    }
}

fn port(index: usize) -> String {
    format!("node{index}")
}

/// Sums the `overlimits` in the output of `tc -s`: `… (dropped 3, overlimits 40 requeues 0)`.
fn overlimits(text: &str) -> u64 {
    let parts = text.split("overlimits ").skip(1);
    parts.filter_map(|rest| rest.split(' ').next()?.parse::<u64>().ok()).sum()
}
