//! The section `[payment]` of a node's configuration.

use std::collections::BTreeMap;
use std::sync::Arc;

use outbound::Destination;
use payments::account::{Account, Secret, Shop};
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
    /// The only organiser whose events may use it; `None`: it is shared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub organiser: Option<String>,
    /// The provider's rate limit for each endpoint, for the whole cluster; 0: none; `None`: the default of its kind.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requests_per_s: Option<u32>,
    #[serde(skip)]
    pub stored: Option<StoredParts>,
}

/// What an account of the cluster map has beyond a configured one.
#[derive(Clone, Debug, PartialEq)]
pub struct StoredParts {
    /// The texts of its keys, by the names that stand in place of files.
    pub(super) keys: BTreeMap<String, Secret>,
    /// The only private addresses that it may call; `None` if an operator chose its addresses.
    pub(super) allow_private: Option<Vec<String>>,
}

impl ProviderConfig {
    pub(super) fn open_account(&self, shop: Shop) -> Result<Arc<dyn Account>, String> {
        let account = self.account.as_ref().ok_or("a sandbox has no account")?;
        let Some(stored) = &self.stored else {
            return account.open(shop);
        };
        account.open_with(shop, &|name| {
            let key = stored
                .keys
                .get(&*name.to_string_lossy())
                .map(|key| key.0.clone());
            key.ok_or_else(|| format!("{}: is required", name.display()))
        })
    }

    pub(super) fn destination(&self) -> Result<Destination, String> {
        Ok(
            match self
                .stored
                .as_ref()
                .and_then(|it| it.allow_private.as_ref())
            {
                Some(allowed) => {
                    Destination::OrganiserAccount(Box::new(post::AddressGuard::new(allowed)?))
                }
                None => Destination::PaymentProvider,
            },
        )
    }

    pub fn timeout(&self) -> std::time::Duration {
        std::time::Duration::from_millis(self.timeout_ms.unwrap_or(5_000))
    }
}
