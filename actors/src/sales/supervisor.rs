//! The supervisor of a node's admission actors. It counts and logs their crashes.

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
            self.metrics.observe_actor_failed();
            tracing::error!(%why, "an actor failed; it ran a waiting room's admission");
        }
        Ok(())
    }
}
