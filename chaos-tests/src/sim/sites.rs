//! Defines the two sites (data centres) of a run with takeovers, and the takeover calls that `procedure` makes.
//!
//! In a *takeover*, the standby site becomes the active one. A forced takeover proceeds without the old site, so it
//! loses what had not been replicated yet.

use std::collections::BTreeSet;

use onsale_cluster::ReplicaState;
use onsale_map::{AcceptedLoss, NodeId, ROOT_GROUP};

use super::apply_monitor::ApplyMonitor;
use super::computer::{NodeHandle, START_MS};
use super::simulator::Simulator;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Site {
    pub name: &'static str,
    pub nodes: [NodeId; 3],
}

/// The founders.
pub(crate) const WEST: Site = Site { name: "west", nodes: [1, 2, 3] };
/// The nodes that begin as standbys.
pub(crate) const EAST: Site = Site { name: "east", nodes: [4, 5, 6] };

impl Site {
    /// Returns whether this site leads every group, and has all their votes.
    pub(crate) fn is_active(self, sim: &Simulator) -> bool {
        let handles = self.nodes.iter().filter_map(|id| sim.handle(*id));
        let statuses = handles.flat_map(|handle| handle.cluster.status());
        // `settled` means that no membership change is in progress.
        let leaders = statuses.filter(|status| {
            status.state == ReplicaState::Leader && status.settled && status.voters.iter().eq(&self.nodes)
        });
        let led_groups: BTreeSet<_> = leaders.map(|status| status.group).collect();
        led_groups.into_iter().eq(ROOT_GROUP..=sim.plan().sale_groups)
    }
}

/// Returns the time from which a forced takeover may lose orders, in Unix milliseconds, or 0 if that is unknown.
pub(crate) async fn complete_until_ms(handle: &NodeHandle) -> Result<u64, String> {
    let survey = handle.cluster.site_progress(Some(EAST.name)).await;
    if survey.nodes != EAST.nodes || !survey.silent.is_empty() || !survey.missing.is_empty() {
        return Err(format!("the second site is incomplete: {survey:?}"));
    }
    let times = survey.copies.values().map(|copy| copy.complete_until_ms);
    Ok(times.min().unwrap_or(0))
}

/// Runs both commands of a forced takeover: reads how far the copies are complete, and accepts any later loss.
pub(crate) async fn force_takeover(handle: &NodeHandle, monitor: &ApplyMonitor) -> anyhow::Result<()> {
    let since_ms = complete_until_ms(handle).await.map_err(anyhow::Error::msg)?;
    monitor.accept_loss(since_ms.saturating_sub(START_MS));
    let loss = AcceptedLoss { since_ms, sales: BTreeSet::new(), is_primary_off: false };
    let cluster = &handle.cluster;
    if let Some(takeover) = cluster.force_takeover(EAST.name, &loss, &BTreeSet::new()).await? {
        // The recovered cluster map may lack sales that exist in a group, so add them.
        handle.mover.relist().await?;
        cluster.finish_takeover(&takeover).await?;
    }
    Ok(())
}
