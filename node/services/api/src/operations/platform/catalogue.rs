//! The issues that need the staff's attention, across all events.

use onsale_auth::role::Right::*;

use crate::operation::{needs, operations};
use crate::responses::Attention;

operations! {
    /// Lists the issues that need attention and that the caller's role may see.
    ListAttention: GET "/v1/attention" {
        policy: needs(ReadEvents).organiser_scoped(),
        response: Attention,
    }
}
