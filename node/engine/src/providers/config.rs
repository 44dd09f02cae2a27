//! The section `[payment]` of a node's configuration.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct PaymentConfig {
    /// Where buyers can pay; the first is taken where a partner names none.
    pub providers: Vec<ProviderConfig>,
}

/// A real provider if it has an `account`, or else one of the kind of `onsale sandbox-pay`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProviderConfig {
    /// Partners name it so, and its news come to `/payments/NAME/news`.
    pub name: String,
    /// Where buyers' browsers find it, like `https://pay.example`. With an account: where they and the provider find the nodes.
    pub page: String,
    /// Where nodes find a sandbox, `host:port`.
    #[serde(default)]
    pub address: String,
    /// It signs links. A sandbox shares it, and signs its news with it.
    pub secret: String,
    /// Decimals that it has beyond those of ISO 4217, by currency; below 0: fewer.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub decimals: BTreeMap<String, i8>,
    /// The name of the goods on a real provider's page; `None`: "Tickets".
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// The time that one request to it may take; `None`: five seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<payments::account::AccountConfig>,
}

impl ProviderConfig {
    pub fn timeout(&self) -> std::time::Duration {
        std::time::Duration::from_millis(self.timeout_ms.unwrap_or(5_000))
    }
}
