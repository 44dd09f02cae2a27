//! What both ends of a `Multiplex` stream must agree on.

use prost::Message as _;

use crate::partner_method as rpc;

/// Every node accepts a message of this size, whatever its limit for a single call.
pub const MESSAGE_BYTES: usize = 256 << 10;

/// Returns whether a stream carries an rpc. Those with large responses or long computations would delay the others.
pub fn carries(method: usize) -> bool {
    matches!(
        method,
        rpc::ATTACH_REFERRAL
            | rpc::CHANGE_HOLD
            | rpc::CHECK_MEMBER
            | rpc::CLAIM
            | rpc::CONFIRM_HOLD
            | rpc::EXTEND_HOLD
            | rpc::GET_HOLD
            | rpc::GET_ORDER
            | rpc::GET_ORDER_DETAILS
            | rpc::GET_PAYMENT
            | rpc::GET_TERMS
            | rpc::GET_TICKETS
            | rpc::JOIN
            | rpc::JOIN_BATCH
            | rpc::PLACE_HOLD
            | rpc::QUOTE_TICKETS
            | rpc::RELEASE_HOLD
            | rpc::RELEASE_SEATS
            | rpc::START_PAYMENT
            | rpc::STATUS
            | rpc::STATUS_MANY
    )
}

/// Returns the event of such an rpc's request, which is its field 1, or else 0.
pub fn event_id(request: &[u8]) -> u64 {
    u64::decode(request).unwrap_or(0)
}
