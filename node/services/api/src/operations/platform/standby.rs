//! The standby site, failover to it, and recovery from a lost majority.

use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{needs, operations};
use crate::requests::{Recover, TakeOver};
use crate::responses::{Standby, TakenOver};

operations! {
    /// Makes a node at another site a standby, which replicates every group without voting.
    MakeStandby: POST "/v1/nodes/{node_id}/standby" {
        policy: needs(ManageNodes),
        path: { node_id: u64 },
    }

    /// Returns the replication progress of the standby nodes.
    GetStandby: GET "/v1/standby" {
        policy: needs(ReadNodes),
        query: SiteQuery,
        response: Standby,
    }

    /// Makes the standby site active, in a planned takeover or a forced one after the active site is lost.
    ActivateStandby: POST "/v1/standby/take-over" {
        // A forced takeover waits for the lost site's lease to end.
        policy: needs(ManageNodes).timeout_s(120),
        body: TakeOver,
        response: TakenOver,
    }

    /// Recovers the cluster from the surviving nodes after a majority is lost, and removes the lost nodes.
    RecoverCluster: POST "/v1/cluster/recover" {
        policy: needs(ManageNodes),
        body: Recover,
        response: TakenOver,
    }
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SiteQuery {
    /// The site to report on. Defaults to the standby site.
    pub site: Option<String>,
}
