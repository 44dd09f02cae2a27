//! Lists, moves and unfreezes organiser actors for operators.

use onsale_actors::SaleHandle;
use onsale_api::operation::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{OrganiserActor, OrganiserActorList};
use onsale_cluster::map::SaleState;
use onsale_cluster::types::GroupId;
use onsale_domain::ids::SaleId;

use crate::Admin;

impl Admin {
    pub fn organiser_actors(&self) -> OrganiserActorList {
        let map = self.map();
        let mut organisers = Vec::from_iter(map.organisers.values().map(|entry| {
            let moving = map.assignment(entry.sale_id).and_then(|it| it.moving);
            let state = match (entry.state, moving) {
                (SaleState::Reserved, _) => "creating",
                (_, Some(_)) => "moving",
                (_, None) => "active",
            };
            OrganiserActor {
                actor_id: entry.sale_id,
                organiser: entry.organiser.clone(),
                group_id: entry.group,
                state: state.into(),
                has_records_in_map: map.has_records_of(&entry.organiser),
            }
        }));
        organisers.sort_by(|a, b| a.organiser.cmp(&b.organiser));
        OrganiserActorList { organisers }
    }

    pub async fn move_organiser(&self, actor_id: u64, to: GroupId) -> Answer<()> {
        self.check_target(to)?;
        let replica = self.leading_organiser(actor_id)?;
        self.move_actor(&replica, to).await.map(drop)
    }

    pub async fn unfreeze_organiser(&self, actor_id: u64) -> Answer<()> {
        let replica = self.leading_organiser(actor_id)?;
        if replica.summary().await.is_ok_and(|it| it.frozen.is_none()) {
            return Ok(());
        }
        self.unfreeze(replica).await
    }

    fn leading_organiser(&self, actor_id: u64) -> Answer<SaleHandle> {
        let cluster = &self.parts.cluster;
        let Some(group) = self.map().organisers.get(&actor_id).map(|it| it.group) else {
            let reason = "no organiser has this actor ID. See `onsale ctl organisers list`";
            return Err(Problem::new(Reason::UnknownPath, reason).into());
        };
        match self.router().assigned_actor(SaleId(actor_id)) {
            Some(replica) if cluster.leader(group) == Some(cluster.node_id()) => Ok(replica),
            _ => Err(self.redirect_to_leader(group)),
        }
    }
}
