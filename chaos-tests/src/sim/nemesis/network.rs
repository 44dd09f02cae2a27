//! Injects network faults: partitions of several shapes, stalled links, message loss and delay.

use std::time::Duration;

use rand::RngExt as _;

use super::{ActiveFault, Nemesis, Undo};
use crate::sim::computer::host_name;
use crate::sim::fault::Kind;
use crate::sim::links::LinkFault;
use crate::sim::simulator::{SHOP, Simulator};

type Pairs = Vec<(String, String)>;

impl Nemesis {
    pub(super) fn inject_network_fault(&mut self, sim: &mut Simulator, kind: Kind) -> Option<String> {
        let mut nodes: Vec<String> = sim.computers.keys().map(|id| host_name(*id)).collect();
        self.shuffle(&mut nodes);
        let fault = match kind {
            Kind::PartitionHalves => {
                let count = self.rng.random_range(1..nodes.len());
                let (left, right) = nodes.split_at(count);
                LinkFault::Cut(between(left, right))
            }
            Kind::PartitionRing => {
                // Each node reaches only its two neighbours. Three would be fully connected, so they form a line.
                let count = nodes.len();
                let mut cut = Vec::new();
                for a in 0..count {
                    for b in a + 1..count {
                        let distance = (b - a).min(count - (b - a));
                        if distance > 1 || (count == 3 && (a, b) == (0, 2)) {
                            cut.extend(both_ways(&nodes[a], &nodes[b]));
                        }
                    }
                }
                LinkFault::Cut(cut)
            }
            Kind::PartitionBridge => {
                // Two halves cannot reach each other, but both reach the bridge node.
                let (bridge, rest) = nodes.split_first()?;
                let (left, right) = rest.split_at(rest.len() / 2);
                if bridge.is_empty() || left.is_empty() {
                    return None;
                }
                LinkFault::Cut(between(left, right))
            }
            Kind::PartitionOneWay => {
                let (target, others) = nodes.split_first()?;
                let to = others.iter().map(|other| (other.clone(), target.clone()));
                let from = others.iter().map(|other| (target.clone(), other.clone()));
                if self.rng.random_bool(0.5) { LinkFault::Cut(to.collect()) } else { LinkFault::Cut(from.collect()) }
            }
            Kind::LeaderInMinority => {
                let leader = host_name(self.random_leader(sim)?);
                nodes.retain(|node| *node != leader);
                // Partners can still reach the leader.
                LinkFault::Cut(between(&[leader], &nodes))
            }
            Kind::ClientsCutOff => {
                let count = self.rng.random_range(1..=nodes.len());
                LinkFault::Cut(between(&[SHOP.to_owned()], &nodes[..count]))
            }
            Kind::LinksHeld => {
                let (held, others) = nodes.split_first()?;
                let mut pairs = between(std::slice::from_ref(held), others);
                pairs.extend(both_ways(held, SHOP));
                LinkFault::Hold(pairs)
            }
            Kind::SwizzleClog => return self.swizzle(sim, &nodes),
            Kind::MessageLoss => {
                let rate = self.rng.random_range(0.0005..0.01);
                sim.turmoil.set_fail_rate(rate);
                self.schedule_undo(sim, Undo::Loss, 500..6_000);
                return Some(format!("{rate:.4} of messages"));
            }
            Kind::Delay => {
                let times = sim.plan().timers;
                let max_ms = self.rng.random_range(30..=times.election_max);
                let max = Duration::from_millis(max_ms);
                sim.turmoil.set_max_message_latency(max);
                self.schedule_undo(sim, Undo::Delay, 500..6_000);
                return Some(format!("up to {max_ms} ms"));
            }
            _ => return None,
        };
        let detail = format!("{fault:?}");
        let id = sim.break_links(fault);
        self.schedule_undo(sim, Undo::Links(id), 300..8_000);
        Some(detail)
    }

    /// Stalls all links between one node and its peers, and releases them in random order.
    fn swizzle(&mut self, sim: &mut Simulator, nodes: &[String]) -> Option<String> {
        let (clogged, others) = nodes.split_first()?;
        for other in others {
            let id = sim.break_links(LinkFault::Hold(both_ways(clogged, other)));
            let ends_at = sim.elapsed() + Duration::from_millis(self.rng.random_range(300..6_000));
            let undo = Undo::Links(id);
            self.active.push(ActiveFault { ends_at, undo });
        }
        Some(clogged.clone())
    }
}

fn both_ways(a: &str, b: &str) -> Pairs {
    vec![(a.into(), b.into()), (b.into(), a.into())]
}

pub(super) fn between(hosts: &[String], others: &[String]) -> Pairs {
    let pairs = hosts.iter().flat_map(|a| others.iter().map(move |b| (a, b)));
    pairs.flat_map(|(a, b)| both_ways(a, b)).collect()
}
