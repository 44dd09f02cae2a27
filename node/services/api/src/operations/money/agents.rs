//! Payments by an organiser's own agents.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::agents::AgentPayment;
use crate::operation::{needs, operations};
use crate::responses::Applied;

operations! {
    /// Records that an organiser's own agent has paid it.
    RecordAgentPayment: POST "/v1/events/{event_id}/agent-payments" {
        policy: needs(Refund),
        path: { event_id: SaleId },
        body: AgentPayment,
        response: Applied,
    }
}
