//! Converts a payment account stored in the cluster map to a provider configuration. Its settings are strings, named as
//! in [`KINDS`]. Keys are stored inline, so a stored account can never refer to a file.

use std::collections::BTreeMap;

use onsale_log::v1::PutPaymentAccount;
use onsale_map::Map;
use onsale_payments::account::{AccountConfig, Secret};
use onsale_post::AddressGuard;
use onsale_units::Message;
use serde_json::json;

use super::config::{ProviderConfig, StoredParts};
use crate::privacy::MasterKeys;

/// The operator's Stripe Connect platform. It takes no payments itself.
pub const PLATFORM: &str = "stripe_platform";
/// An organiser's account under such a platform.
pub const CONNECTED: &str = "stripe_connect";

pub type Settings = BTreeMap<String, String>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Field {
    /// An address that nodes call.
    Address,
    Text,
    Optional,
    /// `true` or `false`, and optional.
    Flag,
    /// Stored encrypted, and never returned.
    Secret,
    OptionalSecret,
}

#[rustfmt::skip] // A table.
pub const KINDS: [(&str, &[(&str, Field)]); 7] = {
    use Field::{Address, Flag, Optional, OptionalSecret, Secret, Text};
    [
        ("stripe", &[("api", Address), ("secret_key", Secret), ("webhook_secret", Secret)]),
        (PLATFORM, &[("api", Address), ("secret_key", Secret), ("webhook_secret", Secret)]),
        (CONNECTED, &[("platform", Text), ("account_id", Text), ("fee_percent", Optional), ("fee_fixed", Optional)]),
        ("paypal", &[("api", Address), ("merchant_id", Text), ("client_id", Text), ("client_secret", Secret), ("webhook_id", Text)]),
        ("alipay", &[("api", Address), ("app_id", Text), ("private_key", Secret), ("alipay_key", Secret), ("mobile_web", Flag)]),
        ("wechatpay", &[("api", Address), ("merchant_id", Text), ("app_id", Text), ("private_key", Secret), ("serial", Text),
            ("api_v3_key", Secret), ("wechatpay_key_id", Text), ("wechatpay_key", Secret), ("h5", Flag),
            ("api_v2_key", OptionalSecret)]),
        ("unionpay", &[("api", Address), ("file_api", Address), ("merchant_id", Text), ("private_key", Secret), ("serial", Text),
            ("issuer", Secret), ("is_test", Flag)]),
    ]
};

/// The secrets that a node's configuration would read from files.
const KEYS: [&str; 4] = ["private_key", "alipay_key", "wechatpay_key", "issuer"];

/// Returns nothing for an unknown kind.
pub fn fields(kind: &str) -> &'static [(&'static str, Field)] {
    let entry = KINDS.iter().find(|(name, _)| *name == kind);
    entry.map(|(_, fields)| *fields).unwrap_or_default()
}

pub fn settings(account: &PutPaymentAccount) -> Settings {
    serde_json::from_str(&account.settings).unwrap_or_default()
}

pub fn addresses(account: &PutPaymentAccount) -> Settings {
    let mut settings = settings(account);
    settings.retain(|name, _| fields(&account.kind).contains(&(name.as_str(), Field::Address)));
    settings
}

/// Returns the encryption context. It binds secrets to their owner and addresses, so they cannot be redirected.
pub(crate) fn context(account: &PutPaymentAccount) -> String {
    json!(["payment account", account.name, account.organiser, account.kind, addresses(account)]).to_string()
}

pub fn encrypt(account: &PutPaymentAccount, secrets: &Settings, master: &MasterKeys) -> Option<Vec<u8>> {
    master.encrypt_secret(&context(account), &json!(secrets).to_string())
}

pub fn decrypt(account: &PutPaymentAccount, master: &MasterKeys) -> Option<Settings> {
    serde_json::from_str(&master.decrypt_secret(&context(account), &account.encrypted_secrets)?).ok()
}

/// Finds a platform's connected account by its ID at Stripe.
pub fn connected<'a>(map: &'a Map, platform: &str, id: &str) -> Option<&'a PutPaymentAccount> {
    let mut accounts = map.payment_accounts.values().map(|it| &**it);
    accounts.find(|it| it.platform == platform && settings(it).get("account_id").is_some_and(|other| other == id))
}

