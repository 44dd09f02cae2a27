//! Interprets the gRPC responses that the buyers of `sim` and `procs` receive.
//!
//! These buyers retry by themselves instead of through `onsale-client`, because their checks need the outcome of every
//! attempt, and a seed must choose each node and pause.

use onsale_proto::channel::v1 as pb;
use onsale_tools::audit::OrderView;
use onsale_tools::load::unary::runs;
use tonic::{Code, Response, Status};
use tonic_types::StatusExt as _;

/// The outcome of an attempt that did not succeed.
pub(crate) enum Failure {
    /// The sale has decided against the call, for this reason.
    Rejected(String),
    /// The call was not applied, and may be retried.
    NotApplied(String),
    /// The call may have taken effect, or may still do so.
    Unknown,
}

pub(crate) fn reason(status: &Status) -> Option<String> {
    status.get_details_error_info().map(|info| info.reason)
}

/// Derives a call's outcome from its error. A status without details comes from the transport, and proves nothing.
pub(crate) fn classify(status: &Status) -> Failure {
    let Some(reason) = reason(status) else {
        return Failure::Unknown;
    };
    match reason.as_str() {
        "UNKNOWN_OUTCOME" => Failure::Unknown,
        "BAD_REQUEST" | "UNKNOWN_EVENT" | "BUSY" | "NO_LEADER" | "DEADLINE_PASSED" | "SALE_FROZEN" | "FORBIDDEN"
        | "SHUTTING_DOWN" | "RATE_LIMITED" | "API_KEY_MISSING" | "API_KEY_INVALID" | "DISK_FULL" => {
            Failure::NotApplied(reason)
        }
        _ if status.code() == Code::Unknown => Failure::Unknown,
        _ => Failure::Rejected(reason),
    }
}

/// Returns the order that a node has sent, or `None` if it answered that the order does not exist.
pub(crate) fn order(response: Result<Response<pb::GetOrderResponse>, Status>) -> Result<Option<OrderView>, Status> {
    match response.map(Response::into_inner) {
        Ok(order) => Ok(Some(OrderView { is_paid: order.state() == pb::OrderState::Paid, seats: runs(&order.seats) })),
        Err(status) if reason(&status).as_deref() == Some("UNKNOWN_ORDER") => Ok(None),
        Err(status) => Err(status),
    }
}
