//! Moving an event to another group, for operators.

use actors::moves::{MoveFailure, Moved};
use cluster::map::{Move, MoveStage};
use cluster::types::{GroupId, ROOT_GROUP};
use domain::Feature;
use domain::ids::SaleId;
use onsale_api::operation::{Answer, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses;

use crate::Admin;
use crate::refusals::map_failed;

impl Admin {
    /// An event that is in the group already stays there, so the call can be repeated.
    pub async fn move_event(&self, event_id: u64, to: GroupId) -> Answer<responses::Moved> {
        self.require_feature(Feature::Moves)?;
        self.check_group(to)?;
        if to == ROOT_GROUP {
            let why = "group: the root group cannot hold events. Choose another from `onsale ctl \
                 groups list`";
            return Err(Problem::bad_request(why).into());
        }
        self.must_be_finished(event_id).await?;
        let from = self.entry(event_id)?.group;
        let stays = responses::Moved {
            event_id,
            from_group: from,
            to_group: to,
            pause_ms: None,
            copied_bytes: 0,
            paused_bytes: 0,
        };
        // The replica that proves to lead has the event, whatever this node's map has missed.
        let replica = self.leading_replica(event_id)?;
        if from == to {
            let proved = async { replica.prove().await.and(replica.read(|_| ()).await) };
            proved.await.map_err(|failure| self.read_failed(failure))?;
            if self.is_being_copied(event_id) {
                return Err(moving(event_id).into());
            }
            return Ok(stays);
        }
        match self.parts.mover.move_sale(SaleId(event_id), to).await {
            Ok(Moved {
                from,
                pause,
                copied_bytes,
                paused_bytes,
            }) => Ok(responses::Moved {
                from_group: from,
                pause_ms: pause.map(|pause| pause.as_millis() as u64),
                copied_bytes,
                paused_bytes,
                ..stays
            }),
            Err(failure) => Err(self.move_failed(event_id, failure)),
        }
    }

    pub(crate) fn move_failed(&self, event_id: u64, failure: MoveFailure) -> Refusal {
        match failure {
            MoveFailure::UnknownSale => Problem::unknown_event(event_id).into(),
            MoveFailure::NotLeader(group) => self.at_leader(group),
            MoveFailure::Map(failure) => map_failed(failure),
            why @ (MoveFailure::Refused(_) | MoveFailure::Undone(_)) => {
                Problem::new(Reason::Conflict, why.to_string())
                    .with("event_id", event_id)
                    .into()
            }
        }
    }

    fn is_being_copied(&self, event_id: u64) -> bool {
        let moving = self
            .parts
            .cluster
            .map()
            .stay(event_id)
            .and_then(|stay| stay.moving);
        moving.is_some_and(|moving| moving.stage == MoveStage::Copying)
    }
}

/// The refusal of what has to wait for the end of a move.
pub(crate) fn moving(event_id: u64) -> Problem {
    let why = "the event is still being moved to another group. Try again in a few seconds";
    Problem::new(Reason::Conflict, why).with("event_id", event_id)
}

pub(crate) fn view(Move { from, to, stage }: Move) -> responses::Moving {
    let stage = match stage {
        MoveStage::Copying => "copying",
        MoveStage::Committed => "committed",
        MoveStage::Undone => "undone",
    };
    responses::Moving {
        from_group: from,
        to_group: to,
        stage: stage.into(),
    }
}
