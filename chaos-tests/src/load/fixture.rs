//! The fixture of the load tests: node processes on their own CPU cores, one large event and a partner key.

use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use onsale_cluster::components::{Net, WallClock};
use onsale_tools::load::call::Line;
use onsale_tools::load::connect::{Bearer, MachineClock, Tcp};
use onsale_tools::local::api::{self, Api, NewEvent};
use onsale_tools::local::{LocalCluster, Profile, Settings};

/// Enough places for all visitors who arrive during a hold's lifetime of just over a second.
const PLACES: u32 = 400_000;

/// The node processes, and a client for their HTTP API.
pub struct Cluster {
    pub local: LocalCluster,
    pub api: Api,
}

/// The addresses, credentials and request that the connections use.
pub struct Target {
    pub net: Arc<dyn Net>,
    pub wall: Arc<dyn WallClock>,
    pub key: Bearer,
    pub event: u64,
    pub lines: Vec<Line>,
    pub addresses: Vec<String>,
    /// The index in `addresses` of the event's leader.
    pub leader: usize,
}

impl Cluster {
    /// `executable` must accept `serve --config FILE`.
    pub async fn start(executable: &Path, nodes: usize) -> anyhow::Result<(Cluster, Target)> {
        pin(Cores::Nodes);
        let mut settings = Settings::for_current_exe(nodes, Profile::Default)?;
        settings.executable = PathBuf::from(executable);
        let local = LocalCluster::start_async(settings).await?;
        pin(Cores::Load);
        let api = local.api();
        let (key, event, group) = {
            let api = api.clone();
            api::run_blocking(move || {
                let plan = plan();
                let event = api.open_event(&NewEvent {
                    name: "Load",
                    venue: "Field",
                    test_mode: true,
                    hold_ttl_s: 60,
                    plan: plan.as_bytes(),
                    dedupe: false,
                })?;
                Ok((api.create_partner("load")?.key, event.event_id, event.group))
            })
            .await?
        };
        let target = Target {
            net: Arc::new(Tcp),
            wall: Arc::new(MachineClock),
            key: Bearer::new(&key).context("the partner key is not a valid header")?,
            event,
            lines: vec![Line::General { section: 0, quantity: 1 }],
            addresses: local.partner_addresses(),
            leader: leader(&local, &api, group).await?,
        };
        Ok((Cluster { local, api }, target))
    }

    /// Restarts a killed node on the nodes' cores.
    pub(crate) fn restart(&mut self, index: usize) -> anyhow::Result<()> {
        pin(Cores::Nodes);
        let started = self.local.restart(index);
        pin(Cores::Load);
        started
    }

    pub fn resident_mib(&self) -> Vec<f64> {
        let usage = self.local.usage().into_iter();
        usage.map(|usage| usage.resident_bytes as f64 / f64::from(1 << 20)).collect()
    }
}

/// Returns a seating plan with one standing area.
fn plan() -> String {
    format!(
        "{{\"name\":\"Field\",\"categories\":[{{\"name\":\"Any\",\"color\":\"#336699\"}}],\
         \"size\":{{\"width\":100,\"height\":100}},\"zones\":[{{\"name\":\"Field\",\
         \"position\":{{\"x\":0,\"y\":0}},\"rows\":[],\"areas\":[{{\"shape\":\"rectangle\",\
         \"rectangle\":{{\"width\":100,\"height\":100}},\"rotation\":0,\"position\":{{\"x\":0,\"y\":0}},\
         \"text\":{{\"text\":\"Field [standing {PLACES}: Any]\"}}}}]}}]}}"
    )
}

/// Waits until a group has a stable leader, and returns that node's index.
pub async fn leader(local: &LocalCluster, api: &Api, group: u32) -> anyhow::Result<usize> {
    let until = Instant::now() + Duration::from_secs(30);
    let mut previous = None;
    while Instant::now() < until {
        let api = api.clone();
        let groups = api::run_blocking(move || api.groups()).await?;
        let info = groups.iter().find(|listed| listed.group_id == group);
        let leader = info.and_then(|info| info.leader);
        if leader.is_some() && leader == previous {
            let index = leader.and_then(|leader| local.index_of(leader));
            return index.context("an unknown node leads");
        }
        previous = leader;
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    bail!("group {group} has no stable leader")
}

/// The two halves of the CPU cores, which keep the load generator from slowing the nodes.
#[derive(Clone, Copy)]
enum Cores {
    Nodes,
    Load,
}

/// Pins the calling thread, and any process that it starts, to half of the cores. Does nothing on a single core.
fn pin(cores: Cores) {
    // Remember the original set, because a pinned thread sees only its own cores.
    static ALL: OnceLock<Vec<usize>> = OnceLock::new();
    let all = ALL.get_or_init(allowed);
    if all.len() < 2 {
        return;
    }
    let (first, last) = all.split_at(all.len() / 2);
    let selected = match cores {
        Cores::Nodes => first,
        Cores::Load => last,
    };
    // SAFETY: an all-zero set is an empty one; the macros only set bits of it; the call reads it.
    unsafe {
        let mut set: libc::cpu_set_t = std::mem::zeroed();
        selected.iter().for_each(|core| libc::CPU_SET(*core, &mut set));
        // Failure is ignored, because it only makes the measurement less accurate.
        libc::sched_setaffinity(0, size_of::<libc::cpu_set_t>(), &set);
    }
}

/// The cores that the calling thread may run on.
fn allowed() -> Vec<usize> {
    // SAFETY: an all-zero set is an empty one; the call writes no more than it; the macro reads it.
    unsafe {
        let mut set: libc::cpu_set_t = std::mem::zeroed();
        libc::sched_getaffinity(0, size_of::<libc::cpu_set_t>(), &mut set);
        let cores = 0..libc::CPU_SETSIZE as usize;
        cores.filter(|core| libc::CPU_ISSET(*core, &set)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[ignore = "privileged: needs two cores"]
    fn repeated_pinning_keeps_nodes_and_load_on_separate_cores() {
        let all = allowed();
        assert!(all.len() >= 2, "this test needs two cores");
        for _ in 0..2 {
            pin(Cores::Nodes);
            let nodes = allowed();
            pin(Cores::Load);
            let load = allowed();
            assert!(!nodes.is_empty() && !load.is_empty());
            assert_eq!([nodes, load].concat(), all);
        }
    }
}
