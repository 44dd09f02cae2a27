//! The master key: its state on each node, its rotation, and the revocation of links.

use onsale_auth::role::Right::*;

use crate::master_key::{MasterKey, RotateMasterKey};
use crate::operation::{needs, operations};

operations! {
    /// Returns whether each node has the master key, and the progress of a rotation.
    GetMasterKey: GET "/v1/master-key" {
        policy: needs(ReadNodes),
        response: MasterKey,
    }

    /// Starts a rotation to a new master key, which must be in every node's key file. Safe to retry.
    StartKeyRotation: POST "/v1/master-key/rotate" {
        policy: needs(ManageNodes),
        body: RotateMasterKey,
        response: MasterKey,
    }

    /// Ends the shop's links and the payment links that were derived from the master key.
    RevokeLinks: POST "/v1/master-key/revoke-links" {
        policy: needs(ManageNodes),
        response: MasterKey,
    }
}
