//! An event's move to another hall.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::hall_move::{self, HallMove};
use crate::operation::{needs, operations};

operations! {
    /// Proposes or confirms new places in another hall. Buyers keep their prices and codes, and are offered a refund.
    MoveToHall: POST "/v1/events/{event_id}/plan/moves" {
        policy: needs(ManageEvents).large_body().hashed(),
        path: { event_id: SaleId },
        body: hall_move::MoveToHall,
        response: HallMove,
    }
}
