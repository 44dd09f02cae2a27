//! The actors that hold organisers' state.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{needs, operations};
use crate::requests::MoveEvent;
use crate::responses::OrganiserActorList;

operations! {
    /// Lists the actors that hold organisers' state, with their groups.
    ListOrganiserActors: GET "/v1/organiser-actors" {
        policy: needs(ReadNodes),
        response: OrganiserActorList,
    }

    /// Moves an organiser's actor to another group.
    MoveOrganiser: POST "/v1/organiser-actors/{actor_id}/move" {
        policy: needs(ManageNodes),
        path: { actor_id: SaleId },
        body: MoveEvent,
    }

    /// Unfreezes an organiser's actor if an internal error has frozen it.
    UnfreezeOrganiser: POST "/v1/organiser-actors/{actor_id}/release" {
        policy: needs(ManageNodes),
        path: { actor_id: SaleId },
    }
}
