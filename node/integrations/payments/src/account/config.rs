//! The `[payment.providers.account]` settings, and the provider limits that can be checked offline.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use onsale_units::Message;
use serde::{Deserialize, Serialize};

use super::wire::Transport;
use super::{Account, Connect, PaymentTerms, alipay, paypal, stripe, unionpay, wechatpay};
use crate::signature::{Signer, is_rsa_key};

/// `api` is the address of the provider's live or test system. docs/operator/services.md explains the other keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "lowercase", deny_unknown_fields)]
pub enum AccountConfig {
    Stripe {
        api: String,
        secret_key: Secret,
        webhook_secret: Secret,
        /// Makes the charges on a connected account. The key and the secret are then the platform's.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        connect: Option<Connect>,
    },
    Paypal {
        api: String,
        merchant_id: String,
        client_id: String,
        client_secret: Secret,
        webhook_id: String,
    },
    Alipay {
        api: String,
        app_id: String,
        private_key: PathBuf,
        alipay_key: PathBuf,
        #[serde(default)]
        mobile_web: bool,
    },
    Wechatpay {
        api: String,
        merchant_id: String,
        app_id: String,
        private_key: PathBuf,
        serial: String,
        api_v3_key: Secret,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        api_v2_key: Option<Secret>,
        wechatpay_keys: BTreeMap<String, PathBuf>,
        #[serde(default = "enabled")]
        h5: bool,
    },
    Unionpay {
        api: String,
        file_api: String,
        merchant_id: String,
        private_key: PathBuf,
        serial: String,
        issuer: PathBuf,
        #[serde(default)]
        is_test: bool,
    },
}

fn enabled() -> bool {
    true
}

/// A string that is redacted in debug output.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Secret(pub String);

impl std::fmt::Debug for Secret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("…")
    }
}

/// The transport, title and URLs that the node supplies to an account.
pub struct AccountContext {
    pub transport: Box<dyn Transport>,
    /// The name of the goods on the provider's page.
    pub title: String,
    /// The URL to which the provider sends webhooks.
    pub webhook_url: String,
    /// Builds the URL to which the provider redirects the buyer afterwards.
    pub return_url: Box<dyn Fn(&PaymentTerms) -> String + Send + Sync>,
}

