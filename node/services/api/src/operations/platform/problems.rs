//! The cluster's operational problems.

use onsale_auth::role::Right::*;

use crate::operation::{needs, operations};
use crate::platform_problems::{PlatformProblemQuery, PlatformProblems};

operations! {
    /// Lists the problems of all nodes, such as a full disk, and who is emailed about them.
    ListProblems: GET "/v1/problems" {
        policy: needs(ReadNodes),
        query: PlatformProblemQuery,
        response: PlatformProblems,
    }
}
