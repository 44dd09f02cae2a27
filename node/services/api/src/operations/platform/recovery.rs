//! The progress and the report of a recovery.

use onsale_auth::role::Right::*;

use crate::operation::{needs, operations};
use crate::recovery::{ContinueRecovery, LastRecovery};

operations! {
    /// Returns the progress and the report of the last restore, recovery or forced takeover.
    GetRecovery: GET "/v1/recovery" {
        policy: needs(ReadNodes),
        response: LastRecovery,
    }

    /// Ends a step of the recovery that waits for an operator. Without one, it changes nothing.
    ResumeRecovery: POST "/v1/recovery/continue" {
        policy: needs(ManageNodes),
        body: ContinueRecovery,
        response: LastRecovery,
    }

    /// Records that the decisions in the report have been dealt with. Safe to retry.
    AcknowledgeRecovery: POST "/v1/recovery/acknowledge" {
        policy: needs(ManageNodes),
    }
}
