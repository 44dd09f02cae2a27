//! Looks up the accounts of team members and agents, and limits what a key may create.

use onsale_api::call::{Answer, Caller};
use onsale_api::problem::{Problem, Reason};
use onsale_api::text::time_text;
use onsale_auth::role::{Role, Roles};
use onsale_cluster::author;
use onsale_log::v1::Access;
use onsale_log::v1::map_change::Change;
use onsale_map::ApiKey;

use crate::LocalNode;

impl LocalNode {
    pub fn agent_of(&self, caller: &Caller) -> Option<u32> {
        // A caller may have lost its key since, or have no partner while it lacks a second factor.
        let map = self.map();
        let key_partner = map.keys.get(&caller.key_id).map(|key| key.partner);
        let mut partners = caller.sells_as.map(|(partner, _)| partner.0).into_iter().chain(key_partner);
        partners.find(|id| map.sellers.owner(*id).is_some())
    }

    /// Returns `http.public_url`, or else `fallback`, or else this node's address. A request's `Host` is never used.
    pub fn console_url(&self, fallback: &str) -> String {
        let urls = [self.public_url(), fallback];
        if let Some(url) = urls.into_iter().find(|url| !url.is_empty()) {
            return url.into();
        }
        let map = self.map();
        let scheme = if self.speaks_tls() { "https" } else { "http" };
        let node = map.nodes.get(&self.parts.cluster.node_id());
        format!("{scheme}://{}", node.map_or("", |node| &node.http_address))
    }

    /// Refuses a key that would last longer than the key that makes it. An end time of 0 means never.
    pub fn must_not_outlive(&self, caller: &Caller, until_ms: u64) -> Result<(), Problem> {
        let map = self.map();
        let access = map.keys.get(&caller.key_id).and_then(|key| key.access.as_ref());
        let ends_ms = access.map_or(0, |access| access.until_ms);
        // A caller whose access never ends may choose any end. For other callers, the range excludes 0 (never).
        if ends_ms == 0 || (1..=ends_ms).contains(&until_ms) {
            return Ok(());
        }
        let reason = onsale_units::message!("team.outlive", time_text(ends_ms));
        Err(Problem::new(Reason::Forbidden, reason))
    }

    pub fn speaks_tls(&self) -> bool {
        self.parts.settings.has_tls
    }

    /// Changes the cluster map, with an audit record that the organiser can read.
    pub async fn change_for_organiser(&self, organiser: &str, change: Change) -> Answer<()> {
        author::with_organiser(organiser, self.change_map(change)).await
    }
}

/// Returns a member's settings, or `None` for an API key.
pub fn member(key: &ApiKey) -> Option<&Access> {
    key.access.as_ref().filter(|access| !access.password_hash.is_empty() && roles_of(key) != Role::Partner)
}

pub fn roles_of(key: &ApiKey) -> Roles {
    let plain = if key.operator { Role::Operator } else { Role::Partner };
    let roles = key.access.as_ref().and_then(Roles::of);
    roles.unwrap_or(plain.into())
}
