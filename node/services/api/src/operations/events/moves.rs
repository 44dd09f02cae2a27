//! An event's move to another Raft group.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{needs, operations};
use crate::requests;
use crate::responses;

operations! {
    /// Moves an event to another group while it stays on sale.
    MoveEvent: POST "/v1/events/{event_id}/move" {
        policy: needs(ManageNodes),
        path: { event_id: SaleId },
        body: requests::MoveEvent,
        response: responses::Moved,
    }
}
