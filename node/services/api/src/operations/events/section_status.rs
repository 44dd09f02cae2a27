//! Closed and cancelled sections of an event.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{needs, operations};
use crate::section_status::{self, SectionStatusChange, SectionStatuses};

operations! {
    /// Lists the closed, cancelled and retired sections.
    ListSectionStatuses: GET "/v1/events/{event_id}/sections/status" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        response: SectionStatuses,
    }

    /// Closes, reopens or cancels sections or days. Cancelling also requires `money:refund`.
    SetSectionStatus: POST "/v1/events/{event_id}/sections/status" {
        policy: needs(ManageEvents).large_body(),
        path: { event_id: SaleId },
        body: section_status::SetSectionStatus,
        response: SectionStatusChange,
    }
}
