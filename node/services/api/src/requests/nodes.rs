//! Requests that manage the cluster: membership, leadership, moving events, site takeover and recovery.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use onsale_map::AcceptedLoss;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::{Problem, invalid};
use crate::timestamp;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Join {
    pub node_id: u64,
    pub peer_address: String,
    pub partner_address: String,
    pub http_address: String,
}

impl Join {
    pub fn checked(self) -> Result<Join, Problem> {
        if self.node_id == 0 || self.node_id > u64::from(u32::MAX) {
            return invalid("node_id: must be 1 to 4294967295");
        }
        check_address("peer_address", &self.peer_address)?;
        check_address("partner_address", &self.partner_address)?;
        check_address("http_address", &self.http_address)?;
        Ok(self)
    }
}

fn check_address(field: &str, address: &str) -> Result<(), Problem> {
    crate::setting::check_address(field, address).map_err(|it| Problem::bad_request(it.to_string()))
}

/// Certificates for a joining node.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Invite {
    pub id: String,
    /// The encrypted certificates, in base64.
    pub sealed: String,
}

impl Invite {
    pub fn into_invitation(self) -> Result<(String, Vec<u8>), Problem> {
        let is_valid_id = self.id.len() == 32 && self.id.bytes().all(|byte| byte.is_ascii_hexdigit());
        match STANDARD.decode(&self.sealed) {
            Ok(encrypted) if is_valid_id => Ok((self.id, encrypted)),
            _ => invalid("invalid invitation: id must have 32 hexadecimal digits, and sealed must be base64"),
        }
    }
}

/// Accepts a node's current data directory in place of a lost one.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Replace {
    /// The node's peer address as `host:port`, if it has changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer_address: Option<String>,
}

/// Takes, renews or releases the lock that keeps two rollouts from restarting nodes at the same time.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LockRollout {
    /// A random ID of the rollout. Only a request with the same ID can change the lock before it expires.
    pub id: String,
    /// Who runs the rollout. Other rollouts are shown this.
    #[serde(default)]
    pub holder: String,
    /// The seconds until the lock expires, at most 3,600. 0 releases it.
    pub ttl_s: u32,
}

/// Makes the standby site active.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TakeOver {
    pub site: String,
    /// Forces the takeover and accepts the loss of sales made after this time (RFC 3339).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lose_since: Option<String>,
    /// Events whose complete loss is accepted, including their earlier orders.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lose_events: Vec<u64>,
    /// Failed nodes of the standby site that a forced takeover also leaves out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub without: Vec<u64>,
    /// Confirms that the primary site is switched off. A forced takeover needs this unless it reaches that site's backup
    /// store, and then does not wait for its lease.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub primary_is_off: bool,
}

impl TakeOver {
    /// Returns the data loss that the operator accepts, or `None` for a planned takeover.
    pub fn loss(&self) -> Result<Option<AcceptedLoss>, Problem> {
        let Some(text) = &self.lose_since else {
            if self.without.is_empty() && self.lose_events.is_empty() && !self.primary_is_off {
                return Ok(None);
            }
            return invalid("without, lose_events and primary_is_off: can only be used with lose_since");
        };
        let Some(since_ms) = timestamp::parse(text).and_then(|ms| u64::try_from(ms).ok()) else {
            return invalid("lose_since: must be a timestamp, such as 2026-09-01T19:30:00Z");
        };
        let sales = self.lose_events.iter().copied().collect();
        Ok(Some(AcceptedLoss { since_ms, sales, is_primary_off: self.primary_is_off }))
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Transfer {
    pub to: u64,
}

/// The group to which an event is moved.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MoveEvent {
    pub group: u32,
}

/// A node's new addresses, each as `host:port`.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetAddresses {
    pub peer_address: String,
    /// Defaults to the node's own `node.partner_address`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partner_address: Option<String>,
    /// Defaults to the node's own `node.http_address`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub http_address: Option<String>,
}

impl SetAddresses {
    pub fn check(&self) -> Result<(), Problem> {
        check_address("peer_address", &self.peer_address)?;
        if let Some(address) = &self.partner_address {
            check_address("partner_address", address)?;
        }
        if let Some(address) = &self.http_address {
            check_address("http_address", address)?;
        }
        Ok(())
    }
}

/// Recovers the cluster from the surviving nodes after a majority is permanently lost.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Recover {
    /// The nodes whose data is lost.
    pub lost_nodes: Vec<u64>,
    /// Must be true. Orders stored only on the lost nodes are lost, and their seats go on sale again.
    #[serde(default)]
    pub accept_data_loss: bool,
    /// Events that were being moved, created or deleted, and whose loss is accepted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lose_events: Vec<u64>,
}
