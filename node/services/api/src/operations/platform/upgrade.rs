//! Raises the version of the replicated log once every node runs the new release.

use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{needs, operations};
use crate::requests::LockRollout;
use crate::responses::Upgrade;

operations! {
    /// Returns the progress of the cluster upgrade.
    GetUpgrade: GET "/v1/upgrade" {
        policy: needs(ReadNodes),
        response: Upgrade,
    }

    /// Lists the events whose behaviour would change if the upgrade were finished. It changes nothing.
    PreviewUpgrade: GET "/v1/upgrade/preview" {
        policy: needs(ReadNodes),
        response: Upgrade,
    }

    /// Takes, renews or releases the lock for rollouts.
    SetRolloutLock: PUT "/v1/upgrade/lock" {
        policy: needs(ManageNodes),
        body: LockRollout,
    }

    /// Finishes an upgrade by raising the cluster's log level. Nodes cannot be downgraded afterwards.
    FinishUpgrade: POST "/v1/upgrade/finish" {
        policy: needs(ManageNodes),
        query: FinishQuery,
        response: Upgrade,
    }
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct FinishQuery {
    /// The IDs of lost nodes, separated by commas. A migration of old data does not wait for them.
    pub without: Option<String>,
}
