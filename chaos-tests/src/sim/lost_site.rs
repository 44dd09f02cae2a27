//! The first site during a forced takeover. It is cut off, and either keeps running or comes back on its old disks.
//! Once the second site has taken over, it must answer no command, whether or not it reaches the witness.

use std::time::Duration;

use onsale_cluster::SalesStop;
use onsale_core::ids::HoldId;
use onsale_domain::command::Command;
use rand::RngExt as _;
use rand::rngs::StdRng;
use tokio::sync::oneshot::Receiver;
use tokio::sync::oneshot::error::TryRecvError;

use super::computer::{NodeHandle, host_name};
use super::coverage::{Activity, Counts};
use super::links::{LinkFault, LinkFaultId};
use super::setup::{Decision, submit};
use super::shop::key;
use super::simulator::Simulator;
use super::sites::WEST;

const PROBE_KEY: u128 = key(0, 1 << 45);
const PROBE_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Default)]
pub(crate) struct LostSite {
    cut: Option<LinkFaultId>,
    probes: Vec<Receiver<Option<Decision>>>,
    next_probe_at: Duration,
    pub coverage: Counts,
}

impl LostSite {
    /// Ends the site's history. Its nodes still reach each other, and the witness if `has_witness`.
    pub(crate) fn cut_off(&mut self, sim: &mut Simulator, has_witness: bool) {
        let site = WEST.nodes.map(host_name);
        let others = sim.hosts().into_iter().filter(|host| !site.contains(host));
        let pairs =
            others.flat_map(|other| site.clone().map(|own| [(own.clone(), other.clone()), (other.clone(), own)]));
        self.cut = Some(sim.break_links(LinkFault::Cut(pairs.flatten().collect())));
        if !has_witness {
            sim.witness.cut_off(&WEST.nodes);
        }
        sim.monitor.lose_site(sim.now.ms());
    }

    pub(crate) fn reconnect(&mut self, sim: &mut Simulator) {
        self.probes.clear();
        if let Some(cut) = self.cut.take() {
            sim.repair_links(cut);
        }
    }

    /// Sends commands to the site, as a partner that was not redirected would. Returns whether one has been decided.
    pub(crate) fn probe(&mut self, sim: &Simulator, rng: &mut StdRng) -> bool {
        let mut is_decided = false;
        self.probes.retain_mut(|reply| {
            let result = reply.try_recv();
            is_decided |= matches!(result, Ok(Some(_)));
            matches!(result, Err(TryRecvError::Empty))
        });
        if self.next_probe_at <= sim.elapsed() {
            self.next_probe_at = sim.elapsed() + PROBE_INTERVAL;
            let node = WEST.nodes[rng.random_range(0..WEST.nodes.len())];
            for sale in sim.plan().sale_ids() {
                let command = Command::ReleaseHold { hold: HoldId(1) };
                let send = move |handle: NodeHandle| async move { submit(&handle, sale, PROBE_KEY, command).await };
                self.probes.push(sim.spawn_on(node, send));
            }
            match sim.handle(node).and_then(|handle| handle.cluster.sales_stop()) {
                Some(SalesStop::Replaced) => self.coverage.add(Activity::FindFence, 1),
                Some(SalesStop::LeaseExpired) => self.coverage.add(Activity::LoseLease, 1),
                Some(SalesStop::Unchecked) | None => {}
            }
        }
        is_decided
    }
}
