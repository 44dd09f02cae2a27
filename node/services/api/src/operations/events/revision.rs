//! Revisions of an event's seating plan.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{needs, operations};
use crate::revision::{self, Revised};

operations! {
    /// Previews or applies a change of the seating plan. It is refused if it takes away a sold or held place.
    RevisePlan: POST "/v1/events/{event_id}/plan/revisions" {
        policy: needs(ManageEvents).large_body().hashed(),
        path: { event_id: SaleId },
        body: revision::RevisePlan,
        response: Revised,
    }
}
