//! Signal handling and leadership transfer for a graceful shutdown. A node first transfers leadership, so that partners
//! see no interruption, then drains the calls in flight, and finally stops the log. A second signal exits at once.

use std::time::Duration;

use futures::future::join_all;
use onsale_cluster::{Cluster, GroupStatus, ReplicaState};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::{sleep, timeout};

/// How long to wait for followers to take over.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(2);
/// Allows for a transfer to this node that was already in flight when it began to decline leadership.
const TRANSFER_GRACE: Duration = Duration::from_millis(200);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

pub struct Signals {
    terminate: Signal,
    interrupt: Signal,
}

impl Signals {
    pub fn listen() -> std::io::Result<Signals> {
        Ok(Signals { terminate: signal(SignalKind::terminate())?, interrupt: signal(SignalKind::interrupt())? })
    }

    pub async fn next(&mut self) {
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
        }
    }
}

/// Transfers each group that this node leads to its most up-to-date reachable follower, and waits for the transfers to
/// complete. A group that is not transferred in time elects a new leader instead.
pub(crate) async fn transfer_leadership(cluster: &Cluster) {
    cluster.decline_leadership();
    if cluster.status().iter().any(|group| group.voters.len() > 1) {
        sleep(TRANSFER_GRACE).await;
    }
    let groups: Vec<GroupStatus> = led_groups(cluster);
    let transfer = async {
        let results = join_all(groups.iter().map(|group| transfer_group(cluster, group))).await;
        let started = groups.iter().zip(results).filter(|(_, started)| *started);
        let started: Vec<&GroupStatus> = started.map(|(group, _)| group).collect();
        while started.iter().any(|group| leads(cluster, group)) {
            sleep(POLL_INTERVAL).await;
        }
    };
    if timeout(TRANSFER_TIMEOUT, transfer).await.is_err() {
        tracing::warn!("timed out before the leadership of all groups was transferred");
    }
}

/// Returns whether a follower accepted the transfer.
async fn transfer_group(cluster: &Cluster, group: &GroupStatus) -> bool {
    for to in successors(cluster.node_id(), group) {
        match cluster.transfer_leader(group.group, to).await {
            Ok(()) => return true,
            Err(failure) => {
                tracing::warn!(group = group.group, to, %failure, "cannot transfer leadership");
            }
        }
    }
    false
}

fn led_groups(cluster: &Cluster) -> Vec<GroupStatus> {
    let mut status = cluster.status();
    status.retain(|group| group.state == ReplicaState::Leader);
    status
}

fn leads(cluster: &Cluster, group: &GroupStatus) -> bool {
    led_groups(cluster).iter().any(|it| it.group == group.group)
}

/// Returns the other voters, in order of increasing lag.
fn successors(own_id: u64, group: &GroupStatus) -> Vec<u64> {
    let mut others = Vec::from_iter(group.voters.iter().copied().filter(|node| *node != own_id));
    others.sort_by_key(|node| group.lag.get(node).copied().unwrap_or(u64::MAX));
    others
}