pub(super) fn check_addresses(account: &PutPaymentAccount, allow_private: &[String]) -> Result<(), Message> {
    if account.is_trusted {
        return Ok(());
    }
    let guard = AddressGuard::new(allow_private)?;
    addresses(account).iter().try_for_each(|(name, url)| guard.check(url).map_err(|error| error.prefixed(name)))
}

/// Builds the JSON that a configuration file would have for this account, and parses it. An error starts with the
/// field's name, and never quotes a value.
pub(super) fn config(
    account: &PutPaymentAccount,
    map: &Map,
    master: &MasterKeys,
    allow_private: &[String],
) -> Result<ProviderConfig, Message> {
    // `source` supplies the addresses and secrets. For a connected account, that is its platform.
    let (mut value, mut source) = (json!({}), account);
    if account.kind == CONNECTED {
        let platform = map.payment_accounts.get(&account.platform).filter(|it| it.kind == PLATFORM);
        source = platform.ok_or("platform: must name a Stripe Connect platform. Add one first")?.as_ref();
        value["connect"] = connect_settings(&settings(account))?;
    }
    value["kind"] = json!(if source.kind == PLATFORM { "stripe" } else { source.kind.as_str() });
    let secrets = decrypt(source, master)
        .ok_or("secrets: cannot be decrypted with this node's master key. Install the cluster's key")?;
    if source.kind == "alipay" {
        // An account from before release 0.5 may omit the setting, which then meant on.
        value["mobile_web"] = json!(true);
    }
    let mut keys = BTreeMap::new();
    for (name, mut text) in settings(source).into_iter().chain(secrets) {
        let name = name.as_str();
        // The configuration expects a file path here. Use the field's name as the path, and keep the key in `keys`.
        if KEYS.contains(&name) {
            keys.insert(name.to_owned(), Secret(std::mem::replace(&mut text, name.to_owned())));
        }
        match name {
            // WeChat Pay's two fields become one entry in a map from key ID to path.
            "wechatpay_key" => {}
            "wechatpay_key_id" => value["wechatpay_keys"][text.as_str()] = json!("wechatpay_key"),
            _ if fields(&source.kind).contains(&(name, Field::Flag)) => value[name] = json!(text == "true"),
            _ => value[name] = json!(text),
        }
    }
    let settings: AccountConfig =
        serde_json::from_value(value).map_err(|_| "settings: this version of Onsale cannot read them")?;
    settings.check().map_err(|(name, error)| format!("{name}: {error}"))?;
    let owner = format!("{}\n{}", account.name, account.organiser);
    Ok(ProviderConfig {
        name: account.name.clone(),
        page: account.public_url.clone(),
        secret: hex::encode(master.derive_revocable("payment link", owner.as_bytes())),
        requests_per_s: account.requests_per_s.or(source.requests_per_s),
        account: Some(settings),
        stored: Some(StoredParts {
            keys,
            webhook_url: format!("{}/payments/{}/webhook", source.public_url, source.name),
            allow_private: (!source.is_trusted).then(|| allow_private.to_vec()),
        }),
        ..ProviderConfig::default()
    })
}

fn connect_settings(settings: &Settings) -> Result<serde_json::Value, Message> {
    let text = |name: &str| settings.get(name).map_or("0", String::as_str);
    if !text("account_id").starts_with("acct_") {
        return Err("account_id: must begin with acct_".into());
    }
    let share = basis_points(text("fee_percent")).ok_or_else(|| onsale_units::message!("accounts.fee"))?;
    let fixed: u32 = text("fee_fixed")
        .parse()
        .map_err(|_| "fee_fixed: must be a whole number of minor units, such as 30 for 0.30 EUR")?;
    Ok(json!({ "account": text("account_id"), "fee_basis_points": share, "fee_fixed": fixed }))
}

fn basis_points(percent: &str) -> Option<u32> {
    let percent = percent.trim_end_matches(['%', ' ']);
    let (whole, decimals) = percent.split_once(['.', ',']).unwrap_or((percent, ""));
    let points = format!("{whole}{decimals:0<2}").parse().ok()?;
    (decimals.len() <= 2 && points < 10_000).then_some(points)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn platform_fee_accepts_ordinary_spellings() {
        for (typed, points) in [("2", 200), ("2.5", 250), ("2,05 %", 205), (".5", 50), ("0", 0)] {
            assert_eq!(basis_points(typed), Some(points), "{typed}");
        }
        for typed in ["100", "-1", "1.234", "1.2.", "two"] {
            assert_eq!(basis_points(typed), None, "{typed}");
        }
    }
}