impl AccountConfig {
    /// Validates the settings without reading files. The error is the first invalid key and the reason.
    pub fn check(&self) -> Result<(), (&'static str, &'static str)> {
        if let Self::Stripe { connect: Some(connect), .. } = self {
            let id = connect.account.strip_prefix("acct_").unwrap_or_default();
            if id.is_empty() || !id.bytes().all(|byte| byte.is_ascii_graphic()) {
                return Err(("connect.account", "must be the ID of a connected account, which begins with acct_"));
            }
            if connect.fee_basis_points >= 10_000 {
                return Err(("connect.fee_basis_points", "must be below 10000"));
            }
            if connect.fee_fixed < 0 {
                return Err(("connect.fee_fixed", "must not be negative"));
            }
        }
        let (api, texts): (_, Vec<(_, &String)>) = match self {
            Self::Stripe { api, secret_key, webhook_secret, .. } => {
                (api, vec![("secret_key", &secret_key.0), ("webhook_secret", &webhook_secret.0)])
            }
            Self::Paypal { api, merchant_id, client_id, client_secret, webhook_id } => (
                api,
                vec![
                    ("merchant_id", merchant_id),
                    ("client_id", client_id),
                    ("client_secret", &client_secret.0),
                    ("webhook_id", webhook_id),
                ],
            ),
            Self::Alipay { api, app_id, .. } => (api, vec![("app_id", app_id)]),
            Self::Wechatpay { api, merchant_id, app_id, serial, api_v3_key, api_v2_key, wechatpay_keys, .. } => {
                if api_v2_key.as_ref().is_some_and(|key| key.0.len() != 32) {
                    return Err(("api_v2_key", "must have 32 characters"));
                }
                if api_v3_key.0.len() != 32 {
                    return Err(("api_v3_key", "must have 32 characters"));
                }
                if wechatpay_keys.is_empty() {
                    return Err(("wechatpay_keys", "must contain at least one key"));
                }
                (api, vec![("merchant_id", merchant_id), ("app_id", app_id), ("serial", serial)])
            }
            Self::Unionpay { api, file_api, merchant_id, serial, .. } => {
                check_address("file_api", file_api)?;
                if !serial.bytes().all(|byte| byte.is_ascii_digit()) {
                    return Err(("serial", "must be a decimal number"));
                }
                (api, vec![("merchant_id", merchant_id), ("serial", serial)])
            }
        };
        check_address("api", api)?;
        let is_valid = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic());
        match texts.into_iter().find(|(_, text)| !is_valid(text)) {
            Some((key, _)) => Err((key, "must be non-empty and contain only visible ASCII characters")),
            None => Ok(()),
        }
    }

    /// Returns the value of `kind` in the configuration.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Stripe { .. } => "stripe",
            Self::Paypal { .. } => "paypal",
            Self::Alipay { .. } => "alipay",
            Self::Wechatpay { .. } => "wechatpay",
            Self::Unionpay { .. } => "unionpay",
        }
    }

    /// Returns whether the key or the address is that of the provider's test system, where anyone can pay for free.
    pub fn is_test_mode(&self) -> bool {
        match self {
            Self::Stripe { secret_key, .. } => secret_key.0.contains("_test_"),
            Self::Unionpay { api, is_test, .. } => *is_test || is_test_host(api),
            Self::Paypal { api, .. } | Self::Alipay { api, .. } | Self::Wechatpay { api, .. } => is_test_host(api),
        }
    }

    pub fn supports_currency(&self, currency: &str) -> bool {
        // This is a whole number of major units in every currency.
        let amount = 10_000;
        match self {
            Self::Stripe { .. } => stripe::to_stripe(amount, currency).is_ok(),
            Self::Paypal { .. } => paypal::to_paypal(amount, currency).is_ok(),
            Self::Alipay { .. } | Self::Wechatpay { .. } | Self::Unionpay { .. } => currency == "CNY",
        }
    }

    /// Returns whether the provider supports the currency and can represent the amount and the order number.
    pub fn supports(&self, terms: &PaymentTerms) -> bool {
        let (amount, currency) = (terms.amount, terms.currency.as_str());
        let in_yuan = |max| currency == "CNY" && amount <= max && terms.id.short().is_some();
        amount > 0
            && match self {
                Self::Stripe { .. } => stripe::chargeable(amount, currency).is_ok(),
                Self::Paypal { .. } => paypal::to_paypal(amount, currency).is_ok(),
                // These are the providers' maximum amounts, in fen.
                Self::Alipay { .. } => in_yuan(100_000_000 * 100),
                Self::Wechatpay { .. } => in_yuan(i32::MAX.into()),
                Self::Unionpay { .. } => in_yuan(999_999_999_999),
            }
    }

    /// Builds the account. `read` returns the text of each key, as [`read_key_file`] does. The error names the key that
    /// cannot be used.
    pub fn open(
        &self,
        context: AccountContext,
        read: &dyn Fn(&Path) -> Result<String, String>,
    ) -> Result<Arc<dyn Account>, Message> {
        let signer = |file: &Path| signer(file, &read(file)?);
        let public_key = |file: &Path| public_key(file, read(file)?);
        let base = |api: String| api.trim_end_matches('/').to_owned();
        Ok(match self.clone() {
            Self::Stripe { api, secret_key, webhook_secret, connect } => Arc::new(stripe::Stripe {
                connect,
                sessions: Default::default(),
                has_seen_test_mode: Default::default(),
                context,
                api: base(api),
                secret_key,
                webhook_secret,
            }),
            Self::Paypal { api, merchant_id, client_id, client_secret, webhook_id } => Arc::new(paypal::Paypal {
                context,
                api: base(api),
                merchant_id,
                client_id,
                client_secret,
                webhook_id,
                token: Default::default(),
                orders: Default::default(),
                payee: Default::default(),
                has_seen_test_mode: Default::default(),
                certificates: Default::default(),
            }),
            Self::Alipay { api, app_id, private_key, alipay_key, mobile_web } => Arc::new(alipay::Alipay {
                mobile_web,
                context,
                api: base(api),
                app_id,
                signer: signer(&private_key)?,
                alipay_key: public_key(&alipay_key)?,
            }),
            Self::Wechatpay {
                api,
                merchant_id,
                app_id,
                private_key,
                serial,
                api_v3_key,
                api_v2_key,
                wechatpay_keys,
                h5,
            } => Arc::new(wechatpay::Wechatpay {
                h5,
                context,
                api: base(api),
                merchant_id,
                app_id,
                signer: signer(&private_key)?,
                serial,
                api_v3_key,
                api_v2_key,
                keys: (wechatpay_keys.into_iter())
                    .map(|(serial, file)| Ok((serial, public_key(&file)?)))
                    .collect::<Result<_, Message>>()?,
            }),
            Self::Unionpay { api, file_api, merchant_id, private_key, serial, issuer, is_test } => {
                Arc::new(unionpay::Unionpay {
                    context,
                    api: base(api),
                    file_api: base(file_api),
                    merchant_id,
                    signer: signer(&private_key)?,
                    serial,
                    issuer: crate::signature::unionpay::Issuer { pem: public_key(&issuer)?, is_test },
                })
            }
        })
    }
}

