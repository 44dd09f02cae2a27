//! Identifies the caller of a request by key, token or certificate.

use onsale_admin::caller::auth_problem;
use onsale_api::call::Caller;
use onsale_api::problem::Problem;
use onsale_auth::Identity;
use onsale_map::KeptDefault;
use subtle::ConstantTimeEq as _;

use crate::TeamAdmin;

impl TeamAdmin {
    pub fn authorize(&self, token: &str) -> Result<Caller, Problem> {
        if is_secret(&self.node.parts.settings.operator_key, token) {
            return Ok(self.node.to_caller(Identity::first_operator()));
        }
        let identity = self.node.authenticator().identify(Some(&format!("Bearer {token}")));
        let identity = identity.or_else(|error| self.session_of_first_operator(token).ok_or(error));
        let identity = identity.map_err(auth_problem)?;
        // Someone has a working credential, so the new cluster's one-time sign-in link is no longer needed.
        self.first_link.revoke();
        Ok(self.node.to_caller(identity))
    }

    /// Authorises a caller whose client certificate names this key.
    pub fn authorize_certified(&self, key_id: &str) -> Result<Caller, Problem> {
        let identity = self.node.authenticator().identify_certified(key_id).map_err(auth_problem)?;
        Ok(self.node.to_caller(identity))
    }

    /// Returns whether a caller needs a key for the metrics, which include every organiser's sales. `is_local` says that
    /// the request comes from this machine, without a proxy.
    pub fn metrics_need_key(&self, is_local: bool) -> bool {
        let settings = &self.node.parts.settings;
        let is_open = (is_local && settings.has_local_console) || self.node.map().keeps(KeptDefault::OpenMetrics);
        settings.metrics_need_key || !is_open
    }

    pub fn is_metrics_key(&self, token: &str) -> bool {
        is_secret(&self.node.parts.settings.metrics_key, token)
    }

    /// Returns whether a node that asks to join with this token knows the cluster's secret.
    pub fn knows_secret(&self, token: &str) -> bool {
        is_secret(&self.node.parts.settings.cluster_secret, token)
    }
}

/// Compares in constant time. A secret that is not configured matches nothing.
fn is_secret(secret: &str, token: &str) -> bool {
    !secret.is_empty() && bool::from(secret.as_bytes().ct_eq(token.as_bytes()))
}
