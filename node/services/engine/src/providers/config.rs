//! The section `[payment]` of a node's configuration.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_outbound::Destination;
use onsale_payments::account::{Account, AccountContext, Secret};
use onsale_units::Message;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct PaymentConfig {
    /// The providers through which buyers can pay. The first is the default.
    pub providers: Vec<ProviderConfig>,
    /// Whether a provider's test money buys real tickets even if a shop's URL is public.
    pub allow_test_payments: bool,
    /// How long money that matches no order waits for staff, before it is refunded.
    pub refund_unmatched_after_s: u32,
}

impl Default for PaymentConfig {
    fn default() -> PaymentConfig {
        PaymentConfig { providers: Vec::new(), allow_test_payments: false, refund_unmatched_after_s: 86_400 }
    }
}

/// A real provider if `account` is set, and otherwise a sandbox such as `onsale sandbox-pay`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProviderConfig {
    /// The name that partners use. Webhooks arrive at `/payments/NAME/webhook`.
    pub name: String,
    /// The public URL of the sandbox, such as `https://pay.example`. With an account, the public URL of the nodes.
    pub page: String,
    /// The `host:port` at which nodes reach a sandbox.
    #[serde(default)]
    pub address: String,
    /// The secret that signs payment links. A sandbox also signs its webhooks with it.
    pub secret: String,
    /// By currency, how many more decimals the provider uses than ISO 4217. Negative means fewer.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub decimals: BTreeMap<String, i8>,
    /// The product name on a real provider's page. Defaults to "Tickets".
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// The timeout of one request. Defaults to five seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<onsale_payments::account::AccountConfig>,
    /// The only organiser whose events may use this provider. By default, all may.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub organiser: Option<String>,
    /// The cluster-wide rate limit for each endpoint, or 0 for none. The default depends on the kind of provider.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requests_per_s: Option<u32>,
    #[serde(skip)]
    pub stored: Option<StoredParts>,
}

/// The extra settings of an account that is stored in the cluster map instead of a configuration file.
#[derive(Clone, Debug, PartialEq)]
pub struct StoredParts {
    /// The contents of the account's keys, by the placeholder names that replace their file paths.
    pub(super) keys: BTreeMap<String, Secret>,
    /// The private addresses that the account may call, or `None` if an operator chose its addresses.
    pub(super) allow_private: Option<Vec<String>>,
    /// A connected account has that of its platform.
    pub(super) webhook_url: String,
}

impl ProviderConfig {
    /// Returns whether a refund at the provider goes unnoticed until the next comparison.
    pub fn misses_refund_notices(&self) -> bool {
        matches!(self.account, Some(onsale_payments::account::AccountConfig::Wechatpay { api_v2_key: None, .. }))
    }

    /// Returns whether a provider could send its webhooks here, as it cannot in a trial on loopback.
    pub fn is_public(&self) -> bool {
        crate::shops::is_public(&self.page)
    }

    pub(super) fn open_account(&self, context: AccountContext) -> Result<Arc<dyn Account>, Message> {
        let account = self.account.as_ref().ok_or("a sandbox has no account")?;
        let Some(stored) = &self.stored else {
            return account.open(context, &onsale_payments::account::read_key_file);
        };
        account.open(context, &|name| {
            let key = stored.keys.get(&*name.to_string_lossy()).map(|secret| secret.0.clone());
            key.ok_or_else(|| format!("{}: is required", name.display()))
        })
    }

    pub(super) fn destination(&self) -> Result<Destination, String> {
        let Some(allowed) = self.stored.as_ref().and_then(|it| it.allow_private.as_ref()) else {
            return Ok(Destination::PaymentProvider);
        };
        let guard = onsale_post::AddressGuard::new(allowed)?;
        Ok(Destination::OrganiserAccount(Box::new(guard)))
    }

    pub fn timeout(&self) -> std::time::Duration {
        std::time::Duration::from_millis(self.timeout_ms.unwrap_or(5_000))
    }
}
