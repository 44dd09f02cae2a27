//! Moves an event or an organiser to another Raft group at an operator's request.

use futures::future::BoxFuture;
use onsale_actors::SaleHandle;
use onsale_actors::moves::{MoveFailure, MoveStats};
use onsale_admin::refusals::map_change_failed;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Refusal};
use onsale_api::operations::events::moves::MoveEvent;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::Moved;
use onsale_core::ids::SaleId;
use onsale_map::{GroupId, MoveStage, ROOT_GROUP};

use crate::EventAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::move_event);
}

impl EventAdmin {
    /// Moves an event. This is idempotent: an event that is already in the group stays there.
    async fn move_event(&self, _: &Call, MoveEvent { event_id, body }: MoveEvent) -> Answer<Moved> {
        self.check_target(body.group)?;
        self.require_created(event_id).await?;
        self.move_actor(&self.node.leading_replica(event_id)?, body.group).await
    }

    pub fn check_target(&self, to: GroupId) -> Answer<()> {
        self.node.check_group(to)?;
        if to == ROOT_GROUP {
            let reason = "group: the root group cannot hold events. Choose another from `onsale ctl groups list`";
            return Err(Problem::bad_request(reason).into());
        }
        Ok(())
    }

    pub fn move_actor<'a>(&'a self, replica: &'a SaleHandle, to: GroupId) -> BoxFuture<'a, Answer<Moved>> {
        Box::pin(async move {
            let (event_id, from) = (replica.id(), replica.group());
            let unmoved = Moved {
                event_id: event_id.0,
                from_group: from,
                to_group: to,
                pause_ms: None,
                copied_bytes: 0,
                paused_bytes: 0,
            };
            // A replica that proves its leadership owns the event, even if this node's map is stale.
            if from == to {
                let proof = async { replica.read_barrier().await.and(replica.read(|_| ()).await) };
                proof.await.map_err(|failure| self.node.read_failed(failure))?;
                let moving = self.node.map().assignment(event_id.0).and_then(|it| it.moving);
                if moving.is_some_and(|moving| moving.stage == MoveStage::Copying) {
                    return Err(still_moving(event_id).into());
                }
                return Ok(unmoved);
            }
            match self.node.parts.mover.move_sale(event_id, to).await {
                Ok(MoveStats { from, pause, copied_bytes, paused_bytes }) => Ok(Moved {
                    from_group: from,
                    pause_ms: pause.map(|pause| pause.as_millis() as u64),
                    copied_bytes,
                    paused_bytes,
                    ..unmoved
                }),
                Err(failure) => Err(self.move_failed(event_id, failure)),
            }
        })
    }

    pub fn move_failed(&self, event_id: SaleId, failure: MoveFailure) -> Refusal {
        match failure {
            MoveFailure::UnknownSale => Problem::unknown_event(event_id).into(),
            MoveFailure::NotLeader(group) => self.node.redirect_to_leader(group),
            MoveFailure::Map(failure) => map_change_failed(failure),
            error @ (MoveFailure::Refused(_) | MoveFailure::Undone(_)) => {
                Problem::new(Reason::Conflict, error.to_string()).with("event_id", event_id).into()
            }
        }
    }
}

pub(crate) fn still_moving(event_id: SaleId) -> Problem {
    let reason = "the event is still being moved to another group. Try again in a few seconds";
    Problem::new(Reason::Conflict, reason).with("event_id", event_id)
}
