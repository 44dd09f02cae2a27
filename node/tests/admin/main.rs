//! The operators' API as somebody else's program meets it: a real cluster, asked at any of its nodes.

mod after_sale;
mod ask;
mod audit;
mod backup;
mod calls;
mod captcha;
mod catalogue;
mod certificates;
mod controls;
mod forms;
mod hop;
mod kinds;
mod matrix;
mod moves;
mod payments;
mod prices;
mod refusals;
mod replay;
mod reports;
mod rollout;
mod session;
mod sites;
mod top;

use std::path::PathBuf;
use std::sync::LazyLock;

use onsale::config::Config;
use tools::local::{Local, Profile, Settings};

/// A hall of seats with rows, in the format of seats.pretix.eu.
const HALL: &str = include_str!("../plans/hall.json");

/// Groups have one replica each: what a node does not carry it passes on. The nodes end with this process.
static CLUSTER: LazyLock<Local> = LazyLock::new(|| {
    let mut base = Config::default();
    base.cluster.replicas = 1;
    base.http.body_mib = 2;
    start(3, base)
});

fn start(nodes: usize, base: Config) -> Local {
    match nodes {
        1 => start_patient(nodes, base),
        _ => start_as(Profile::Fast, nodes, base),
    }
}

/// Starts nodes that sit out a pause of the machine. Fast elections also give a change up after one second.
fn start_patient(nodes: usize, mut base: Config) -> Local {
    base.raft.heartbeat_ms = 40;
    start_as(Profile::Default, nodes, base)
}

fn start_as(profile: Profile, nodes: usize, base: Config) -> Local {
    let started = Local::start(Settings {
        executable: PathBuf::from(env!("CARGO_BIN_EXE_onsale")),
        nodes,
        profile,
        data: None,
        base,
    });
    started.expect("the nodes start")
}
