//! Bodies of the calls about nodes and who leads.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::http::api::NewNode;
use crate::http::problem::Problem;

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
            crate::config::check::check_address(field, address)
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

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Transfer {
    pub to: u64,
}
