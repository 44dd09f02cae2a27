//! Feature flags for a share of the buyers.

use onsale_auth::role::Right::*;

use crate::operation::{needs, operations};
use crate::requests::SetRelease;
use crate::responses::ReleaseList;

operations! {
    /// Lists the feature flags.
    ListFeatureFlags: GET "/v1/feature-flags" {
        policy: needs(ReadNodes),
        response: ReleaseList,
    }

    /// Creates, changes or removes a feature flag.
    SetFeatureFlag: PUT "/v1/feature-flags" {
        policy: needs(ManageNodes),
        body: SetRelease,
        response: ReleaseList,
    }
}
