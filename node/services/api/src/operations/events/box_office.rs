//! Simulated buyers for an event in test mode.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{needs, operations};
use crate::requests::Rehearsal;

operations! {
    /// Simulates buyers for an event in test mode. They arrive within 20 seconds and use the waiting room if there is
    /// one.
    SimulateBuyers: POST "/v1/events/{event_id}/rehearsal" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        body: Rehearsal,
    }
}
