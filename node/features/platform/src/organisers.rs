//! Lists, moves and unfreezes organiser actors for operators.

use onsale_actors::SaleHandle;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::platform::moves::{ListOrganiserActors, MoveOrganiser, UnfreezeOrganiser};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{OrganiserActor, OrganiserActorList};
use onsale_core::ids::SaleId;
use onsale_map::SaleState;

use crate::PlatformAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::organiser_actors);
    routes.add(PlatformAdmin::move_organiser);
    routes.add(PlatformAdmin::unfreeze_organiser);
}

impl PlatformAdmin {
    async fn organiser_actors(&self, _: &Call, _: ListOrganiserActors) -> Answer<OrganiserActorList> {
        let map = self.node.map();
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
        Ok(OrganiserActorList { organisers })
    }

    async fn move_organiser(&self, _: &Call, MoveOrganiser { actor_id, body }: MoveOrganiser) -> Answer<()> {
        self.events.check_target(body.group)?;
        let replica = self.leading_organiser(actor_id)?;
        self.events.move_actor(&replica, body.group).await.map(drop)
    }

    async fn unfreeze_organiser(&self, _: &Call, UnfreezeOrganiser { actor_id }: UnfreezeOrganiser) -> Answer<()> {
        let replica = self.leading_organiser(actor_id)?;
        if replica.summary().await.is_ok_and(|it| it.frozen.is_none()) {
            return Ok(());
        }
        self.events.unfreeze(replica).await
    }

    fn leading_organiser(&self, actor_id: SaleId) -> Answer<SaleHandle> {
        let Some(group) = self.node.map().organisers.get(&actor_id.0).map(|it| it.group) else {
            let reason = "no organiser has this actor ID. See `onsale ctl organisers list`";
            return Err(Problem::new(Reason::UnknownPath, reason).into());
        };
        match self.node.router().assigned_actor(actor_id) {
            Some(replica) if self.leads_group(group) => Ok(replica),
            _ => Err(self.node.redirect_to_leader(group)),
        }
    }
}
