//! The two sites of a run with takeovers, and what an operator asks of their nodes. `operation` takes the steps.

use std::collections::BTreeSet;

use cluster::ReplicaState;
use cluster::node::Loss;
use cluster::types::{NodeId, ROOT_GROUP};

use super::computer::{BEGIN_MS, Hands};
use super::witness::Witness;
use super::world::World;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Site {
    pub name: &'static str,
    pub nodes: [NodeId; 3],
}

/// The founders.
pub const WEST: Site = Site {
    name: "west",
    nodes: [1, 2, 3],
};
/// The nodes that begin as standbys.
pub const EAST: Site = Site {
    name: "east",
    nodes: [4, 5, 6],
};

impl Site {
    /// Returns whether this site leads every group, and has all their votes.
    pub fn sells(self, world: &World) -> bool {
        let hands = self.nodes.iter().filter_map(|id| world.hands(*id));
        let statuses = hands.flat_map(|hands| hands.cluster.status());
        let led = statuses.filter(|status| {
            status.state == ReplicaState::Leader
                && status.settled
                && status.voters.iter().eq(&self.nodes)
        });
        let led: BTreeSet<_> = led.map(|status| status.group).collect();
        led.into_iter().eq(ROOT_GROUP..=world.plan().sale_groups)
    }
}

/// Returns the moment from which a forced takeover may lose orders, in Unix milliseconds, or 0 if that is unknown.
pub async fn complete_until_ms(hands: &Hands) -> Result<u64, String> {
    let survey = hands.cluster.survey(Some(EAST.name)).await;
    if survey.nodes != EAST.nodes || !survey.silent.is_empty() || !survey.missing.is_empty() {
        return Err(format!("the second site is incomplete: {survey:?}"));
    }
    let moments = survey.copies.values().map(|copy| copy.complete_until_ms);
    Ok(moments.min().unwrap_or(0))
}

/// Runs both commands of a forced takeover: reads the moment, and accepts the loss since then.
pub async fn force(hands: &Hands, witness: &Witness) -> anyhow::Result<()> {
    let since_ms = complete_until_ms(hands).await.map_err(anyhow::Error::msg)?;
    witness.accept_loss(since_ms.saturating_sub(BEGIN_MS));
    let loss = Loss {
        since_ms,
        sales: BTreeSet::new(),
    };
    let cluster = &hands.cluster;
    if let Some(seized) = cluster.seize(EAST.name, &loss, &BTreeSet::new()).await? {
        hands.mover.relist().await?;
        cluster.finish_seizure(&seized).await?;
    }
    Ok(())
}
