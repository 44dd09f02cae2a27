//! The supervisor of a node's sale actors.
//!
//! The domain logic cannot crash an actor, because `sale::apply` catches its panics. A crash is therefore a bug in the
//! actor itself. Its state cannot be trusted, so it is not restarted: its mailbox closes and its callers are answered.
//! On a leader it also proposes an empty entry, whose delivery fails and stops the replica even if the group is idle.
//! Another node then leads the group. On this node, the group's sales are down until the replica is rebuilt (`onsale
//! ctl groups rebuild`) or the node restarts.

use std::fmt::Display;
use std::sync::Arc;

use ractor::{Actor, ActorCell, ActorProcessingErr, ActorRef, SpawnErr, SupervisionEvent};

use crate::metrics::SaleMetrics;

struct Supervisor {
    metrics: Arc<SaleMetrics>,
}

pub(super) async fn spawn(metrics: Arc<SaleMetrics>) -> Result<ActorCell, SpawnErr> {
    let (actor, _joined) = Actor::spawn(None, Supervisor { metrics }, ()).await?;
    Ok(actor.get_cell())
}

/// Counts and logs the crash of an actor, or of a dormant sale.
pub(crate) fn report_crash(metrics: &SaleMetrics, why: &dyn Display) {
    metrics.observe_actor_failed();
    tracing::error!(%why, "an actor failed; a sale's replica will stop");
}

impl Actor for Supervisor {
    type Msg = ();
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<()>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn handle_supervisor_evt(
        &self,
        _: ActorRef<()>,
        event: SupervisionEvent,
        (): &mut (),
    ) -> Result<(), ActorProcessingErr> {
        if let SupervisionEvent::ActorFailed(_, why) = event {
            report_crash(&self.metrics, &why);
        }
        Ok(())
    }
}
