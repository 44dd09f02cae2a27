//! Injects network faults: partitions, resets, and lost, delayed, duplicated, reordered or throttled packets.
//!
//! The functions that end a fault return 1 if it affected any packet, otherwise 0.

use std::time::Duration;

use rand::RngExt as _;
use rand::seq::SliceRandom as _;

use super::{ActiveFault, Harness};
use crate::procs::BoxError;
use crate::procs::fault::Kind;
use crate::procs::relay::Impairment;

const KBIT_PER_S: u32 = 400;
const QUEUE_LATENCY: Duration = Duration::from_millis(400);

impl Harness {
    pub(super) fn add_filters(&mut self, active: &ActiveFault) -> Result<(), BoxError> {
        let nodes = &active.nodes;
        if active.kind == Kind::ClientsCutOff {
            return self.cut_clients(nodes[0]);
        }
        let cuts = self.cuts(active)?;
        let percent = self.rng.random_range(5..=20);
        let network = self.cluster.network()?;
        match active.kind {
            Kind::ConnectionsReset => return network.reset(nodes[0]),
            Kind::PacketLoss => {
                let mut nodes = nodes.iter();
                return nodes.try_for_each(|index| network.drop_packets(*index, percent));
            }
            _ => {}
        }
        cuts.into_iter().try_for_each(|(from, to)| network.cut(from, to))
    }

    /// Returns the `(from, to)` pairs of nodes whose packets the fault drops.
    fn cuts(&mut self, active: &ActiveFault) -> Result<Vec<(usize, usize)>, BoxError> {
        let mut nodes = active.nodes.clone();
        nodes.shuffle(&mut self.rng);
        let count = nodes.len();
        let reaches: Box<dyn Fn(usize, usize) -> bool> = match active.kind {
            // The nodes are shuffled, so the leader may be on either side.
            Kind::PartitionHalves => Box::new(move |a, b| (a < count / 2) == (b < count / 2)),
            Kind::PartitionRing => Box::new(move |a, b| (a + 1) % count == b || (b + 1) % count == a),
            // One node reaches all others, and is the only link between the two sides.
            Kind::PartitionBridge => Box::new(move |a, b| a == 0 || b == 0 || (a <= count / 2) == (b <= count / 2)),
            Kind::LeaderIsolated | Kind::PartitionOneWay => {
                return Ok(self.single_node_cuts(active));
            }
            _ => return Ok(Vec::new()),
        };
        let mut cuts = Vec::new();
        for (a, from) in nodes.iter().enumerate() {
            for (b, to) in nodes.iter().enumerate() {
                if a != b && !reaches(a, b) {
                    cuts.push((*from, *to));
                }
            }
        }
        Ok(cuts)
    }

    fn single_node_cuts(&mut self, active: &ActiveFault) -> Vec<(usize, usize)> {
        let target = active.nodes[0];
        let others: Vec<usize> = self.cluster.running();
        let others = others.into_iter().filter(|index| *index != target);
        let (cut_outgoing, cut_incoming) = match active.kind {
            Kind::LeaderIsolated => (true, true),
            _ if self.rng.random_bool(0.5) => (true, false),
            _ => (false, true),
        };
        let mut cuts = Vec::new();
        for other in others {
            if cut_outgoing {
                cuts.push((target, other));
            }
            if cut_incoming {
                cuts.push((other, target));
            }
        }
        cuts
    }

    fn cut_clients(&mut self, index: usize) -> Result<(), BoxError> {
        match (&mut self.cluster.network, &self.cluster.nodes[index].proxy) {
            (Some(network), _) => network.cut_clients(index),
            (None, Some(proxy)) => {
                proxy.block();
                Ok(())
            }
            (None, None) => Ok(()),
        }
    }

    pub(super) fn remove_filters(&mut self, active: &ActiveFault) -> Result<u64, BoxError> {
        if let Some(proxy) = &self.cluster.nodes[active.nodes[0]].proxy {
            return Ok(proxy.unblock().min(1));
        }
        let all: Vec<usize> = (0..self.cluster.nodes.len()).collect();
        let packets = self.cluster.network()?.clear_rules(&all)?;
        Ok(packets.min(1))
    }

    pub(super) fn impair_link(&mut self, active: &ActiveFault) -> Result<(), BoxError> {
        let seed = self.rng.random();
        let delay = Duration::from_millis(self.rng.random_range(5..=20));
        let impairment = match active.kind {
            Kind::Delay => Impairment { delay, jitter: delay / 2, ..Impairment::default() },
            Kind::Duplicate => Impairment { duplicate_percent: 30, ..Impairment::default() },
            _ => Impairment { delay: delay / 4, reorder_percent: 20, ..Impairment::default() },
        };
        self.cluster.network()?.start_relay(active.nodes[0], impairment, seed)
    }

    pub(super) fn restore_link(&mut self, active: &ActiveFault) -> Result<u64, BoxError> {
        let stats = self.cluster.network()?.stop_relay(active.nodes[0])?;
        let frames = match active.kind {
            Kind::Delay => stats.delayed,
            Kind::Duplicate => stats.duplicated,
            _ => stats.reordered,
        };
        Ok(frames.min(1))
    }

    pub(super) fn limit_bandwidth(&mut self, active: &ActiveFault) -> Result<(), BoxError> {
        self.cluster.network()?.limit_bandwidth(active.nodes[0], KBIT_PER_S, QUEUE_LATENCY)
    }

    pub(super) fn unlimit_bandwidth(&mut self, active: &ActiveFault) -> Result<u64, BoxError> {
        let packets = self.cluster.network()?.unlimit_bandwidth(active.nodes[0])?;
        Ok(packets.min(1))
    }
}
