//! The end of an event's test mode.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::checklist::LeftTestMode;
use crate::operation::{needs, operations};

operations! {
    /// Deletes the event's test orders, makes it real, and takes it off sale. A real event is unchanged.
    LeaveTestMode: POST "/v1/events/{event_id}/leave-test-mode" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        response: LeftTestMode,
    }
}