/// Returns whether a URL belongs to the test system of PayPal, Alipay or UnionPay.
pub(super) fn is_test_host(url: &str) -> bool {
    let host = url.split(['/', ':', '?']).nth(3).unwrap_or_default();
    let host = format!(".{}", host.trim_end_matches('.').to_ascii_lowercase());
    [".sandbox.paypal.com", ".alipaydev.com", ".test.95516.com"].iter().any(|it| host.ends_with(it))
}

/// Rejects URLs to which credentials would be sent unencrypted.
fn check_address(key: &'static str, url: &str) -> Result<(), (&'static str, &'static str)> {
    let host = url.strip_prefix("http://").and_then(|rest| rest.split('/').next());
    let socket = host.and_then(|host| host.parse::<std::net::SocketAddr>().ok());
    if url.starts_with("https://") || socket.is_some_and(|socket| socket.ip().is_loopback()) {
        Ok(())
    } else {
        Err((key, "must begin with https://, unless it is a loopback address with a port"))
    }
}

pub fn read_key_file(file: &Path) -> Result<String, String> {
    onsale_units::file::read_to_string(file, onsale_units::file::SETTINGS_BYTES_MAX)
        .map_err(|error| format!("{}: {error}", file.display()))
}

fn signer(file: &Path, pem: &str) -> Result<Signer, Message> {
    let reason = onsale_units::message!("accounts.private");
    Signer::read(pem).map_err(|_| reason.prefixed(file.display()))
}

fn public_key(file: &Path, pem: String) -> Result<String, Message> {
    let reason = onsale_units::message!("accounts.public");
    if is_rsa_key(&pem) { Ok(pem) } else { Err(reason.prefixed(file.display())) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn test_systems_are_known_by_their_hosts() {
        for (url, is_test) in [
            ("https://API-M.Sandbox.PayPal.com:443/", true),
            ("https://openapi-sandbox.dl.alipaydev.com/gateway.do", true),
            ("https://gateway.test.95516.com", true),
            ("https://gateway.95516.com", false),
            ("https://api-m.paypal.com/www.sandbox.paypal.com", false),
        ] {
            assert_eq!(is_test_host(url), is_test, "{url}");
        }
    }
}
