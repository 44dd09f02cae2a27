//! A node's clock. After a jump in the host's clock, its time is *provisional*: sales do not follow the jump until it
//! is confirmed.

use onsale_auth::role::Right::*;

use crate::operation::{needs, operations};
use crate::requests::ConfirmClock;
use crate::responses::ClockStatus;

operations! {
    /// Returns a node's time, and whether it is confirmed.
    GetClock: GET "/v1/nodes/{node_id}/clock" {
        policy: needs(ReadNodes),
        path: { node_id: u64 },
        response: ClockStatus,
    }

    /// Confirms a node's provisional time. Whatever became due in the gap then happens.
    ConfirmNodeClock: POST "/v1/nodes/{node_id}/clock/confirm" {
        policy: needs(ManageNodes),
        path: { node_id: u64 },
        body: ConfirmClock,
        response: ClockStatus,
    }
}
