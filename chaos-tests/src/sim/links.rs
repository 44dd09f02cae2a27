//! Tracks overlapping faults on network links. A link works again only when the last fault on it has ended.

use std::collections::BTreeMap;

use turmoil::Sim;

pub type LinkFaultId = u64;

/// A fault on a set of `(from, to)` host pairs.
#[derive(Clone, Debug)]
pub enum LinkFault {
    /// Drops all messages in that direction, including those in flight.
    Cut(Vec<(String, String)>),
    /// Delays all messages until the fault ends.
    Hold(Vec<(String, String)>),
}

/// The combined effect of all faults on one link.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct State {
    /// The forward direction starts at the host whose name sorts first.
    cut_forward: bool,
    cut_back: bool,
    held: bool,
}

#[derive(Default)]
pub(crate) struct LinkFaults {
    faults: BTreeMap<LinkFaultId, LinkFault>,
    states: BTreeMap<(String, String), State>,
    last_id: LinkFaultId,
}

impl LinkFaults {
    pub fn add(&mut self, sim: &mut Sim<'_>, fault: LinkFault) -> LinkFaultId {
        self.last_id += 1;
        self.faults.insert(self.last_id, fault);
        self.apply(sim);
        self.last_id
    }

    pub fn remove(&mut self, sim: &mut Sim<'_>, id: LinkFaultId) {
        self.faults.remove(&id);
        self.apply(sim);
    }

    fn apply(&mut self, sim: &mut Sim<'_>) {
        let desired = self.desired();
        let keys = self.states.keys().chain(desired.keys());
        let pairs: std::collections::BTreeSet<_> = keys.cloned().collect();
        for pair in pairs {
            let old = self.states.get(&pair).copied().unwrap_or_default();
            let new = desired.get(&pair).copied().unwrap_or_default();
            if old != new {
                set_link_state(sim, &pair, old, new);
            }
        }
        self.states = desired;
    }

    fn desired(&self) -> BTreeMap<(String, String), State> {
        let mut desired: BTreeMap<(String, String), State> = BTreeMap::new();
        for fault in self.faults.values() {
            let (LinkFault::Cut(links) | LinkFault::Hold(links)) = fault;
            for (from, to) in links {
                let is_forward = from < to;
                let pair = if is_forward { (from, to) } else { (to, from) };
                let state = desired.entry((pair.0.clone(), pair.1.clone())).or_default();
                match fault {
                    LinkFault::Hold(_) => state.held = true,
                    LinkFault::Cut(_) if is_forward => state.cut_forward = true,
                    LinkFault::Cut(_) => state.cut_back = true,
                }
            }
        }
        desired
    }
}

fn set_link_state(sim: &mut Sim<'_>, (a, b): &(String, String), old: State, new: State) {
    let (a, b) = (a.as_str(), b.as_str());
    if old.held {
        sim.release(a, b);
    }
    sim.repair(a, b);
    if new.held && !new.cut_forward && !new.cut_back {
        sim.hold(a, b);
    }
    if new.cut_forward {
        sim.partition_oneway(a, b);
    }
    if new.cut_back {
        sim.partition_oneway(b, a);
    }
}
