//! Validates the settings of a payment account, merges them with the stored ones, and encrypts the secrets.

use std::collections::BTreeMap;

use onsale_admin::LocalNode;
use onsale_admin::refusals::internal;
use onsale_api::call::Caller;
use onsale_api::operations::money::payment_accounts::{AccountSetting, PaymentAccountForm};
use onsale_api::problem::{Problem, Reason};
use onsale_api::{requests, team};
use onsale_core::orders::Payment;
use onsale_engine::privacy::MasterKeys;
use onsale_engine::providers::stored::{self, Field, Settings};
use onsale_log::v1::PutPaymentAccount;
use serde_json::json;

use super::{check_can_manage, is_operator};

const NAME_MAX: usize = 20;
const SECRET_BYTES_MAX: usize = 8 << 10;

/// Returns the account as it would be stored in the cluster map.
pub(super) fn to_stored(
    form: PaymentAccountForm,
    node: &LocalNode,
    name: &str,
    caller: &Caller,
    master: &MasterKeys,
) -> Result<PutPaymentAccount, Problem> {
    let (name, map) = (name.to_ascii_lowercase(), node.map());
    let organiser = onsale_admin::caller::organiser(form.organiser, caller)?;
    let kind = form.kind.map(|kind| kind.trim().to_ascii_lowercase());
    let mut account = match map.payment_accounts.get(&name) {
        // All organisers share one namespace, and this name belongs to another organiser's account.
        Some(old) if organiser.as_ref().is_some_and(|it| *it != old.organiser) => return Err(name_in_use()),
        Some(old) if kind.as_ref().is_some_and(|it| *it != old.kind) => {
            return Err(Problem::bad_request("kind: cannot be changed. Add another account"));
        }
        Some(old) => (**old).clone(),
        None => new_account(node, name, organiser.unwrap_or_default(), kind.unwrap_or_default())?,
    };
    check_can_manage(node, &account.kind, caller)?;
    account.revision += 1;
    account.changed_at_ms = node.now_ms();
    account.is_active = form.is_active.unwrap_or(account.is_active);
    account.requests_per_s = form.requests_per_s.or(account.requests_per_s);
    if let Some(label) = form.label {
        requests::validate_text("label", label.trim())?;
        account.label = label.trim().to_owned();
    }
    if let Some(url) = form.public_url.filter(|url| !url.trim().is_empty()) {
        account.public_url =
            team::console_url(&url).map_err(|reason| Problem::bad_request(format!("public_url: {reason}")))?.to_owned();
    }

    let addresses = stored::addresses(&account);
    let (settings, entered) = merge(&account, form.settings)?;
    account.settings = json!(settings).to_string();
    // API addresses are trusted only if an operator entered them.
    if stored::addresses(&account) != addresses {
        account.is_trusted = is_operator(caller);
    }
    // The stored secrets are bound to the API addresses. If those changed, decryption fails and all must be
    // re-entered.
    let mut secrets = stored::decrypt(&account, master).unwrap_or_default();
    secrets.extend(entered);
    for (name, field) in stored::fields(&account.kind) {
        let reason = match field {
            Field::Address | Field::Text if !settings.contains_key(*name) => "is required".into(),
            Field::Secret if !secrets.contains_key(*name) => onsale_units::message!("accounts.again"),
            _ => continue,
        };
        return Err(Problem::bad_request(reason.prefixed(name)));
    }
    // Only a Stripe Connect account has these settings. It may be connected to its platform only once.
    if let (Some(platform), Some(id)) = (settings.get("platform"), settings.get("account_id")) {
        account.platform = platform.to_ascii_lowercase();
        if let Some(other) = stored::connected(&map, &account.platform, id).filter(|it| it.name != account.name) {
            return Err(Problem::bad_request(format!("account_id: is already connected as {}", other.name)));
        }
    }
    let encrypted = stored::encrypt(&account, &secrets, master);
    account.encrypted_secrets = encrypted.ok_or_else(|| internal("cannot encrypt the secrets"))?.into();
    Ok(account)
}

fn new_account(node: &LocalNode, name: String, organiser: String, kind: String) -> Result<PutPaymentAccount, Problem> {
    let is_valid = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
    if !(1..=NAME_MAX).contains(&name.len()) || !name.bytes().all(is_valid) {
        return Err(Problem::bad_request(format!("name: must be 1 to {NAME_MAX} letters, digits or hyphens")));
    }
    if [Payment::TEST_PROVIDER, "sandbox"].contains(&name.as_str()) || node.providers().find(&name).is_some() {
        return Err(name_in_use());
    }
    if stored::fields(&kind).is_empty() {
        let kinds = stored::KINDS.map(|(kind, _)| kind).join(", ");
        return Err(Problem::bad_request(format!("kind: must be one of {kinds}")));
    }
    let organiser = if kind == stored::PLATFORM { String::new() } else { organiser };
    // Mobile web payments need their own contract. An older account without the setting has them on.
    let settings = if kind == "alipay" { json!({ "mobile_web": "false" }).to_string() } else { String::new() };
    Ok(PutPaymentAccount {
        name,
        organiser,
        settings,
        kind,
        public_url: node.console_url(""),
        is_active: true,
        ..Default::default()
    })
}

fn name_in_use() -> Problem {
    Problem::new(Reason::AlreadyExists, "name: is already in use. Choose another")
}

/// Returns all plain settings, and the secrets that were entered.
fn merge(
    account: &PutPaymentAccount,
    changes: BTreeMap<String, AccountSetting>,
) -> Result<(Settings, Settings), Problem> {
    let fields = stored::fields(&account.kind);
    let (mut settings, mut secrets) = (stored::settings(account), Settings::new());
    for (name, value) in changes {
        let Some((_, field)) = fields.iter().find(|(it, _)| *it == name) else {
            let names = Vec::from_iter(fields.iter().map(|(name, _)| *name)).join(", ");
            return Err(Problem::bad_request(format!("settings: a {} account has only {names}", account.kind)));
        };
        let invalid = |reason: &str| Err(Problem::bad_request(format!("{name}: {reason}")));
        let text = match value {
            // A key is often the content of a file.
            AccountSetting::Text(text) => match onsale_units::file::decode(text.as_bytes()) {
                Ok(text) => text.trim().to_owned(),
                Err(cause) => return invalid(&cause.to_string()),
            },
            other => json!(other).to_string(),
        };
        match field {
            // An empty value removes a plain setting. Secrets are not in `settings`, so it leaves a secret unchanged.
            _ if text.is_empty() => settings.remove(&name),
            Field::Secret | Field::OptionalSecret if text.len() > SECRET_BYTES_MAX => {
                return invalid("must be at most 8 KiB");
            }
            Field::Secret | Field::OptionalSecret => secrets.insert(name, text),
            Field::Flag if text.parse::<bool>().is_err() => return invalid("must be true or false"),
            Field::Address if text.contains(['@', '?', '#', ' ']) => {
                return invalid("must be a URL without credentials, query or fragment");
            }
            _ => {
                requests::require_text(&name, &text)?;
                settings.insert(name, text)
            }
        };
    }
    Ok((settings, secrets))
}
