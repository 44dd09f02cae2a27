//! Bodies of the calls about nodes and who leads.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use cluster::node::Loss;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::NewNode;
use crate::problem::Problem;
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
    pub fn into_node(self) -> Result<NewNode, Problem> {
        let Join {
            node_id,
            peer_address,
            partner_address,
            http_address,
        } = self;
        if node_id == 0 || node_id > u64::from(u32::MAX) {
            return Err(Problem::bad_request("node_id: must be 1 to 4294967295"));
        }
        for (field, address) in [
            ("peer_address", &peer_address),
            ("partner_address", &partner_address),
            ("http_address", &http_address),
        ] {
            crate::setting::check_address(field, address)
                .map_err(|fault| Problem::bad_request(fault.to_string()))?;
        }
        Ok(NewNode {
            node_id,
            peer_address,
            partner_address,
            http_address,
        })
    }
}

/// Certificates for a node that is to join.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Invite {
    pub id: String,
    /// In base 64.
    pub sealed: String,
}

impl Invite {
    pub fn into_invitation(self) -> Result<(String, Vec<u8>), Problem> {
        let is_plain = self.id.len() == 32 && self.id.bytes().all(|byte| byte.is_ascii_hexdigit());
        let sealed = STANDARD.decode(&self.sealed).ok().filter(|_| is_plain);
        let wrong = || {
            Problem::bad_request("an invitation has an id of 32 digits, and is sealed in base 64")
        };
        Ok((self.id, sealed.ok_or_else(wrong)?))
    }
}

/// Takes the folder that a node has now in place of one that was lost.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Replace {
    /// `host:port` where it answers its peers, if that is not where the cluster knows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer_address: Option<String>,
}

/// Makes the standbys' site the one that sells.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TakeOver {
    pub site: String,
    /// Forces the takeover, and accepts the loss of what was sold after this moment (RFC 3339).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lose_since: Option<String>,
    /// Events whose loss is accepted, with their orders from before that moment too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lose_events: Vec<u64>,
    /// Dead nodes of the site, which a forced takeover leaves behind too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub without: Vec<u64>,
}

impl TakeOver {
    /// Returns the loss that is accepted; `None` for a planned takeover.
    pub fn loss(&self) -> Result<Option<Loss>, Problem> {
        let Some(text) = &self.lose_since else {
            if self.without.is_empty() && self.lose_events.is_empty() {
                return Ok(None);
            }
            return Err(Problem::bad_request(
                "without and lose_events: go only with lose_since",
            ));
        };
        let since_ms = timestamp::read(text).and_then(|ms| u64::try_from(ms).ok());
        let wrong =
            || Problem::bad_request("lose_since: must be a moment like 2026-09-01T19:30:00Z");
        Ok(Some(Loss {
            since_ms: since_ms.ok_or_else(wrong)?,
            sales: self.lose_events.iter().copied().collect(),
        }))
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

/// The addresses at which a node runs now, each as `host:port`.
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
        for (field, address) in [
            ("peer_address", Some(&self.peer_address)),
            ("partner_address", self.partner_address.as_ref()),
            ("http_address", self.http_address.as_ref()),
        ] {
            let checked = address.map(|address| crate::setting::check_address(field, address));
            (checked.transpose()).map_err(|fault| Problem::bad_request(fault.to_string()))?;
        }
        Ok(())
    }
}

/// Continues from the surviving nodes after a majority was lost for good.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Recover {
    /// The nodes whose data is gone.
    pub lost_nodes: Vec<u64>,
    /// Must be true: orders that only the lost nodes had are gone, and their seats go on sale again.
    #[serde(default)]
    pub accept_data_loss: bool,
    /// Events that were being moved, created or deleted, and whose loss is accepted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lose_events: Vec<u64>,
}
